// Cancels a job. The other files of this folder keep its message from its groups.

import { readCursor, released } from '../../../messaging/groups/cursor-row.ts';
import { putCursor } from '../../../messaging/groups/moves.ts';
import { settleSkipped } from '../../../messaging/groups/skipping.ts';
import { hasBooks } from '../../../migrations/job-books/index.ts';
import type { GroupAt } from '../../../state/job-hooks.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import { raise } from '../lifecycle/raise.ts';
import { groupsAt } from '../places.ts';
import { withEntry } from '../history/append.ts';
import { MARK, withMark } from '../history/history.ts';
import { isCancelling, isDurable, isPastUndoing } from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { cancelChildren } from '../records/side-rows.ts';
import type { CancelCause } from '../records/phase.ts';
import { isInLease } from '../sweep.ts';
import { endBackoff } from './backoffs.ts';
import { unblockGroup, withholdJob } from './unblock.ts';

/**
 * Tells the code of an open job that it is cancelled, if it may have steps to undo. Any other job is cancelled at once.
 * @param error for a job that ends now.
 */
export function requestCancellation(
  context: PlanContext,
  job: Job,
  cause: CancelCause | 'force',
  error?: Uint8Array,
): Job {
  const { state } = context;
  const group = job.state === 'running' ? state.groups.get(job.runner) : undefined;
  const mayHaveBegun = job.step === 0 && group?.queue.base.options.durableSteps === true;
  const reachesCode = (isDurable(job) || mayHaveBegun) && job.phase !== 'acked';
  if (isPastUndoing(job) && cause !== 'force') return job;
  if (!reachesCode || cause === 'force') {
    const cancelled = raise(context, job, { kind: 'cancelled', cause, error });
    withholdJob(context, cancelled);
    return cancelled;
  }
  if (isCancelling(job)) return job;
  const code = cause === 'deadline' ? 'job_deadline' : 'job_cancelled';
  const history = withEntry(context, job, { kind: 'cancel', code });
  if (history.openChildren > 0) cancelChildren(context, job);
  const isUnseen = job.phase === 'running' && hasBooks(state);
  const told = raise(context, job, {
    kind: 'cancelRequested',
    cause,
    group: group?.name,
    // A worker that has not seen the cancellation must not store what it has decided before.
    history: withMark({ ...history, written: history.length }, MARK.UNSEEN, isUnseen),
  });
  for (const place of job.phase === 'queued' ? job.places : [])
    for (const at of groupsAt(state, told, place)) endBackoff(context, at, place.offset);
  return told;
}

/** Ends the leases that hold a cancelled job, so that its partition goes on without its worker. */
export function endLeases(context: PlanContext, job: Job): void {
  for (const place of job.places)
    for (const at of groupsAt(context.state, job, place)) endLease(context, job, at, place.offset);
}

function endLease(context: PlanContext, job: Job, at: GroupAt, offset: number): void {
  const { state } = context;
  const { cursors, handouts } = state;
  const cursorRow = cursors.find(at.row, at.group.number);
  if (cursorRow === 0) return;
  // A later lease only spans the job's offset. A conflated lease may start a microsecond after its delivery.
  // A job with steps has the start of its first step.
  const holdsJob =
    isInLease(state, cursorRow, offset) &&
    cursors.deliveries.leasedUs.get(cursorRow) <=
      (job.step > 0 ? job.finishedUs : job.startedUs) + 1;
  if (holdsJob) putCursor(context, released(readCursor(state, cursorRow)));
  else if (at.group.isPopMode && handouts.find(cursorRow, offset) !== 0)
    settleSkipped(context, at, offset);
  unblockGroup(context, at, offset);
}
