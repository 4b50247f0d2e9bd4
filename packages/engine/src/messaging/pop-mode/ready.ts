// Finds the messages of a pop mode group that are ready for redelivery, because their visibility
// timeout or delay is over.

import { PHASE } from '../../state/handout-phases.ts';
import type { GroupState } from '../../state/queue-state.ts';
import { endWindow, isLost, isSpent, readyUs } from '../../state/readiness.ts';
import type { State } from '../../state/state.ts';

/** Most hand-outs that one claim removes from the ready ones because they cannot be delivered. */
const MISSED_MAX = 4096;

/**
 * Returns the rows of up to `wanted` ready messages, lowest offset first. They stay ready until
 * they are delivered. Messages that have used up their deliveries are left to the sweep: a pop
 * files no dead letters, so its work does not depend on their number.
 */
export function findReady(
  state: State,
  { group, cursorRow }: { readonly group: GroupState; readonly cursorRow: number },
  wanted: number,
): number[] {
  const { handouts } = state;
  const rows: number[] = [];
  for (let offset = -1, missed = 0; rows.length < wanted && missed < MISSED_MAX;) {
    const row = handouts.phases.readyAfter(cursorRow, offset);
    if (row === 0) break;
    offset = handouts.offset.get(row);
    if (isLost(state, row)) {
      handouts.setPhase(row, PHASE.SPENT);
      state.spent.push(row);
      missed += 1;
    } else if (isSpent(state, row, group) || readyUs(state, row, group) > state.nowUs) {
      // The limit was lowered, or time was set back after the timer fired.
      endWindow(state, row, group);
      missed += 1;
    } else rows.push(row);
  }
  return rows;
}
