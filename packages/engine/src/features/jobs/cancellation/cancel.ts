// The one way in which a job becomes cancelled. The other files of this folder keep its message from its groups.

import { readCursor, released } from '../../../messaging/groups/cursor-row.ts';
import { settleSkipped } from '../../../messaging/groups/skipping.ts';
import type { GroupAt } from '../../../state/job-events.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import { groupsAt } from '../places.ts';
import { asDurable, withEntry } from '../history/append.ts';
import { JOB_FLAG, awaitsResult, isCancelling, isDurable } from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { Jobs } from '../records/state.ts';
import { cancelDescendantsLater, storeCancelled, updateJob } from '../records/write.ts';
import { isInLease } from '../sweep.ts';
import { unblockGroup, withholdJob } from './unblock.ts';

/** Cancels an open job, together with the other changes of its record. */
export function cancelJob(
  context: PlanContext,
  old: Job,
  change?: Partial<Job>,
  deadlineUs?: number,
): Job {
  const job = storeCancelled(context, old, change, deadlineUs);
  withholdJob(context, job);
  return job;
}

/**
 * Tells the code of an open job that it is cancelled, if it may have steps to undo. Any other job is cancelled at once.
 * @param cause `error` is for a job that ends now, and `flag` is set in both cases.
 */
export function requestCancellation(
  context: PlanContext,
  job: Job,
  { error, flag = 0 }: { readonly error?: Uint8Array; readonly flag?: number } = {},
): Job {
  const { state } = context;
  const group = job.state === 'running' ? state.groups.get(job.runner) : undefined;
  const mayHaveBegun = job.step === 0 && group?.queue.base.options.durableSteps === true;
  const reachesCode = (isDurable(job) || mayHaveBegun) && !awaitsResult(job);
  if (!reachesCode || flag === JOB_FLAG.FORCED)
    return cancelJob(context, job, { error, flags: job.flags | flag });
  if (isCancelling(job)) return job;
  const code = flag === JOB_FLAG.OVERDUE ? 'job_deadline' : 'job_cancelled';
  const durable = mayHaveBegun ? asDurable(job, group) : job;
  const change = withEntry(context, durable, { kind: 'cancel', code });
  // The children that it calls from now on compensate.
  if (change.history.openChildren > 0)
    cancelDescendantsLater(context, job, state.feature(Jobs).lastSerial);
  return updateJob(context, job, {
    ...change,
    group: durable.group,
    step: durable.step,
    flags: change.flags | JOB_FLAG.CANCELLING | flag,
    // A worker that has not seen the cancellation must not store what it has decided before.
    history: { ...change.history, written: change.history.length },
  });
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
  if (holdsJob) context.emit(released(readCursor(state, cursorRow)));
  else if (at.group.isPopMode && handouts.find(cursorRow, offset) !== 0)
    settleSkipped(context, at, offset);
  unblockGroup(context, at, offset);
}
