// A step ends an ordered lease, whose later messages are then delivered again. So the batches behind a step start with one
// message, and double until they take all there is. Only the leader knows of this.

import { JOB_LIMITS } from '@queen-ts/protocol';
import type { GroupAt } from '../../state/job-hooks.ts';
import type { State } from '../../state/state.ts';
import { SortedRows } from '../../tables/sorted-rows.ts';

/** Beyond this many cursors, one is forgotten for each new one. */
const CURSORS_MAX = 65_536;

export class BatchLimits {
  /** (partition, group, offset of the latest step). */
  readonly #steps = new SortedRows(3);
  readonly #state: State;

  constructor(state: State) {
    this.#state = state;
  }

  has(at: GroupAt): boolean {
    return this.#steps.count > 0 && this.#steps.first(this.#keyOf(at)) !== undefined;
  }

  /** @param isWasteful whether the step has given other messages back. */
  noteStep(at: GroupAt, offset: number, isWasteful: boolean): void {
    const [steps, key] = [this.#steps, this.#keyOf(at)];
    const old = steps.first(key);
    if (old === undefined && !isWasteful) return;
    if (old ?? steps.count >= CURSORS_MAX) steps.delete(old ?? steps.first([])!);
    steps.add([...key, offset]);
  }

  /** Where an ordered batch that starts at `from` must end. */
  endOf(at: GroupAt, from: number): number {
    const row = this.#steps.count === 0 ? undefined : this.#steps.first(this.#keyOf(at));
    if (row === undefined) return Infinity;
    const end = Math.max(row[2]!, 2 * from - row[2]! + 1);
    if (end >= Math.min(from + JOB_LIMITS.perPop, this.#state.partitions.tail.get(at.row)))
      this.#steps.delete(row);
    return end;
  }

  #keyOf({ group, row }: GroupAt): number[] {
    return [this.#state.partitions.number.get(row), group.number];
  }
}
