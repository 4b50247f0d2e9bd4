// Keeps a job that waits for its children from its group. An ordered cursor gets a backoff without an end, and a
// hand-out such a delay. The record decides: after a seek, a repair or a change of mode, the next claim holds it again.

import { EFFECT, SUSPENDED_US } from '@queen-ts/protocol';
import { seedOfGroup } from '../../../messaging/groups/create.ts';
import {
  NO_ATTEMPT,
  NO_RETRIES,
  movedTo,
  readCursor,
  released,
  withRetries,
} from '../../../messaging/groups/cursor-row.ts';
import { readHandout, waiting } from '../../../messaging/pop-mode/handout-row.ts';
import { newCursor } from '../../../state/cursors.ts';
import { unsettledRun } from '../../../state/handouts.ts';
import type { GroupAt } from '../../../state/job-events.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { State } from '../../../state/state.ts';
import { groupsAt, nextOffsetOf, placeAt } from '../places.ts';
import { placeIn } from '../records/keys.ts';
import { JOB_FLAG, hasFlag, isJobFor } from '../records/record.ts';
import { Jobs } from '../records/state.ts';
import { setSide, storeJob } from '../records/write.ts';

/** See `JobEvents.unsuspendedEnd` and `unsteppedEnd`. */
export function unsuspendedEnd(
  state: State,
  { group, row }: GroupAt,
  [from, toExclusive]: readonly [number, number],
  countMax: number,
  find: 'suspendedFrom' | 'steppedFrom' = 'suspendedFrom',
): number {
  const jobs = state.feature(Jobs);
  let offset = from;
  for (let left = Math.max(1, countMax); left > 0; left -= 1) {
    const found = jobs.places[find](placeAt(state, row, offset));
    if (found === undefined || found.offset >= toExclusive) return toExclusive;
    if (isJobFor(jobs.get(found.serial)!, group.name)) return found.offset;
    offset = found.offset + 1;
  }
  return offset;
}

/** See `JobEvents.holdSuspended`. The next step starts without the failures of this one. */
export function holdSuspended(context: PlanContext, at: GroupAt, offset: number): boolean {
  const { state } = context;
  if (unsuspendedEnd(state, at, [offset, offset + 1], 1) !== offset) return false;
  const { cursors, handouts, nowUs } = state;
  const [partition, group] = [state.partitions.number.get(at.row), at.group.number];
  const cursorRow = cursors.find(at.row, group);
  if (at.group.isPopMode) {
    const row = handouts.find(cursorRow, offset);
    const fresh = { attempt: 1, generation: 0, deliveredUs: nowUs, firstUs: nowUs, worker: 0 };
    context.emit({
      ...(row === 0 ? fresh : readHandout(state, row)),
      kind: EFFECT.HANDOUT_PUT,
      partition,
      group,
      offset,
      count: 1,
      charged: 0,
      failures: 0,
      error: '',
      ...waiting(SUSPENDED_US),
    });
  } else {
    const cursor =
      cursorRow === 0
        ? newCursor(partition, group, seedOfGroup(state, at.group, at.row))
        : released(readCursor(state, cursorRow));
    const retries = { ...NO_RETRIES, backoffUntilUs: SUSPENDED_US };
    // Conflation skips the older messages now, so that the next claim starts at the job.
    const moved = at.group.conflation ? movedTo(cursor, Math.max(cursor.next, offset)) : cursor;
    context.emit({ ...moved, ...NO_ATTEMPT, retryCount: 0, retries });
  }
  // A job can become a dead letter only when its group has reached it, so it is due again now.
  const job = state.feature(Jobs).at(placeAt(state, at.row, offset))!;
  if (hasFlag(job, JOB_FLAG.CHILD_FAILED)) storeJob(context, job, job);
  return true;
}

/** The offset at which a group's next claim would start. Undefined during a lease, and in pop mode without a cursor. */
export function nextToClaim(state: State, at: GroupAt): number | undefined {
  const { cursors, partitions } = state;
  const cursorRow = cursors.find(at.row, at.group.number);
  if (cursorRow !== 0)
    return cursors.hasLease(cursorRow) ? undefined : nextOffsetOf(state, at, cursorRow);
  if (at.group.isPopMode) return undefined;
  return Math.max(seedOfGroup(state, at.group, at.row), partitions.logStart.get(at.row));
}

/** Call it when a group has moved. A parent with a failed child becomes due once nothing is ahead of it. */
export function wakeFailingParent(context: PlanContext, at: GroupAt): void {
  const { state } = context;
  const jobs = state.feature(Jobs);
  if (!jobs.places.suspendedFrom(placeAt(state, at.row, 0))) return;
  const offset = nextToClaim(state, at);
  const job = offset === undefined ? undefined : jobs.at(placeAt(state, at.row, offset));
  if (job && hasFlag(job, JOB_FLAG.CHILD_FAILED) && jobs.deadlineOf(job) === Infinity)
    storeJob(context, job, job);
}

/** Whether a cursor is at a waiting parent before `offset`. It must stay suspended, or that parent could not fail with a child. */
function waitsBefore(state: State, at: GroupAt, cursorRow: number, offset: number): boolean {
  const next = Math.max(state.cursors.next.get(cursorRow), state.partitions.logStart.get(at.row));
  const { from } = unsettledRun(state.handouts, cursorRow, next);
  return from < offset && unsuspendedEnd(state, at, [from, from + 1], 1) === from;
}

/** Handles a `RESUME` row. The job's own message may be gone, and the later ones must go on. */
export function stepResume(context: PlanContext, key: Uint8Array): void {
  const { state } = context;
  const { cursors, handouts } = state;
  const place = placeIn(key);
  setSide(context, key);
  for (const { group, row } of groupsAt(
    state,
    { group: undefined },
    { ...place, offset: Infinity },
  )) {
    const cursorRow = cursors.find(row, group.number);
    if (cursorRow === 0) continue;
    const isFreed =
      cursors.backoffUntilUs(cursorRow) === SUSPENDED_US &&
      !waitsBefore(state, { group, row }, cursorRow, place.offset);
    if (isFreed) context.emit(withRetries(readCursor(state, cursorRow), { backoffUntilUs: 0 }));
    const handout = group.suspendedHandouts && handouts.find(cursorRow, place.offset);
    const isHeld = handout !== 0 && handouts.visibleUs.get(handout) === SUSPENDED_US;
    if (isHeld)
      context.emit({
        ...readHandout(state, handout),
        ...waiting(state.nowUs),
        firstUs: state.nowUs,
      });
    if (isFreed || isHeld) group.offerFirst(state.partitions.ordinal.get(row));
  }
}
