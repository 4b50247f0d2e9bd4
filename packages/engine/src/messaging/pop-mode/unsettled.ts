// What a group has not settled in a partition. In pop mode that is no single range: messages that were
// handed out may be settled in any order.

import type { GroupState } from '../../state/queue-state.ts';
import { isLost, isSpent, readyUs } from '../../state/readiness.ts';
import { countCancelled, countPending } from '../../state/totals/partition-tally.ts';
import type { EngineView } from '../../state/view.ts';

/** A group's progress in one partition. */
export interface Unsettled {
  /** First offset that is not settled; 0 without a cursor. */
  readonly next: number;
  /** First unsettled offset that is still retained. */
  readonly from: number;
  readonly pending: number;
  /** How many pending messages workers hold. */
  readonly processing: number;
}

/** Counts what a group has not settled; a row 0 stands for no cursor. */
export function countUnsettled(
  view: EngineView,
  { row, cursorRow, group }: UnsettledPlace,
): Unsettled {
  const { state, nowUs } = view;
  const { cursors, partitions, handouts } = state;
  const next = cursorRow === 0 ? 0 : cursors.next.get(cursorRow);
  const from = Math.max(next, partitions.logStart.get(row));
  const open = handouts.open(cursorRow);
  const pending = countPending(state, row, cursorRow);
  if (group?.isPopMode === true) {
    return { next, from, pending, processing: Math.min(pending, countLeased(view, cursorRow)) };
  }
  if (cursorRow === 0 || !cursors.isLeased(cursorRow, nowUs)) {
    return { next, from, pending, processing: 0 };
  }
  // After a switch from pop mode, a lease may start beyond settled messages.
  const { leaseFrom, leaseToExclusive } = cursors.deliveries;
  const leasedFrom = open === 0 ? from : Math.max(from, leaseFrom.get(cursorRow));
  const leasedTo = leaseToExclusive.get(cursorRow);
  const processing = countUncancelled(view, { row, cursorRow, group }, leasedFrom, leasedTo);
  return { next, from, pending, processing };
}

/** The length of a range, without the cancelled jobs that `countPending` leaves out. */
export function countUncancelled(
  { state }: EngineView,
  { row, cursorRow, group }: UnsettledPlace,
  from: number,
  toExclusive: number,
): number {
  const length = Math.max(0, toExclusive - from);
  if (state.cancelled.isEmpty || cursorRow === 0 || group === undefined) return length;
  const head = Math.max(state.cursors.next.get(cursorRow), state.partitions.logStart.get(row));
  const start = Math.max(from, head + 1, state.handouts.fresh(cursorRow, head));
  return length - countCancelled(state, { group, row }, start, toExclusive);
}

/**
 * Counts the messages of a cursor that workers hold. A follower fires timers only when an entry
 * arrives, so if a timer is overdue, the hand-outs are checked one by one.
 */
function countLeased(view: EngineView, cursorRow: number): number {
  const { state, nowUs } = view;
  const { handouts, handoutEnds } = state;
  const leased = handouts.leased(cursorRow);
  if (leased === 0 || handoutEnds.nextUs() > nowUs) return leased;
  view.charge(handouts.open(cursorRow));
  let count = 0;
  for (let it = handouts.first(cursorRow); it !== 0; it = handouts.next(it)) {
    if (handouts.isLeased(it) && handouts.visibleUs.get(it) > nowUs) count += 1;
  }
  return count;
}

/** A group in a partition. */
export interface UnsettledPlace {
  readonly row: number;
  readonly cursorRow: number;
  readonly group: GroupState | undefined;
}

/**
 * Counts the messages of a pop mode cursor that are ready for redelivery. It checks every hand-out,
 * because a follower has not processed the timeouts since its last entry.
 */
export function countReady(view: EngineView, cursorRow: number, group: GroupState): number {
  const { state, nowUs } = view;
  const { handouts } = state;
  view.charge(handouts.open(cursorRow));
  let ready = 0;
  for (let it = handouts.first(cursorRow); it !== 0; it = handouts.next(it)) {
    const isOver = isLost(state, it) || isSpent(state, it, group);
    if (!isOver && readyUs(state, it, group) <= nowUs) ready += 1;
  }
  return ready;
}
