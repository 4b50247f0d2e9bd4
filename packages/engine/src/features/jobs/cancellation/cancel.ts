// The one way in which a job becomes cancelled. The other files of this folder keep its message from its groups.

import { readCursor, released } from '../../../messaging/groups/cursor-row.ts';
import { settleSkipped } from '../../../messaging/groups/skipping.ts';
import type { GroupAt } from '../../../state/job-events.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import { groupsAt } from '../places.ts';
import type { Job } from '../records/record.ts';
import { changedJob, storeJob } from '../records/write.ts';
import { isInLease } from '../sweep.ts';
import { unblockGroup, withholdJob } from './unblock.ts';

/** Cancels an open job, together with the other changes of its record. */
export function cancelJob(
  context: PlanContext,
  old: Job,
  change: Partial<Job> = { error: undefined },
  deadlineUs?: number,
): Job {
  const wanted = changedJob(context.state, old, { ...change, state: 'cancelled' });
  const job = storeJob(context, old, wanted, deadlineUs);
  withholdJob(context, job);
  return job;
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
  // A pipeline has the start of its first step.
  const holdsJob =
    isInLease(state, cursorRow, offset) &&
    cursors.deliveries.leasedUs.get(cursorRow) <=
      (job.step > 0 ? job.finishedUs : job.startedUs) + 1;
  if (holdsJob) context.emit(released(readCursor(state, cursorRow)));
  else if (at.group.isPopMode && handouts.find(cursorRow, offset) !== 0)
    settleSkipped(context, at, offset);
  unblockGroup(context, at, offset);
}
