// Finds the slots of groups in their leases. No slot is stored, so none can leak, and a new leader has exact counts.

import type { GroupState } from '../queue-state.ts';
import type { State } from '../state.ts';
import { chargeWork } from '../work.ts';

/** How many rows of a table count as one unit of work. */
const ROWS_PER_WORK = 32;

type Visit = (group: GroupState, row: number, slots: number) => void;

/** The slots that a cursor takes: one for its lease, and one for each leased hand-out. */
export function slotsOf({ cursors, handouts, leaseEnds }: State, cursorRow: number): number {
  return (
    Number(leaseEnds.has(cursors.deliveries.lease.get(cursorRow))) + handouts.leased(cursorRow)
  );
}

/** Visits the partitions in which some groups hold slots. One may come several times, each with a part of its slots. */
export function eachSlotHolder(state: State, groups: readonly GroupState[], visit: Visit): void {
  const { cursors, handouts, leaseEnds } = state;
  const { deliveries, index } = cursors;
  const holding = groups.filter((it) => it.leases + it.leasedMessages > 0);
  const partitionCount = holding.reduce((sum, it) => sum + it.queue.partitions.end, 0);
  const rowCount = deliveries.leases.highWater + handouts.highWater;
  chargeWork(state, Math.min(partitionCount, rowCount) / ROWS_PER_WORK);
  if (partitionCount <= rowCount) {
    for (const group of holding) visitPartitions(state, group, visit);
    return;
  }
  const byNumber = new Map(holding.map((it) => [it.number, it]));
  for (let lease = 1; lease <= deliveries.leases.highWater; lease += 1) {
    const group = leaseEnds.has(lease)
      ? byNumber.get(deliveries.leases.group.get(lease))
      : undefined;
    for (const cursorRow of group ? deliveries.cursorsOfRow(lease) : [])
      visit(group!, index.partitionOf(cursorRow), 1);
  }
  for (let row = 1; row <= handouts.highWater; row += 1) {
    const cursorRow = handouts.isLive(row) && handouts.isLeased(row) ? handouts.cursorOf(row) : 0;
    const group = cursorRow === 0 ? undefined : byNumber.get(index.groupOf(cursorRow));
    if (group !== undefined) visit(group, index.partitionOf(cursorRow), 1);
  }
}

function visitPartitions(state: State, group: GroupState, visit: Visit): void {
  const { partitions } = group.queue;
  for (let ordinal = 0; ordinal < partitions.end; ordinal += 1) {
    const row = partitions.row(ordinal);
    const cursorRow = row && state.cursors.find(row, group.number);
    const slots = cursorRow && slotsOf(state, cursorRow);
    if (slots > 0) visit(group, row, slots);
  }
}
