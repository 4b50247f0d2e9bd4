// Moves groups past cancelled jobs without waiting for a pop, so that none stays a group's head, its oldest pending
// message, or the cause of a backoff.

import { endFailurePause, isPausedFor } from '../../../messaging/flow-control/failure-pauses.ts';
import { seedOfGroup } from '../../../messaging/groups/create.ts';
import { readCursor, withRetries } from '../../../messaging/groups/cursor-row.ts';
import { putCursor } from '../../../messaging/groups/moves.ts';
import { leasedUntilUs, passSkipped, settleSkipped } from '../../../messaging/groups/skipping.ts';
import { ensureCursor } from '../../../messaging/pop-mode/claim.ts';
import type { GroupAt } from '../../../state/job-hooks.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import { SIDE, lastNumber, numbersKey, placeIn } from '../records/keys.ts';
import { groupsAt, jobAt, nextOffsetOf, placeAt, retainedRow } from '../places.ts';
import { setSide } from '../records/side-rows.ts';
import { admitProvisional, isProvisional, markProvisional } from './provisional-cursors.ts';
import { isCancelling } from '../records/record.ts';
import type { Job, JobPlace } from '../records/record.ts';
import { endBackoff, isInBackoffFor, unblockKey } from './backoffs.ts';
import { Jobs } from '../records/state.ts';
import { hasCancelledIn } from './skipped-places.ts';
import { addTombstone, cancellationOf } from './tombstones.ts';

/** How often a job is checked that a late ack may still settle. */
const RECHECK_US = 60_000_000;

/** Ends the backoff or the pause that a cancelled job has caused, and passes the job if it is next. */
export function unblockGroup(context: PlanContext, at: GroupAt, offset: number): void {
  const { state } = context;
  const { group, row } = at;
  if (!state.skips.isSkipped(at, offset)) return;
  const known = state.cursors.find(row, group.number);
  if (known === 0 && (!group.isRegistered || offset < seedOfGroup(state, group, row))) return;
  if (known === 0 && !admitProvisional(context, group)) return;
  const wasProvisional = known === 0 || isProvisional(state, at);
  const target = { queue: group.queue, group, row, seed: undefined };
  const cursorRow = known === 0 || group.isPopMode ? ensureCursor(context, target) : known;
  const isHandedOut = state.handouts.find(cursorRow, offset) !== 0;
  const isNext = offset === nextOffsetOf(state, at, cursorRow);
  const freeUs = leasedUntilUs(state, at, offset);
  if (freeUs > 0) {
    if (isNext || isHandedOut) unblockLater(context, at, offset, freeUs);
    return;
  }
  if (isNext || (isHandedOut && group.isPopMode)) passSkipped(context, at, offset);
  else {
    if (isInBackoffFor(state, at, cursorRow, offset))
      putCursor(context, withRetries(readCursor(state, cursorRow), { backoffUntilUs: 0 }));
    if (isHandedOut) settleInherited(context, at, cursorRow, offset);
  }
  if (isPausedFor(state, at, offset)) endFailurePause(context, group, row);
  if (wasProvisional) markProvisional(context, at);
}

/** Settles a hand-out that an ordered group has inherited from pop mode. A lease must not get a gap. */
function settleInherited(
  context: PlanContext,
  at: GroupAt,
  cursorRow: number,
  offset: number,
): void {
  const { leaseToExclusive } = readCursor(context.state, cursorRow);
  if (offset < leaseToExclusive)
    unblockLater(context, at, offset, context.state.nowUs + RECHECK_US);
  else settleSkipped(context, at, offset);
}

/** Schedules {@link unblockGroup}. It moves no cursor, so it is safe in the middle of any command. */
export function unblockLater(
  context: PlanContext,
  at: GroupAt,
  offset: number,
  dueUs = context.state.nowUs,
): void {
  const { state } = context;
  if (!hasCancelledIn(state, placeAt(state, at.row, offset)) || !state.skips.isSkipped(at, offset))
    return;
  setSide(context, unblockKey(state, at, offset), numbersKey(), dueUs);
}

/** Call it when a group has moved, or messages ahead of it were removed. */
export function unblockNextLater(context: PlanContext, at: GroupAt): void {
  const cursorRow = context.state.cursors.find(at.row, at.group.number);
  if (cursorRow !== 0) unblockLater(context, at, nextOffsetOf(context.state, at, cursorRow));
}

/** Call it for a new copy or a newly known place, which may be that of a cancelled job. */
export function unblockGroupsLater(context: PlanContext, place: JobPlace): void {
  if (!hasCancelledIn(context.state, place)) return;
  for (const at of groupsAt(context.state, { group: undefined }, place))
    unblockLater(context, at, place.offset);
}

/** Handles an `UNBLOCK` row that is due. */
export function stepUnblock(context: PlanContext, key: Uint8Array): void {
  setSide(context, key);
  const group = context.state.groups.get(lastNumber(key, 2));
  const [partition, offset] = [lastNumber(key, 1), lastNumber(key)];
  const row = group && retainedRow(context.state, { queue: group.queue.number, partition, offset });
  if (!row || !context.admitsPartition(row)) return;
  const job = jobAt(context.state, { group, row }, offset);
  if (job?.phase === 'queued' && isCancelling(job)) endBackoff(context, { group, row }, offset);
  else unblockGroup(context, { group, row }, offset);
}

/** Call it when a job has become `cancelled`. */
export function withholdJob(context: PlanContext, job: Job): void {
  for (const place of job.places) unblockGroups(context, job, place);
}

/** Gives one former place of a cancelled job its tombstone, or removes the cancellation after the last. */
export function stepCancellation(context: PlanContext, tenant: string, key: Uint8Array): void {
  const { state } = context;
  const former = state.feature(Jobs).firstEdge(tenant, SIDE.FORMER, lastNumber(key));
  setSide(context, former ?? key);
  if (former === undefined) return;
  const owner = cancellationOf(state, tenant, lastNumber(key))!;
  addTombstone(context, owner, placeIn(former));
  unblockGroups(context, owner, placeIn(former));
}

function unblockGroups(context: PlanContext, job: Pick<Job, 'group'>, place: JobPlace): void {
  for (const at of groupsAt(context.state, job, place)) unblockGroup(context, at, place.offset);
}
