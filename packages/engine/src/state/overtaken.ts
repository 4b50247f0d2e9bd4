// The delivered messages that a cursor has passed only because a later one was acked (ADR 0111). A row has those of one
// lease. Every node evicts the same rows when it adds one, so eviction needs no effect.
//
//   key       group serial, partition serial, u48 number of the row within its cursor     see `key-numbers.ts`
//   value     lease id, then the u48 first and end offset of each range
//   deadline  when the row is stale

import { ID_WORDS } from '@queen-ts/protocol';
import type { EffectOf, Id128 } from '@queen-ts/protocol';
import { putSerial, putUint, serialAt, serialSize, uintAt } from '../tables/key-numbers.ts';
import { OrderedTable } from '../tables/ordered-table.ts';
import { ROW_OVERHEAD_BYTES } from '../tables/page.ts';
import type { Row } from '../tables/page.ts';
import { SortedRows } from '../tables/sorted-rows.ts';
import { prefixRange } from '../tables/table-keys.ts';

/** The size of all rows: about 75,000 leases. It is outside the state budget, because an ack cannot be refused for it. */
export const OVERTAKEN_BYTES_MAX = 4 * 1024 * 1024;

/** These two bound the work of one ack. */
const CURSOR_LEASES_MAX = 1024;
const LEASE_RANGES_MAX = 8192;

/** After this time a row is the first to be evicted. */
const STALE_US = 86_400_000_000;

const WORD_SIZE = 4;
const NUMBER_SIZE = 6;
const RANGES_AT = ID_WORDS * WORD_SIZE;

/** Consecutive offsets. */
export interface OffsetRange {
  readonly from: number;
  readonly toExclusive: number;
}

/** The messages of one lease that no ack has named. */
export interface OvertakenLease {
  readonly leaseId: Id128;
  /** Ascending. */
  readonly ranges: readonly OffsetRange[];
}

/** A cursor, by the numbers of its group and partition. */
type Cursor = Pick<EffectOf<'overtaken'>, 'group' | 'partition'>;

export class Overtaken {
  readonly table = new OrderedTable({ usedBytes: 0 });
  readonly #groupBytes = new Map<number, number>();
  /** (negated bytes, group), so the largest group is first. */
  readonly #bySize = new SortedRows(2, { usedBytes: 0 });

  /** The leases of a cursor, oldest first. */
  of(cursor: Cursor): OvertakenLease[] {
    if (this.table.count === 0) return [];
    return Array.from(this.table.rows({ prefix: prefixOf(cursor) }), leaseOf);
  }

  /** Adds ranges of the cursor's newest lease. */
  add(effect: EffectOf<'overtaken'>, nowUs: number): void {
    const { leaseId, bounds } = effect;
    const prefix = prefixOf(effect);
    const added = rangesOf(bounds.length, (i) => bounds[i]!);
    const last = this.table.floor(keyOf(prefix, 2 ** (8 * NUMBER_SIZE) - 1));
    const newest = last && prefix.every((byte, i) => byte === last.key[i]) ? last : undefined;
    const lease = newest && leaseOf(newest);
    const isSame =
      lease?.leaseId.every((word, i) => word === leaseId[i]) === true &&
      lease.ranges.at(-1)!.toExclusive <= bounds[0]!;
    const number = newest ? uintAt(newest.key, prefix.length, NUMBER_SIZE) + Number(!isSame) : 0;
    const ranges = isSame ? [...lease.ranges, ...added] : added;
    this.#put(keyOf(prefix, number), { leaseId, ranges }, nowUs + STALE_US);
    if (number >= CURSOR_LEASES_MAX && this.table.countOf(prefix) > CURSOR_LEASES_MAX)
      this.#delete(this.table.ceiling(prefix)!);
    this.#evict(nowUs);
  }

  /** Forgets the messages that an ack has named. */
  forget(effect: EffectOf<'overtakenNamed'>, nowUs: number): void {
    const { offsets } = effect;
    const [first, last] = [offsets[0]!, offsets.at(-1)!];
    const keys: Uint8Array[] = [];
    for (const { key, value } of this.table.rows({ prefix: prefixOf(effect) })) {
      const from = uintAt(value, RANGES_AT, NUMBER_SIZE);
      const toExclusive = uintAt(value, value.length - NUMBER_SIZE, NUMBER_SIZE);
      if (from <= last && toExclusive > first) keys.push(key.slice());
    }
    for (const key of keys) {
      const row = this.table.get(key)!;
      const { leaseId, ranges } = leaseOf(row);
      this.#put(key, { leaseId, ranges: without(ranges, offsets) }, row.deadlineUs);
    }
    // A range may have been split.
    this.#evict(nowUs);
  }

