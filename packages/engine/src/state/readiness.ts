// Tracks which (partition, group) pairs may be claimable. Every replica derives this from the
// tables. A claimable partition is in its group's ready ring, or not yet reached by the group's
// walk (its first scan of the queue), or waits for a timer. The rings hold a superset, so a pop
// checks the tables for each ordinal that it takes.

import { HELD_US } from '@queen-ts/protocol';
import { PHASE } from './handout-phases.ts';
import type { GroupState, QueueState } from './queue-state.ts';
import type { State } from './state.ts';
import { chargeWork, COST_BYTES_PER_WORK, STEP_WORK, WORK } from './work.ts';

const US_PER_MS = 1000;

const DEFERRALS_AT_ONCE = 256;

/** Puts a partition into a group's ready ring and signals waiting pops. */
export function arm(state: State, group: GroupState, partitionRow: number): void {
  const ordinal = state.partitions.ordinal.get(partitionRow);
  group.offer(ordinal);
  if (state.isSignalling) {
    state.signals.armed(group.number, state.partitions.number.get(partitionRow));
  }
}

/** Notes an append: the groups may claim at once, or when the queue's delay or window is over. */
export function noteAppend(state: State, queue: QueueState, partitionRow: number): void {
  const lastAppendUs = state.partitions.lastAppendUs.get(partitionRow);
  queue.newestAppendUs = Math.max(queue.newestAppendUs, lastAppendUs);
  queue.newestEntry = state.entryIndex;
  const waitUs = Math.max(queue.delayUs, Math.min(queue.windowUs, queue.windowMaxUs));
  if (waitUs > 0) {
    // Every append extends the window. The timer checks for that when it fires.
    deferUntil(state, partitionRow, lastAppendUs + waitUs);
    // An empty discovery pop names the delay as its reason.
    for (const group of queue.groups) group.notifyWatches();
    return;
  }
  offer(state, queue, partitionRow);
}

/**
 * Puts a partition into the ready rings of all groups and signals waiting pops, including those
 * whose group does not exist yet.
 */
function offer(state: State, queue: QueueState, partitionRow: number): void {
  const ordinal = state.partitions.ordinal.get(partitionRow);
  for (const group of queue.groups) group.offer(ordinal);
  chargeWork(state, queue.groups.length * WORK.GROUP_VISIT);
  if (state.isSignalling) {
    state.signals.appended(queue.number, state.partitions.number.get(partitionRow));
  }
}

/**
 * Handles a partition that retains nothing: each group's next pop seals its cursor. No pop is
 * woken.
 */
export function noteEmptied(queue: QueueState, ordinal: number): void {
  for (const group of queue.groups) group.offer(ordinal);
}

/** Arms the partition for all groups at `atUs`, or when an earlier timer fires. */
export function deferUntil(state: State, partitionRow: number, atUs: number): void {
  const isScheduled = state.deferralEnds.has(partitionRow);
  if (isScheduled && state.deferralEnds.atUs(partitionRow) <= atUs) return;
  state.deferralEnds.schedule(partitionRow, atUs);
}

/** Forgets a partition that is removed: its timer, and its place in the sweeps of its queue's groups. */
export function forgetPartition(state: State, queue: QueueState, partitionRow: number): void {
  const { number, ordinal } = state.partitions;
  for (const { cold, ready, seat } of queue.groups) {
    seat?.forget(partitionRow);
    if (cold?.partitions.delete(number.get(partitionRow)) === true)
      ready.unreserve(ordinal.get(partitionRow));
  }
  state.deferralEnds.cancel(partitionRow);
}

/** Makes the groups of a queue look at all its partitions again: its delay or window changed. */
export function restartWalks(state: State, queue: QueueState): void {
  for (const group of queue.groups) startWalk(state, group);
}

/** Makes a group rescan all partitions of its queue, incrementally over its next pops. */
export function startWalk(state: State, group: GroupState): void {
  group.clearReady();
  group.walkFrom = 0;
  wakeGroup(state, group);
}

/** Makes the waiting pops of a group try again. */
export function wakeGroup(state: State, group: GroupState): void {
  group.notifyWatches();
  if (state.isSignalling) state.signals.armed(group.number, 0);
}

/** Notes that a cursor row was put with a lease. */
export function noteLease(state: State, cursorRow: number, group: GroupState): void {
  const { deliveries } = state.cursors;
  const lease = deliveries.lease.get(cursorRow);
  if (group.seat !== undefined && state.leaseEnds.has(lease)) countSlot(state, cursorRow, group, 1);
  noteLeased(state, lease, group, 1, deliveries.batchSize(cursorRow));
}

/**
 * Records that `added` cursors, holding `messages` messages, have joined a lease row. Sets its timer if it has
 * none. If it has one, the caller has counted the slots of those cursors.
 */
