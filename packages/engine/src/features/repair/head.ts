// Finds the head of a group in a partition: the message that a repair acts on.

import { unsettledRun } from '../../state/handouts.ts';
import type { GroupState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { Reservations } from '../../messaging/dead-letters/reservations.ts';
import { seedOfGroup } from '../../messaging/groups/create.ts';
import { SEARCH_STEP } from '../../messaging/pop/newest-uncancelled.ts';
import { hasCancelledIn } from '../../state/totals/partition-tally.ts';
import { isCancelledAt, uncancelledEnd } from '../jobs/cancellation/cancelled.ts';
import { heldUntilUs } from '../jobs/cancellation/unblock.ts';

/**
 * The offset of the oldest retained message that the group has not settled, or undefined. For a conflating group it
 * is the one that was delivered last under a lease, or else the newest that the group may get.
 * It is `unknown` behind more cancelled jobs and messages of other groups than one call looks at, and while the
 * leader has yet to move the group past a cancelled job.
 */
export function headOffsetOf(
  state: State,
  group: GroupState,
  row: number,
): number | 'unknown' | undefined {
  const { cursors, partitions, handouts } = state;
  const cursorRow = cursors.find(row, group.number);
  const next = cursorRow === 0 ? seedOfGroup(state, group, row) : cursors.next.get(cursorRow);
  const retained = Math.max(next, partitions.logStart.get(row));
  const unsettled = cursorRow === 0 ? retained : unsettledRun(handouts, cursorRow, retained).from;
  const partition = partitions.number.get(row);
  const reservations = state.feature(Reservations);
  const { from } = reservations.openRange(partition, unsettled, group.number);
  const tail = partitions.tail.get(row);
  if (from >= tail) return undefined;
  if (!group.conflation) {
    const at = { group, row };
    const isBeingPassed =
      hasCancelledIn(state, row) &&
      isCancelledAt(state, at, from) &&
      heldUntilUs(state, at, from) === 0;
    return isBeingPassed || reservations.foreignRunAt(partition, from, group.number)
      ? 'unknown'
      : from;
  }
  const leasedTo = cursorRow === 0 ? 0 : cursors.deliveries.leaseToExclusive.get(cursorRow);
  if (leasedTo > from) return leasedTo - 1;
  for (let end = tail, left = SEARCH_STEP; end > from; left -= 1) {
    if (left < 0) return 'unknown';
    const run = reservations.foreignRunAt(partition, end - 1, group.number);
    if (run === undefined && uncancelledEnd(state, { group, row }, end - 1, end) === end)
      return end - 1;
    end = run?.from ?? end - 1;
  }
  return undefined;
}
