// Counts the cancelled jobs in a range of a partition in logarithmic time, so that backlogs can leave them out.
// It is a radix tree of sums: the row (queue, partition, group, level, index) covers FANOUT^level offsets.

import { Slab, putUtf8, utf8Size } from '@queen-ts/base';
import { equalBytes } from '../../tables/bytes.ts';
import { putUint, uintAt } from '../../tables/key-numbers.ts';
import { OrderedTable } from '../../tables/ordered-table.ts';
import { addTo } from '../../tables/sums.ts';
import type { StateBudget } from '../state-budget.ts';

const FANOUT = 32;
const NUMBER_SIZE = 6;
const INDEX_SIZE = 7;
const SLAB = new Slab();

/** A partition, by numbers. */
export type PartitionId = Readonly<Record<'queue' | 'partition', number>>;

/** Derived from the records and tombstones of jobs. The group `''` stands for every group. */
export class CancelledCounts {
  readonly #table: OrderedTable;
  /** By queue number. */
  readonly #sums = new Map<number, number>();

  constructor(budget: StateBudget) {
    this.#table = new OrderedTable(budget);
  }

  get isEmpty(): boolean {
    return this.#sums.size === 0;
  }

  has(at: PartitionId): boolean {
    return this.partitionFrom(at) === at.partition;
  }

  /** The first partition of the queue, from this one on, that has a cancelled job. */
  partitionFrom(at: PartitionId): number | undefined {
    if (!this.#sums.has(at.queue)) return undefined;
    const key = this.#table.ceiling(keyOf(at, '', 0, 0))?.key;
    const isOfQueue = key !== undefined && uintAt(key, 0, NUMBER_SIZE) === at.queue;
    return isOfQueue ? uintAt(key, NUMBER_SIZE, NUMBER_SIZE) : undefined;
  }

  /** Adds a run of jobs that starts at `offset`, or with a negative `count` removes it. */
  add(at: PartitionId, group: string, offset: number, count: number): void {
    addTo(this.#sums, at.queue, count);
    // No query reads index 0 of a level, so a short partition needs only the lowest level.
    for (let level = 0, index = offset + 1; index > 0; level += 1, index = parentOf(index)) {
      const key = keyOf(at, group, level, index);
      const old = this.#table.get(key);
      const sum = count + (old === undefined ? 0 : uintAt(old.value, 0, NUMBER_SIZE));
      const value = SLAB.bytes(NUMBER_SIZE);
      putUint(value, 0, NUMBER_SIZE, sum);
      if (sum === 0) this.#table.delete(key);
      else this.#table.set(key, value);
    }
  }

  /** The jobs that are cancelled for a group, in the runs that start in a range. */
  countIn(at: PartitionId, group: string, from: number, toExclusive: number): number {
    if (from >= toExclusive || !this.has(at)) return 0;
    let sum = 0;
    let [low, high] = [from + 1, toExclusive + 1];
    for (let level = 0; low < high; level += 1) {
      const [parentLow, parentHigh] = [Math.ceil(low / FANOUT), parentOf(high)];
      const split = Math.min(high, parentLow * FANOUT);
      for (const owner of ['', group]) {
        sum += this.#sum(keyOf(at, owner, level, low - 1), split);
        sum += this.#sum(keyOf(at, owner, level, Math.max(split, parentHigh * FANOUT) - 1), high);
      }
      [low, high] = [parentLow, parentHigh];
    }
    return sum;
  }

  /** The jobs from `offset` on in the runs that start before it, at `from` or later. */
  countReaching(at: PartitionId, group: string, from: number, offset: number): number {
    let sum = 0;
    for (const owner of ['', group]) {
      const last = keyOf(at, owner, 0, offset);
      const row = this.#table.floor(last);
      const size = last.length - INDEX_SIZE;
      if (row?.key.length !== last.length || !equalBytes(row.key, 0, last, 0, size)) continue;
      const start = uintAt(row.key, size, INDEX_SIZE) - 1;
      if (start >= from) sum += Math.max(0, start + uintAt(row.value, 0, NUMBER_SIZE) - offset);
    }
    return sum;
  }

  /** Sums the rows of one level that follow a key, up to an index. */
  #sum(after: Uint8Array, indexEnd: number): number {
    const prefix = after.subarray(0, -INDEX_SIZE);
    let sum = 0;
    for (const { key, value } of this.#table.rows({ prefix, after })) {
      if (uintAt(key, prefix.length, INDEX_SIZE) >= indexEnd) break;
      sum += uintAt(value, 0, NUMBER_SIZE);
    }
    return sum;
  }
}

function parentOf(index: number): number {
  return Math.floor(index / FANOUT);
}

function keyOf(at: PartitionId, group: string, level: number, index: number): Uint8Array {
  const nameSize = utf8Size(group);
  const key = SLAB.bytes(2 * NUMBER_SIZE + 2 + nameSize + 1 + INDEX_SIZE);
  let end = putUint(key, putUint(key, 0, NUMBER_SIZE, at.queue), NUMBER_SIZE, at.partition);
  end = putUtf8(key, putUint(key, end, 2, nameSize), group);
  putUint(key, putUint(key, end, 1, level), INDEX_SIZE, index);
  return key;
}