  /** Forgets a group that was deleted. */
  dropGroup(group: number): void {
    const bytes = this.#groupBytes.get(group);
    if (bytes === undefined) return;
    this.table.deletePrefix(groupPrefixOf(group));
    this.#count(group, -bytes);
  }

  /** Loads a page of a checkpoint. */
  load(rows: Uint8Array): void {
    this.table.load(rows, (row) => this.#count(serialAt(row.key, 0), sizeOf(row)));
  }

  /** Every row. */
  *all(): Generator<Cursor & OvertakenLease & { readonly staleUs: number }, void> {
    for (const row of this.table.rows()) {
      const group = serialAt(row.key, 0);
      const partition = serialAt(row.key, serialSize(group));
      yield { group, partition, ...leaseOf(row), staleUs: row.deadlineUs };
    }
  }

  /**
   * Stale rows go first, and then the oldest of the largest group. That is one whose workers ack only the last message of
   * each batch: workers that run a batch in parallel name every message in the end, which removes its row.
   */
  #evict(nowUs: number): void {
    while (this.table.usedBytes > OVERTAKEN_BYTES_MAX) {
      const { from, toExclusive } = prefixRange(groupPrefixOf(this.#bySize.first([])![1]!));
      const stale = this.table.firstDue(nowUs);
      this.#delete(stale ?? this.table.firstDueIn(Number.MAX_SAFE_INTEGER, from, toExclusive)!);
    }
  }

  #put(key: Uint8Array, lease: OvertakenLease, staleUs: number): void {
    const ranges = lease.ranges.slice(-LEASE_RANGES_MAX);
    if (ranges.length === 0) return this.#delete({ key });
    const value = new Uint8Array(RANGES_AT + ranges.length * 2 * NUMBER_SIZE);
    let at = 0;
    for (const word of lease.leaseId) at = putUint(value, at, WORD_SIZE, word);
    for (const { from, toExclusive } of ranges)
      at = putUint(value, putUint(value, at, NUMBER_SIZE, from), NUMBER_SIZE, toExclusive);
    const before = this.table.usedBytes;
    this.table.set(key, value, staleUs);
    this.#count(serialAt(key, 0), this.table.usedBytes - before);
  }

  #delete({ key }: Pick<Row, 'key'>): void {
    const [group, before] = [serialAt(key, 0), this.table.usedBytes];
    this.table.delete(key);
    this.#count(group, this.table.usedBytes - before);
  }

  #count(group: number, growthBytes: number): void {
    const before = this.#groupBytes.get(group) ?? 0;
    const after = before + growthBytes;
    if (before > 0) this.#bySize.delete([-before, group]);
    if (after === 0) return void this.#groupBytes.delete(group);
    this.#groupBytes.set(group, after);
    this.#bySize.add([-after, group]);
  }
}

/** What is left of ascending ranges without these ascending offsets. */
export function without(ranges: readonly OffsetRange[], offsets: readonly number[]): OffsetRange[] {
  const parts: OffsetRange[] = [];
  let i = 0;
  for (let { from, toExclusive } of ranges) {
    for (; i < offsets.length && offsets[i]! < toExclusive; i += 1) {
      if (offsets[i]! > from) parts.push({ from, toExclusive: offsets[i]! });
      from = Math.max(from, offsets[i]! + 1);
    }
    if (from < toExclusive) parts.push({ from, toExclusive });
  }
  return parts;
}

function groupPrefixOf(group: number): Uint8Array {
  const prefix = new Uint8Array(serialSize(group));
  putSerial(prefix, 0, group);
  return prefix;
}

function prefixOf({ group, partition }: Cursor): Uint8Array {
  const prefix = new Uint8Array(serialSize(group) + serialSize(partition));
  putSerial(prefix, putSerial(prefix, 0, group), partition);
  return prefix;
}

function keyOf(prefix: Uint8Array, number: number): Uint8Array {
  const key = new Uint8Array(prefix.length + NUMBER_SIZE);
  key.set(prefix);
  putUint(key, prefix.length, NUMBER_SIZE, number);
  return key;
}

function leaseOf({ value }: Row): OvertakenLease {
  const word = (i: number): number => uintAt(value, i * WORD_SIZE, WORD_SIZE);
  const bound = (i: number): number => uintAt(value, RANGES_AT + i * NUMBER_SIZE, NUMBER_SIZE);
  const ranges = rangesOf((value.length - RANGES_AT) / NUMBER_SIZE, bound);
  return { leaseId: [word(0), word(1), word(2), word(3)], ranges };
}

function rangesOf(boundCount: number, bound: (i: number) => number): OffsetRange[] {
  const ranges: OffsetRange[] = [];
  for (let i = 0; i < boundCount; i += 2)
    ranges.push({ from: bound(i), toExclusive: bound(i + 1) });
  return ranges;
}

function sizeOf({ key, value }: Row): number {
  return ROW_OVERHEAD_BYTES + key.length + value.length;
}
