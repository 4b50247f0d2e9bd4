// What a group has not settled in a partition. In pop mode that is no single range: messages that were
// handed out may be settled in any order.

import { PHASE } from '../../state/handout-phases.ts';
import type { GroupState } from '../../state/queue-state.ts';
import { isLost, isSpent, readyUs } from '../../state/readiness.ts';
import {
  countPending,
  countSkipped,
  countWithoutCursor,
} from '../../state/totals/partition-tally.ts';
import type { EngineView } from '../../state/view.ts';
import { TICK_US } from '../../tables/timing-wheel.ts';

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
  const pending =
    cursorRow === 0
      ? countWithoutCursor(state, row, from, { group })
      : countPending(state, row, cursorRow);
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
  const processing = countKept(view, { row, cursorRow, group }, leasedFrom, leasedTo);
  return { next, from, pending, processing };
}

/** The length of a range, without the skipped offsets that `countPending` leaves out. */
export function countKept(
  { state }: EngineView,
  { row, cursorRow, group }: UnsettledPlace,
  from: number,
  toExclusive: number,
): number {
  const length = Math.max(0, toExclusive - from);
  if (!state.skips.has(row)) return length;
  if (cursorRow === 0 || group === undefined)
    return countWithoutCursor(state, row, from, { group, toExclusive });
  const head = Math.max(state.cursors.next.get(cursorRow), state.partitions.logStart.get(row));
  const start = Math.max(from, head, state.handouts.fresh(cursorRow, head));
  return length - countSkipped(state, { group, row }, head, start, toExclusive);
}

/**
 * Counts the messages of a cursor that workers hold. A follower fires timers only when an entry
 * arrives, and timers are rounded up to a tick. So if one may be overdue, the hand-outs are checked one by one.
 */
function countLeased(view: EngineView, cursorRow: number): number {
  const { state, nowUs } = view;
  const { handouts, handoutEnds } = state;
  const leased = handouts.leased(cursorRow);
  if (leased === 0 || handoutEnds.nextUs() >= nowUs + TICK_US) return leased;
  return liveLeases(view, cursorRow).leased;
}

/** The number of a cursor's hand-outs that workers hold, and the last end of their leases. */
export function liveLeases(
  view: EngineView,
  cursorRow: number,
): { readonly leased: number; readonly latestDeadlineUs: number } {
  const { phases, visibleUs } = view.state.handouts;
  view.charge(phases.leased(cursorRow));
  const sum = { leased: 0, latestDeadlineUs: 0 };
  for (let it = phases.firstLeased(cursorRow); it !== 0; it = phases.nextLeased(it)) {
    if (visibleUs.get(it) <= view.nowUs) continue;
    sum.leased += 1;
    sum.latestDeadlineUs = Math.max(sum.latestDeadlineUs, visibleUs.get(it));
  }
  return sum;
}

/** A group in a partition. */
export interface UnsettledPlace {
  readonly row: number;
  readonly cursorRow: number;
  readonly group: GroupState | undefined;
}

/** The hand-outs of a cursor in pop mode, without those that the sweep will end. */
export interface HandoutCounts {
  readonly leased: number;
  /** Given back or expired, and waiting for a backoff. */
  readonly waiting: number;
  /** Given back or expired, and deliverable. */
  readonly ready: number;
  /** Earliest end of a lease and of a backoff; Infinity without one. */
  readonly leaseEndUs: number;
  readonly backoffEndUs: number;
}

/** Most hand-outs without a message that a count leaves out. The others count until the sweep ends them. */
const LOST_MAX = 10_000;

/**
 * Counts the hand-outs of a pop mode cursor. It compares deadlines with the view's time, because a
 * follower has not processed the timeouts since its last entry.
 */
export function countHandouts(
  view: EngineView,
  cursorRow: number,
  group: GroupState,
): HandoutCounts {
  const { state, nowUs } = view;
  const { handouts } = state;
  const { phases } = handouts;
  const { over, running, endUs: backoffEndUs } = phases.waitsAt(cursorRow, nowUs);
  const ready = phases.ready(cursorRow) + over;
  const sum = { leased: 0, waiting: running, ready, leaseEndUs: Infinity, backoffEndUs };
  for (let it = phases.firstLeased(cursorRow); it !== 0; it = phases.nextLeased(it)) {
    const endUs = handouts.visibleUs.get(it);
    if (endUs > nowUs) {
      sum.leased += 1;
      sum.leaseEndUs = Math.min(sum.leaseEndUs, endUs);
    } else if (!isLost(state, it) && !isSpent(state, it, group)) {
      const atUs = readyUs(state, it, group);
      sum[atUs <= nowUs ? 'ready' : 'waiting'] += 1;
      if (atUs > nowUs) sum.backoffEndUs = Math.min(sum.backoffEndUs, atUs);
    }
  }
  let lost = 0;
  let it = handouts.first(cursorRow);
  for (; it !== 0 && lost < LOST_MAX && isLost(state, it); it = handouts.next(it), lost += 1) {
    const phase = phases.of(it);
    if (phase === PHASE.WAITING && readyUs(state, it, group) > nowUs) sum.waiting -= 1;
    else if (phase === PHASE.WAITING || phase === PHASE.READY) sum.ready -= 1;
  }
  view.charge((phases.leased(cursorRow) + lost) * 2);
  return sum;
}
