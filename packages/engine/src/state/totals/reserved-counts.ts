// Counts the messages that are reserved for one group in a range of a partition, in logarithmic time. Runs are added
// at the end and removed at the start, so each row can hold the sum of the runs before it.

import { SortedRows } from '../../tables/sorted-rows.ts';
import type { StateBudget } from '../state-budget.ts';

const WIDTH = 5;

/** What one run takes of the memory budget: a row for its group, and one for all groups. */
export const COUNTED_RUN_BYTES = 2 * WIDTH * Float64Array.BYTES_PER_ELEMENT;

/** Stands for all groups. */
export const ANY_GROUP = -1;

/** Consecutive messages that are reserved for one group. The partition and the group are numbers. */
export type Run = Readonly<Record<'partition' | 'group' | 'from' | 'toExclusive', number>>;

/** Derived from `Reservations`. */
export class ReservedCounts {
  /** (partition, group, end of the run, its first offset, messages in the earlier runs). */
  readonly #rows: SortedRows;

  constructor(budget: StateBudget) {
    this.#rows = new SortedRows(WIDTH, budget);
  }

  get isEmpty(): boolean {
    return this.#rows.count === 0;
  }

  has(partition: number): boolean {
    return this.#rows.first([partition]) !== undefined;
  }

  /** Adds a run behind all others of its partition. */
  add({ partition, group, from, toExclusive }: Run): void {
    for (const owner of [ANY_GROUP, group])
      this.#rows.add([partition, owner, toExclusive, from, this.#below(partition, owner, from)]);
  }

  /** Removes the first or the last run of a partition. */
  delete({ partition, group, toExclusive }: Run): void {
    for (const owner of [ANY_GROUP, group])
      this.#rows.delete(this.#rows.first([partition, owner, toExclusive])!);
  }

  countIn(partition: number, group: number, from: number, toExclusive: number): number {
    if (from >= toExclusive) return 0;
    return this.#below(partition, group, toExclusive) - this.#below(partition, group, from);
  }

  #below(partition: number, group: number, offset: number): number {
    const key = [partition, group, offset + 1];
    const row = this.#rows.ceiling(key, 2) ?? this.#rows.floor(key, 2);
    return row ? row[4]! + Math.max(0, Math.min(offset, row[2]!) - row[3]!) : 0;
  }
}
