// Lets a group go on with a job that was suspended. Until then the job's offset is held, and after a seek, a
// repair or a change of mode the next claim stops there again.

import { readCursor, withRetries } from '../../../messaging/groups/cursor-row.ts';
import { putCursor, putHandout } from '../../../messaging/groups/moves.ts';
import { readHandout, waiting } from '../../../messaging/pop-mode/handout-row.ts';
import { unsettledRun } from '../../../state/handouts.ts';
import type { GroupAt } from '../../../state/job-hooks.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { State } from '../../../state/state.ts';
import { groupsAt } from '../places.ts';
import { placeIn } from '../records/keys.ts';
import { setSide } from '../records/side-rows.ts';

/** Whether a cursor is at a suspended job before `offset`, where it must stay. */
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
    if (isFreed)
      putCursor(context, withRetries(readCursor(state, cursorRow), { backoffUntilUs: 0 }));
    const handout = group.heldHandouts && handouts.find(cursorRow, place.offset);
    const isHeld = handout !== 0 && handouts.isStopped(handout);
    if (isHeld)
      putHandout(context, {
        ...readHandout(state, handout),
        ...waiting(state.nowUs),
        firstUs: state.nowUs,
      });
    if (isFreed || isHeld) group.offerFirst(state.partitions.ordinal.get(row));
  }
}