export function noteLeased(
  state: State,
  lease: number,
  group: GroupState,
  added: number,
  messages: number,
): void {
  const { deliveries } = state.cursors;
  const isTimed = state.leaseEnds.has(lease);
  const count = isTimed ? added : deliveries.leases.size.get(lease);
  countLeases(state, group, count);
  if (!isTimed) state.leaseEnds.schedule(lease, deliveries.leases.expiresUs.get(lease));
  if (!isTimed && group.seat !== undefined)
    for (const row of deliveries.cursorsOfRow(lease)) countSlot(state, row, group, 1);
  if (count === added) group.leasedMessages += messages;
  else
    for (const row of deliveries.cursorsOfRow(lease))
      group.leasedMessages += deliveries.batchSize(row);
}

/** Changes the number of a group's leased messages, and wakes the pops that wait for `maxInFlight`. */
function countLeased(state: State, group: GroupState, change: number): void {
  const { full } = state.flow;
  group.leasedMessages += change;
  if (change < 0 && full.size > 0 && full.delete(group)) wakeGroup(state, group);
}

/** Tells the group's pool, if it has one, that a cursor has taken or freed slots. */
export function countSlot(
  state: State,
  cursorRow: number,
  group: GroupState,
  change: number,
): void {
  group.seat?.countSlots(state.cursors.index.partitionOf(cursorRow), change);
}

/** Marks a hand-out as leased or not, and counts that. */
export function setHandoutLeased(
  state: State,
  row: number,
  group: GroupState,
  isLeased: boolean,
): void {
  const change = state.handouts.setLeased(row, isLeased);
  countLeased(state, group, change);
  if (change !== 0 && group.seat !== undefined)
    countSlot(state, state.handouts.cursorOf(row), group, change);
}

function countLeases(state: State, group: GroupState | undefined, change: number): void {
  state.timedLeases += change;
  if (group !== undefined) group.leases += change;
}

/** Makes sure that a live lease has a timer. */
export function keepLeaseTimer(state: State, cursorRow: number, group: GroupState): void {
  noteLeased(state, state.cursors.deliveries.lease.get(cursorRow), group, 0, 0);
}

/** Returns whether a cursor row is in a backoff, and if so sets the timer for its end. */
export function noteBackoff(state: State, cursorRow: number, group: GroupState): boolean {
  const untilUs = state.cursors.backoffUntilUs(cursorRow);
  if (untilUs <= state.nowUs) return false;
  if (untilUs === HELD_US) return true;
  if (!state.backoffEnds.has(cursorRow)) group.backoffs += 1;
  state.backoffEnds.schedule(cursorRow, untilUs);
  return true;
}

/** Cancels the backoff timer of a cursor row that is replaced or removed. */
export function forgetBackoff(state: State, cursorRow: number, group: GroupState): void {
  if (group.backoffs > 0 && state.backoffEnds.cancel(cursorRow)) group.backoffs -= 1;
}

/** Notes that a cursor row has no lease, and arms it if there is something to claim. */
export function noteNoLease(state: State, cursorRow: number, group: GroupState): void {
  if (noteBackoff(state, cursorRow, group) && !group.isPopMode) {
    // An empty discovery pop names the backoff as its reason.
    group.notifyWatches();
    return;
  }
  const partitionRow = state.cursors.index.partitionOf(cursorRow);
  if (state.cursors.next.get(cursorRow) < state.partitions.tail.get(partitionRow)) {
    arm(state, group, partitionRow);
  }
}

/** Call before a cursor row is replaced or removed. The last cursor of a lease cancels its timer. */
export function forgetLease(state: State, cursorRow: number, group: GroupState): void {
  const { deliveries } = state.cursors;
  const lease = deliveries.lease.get(cursorRow);
  if (!state.leaseEnds.has(lease)) return;
  countLeases(state, group, -1);
  countLeased(state, group, -deliveries.batchSize(cursorRow));
  countSlot(state, cursorRow, group, -1);
  if (deliveries.leases.size.get(lease) === 1) state.leaseEnds.cancel(lease);
}

/** Call it before a hand-out is replaced or removed. */
export function forgetHandout(state: State, row: number, group: GroupState): void {
  state.handoutEnds.cancel(row);
  countHeld(state, row, group, -1);
}

function countHeld({ handouts }: State, row: number, group: GroupState, change: number): void {
  if (handouts.visibleUs.get(row) !== HELD_US) return;
  handouts.heldCount += change;
  group.heldHandouts += change;
}

