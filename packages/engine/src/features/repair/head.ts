// Finds the head of a group in a partition: the message that a repair acts on.

import { unsettledRun } from '../../state/handouts.ts';
import type { GroupState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { seedOfGroup } from '../../messaging/groups/create.ts';
import { leasedUntilUs } from '../../messaging/groups/skipping.ts';

/**
 * The offset of the oldest retained message that the group has not settled, or undefined. For a conflating group it
 * is the one that was delivered last under a lease, or else the newest that the group may get.
 * It is `unknown` while the leader has yet to settle a hand-out that is skipped.
 */
export function headOffsetOf(
  state: State,
  group: GroupState,
  row: number,
): number | 'unknown' | undefined {
  const { cursors, partitions, handouts, skips } = state;
  const cursorRow = cursors.find(row, group.number);
  const next = cursorRow === 0 ? seedOfGroup(state, group, row) : cursors.next.get(cursorRow);
  const retained = Math.max(next, partitions.logStart.get(row));
  const unsettled = cursorRow === 0 ? retained : unsettledRun(handouts, cursorRow, retained).from;
  const at = { group, row };
  const isWithWorker = !skips.isForeign(at, unsettled) && leasedUntilUs(state, at, unsettled) > 0;
  const from = isWithWorker ? unsettled : skips.nextKept(at, unsettled);
  if (from > unsettled && handouts.find(cursorRow, unsettled) !== 0) return 'unknown';
  const tail = partitions.tail.get(row);
  if (from >= tail) return undefined;
  if (!group.conflation) return from;
  const leasedTo = cursorRow === 0 ? 0 : cursors.deliveries.leaseToExclusive.get(cursorRow);
  return (leasedTo > from ? leasedTo : skips.keptEnd(at, from, tail)) - 1;
}
