// The leader's background work on parents: the next step, and the failure with a child.

import { END_REASON } from '@queen-ts/protocol';
import { fileDeadLetter } from '../../../messaging/dead-letters/file.ts';
import { appendNotices } from '../../../messaging/dead-letters/notices.ts';
import { NO_ATTEMPT, movedTo, readCursor } from '../../../messaging/groups/cursor-row.ts';
import { passNextSkipped, stopAtHeld } from '../../../messaging/groups/skipping.ts';
import { endMessage } from '../../../messaging/pop-mode/end-message.ts';
import { unsettledRun } from '../../../state/handouts.ts';
import type { GroupAt } from '../../../state/job-events.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { State } from '../../../state/state.ts';
import { chargeWork } from '../../../state/work.ts';
import {
  awaitedBy,
  failureOf,
  firstFailed,
  lastFailed,
  link,
  unlink,
} from '../dependencies/links.ts';
import { awaitChildrenAgain } from '../dependencies/repair.ts';
import { groupsAt, isAhead } from '../places.ts';
import { JOB_FLAG, hasFlag } from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { Jobs } from '../records/state.ts';
import { storeJob, updateJob } from '../records/write.ts';
import { isDeadlocked } from './deadlock.ts';
import { nextToClaim } from './suspension.ts';

/** How long a parent waits for room for its dead letter. */
const NO_ROOM_WAIT_US = 1_000_000;

/** Handles a waiting parent that is due. */
export function advanceParent(context: PlanContext, job: Job): void {
  const { state } = context;
  if (!hasFlag(job, JOB_FLAG.CHILD_FAILED)) {
    if (job.blockers > 0) reviewWait(context, job);
    else resume(context, job);
    return;
  }
  // The child may have been retried meanwhile.
  if (hasFlag(job, JOB_FLAG.RETRYING) || lastFailed(state, job) === undefined)
    return awaitChildrenAgain(context, job);
  if (!context.mayFile) return void storeJob(context, job, job, state.nowUs + NO_ROOM_WAIT_US);
  if (reachedPlace(state, job) === undefined) holdWhereNext(context, job);
  const reached = reachedPlace(state, job);
  if (reached !== undefined) {
    const [id, serial] = firstFailed(state, job)!;
    return reject(context, ...reached, failureOf(id, state.feature(Jobs).stateOf(serial), 'child'));
  }
  // It becomes due again when its group reaches its message.
  const current = state.feature(Jobs).get(job.serial)!;
  storeJob(context, current, current, Infinity);
}

/** Does what the next claim of the group that runs the job would do. If it failed elsewhere, that group would get its message again. */
function holdWhereNext(context: PlanContext, job: Job): void {
  for (const place of job.places)
    for (const at of groupsAt(context.state, job, place))
      if (at.group.number === job.runner && nextToClaim(context.state, at) === place.offset)
        stopAtHeld(context, at, place.offset);
}

/** A step that continues after failures also waits for the failed children that were retried meanwhile. */
function resume(context: PlanContext, job: Job): void {
  const { state } = context;
  const list = hasFlag(job, JOB_FLAG.TOLERANT) ? awaitedBy(state, job) : [];
  chargeWork(state, list.length);
  if (list.some(([, child]) => state.feature(Jobs).isPending(child))) {
    unlink(context, job);
    const blockers = link(context, job, list);
    updateJob(context, job, { flags: job.flags | JOB_FLAG.REPLAYED, blockers });
  } else updateJob(context, job, { flags: job.flags & ~JOB_FLAG.SUSPENDED });
}

/** Fails a parent if a retry or a route has put one of its descendants behind it. The reviews become rarer while nothing changes. */
function reviewWait(context: PlanContext, job: Job): void {
  const { state } = context;
  const reached = context.mayFile ? reachedPlace(state, job) : undefined;
  if (reached === undefined || !isDeadlocked(context, job))
    return void storeJob(context, job, job, 2 * state.nowUs - job.updatedUs + NO_ROOM_WAIT_US);
  updateJob(context, job, { flags: job.flags | JOB_FLAG.CHILD_FAILED });
  reject(
    context,
    ...reached,
    'its child could never run, because a retry or a route has put it behind a job that waits for it: retry this job again',
  );
}

function reachedPlace(state: State, job: Job): [at: GroupAt, offset: number] | undefined {
  for (const place of job.places) {
    const at = groupsAt(state, job, place).find((it) => isReached(state, it, place.offset));
    if (at !== undefined) return [at, place.offset];
  }
  return undefined;
}

/** Whether a group holds back this waiting parent, and has no earlier message to deliver. */
function isReached(state: State, at: GroupAt, offset: number): boolean {
  const { cursors, handouts, partitions } = state;
  const cursorRow = cursors.find(at.row, at.group.number);
  if (cursorRow === 0 || !isAhead(state, at, offset)) return false;
  if (at.group.isPopMode) return handouts.find(cursorRow, offset) !== 0;
  const next = Math.max(cursors.next.get(cursorRow), partitions.logStart.get(at.row));
  const isNext = at.group.conflation
    ? state.skips.nextHeld(at, next) === offset
    : unsettledRun(handouts, cursorRow, next).from === offset;
  return isNext && cursors.isStopped(cursorRow);
}

/** Ends the message as a worker's `dlq` ack does. */
function reject(context: PlanContext, at: GroupAt, offset: number, error: string): void {
  const { state } = context;
  const { group, row } = at;
  const cursorRow = state.cursors.find(row, group.number);
  context.letters.restart();
  if (group.isPopMode) {
    const handout = state.handouts.find(cursorRow, offset);
    endMessage(context, handout, { group, reason: END_REASON.REJECTED, error });
  } else {
    const cursor = readCursor(state, cursorRow);
    const { partition } = cursor;
    fileDeadLetter(context, { partition, group: group.number, offset, retryCount: 0, error });
    context.emit({ ...movedTo(cursor, offset + 1), ...NO_ATTEMPT });
    passNextSkipped(context, at);
  }
  appendNotices(context);
}