/** Marks a hand-out that was just written as ready, or sets the timer for when it will be. */
export function noteHandout(state: State, row: number, group: GroupState): void {
  const { handouts, handoutEnds } = state;
  const atUs = handouts.visibleUs.get(row);
  const isFreed = (handouts.isLeased(row) && !handouts.isClaimed(row)) || atUs === HELD_US;
  setHandoutLeased(state, row, group, handouts.isClaimed(row));
  countHeld(state, row, group, 1);
  if (atUs <= state.nowUs) endWindow(state, row, group);
  else {
    if (atUs !== HELD_US) handoutEnds.schedule(row, atUs);
    if (!handouts.isLeased(row)) handouts.setPhase(row, PHASE.WAITING, atUs);
    // The message waits, but its in-flight slot is free for another one.
    if (isFreed) armCursor(state, row, group);
  }
  if (isLost(state, row)) state.spent.push(row);
}

/**
 * Handles the end of a hand-out's visibility timeout or delay. The message becomes deliverable,
 * unless it has reached `maxDeliveries` or must first wait out `expiryBackoffMs`.
 * @param nowUs the time of the timers, which may be ahead of the newest entry.
 */
export function endWindow(state: State, row: number, group: GroupState, nowUs = state.nowUs): void {
  const { handouts, handoutEnds } = state;
  const isOver = isSpent(state, row, group);
  const isFreed = handouts.isLeased(row);
  const atUs = readyUs(state, row, group);
  setHandoutLeased(state, row, group, false);
  if (isOver) {
    handouts.setPhase(row, PHASE.SPENT);
    state.spent.push(row);
  } else if (atUs > nowUs) {
    handouts.setPhase(row, PHASE.WAITING, atUs);
    handoutEnds.schedule(row, atUs);
    if (!isFreed) return;
  } else handouts.setPhase(row, PHASE.READY);
  armCursor(state, row, group);
}

/** Arms the partition of a hand-out. */
function armCursor(state: State, row: number, group: GroupState): void {
  arm(state, group, state.cursors.index.partitionOf(state.handouts.cursorOf(row)));
}

/**
 * When a message may be delivered again, in microseconds. The backoff after an expiry is fixed when
 * the expiry is processed, so later option changes do not affect waiting messages.
 */
export function readyUs({ handouts, handoutEnds }: State, row: number, group: GroupState): number {
  const atUs = handouts.visibleUs.get(row);
  if (!handouts.isLeased(row)) return handoutEnds.has(row) ? handoutEnds.atUs(row) : atUs;
  const { expiryBackoffMs } = group.popOptions;
  if (expiryBackoffMs.length === 0) return atUs;
  // A suspect is given back often while it waits for its turn, which must not lengthen this wait.
  const count = group.options.maxExpiries === undefined ? handouts.attempt : handouts.charged;
  return atUs + waitOf(expiryBackoffMs, Math.max(1, count.get(row))) * US_PER_MS;
}

/**
 * The n-th delay of a backoff schedule, in milliseconds. The last value repeats; an empty list
 * gives 0.
 */
export function waitOf(waitsMs: readonly number[], times: number): number {
  return waitsMs[Math.min(times, waitsMs.length) - 1] ?? 0;
}

/** Whether retention removed the message of a hand-out. */
export function isLost({ handouts, cursors, partitions }: State, row: number): boolean {
  const partitionRow = cursors.index.partitionOf(handouts.cursorOf(row));
  return handouts.offset.get(row) < partitions.logStart.get(partitionRow);
}

/** Queues a cursor's first hand-out for the sweep if retention removed its message. */
export function noteLost(state: State, cursorRow: number): void {
  const first = state.handouts.first(cursorRow);
  if (first !== 0 && isLost(state, first)) state.spent.push(first);
}

/**
 * Whether a message has used up its deliveries. This is decided once, when the end of a delivery is
 * processed, so lowering the limit leaves waiting messages one more attempt.
 */
export function isSpent(state: State, row: number, group: GroupState): boolean {
  const { handouts, spent } = state;
  // A row stays in `spent` until the sweep, and may have been freed or reused meanwhile.
  const isNoted = spent.has(row) && handouts.isClaimed(row);
  return (isNoted || handouts.isLeased(row)) && isAtLimit(state, row, group);
}

/** Whether a message has reached its group's `maxDeliveries`, or its queue's `maxExpiries`. */
export function isAtLimit({ handouts }: State, row: number, group: GroupState): boolean {
  return (
    group.isPopMode && handouts.charged.get(row) >= group.deliveryLimit(handouts.failures.get(row))
  );
}

