// Enforces `maxDeliveries` and `maxExpiries` in ordered groups (wire contract §2.8). An expired batch does not show which
// message was at fault, so near the limit its messages are delivered one at a time. Only a message whose lease expires
// while it is alone is given up. A delivery counts when it ends, and not after a `retry` or a release.

import type { CursorPutEffect } from '@queen-ts/protocol';
import type { GroupAt } from '../../state/job-hooks.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { GroupState } from '../../state/queue-state.ts';
import { backoffOf } from '../ack/backoff.ts';
import { failuresAt } from '../ack/failures.ts';
import { fileDeadLetter } from '../dead-letters/file.ts';
import { pauseAfterFailure } from '../flow-control/failure-pauses.ts';
import {
  movedTo,
  NO_ATTEMPT,
  NO_RETRIES,
  readCursor,
  released,
  withRetries,
} from '../groups/cursor-row.ts';
import { putCursor, putHandout } from '../groups/moves.ts';
import { stopAtHeld } from '../groups/skipping.ts';
import { readHandout } from '../pop-mode/handout-row.ts';

const US_PER_MS = 1000;

const TOO_OFTEN = 'Delivered too often without an ack';

/** The counts of a cursor whose leases have never expired. */
export const NO_EXPIRIES = {
  soloExpiries: 0,
  soloOffset: 0,
  batchExpiries: 0,
  batchToExclusive: 0,
};

/** With `maxExpiries`, messages are delivered one at a time after this many expiries. A single one is often a restart. */
export const EXPIRIES_BEFORE_SOLO = 2;

/**
 * Whether the message at `offset` must be delivered alone next.
 * @param uncounted 1 if its lease has expired, and no pop has counted that yet.
 */
export function mustBeAlone(
  group: GroupState,
  cursor: CursorPutEffect,
  offset: number,
  uncounted = 0,
): boolean {
  const expiries = expiriesAt(cursor, offset) + uncounted;
  if (expiries === 0) return false;
  if (expiries >= EXPIRIES_BEFORE_SOLO && group.options.maxExpiries !== undefined) return true;
  return expiriesLeft(group, cursor, offset) <= uncounted;
}

/** How many more expired leases the message survives. */
export function expiriesLeft(group: GroupState, cursor: CursorPutEffect, offset: number): number {
  const { maxDeliveries = Infinity, maxExpiries = Infinity } = group.options;
  const limit = Math.min(maxExpiries, maxDeliveries - failuresAt(cursor, offset));
  return Math.max(0, limit - expiriesAt(cursor, offset) - 1);
}

/** The option whose limit the message reaches if its lease expires once more. */
function limitReached(
  { options }: GroupState,
  cursor: CursorPutEffect,
  offset: number,
): 'maxDeliveries' | 'maxExpiries' | undefined {
  const { maxDeliveries = Infinity, maxExpiries = Infinity } = options;
  const expiries = expiriesAt(cursor, offset) + 1;
  if (expiries + failuresAt(cursor, offset) >= maxDeliveries) return 'maxDeliveries';
  return expiries >= maxExpiries ? 'maxExpiries' : undefined;
}

/** Records that the leased message of a cursor row is all that its pop returned. */
export function markSoloLease(context: PlanContext, cursorRow: number): void {
  putCursor(context, withRetries(readCursor(context.state, cursorRow), { soloLease: 1 }));
}

/**
 * Counts the expired lease of a cursor row if its queue limits deliveries. After the last delivery, it gives the
 * message up, or pauses the partition. Returns whether it counted one.
 */
export function countExpiry(context: PlanContext, group: GroupState, cursorRow: number): boolean {
  if (!group.countsExpiries || cursorRow === 0 || !context.state.cursors.hasLease(cursorRow))
    return false;
  endExpiredLease(context, group, cursorRow);
  return true;
}

