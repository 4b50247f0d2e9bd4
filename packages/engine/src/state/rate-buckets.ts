// The token buckets of rate limits, as rows of an ordered table (ADR 0061). A full bucket needs no row, so a row's
// deadline is the time when it is full again. All arithmetic is on integers: no fraction of a token is lost.
//
//   key     group, partition (0 for the whole group), as serials (`key-numbers.ts`)
//   value   u56 time, u56 debt, u56 period in milliseconds

import type { EffectOf, Rate } from '@queen-ts/protocol';
import { putSerial, serialSize } from '../tables/key-numbers.ts';
import { OrderedTable } from '../tables/ordered-table.ts';
import { readU56, writeU56 } from '../tables/page.ts';

const US_PER_MS = 1000;
const VALUE = { AT: 0, DEBT: 7, PERIOD: 14, SIZE: 21 } as const;

/** One bucket at one moment. */
export class Bucket {
  readonly #rate: Rate;
  readonly #nowUs: number;
  /** The missing tokens, scaled to an integer: one token is the period in µs, and each µs repays `count`. */
  readonly #debt: number;

  constructor(rate: Rate, nowUs: number, debt: number) {
    this.#rate = rate;
    this.#nowUs = nowUs;
    this.#debt = debt;
  }

  /** The deliveries that it allows now. */
  get tokens(): number {
    return this.#rate.burst - Math.ceil(this.#debt / (this.#rate.perMs * US_PER_MS));
  }

  /** When it allows the next delivery, in microseconds. */
  get readyUs(): number {
    const { burst, count, perMs } = this.#rate;
    const excess = this.#debt - (burst - 1) * perMs * US_PER_MS;
    return this.#nowUs + Math.max(0, Math.ceil(excess / count));
  }

  /** The effect that takes `taken` tokens, at most {@link tokens}. A negative number puts tokens back. */
  take(group: number, partition: number, taken: number): EffectOf<'bucketPut'> {
    const { count, perMs } = this.#rate;
    const atUs = this.#nowUs;
    const debt = Math.max(0, this.#debt + taken * perMs * US_PER_MS);
    const fullUs = atUs + Math.ceil(debt / count);
    return { kind: 'bucketPut', group, partition, atUs, debt, perMs, fullUs };
  }
}

/** The buckets that are not full: at most one for each group and one for each cursor. */
export class RateBuckets {
  readonly table = new OrderedTable({ usedBytes: 0 });
  #key = new Uint8Array(8);
  readonly #value = new Uint8Array(VALUE.SIZE);

  /** A bucket at `nowUs`. Tokens that were taken under an earlier rate stay taken, up to the burst. */
  get(group: number, partition: number, rate: Rate, nowUs: number): Bucket {
    const row = this.table.get(this.#keyOf(group, partition));
    if (row === undefined || row.deadlineUs <= nowUs) return new Bucket(rate, nowUs, 0);
    const perMs = readU56(row.value, VALUE.PERIOD);
    const stored = readU56(row.value, VALUE.DEBT);
    const scaled = perMs === rate.perMs ? stored : Math.ceil((stored / perMs) * rate.perMs);
    const debt = Math.min(scaled, rate.burst * rate.perMs * US_PER_MS);
    const repaid = Math.max(0, nowUs - readU56(row.value, VALUE.AT)) * rate.count;
    return new Bucket(rate, nowUs, Math.max(0, debt - repaid));
  }

  put({ group, partition, atUs, debt, perMs, fullUs }: EffectOf<'bucketPut'>): void {
    writeU56(this.#value, VALUE.AT, atUs);
    writeU56(this.#value, VALUE.DEBT, debt);
    writeU56(this.#value, VALUE.PERIOD, perMs);
    this.table.set(this.#keyOf(group, partition), this.#value, fullUs);
  }

  /** Removes a bucket, if it has a row. */
  remove(group: number, partition: number): void {
    if (this.table.count > 0) this.table.delete(this.#keyOf(group, partition));
  }

  #keyOf(group: number, partition: number): Uint8Array {
    const size = serialSize(group) + serialSize(partition);
    if (this.#key.length !== size) this.#key = new Uint8Array(size);
    putSerial(this.#key, putSerial(this.#key, 0, group), partition);
    return this.#key;
  }
}
