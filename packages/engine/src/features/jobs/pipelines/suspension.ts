// Lets a group go on with a job that has waited for its children. Until then the job's offset is held, and after a seek, a
// repair or a change of mode the next claim stops there again.

import { seedOfGroup } from '../../../messaging/groups/create.ts';
import { readCursor, withRetries } from '../../../messaging/groups/cursor-row.ts';
import { readHandout, waiting } from '../../../messaging/pop-mode/handout-row.ts';
import { unsettledRun } from '../../../state/handouts.ts';
import type { GroupAt } from '../../../state/job-events.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { State } from '../../../state/state.ts';
import { groupsAt, nextOffsetOf, placeAt } from '../places.ts';
import { placeIn } from '../records/keys.ts';
import { JOB_FLAG, hasFlag } from '../records/record.ts';
import { Jobs } from '../records/state.ts';
import { setSide, storeJob } from '../records/write.ts';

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
  if (!state.skips.hasHeld(at.row)) return;
  const offset = nextToClaim(state, at);
  const job = offset === undefined ? undefined : jobs.at(placeAt(state, at.row, offset));
  if (job && hasFlag(job, JOB_FLAG.CHILD_FAILED) && jobs.deadlineOf(job) === Infinity)
    storeJob(context, job, job);
}

/** Whether a cursor is at a waiting parent before `offset`. It must stay suspended, or that parent could not fail with a child. */
function waitsBefore(state: State, at: GroupAt, cursorRow: number, offset: number): boolean {
  const next = Math.max(state.cursors.next.get(cursorRow), state.partitions.logStart.get(at.row));
  const { from } = unsettledRun(state.handouts, cursorRow, next);
  return from < offset && state.skips.isHeld(at, from);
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
      cursors.isStopped(cursorRow) && !waitsBefore(state, { group, row }, cursorRow, place.offset);
    if (isFreed) context.emit(withRetries(readCursor(state, cursorRow), { backoffUntilUs: 0 }));
    const handout = group.heldHandouts && handouts.find(cursorRow, place.offset);
    const isHeld = handout !== 0 && handouts.isStopped(handout);
    if (isHeld)
      context.emit({
        ...readHandout(state, handout),
        ...waiting(state.nowUs),
        firstUs: state.nowUs,
      });
    if (isFreed || isHeld) group.offerFirst(state.partitions.ordinal.get(row));
  }
}
