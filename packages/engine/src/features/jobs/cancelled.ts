// Keeps cancelled jobs from their groups. A claim ends before one, and the group passes it when it is next.
// A job that was completed before its ack counts as cancelled for the group that ran it.

import { encodeUtf8 } from '@queen-ts/base';
import { EFFECT, EXIT } from '@queen-ts/protocol';
import { endFailurePause, isPausedFor } from '../../messaging/flow-control/failure-pauses.ts';
import {
  NO_ATTEMPT,
  movedTo,
  readCursor,
  released,
  withRetries,
} from '../../messaging/groups/cursor-row.ts';
import { isLeased } from '../../messaging/pop-mode/handout-row.ts';
import { newCursor } from '../../state/cursors.ts';
import type { GroupAt } from '../../state/job-events.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { State } from '../../state/state.ts';
import { WORK, chargeWork } from '../../state/work.ts';
import { SIDE, jobPlaceKey, jobPlaceOf, lastNumber, placeIn, sideKey } from './keys.ts';
import { groupsAt, placeAt } from './places.ts';
import type { Job, JobPlace } from './record.ts';
import { concernsGroup, isJobFor } from './record.ts';
import { Jobs } from './state.ts';
import { addTombstone, cancellationOf, cancelledOwnerAt, tombstoneFrom } from './tombstones.ts';
import { setSide } from './write.ts';

/** Most cancelled jobs that one call looks at. */
const LOOKED_AT_MAX = 256;

function isCancelledAt(state: State, { group, row }: GroupAt, offset: number): boolean {
  const jobs = state.feature(Jobs);
  if (!jobs.hasCancelled) return false;
  const place = placeAt(state, row, offset);
  if (jobs.cancelled.get(jobPlaceKey(place))) return concernsGroup(jobs.at(place)!, group);
  const owner = cancelledOwnerAt(state, place);
  return owner !== undefined && isJobFor(owner, group.name);
}

/** See `JobEvents.uncancelledEnd`. */
export function uncancelledEnd(
  state: State,
  at: GroupAt,
  from: number,
  toExclusive: number,
): number {
  const jobs = state.feature(Jobs);
  if (!jobs.hasCancelled) return toExclusive;
  let offset = from;
  for (let left = LOOKED_AT_MAX; left > 0; left -= 1) {
    const start = placeAt(state, at.row, offset);
    const row = jobs.cancelled.ceiling(jobPlaceKey(start));
    const place = row && jobPlaceOf(row.key);
    const former = jobs.cancellations > 0 ? jobs.dormantFrom(start) : undefined;
    const recorded = Math.min(
      place?.partition === start.partition ? place.offset : Infinity,
      former?.offset ?? Infinity,
    );
    const tombstone = tombstoneFrom(state, start);
    const next = Math.min(recorded, Math.max(offset, tombstone?.first ?? Infinity));
    if (next >= toExclusive) return toExclusive;
    if (isCancelledAt(state, at, next)) return next;
    offset = Math.min(toExclusive, (next === recorded ? next : tombstone!.last) + 1);
  }
  return offset;
}

/** See `JobEvents.passCancelled`. */
export function passCancelled(context: PlanContext, at: GroupAt, offset: number): number {
  const { state } = context;
  if (!isCancelledAt(state, at, offset)) return 0;
  const [partition, group] = [state.partitions.number.get(at.row), at.group.number];
  const cursorRow = state.cursors.find(at.row, group);
  const isHandedOut = cursorRow !== 0 && state.handouts.find(cursorRow, offset) !== 0;
  const countMax = isHandedOut ? 1 : LOOKED_AT_MAX;
  let count = 1;
  while (count < countMax && isCancelledAt(state, at, offset + count)) count += 1;
  chargeWork(state, count * WORK.ROW);
  if (cursorRow === 0) context.emit(newCursor(partition, group, offset + count));
  else if (at.group.isPopMode)
    context.emit({
      kind: EFFECT.HANDOUT_SETTLE,
      partition,
      group,
      offset,
      count,
      exit: EXIT.ACKED,
    });
  else {
    const moved = released(movedTo(readCursor(state, cursorRow), offset + count));
    context.emit({ ...withRetries(moved, { backoffUntilUs: 0 }), ...NO_ATTEMPT });
  }
  return count;
}

/** Ends the backoff or the pause that a cancelled job has caused, and passes the job if it is next. */
export function unblockGroup(context: PlanContext, at: GroupAt, offset: number): void {
  const { state } = context;
  const { group, row } = at;
  const cursorRow = state.cursors.find(row, group.number);
  if (cursorRow === 0 || !isCancelledAt(state, at, offset)) return;
  const handout = state.handouts.find(cursorRow, offset);
  const isNext =
    offset === Math.max(state.cursors.next.get(cursorRow), state.partitions.logStart.get(row));
  const isFree = group.isPopMode
    ? handout !== 0 && !isLeased(state, handout)
    : !state.cursors.isLeased(cursorRow, state.nowUs);
  if (!isFree) return;
  if (group.isPopMode || isNext) passCancelled(context, at, offset);
  else if (isInBackoffFor(state, cursorRow, offset))
    context.emit(withRetries(readCursor(state, cursorRow), { backoffUntilUs: 0 }));
  if (isPausedFor(state, at, offset)) endFailurePause(context, group, row);
}

function isInBackoffFor({ cursors, nowUs }: State, cursorRow: number, offset: number): boolean {
  const retries = cursors.retries.get(cursorRow);
  if (retries === undefined || retries.backoffUntilUs <= nowUs) return false;
  const hasFailed = retries.failedToExclusive > 0 && retries.failedFrom === offset;
  return hasFailed || (retries.soloExpiries > 0 && retries.soloOffset === offset);
}

/** Call it when a job has become `cancelled`. It may have any number of former places, so one row stands for those. */
export function withholdJob(context: PlanContext, job: Job): void {
  const { state } = context;
  const { tenant, serial, group = '' } = job;
  if (state.feature(Jobs).firstEdge(tenant, SIDE.FORMER, serial) !== undefined)
    setSide(context, sideKey(tenant, SIDE.CANCELLATION, serial), encodeUtf8(group), state.nowUs);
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
