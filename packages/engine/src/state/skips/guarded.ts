// The messages that a group must not pass before the code of their jobs has ended them. It is derived from the records.

import { SortedRows } from '../../tables/sorted-rows.ts';
import type { GroupAt } from '../job-hooks.ts';
import { StateBudget } from '../state-budget.ts';
import type { State } from '../state.ts';
import { codeOf } from './skips.ts';

export class GuardedMessages {
  /** (partition, hash of the group's name, offset). */
  readonly #rows: SortedRows;
  readonly #state: State;

  constructor(state: State) {
    this.#state = state;
    this.#rows = new SortedRows(3, state.feature(StateBudget));
  }

  get isEmpty(): boolean {
    return this.#rows.count === 0;
  }

  toggle(partition: number, offset: number, group: string, change: number): void {
    this.#rows.toggle([partition, codeOf(group), offset], change);
  }

  /** A group's first such offset from `from` on that is retained, or Infinity. */
  next({ group, row }: GroupAt, from = 0): number {
    if (this.isEmpty) return Infinity;
    const { number, logStart } = this.#state.partitions;
    const key = [number.get(row), codeOf(group.name), Math.max(from, logStart.get(row))];
    return this.#rows.ceiling(key, 2)?.[2] ?? Infinity;
  }
}