function endExpiredLease(context: PlanContext, group: GroupState, cursorRow: number): void {
  const { state } = context;
  const expired = readCursor(state, cursorRow);
  const cursor = released(expired);
  const { leaseToExclusive, retries = NO_RETRIES } = expired;
  const row = state.cursors.index.partitionOf(cursorRow);
  const logStart = state.partitions.logStart.get(row);
  if (retries.soloLease === 0) {
    // A conflating group was given only the last message of its lease.
    const isSameBatch =
      retries.batchToExclusive >
      (group.conflation ? leaseToExclusive - 1 : Math.max(cursor.next, logStart));
    const batchExpiries = isSameBatch ? retries.batchExpiries + 1 : 1;
    const batchToExclusive = isSameBatch
      ? Math.min(retries.batchToExclusive, leaseToExclusive)
      : leaseToExclusive;
    putCursor(context, withRetries(cursor, { batchExpiries, batchToExclusive }));
    return;
  }
  const offset = leaseToExclusive - 1;
  // The next claim passes a skipped message.
  if (context.state.skips.isSkipped({ group, row }, offset)) return putCursor(context, cursor);
  const retryCount = failuresAt(cursor, offset);
  const deliveries = expiriesAt(cursor, offset) + retryCount + 1;
  const { options } = group;
  const { keepsDeadLetters } = group.queue;
  const limit = offset < logStart ? undefined : limitReached(group, cursor, offset);
  // A dead letter copies its message. On a full disk the message is delivered again instead.
  if (limit === undefined || options.pauseOnFailure || (keepsDeadLetters && !context.mayFile)) {
    const soloExpiries = (retries.soloOffset === offset ? retries.soloExpiries : 0) + 1;
    const isPaused =
      limit !== undefined &&
      options.pauseOnFailure === true &&
      pauseAfterFailure(context, { ...cursor, offset }, 'expired');
    const backoffUntilUs = isPaused ? 0 : backoffEndUs(group, expired, offset);
    putCursor(context, withRetries(cursor, { soloExpiries, soloOffset: offset, backoffUntilUs }));
    return;
  }
  const fate = context.jobs.ending({ ...cursor, offset }, TOO_OFTEN);
  if (fate === 'kept') {
    if (cursor.next >= offset || group.conflation) stopAtHeld(context, { group, row }, offset);
    else putCursor(context, cursor);
    return;
  }
  if (keepsDeadLetters && fate !== 'reported') {
    const error = `${TOO_OFTEN}: the lease of delivery ${deliveries} expired while the message was alone (${limit} is ${options[limit]})`;
    fileDeadLetter(context, {
      partition: cursor.partition,
      group: cursor.group,
      offset,
      retryCount,
      error,
    });
  } else context.jobs.gaveUp({ ...cursor, offset }, TOO_OFTEN, 0);
  putCursor(context, { ...movedTo(cursor, leaseToExclusive), ...NO_ATTEMPT });
}

/**
 * With `maxExpiries`, the end of the wait after a lease that expired alone; else 0. Without the wait, an outage
 * that crashes every worker would use up the limit.
 */
function backoffEndUs({ options }: GroupState, expired: CursorPutEffect, offset: number): number {
  const failures = expiriesAt(expired, offset) + 1;
  // The first expiry is often a restart.
  if (options.maxExpiries === undefined || failures < EXPIRIES_BEFORE_SOLO) return 0;
  const { partition, leaseExpiresUs: nowUs } = expired;
  const waitMs = backoffOf(options.backoffMs ?? [], options, {
    partition,
    offset,
    failures,
    nowUs,
  });
  return waitMs === 0 ? 0 : nowUs + waitMs * US_PER_MS;
}

/** The holder of a leased message has made progress, so earlier crashes no longer count against that message. */
export function forgetExpiries(
  context: PlanContext,
  { group, row }: GroupAt,
  offset: number,
): void {
  const { state } = context;
  const cursorRow = state.cursors.find(row, group.number);
  if (group.isPopMode) {
    const handoutRow = state.handouts.find(cursorRow, offset);
    const charged = state.handouts.failures.get(handoutRow) + 1;
    if (handoutRow !== 0 && state.handouts.charged.get(handoutRow) > charged)
      putHandout(context, { ...readHandout(state, handoutRow), charged });
  } else if (state.cursors.retries.get(cursorRow) !== undefined) {
    const cursor = readCursor(state, cursorRow);
    if (expiriesAt(cursor, offset) > 0) putCursor(context, withRetries(cursor, NO_EXPIRIES));
  }
}

/** Gives up the messages whose last lease has expired, without waiting for a pop. Returns whether it has seen all. */
export function sweepExpiries(context: PlanContext): boolean {
  const { state, limits } = context;
  const { cursors, expiredSolos, openBlocks } = state;
  const costEnd = openBlocks.costBytes + limits.ackStepCostBytes;
  for (let left = limits.stepRowsMax; left > 0 && openBlocks.costBytes < costEnd; left -= 1) {
    if (!context.letters.hasRoom) break;
    const row = expiredSolos.shift();
    if (row < 0) break;
    // The row may have been settled, leased again or removed since.
    if (cursors.retries.get(row)?.soloLease !== 1 || cursors.isLeased(row, state.nowUs)) continue;
    const group = state.groups.get(cursors.index.groupOf(row));
    if (group === undefined || group.isPopMode || group.queue.isDeleted) continue;
    // The next pop gives the message up instead.
    if (!context.admitsPartition(cursors.index.partitionOf(row))) continue;
    const cursor = readCursor(state, row);
    const offset = cursor.leaseToExclusive - 1;
    // An earlier lease stays until the next pop, so that a late ack without a lease id still counts.
    if (limitReached(group, cursor, offset) !== undefined) countExpiry(context, group, row);
  }
  return expiredSolos.size === 0;
}

function expiriesAt({ retries = NO_RETRIES }: CursorPutEffect, offset: number): number {
  const inBatches = offset < retries.batchToExclusive ? retries.batchExpiries : 0;
  return inBatches + (offset === retries.soloOffset ? retries.soloExpiries : 0);
}
