// Follows the cursors that move, and the messages that go, without an ack.

import type { GroupAt, MovedRange, QueueChange } from '../../../state/job-hooks.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { GroupState, QueueState } from '../../../state/queue-state.ts';
import type { State } from '../../../state/state.ts';
import { clearProvisional, createCursorsLater } from '../cancellation/provisional-cursors.ts';
import { hasCancelledIn } from '../cancellation/skipped-places.ts';
import { unblockLater, unblockNextLater } from '../cancellation/unblock.ts';
import { NOT_ITS_CODE, abortOutlived, keepOpen } from '../history/guard.ts';
import { raise } from '../lifecycle/raise.ts';
import { eachJobIn, placeAt } from '../places.ts';
import { Jobs } from '../records/state.ts';
import { JOB_ENDS, sweepJobs } from '../sweep.ts';

/** See `JobHooks.moved`. */
export function followMove(
  context: PlanContext,
  row: number,
  group: GroupState | undefined,
  ranges: readonly MovedRange[],
): void {
  const { state } = context;
  const queue = state.queueOf(row)!;
  for (const { cause, from, toExclusive } of ranges) {
    if (cause === 'handedOut') continue;
    if (cause === 'outlived' || cause === 'autoAcked')
      eachJobIn(state, { group: group!, row }, [from, toExclusive], (job) =>
        cause === 'outlived'
          ? abortOutlived(context, job, JOB_ENDS.expired[1])
          : keepOpen(context, job, NOT_ITS_CODE),
      );
    else if (cause === 'released' || cause === 'timedOut' || cause === 'handedBack')
      returnJobs(context, { group: group!, row }, [from, toExclusive], cause !== 'timedOut');
    else
      sweepJobs(context, queue.tenant, {
        cause,
        from: placeAt(state, row, from),
        toExclusive,
        group: group?.name,
      });
  }
  if (group !== undefined) clearProvisional(context, { group, row });
  if (!hasCancelled(state, row)) return;
  for (const it of group ? [group] : queue.groups) unblockNextLater(context, { group: it, row });
  // The lease of a cancelled job may now end sooner.
  for (const { cause, from, toExclusive } of ranges)
    if (cause === 'handedOut' || cause === 'handedBack')
      for (let offset = from; offset < toExclusive; offset += 1)
        unblockLater(context, { group: group!, row }, offset);
}

/** Ends the deliveries of the jobs that a group runs in a range. */
export function returnJobs(
  context: PlanContext,
  at: GroupAt,
  range: readonly [number, number],
  isRefunded: boolean,
): void {
  eachJobIn(context.state, at, range, (job) => {
    if (job.phase === 'running' && job.runner === at.group.number)
      raise(context, job, { kind: 'returned', isRefunded });
  });
}

/** Whether the partition at `row` has a cancelled job. */
export function hasCancelled(state: State, row: number): boolean {
  return state.skips.has(row) && hasCancelledIn(state, placeAt(state, row, 0));
}

/** See `JobHooks.queueChanged`. */
export function followQueueChange(
  context: PlanContext,
  queue: QueueState,
  change: QueueChange,
): void {
  const { state } = context;
  if (change.cause === 'cursorsDeleted')
    return createCursorsLater(context, change.group, 0, change.delayUs);
  if (queue.jobCount === 0) return;
  if (change.cause === 'subscribed') {
    const { group } = change;
    // A job that names no group does not end because one group starts after it.
    if (group.fromUs !== 0 && state.feature(Jobs).places.namesGroup(queue.number, group.name))
      followQueueChange(context, queue, { cause: 'subscription', group: group.name });
    return createCursorsLater(context, group);
  }
  const { cause, group, beforeUs = state.nowUs + 1 } = change;
  sweepJobs(context, queue.tenant, {
    cause,
    from: { queue: queue.number, partition: 1, offset: 0 },
    group,
    beforeUs,
  });
}
