// Collects the cursors that one request completes, and emits one effect for those of each group (ADR 0058). The
// state shows a change only after the flush, so a caller adds each cursor once and does not read it again.

import { EFFECT } from '@queen-ts/protocol';
import type { NamedBatch } from '../../state/job-hooks.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { GroupState } from '../../state/queue-state.ts';

/** Applying a cursor may visit every group of its queue. This bounds the visits that are not charged yet. */
const PENDING_VISITS_MAX = 8192;

/** Whether the effects on many cursors can describe the cursors of this group. */
export function allowsBatches(group: GroupState): boolean {
  return !group.isPopMode && !group.conflation && group.handouts === 0;
}

/** Cursors that move forward and become idle. */
export class Completions {
  readonly #context: PlanContext;
  #group: GroupState | undefined;
  #partitions: number[] = [];
  #nexts: number[] = [];

  constructor(context: PlanContext) {
    this.#context = context;
  }

  /** Whether {@link add} can complete the leased batch of a cursor. Otherwise `settle` must do it. */
  accepts(group: GroupState, cursorRow: number): boolean {
    const { state } = this.#context;
    const { cursors } = state;
    const toExclusive = cursors.deliveries.leaseToExclusive.get(cursorRow);
    const row = cursors.index.partitionOf(cursorRow);
    return (
      cursors.next.get(cursorRow) < toExclusive &&
      allowsBatches(group) &&
      !cursors.hasRetries(cursorRow) &&
      state.skips.count({ group, row }, cursors.next.get(cursorRow)) === 0 &&
      (group.queue.jobCount === 0 || this.#context.jobs.allowsBatch({ group, row }))
    );
  }

  /** Completes the whole leased batch of a cursor that it {@link accepts}. Returns the number of messages. */
  add(group: GroupState, cursorRow: number, named?: NamedBatch): number {
    const { cursors, partitions } = this.#context.state;
    if (group.queue.jobCount > 0) this.#context.jobs.completingLease(cursorRow, named);
    const partition = partitions.number.get(cursors.index.partitionOf(cursorRow));
    const toExclusive = cursors.deliveries.leaseToExclusive.get(cursorRow);
    const count = toExclusive - cursors.heldFrom(cursorRow);
    this.move(group, partition, toExclusive);
    return count;
  }

  /** Moves the cursor of a partition to `next`. */
  move(group: GroupState, partition: number, next: number): void {
    if (group !== this.#group) this.flush();
    this.#group = group;
    this.#partitions.push(partition);
    this.#nexts.push(next);
    if (this.#nexts.length * group.queue.groups.length >= PENDING_VISITS_MAX) this.flush();
  }

  /** Emits and applies what was added. */
  flush(): void {
    const partitions = this.#partitions;
    if (this.#group === undefined || partitions.length === 0) return;
    const group = this.#group.number;
    this.#context.emit({ kind: EFFECT.CURSORS_COMPLETE, group, partitions, nexts: this.#nexts });
    this.#partitions = [];
    this.#nexts = [];
  }
}