/** Fires what is due at `nowUs`, at most about `timersMax` timers. Returns whether more is due. */
export function advanceTimers(state: State, nowUs: number, timersMax: number): boolean {
  const { handoutEnds, deferralEnds, backoffEnds } = state;
  const fired = endLeases(state, nowUs, timersMax);
  handoutEnds.advance(nowUs, (row) => fireHandout(state, row, nowUs), timersMax);
  backoffEnds.advance(nowUs, (row) => endBackoff(state, row), timersMax);
  state.deadLetterExpiry.advance(nowUs, timersMax);
  state.flow.groupWaits.advance(nowUs, (group) => endGroupWait(state, group), timersMax);
  state.flow.partitionWaits.advance(nowUs, (row) => endPartitionWait(state, row), timersMax);
  state.flow.poolWaits.advance(
    nowUs,
    (pool) => state.flow.pools.get(pool)?.endTimers(nowUs),
    timersMax,
  );
  // The end of a deferral visits every group of its queue, so these are fired a few at a time.
  const costEnd = state.openBlocks.costBytes + STEP_WORK * COST_BYTES_PER_WORK;
  for (let left = timersMax - fired; left > 0; left -= DEFERRALS_AT_ONCE) {
    const count = Math.min(left, DEFERRALS_AT_ONCE);
    deferralEnds.advance(nowUs, (row) => endDeferral(state, row, nowUs), count);
    if (deferralEnds.nextUs() > nowUs || state.openBlocks.costBytes >= costEnd) break;
  }
  return nextTimerUs(state) <= nowUs;
}

/** When a timer is due next, in microseconds, rounded up to 1 ms; Infinity when none is set. */
export function nextTimerUs(state: State): number {
  const { leaseEnds, handoutEnds, deferralEnds, backoffEnds, deadLetterExpiry } = state;
  return Math.min(
    leaseEnds.nextUs(),
    handoutEnds.nextUs(),
    deferralEnds.nextUs(),
    backoffEnds.nextUs(),
    deadLetterExpiry.nextTimerUs(),
    state.flow.groupWaits.nextUs(),
    state.flow.partitionWaits.nextUs(),
    state.flow.poolWaits.nextUs(),
  );
}

/** Ends the leases that are due, until about `cursorsMax` cursors are free. Returns how many are. */
function endLeases(state: State, nowUs: number, cursorsMax: number): number {
  const { leaseEnds, timedLeases } = state;
  const end = (lease: number): void => endLease(state, lease);
  // Each call also moves a few timers between the levels of the wheel, so the calls are bounded too.
  for (let calls = 0; calls < cursorsMax && timedLeases - state.timedLeases < cursorsMax; calls++) {
    leaseEnds.advance(nowUs, end, 1);
    if (leaseEnds.nextUs() > nowUs) break;
  }
  return timedLeases - state.timedLeases;
}

function endLease(state: State, lease: number): void {
  const { deliveries, retries, index } = state.cursors;
  const group = state.groups.get(deliveries.leases.group.get(lease));
  countLeases(state, group, -deliveries.leases.size.get(lease));
  if (group === undefined) return;
  for (const cursorRow of deliveries.cursorsOfRow(lease)) {
    countLeased(state, group, -deliveries.batchSize(cursorRow));
    countSlot(state, cursorRow, group, -1);
    if (retries.get(cursorRow)?.soloLease === 1) state.expiredSolos.push(cursorRow);
    arm(state, group, index.partitionOf(cursorRow));
  }
}

function endBackoff(state: State, cursorRow: number): void {
  const group = state.groups.get(state.cursors.index.groupOf(cursorRow));
  if (group === undefined) return;
  group.backoffs -= 1;
  arm(state, group, state.cursors.index.partitionOf(cursorRow));
}

function endGroupWait(state: State, groupNumber: number): void {
  const group = state.groups.get(groupNumber);
  if (group !== undefined) wakeGroup(state, group);
}

function endPartitionWait(state: State, cursorRow: number): void {
  const group = state.groups.get(state.cursors.index.groupOf(cursorRow));
  if (group !== undefined) arm(state, group, state.cursors.index.partitionOf(cursorRow));
}

function fireHandout(state: State, row: number, nowUs: number): void {
  const group = state.groups.get(state.cursors.index.groupOf(state.handouts.cursorOf(row)));
  if (group === undefined) return;
  // Only the leader counts, so the sum over all nodes is the cluster's total. No worker holds the
  // hand-outs that an ordered group inherited from pop mode.
  const isExpired = group.isPopMode && state.handouts.isLeased(row);
  if (state.isSignalling && isExpired) group.count('expired');
  endWindow(state, row, group, nowUs);
}

function endDeferral(state: State, partitionRow: number, nowUs: number): void {
  const queue = state.queueOf(partitionRow);
  if (queue === undefined) return;
  const quietUs = state.partitions.lastAppendUs.get(partitionRow) + queue.windowUs;
  // With a maximum window, the deadline depends on each group's cursor, so claims set the next
  // timer.
  if (queue.windowUs > 0 && quietUs > nowUs && queue.windowMaxUs === Infinity) {
    deferUntil(state, partitionRow, quietUs);
    return;
  }
  offer(state, queue, partitionRow);
}
