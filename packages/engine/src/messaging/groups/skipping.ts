// Moves a group past its skipped offsets, and stops it at its held ones, in both delivery modes.

import { EFFECT, EXIT, HELD_US } from '@queen-ts/protocol';
import type { CursorPutEffect } from '@queen-ts/protocol';
import { newCursor } from '../../state/cursors.ts';
import type { GroupAt } from '../../state/job-hooks.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { State } from '../../state/state.ts';
import { isLeased, readHandout, waiting } from '../pop-mode/handout-row.ts';
import { seedOfGroup } from './create.ts';
import {
  NO_ATTEMPT,
  NO_RETRIES,
  movedTo,
  readCursor,
  released,
  withRetries,
} from './cursor-row.ts';
import { putCursor, putHandout, settleHandouts } from './moves.ts';

/**
 * If `offset` is skipped, moves the group past it and the skipped ones that follow, and returns true. It must be the
 * group's next offset, or in pop mode a hand-out, and no worker may hold it.
 */
export function passSkipped(context: PlanContext, at: GroupAt, offset: number): boolean {
  const { state } = context;
  const { group, row } = at;
  if (!state.skips.isSkipped(at, offset)) return false;
  const cursorRow = state.cursors.find(row, group.number);
  const isHandedOut = cursorRow !== 0 && state.handouts.find(cursorRow, offset) !== 0;
  const end = isHandedOut ? offset + 1 : state.skips.nextKept(at, offset);
  if (cursorRow === 0)
    putCursor(context, newCursor(state.partitions.number.get(row), group.number, end));
  else if (group.isPopMode) settleSkipped(context, at, offset, end - offset);
  else {
    const delayed = group.queue.jobCount > 0 ? context.jobs.notesOf(at).delayedOffset : undefined;
    putCursor(context, passedTo(readCursor(state, cursorRow), end, delayed));
  }
  return true;
}

/** Passes the skipped offsets that follow all that a group has got. An ordered cursor must have no live lease. */
export function passNextSkipped(context: PlanContext, at: GroupAt): void {
  const { state } = context;
  const { cursors, handouts, partitions, skips } = state;
  const { group, row } = at;
  if (!skips.has(row)) return;
  const cursorRow = cursors.find(row, group.number);
  const next = cursorRow === 0 ? seedOfGroup(state, group, row) : cursors.next.get(cursorRow);
  const fresh = handouts.fresh(cursorRow, next);
  const start = Math.max(fresh, partitions.logStart.get(row));
  if (cursorRow === 0 || (!group.isPopMode && handouts.open(cursorRow) === 0))
    return void passSkipped(context, at, start);
  // Retention may have overtaken the group, or an expired lease may reach further. A later claim deals with those.
  if (start > fresh || cursors.deliveries.leaseToExclusive.get(cursorRow) > fresh) return;
  const count = skips.nextKept(at, fresh) - fresh;
  if (count > 0) settleSkipped(context, at, fresh, count);
}

/** Settles skipped offsets as pop mode does, whether or not they are handed out. */
export function settleSkipped(context: PlanContext, at: GroupAt, offset: number, count = 1): void {
  const [partition, group] = [context.state.partitions.number.get(at.row), at.group.number];
  settleHandouts(context, {
    kind: EFFECT.HANDOUT_SETTLE,
    partition,
    group,
    offset,
    count,
    exit: EXIT.ACKED,
  });
}

/** The end of the live lease that keeps a group from passing an offset, or 0. */
export function leasedUntilUs(state: State, { group, row }: GroupAt, offset: number): number {
  const { cursors, handouts, nowUs } = state;
  const cursorRow = cursors.find(row, group.number);
  if (cursorRow === 0) return 0;
  if (cursors.isLeased(cursorRow, nowUs)) return cursors.deliveries.leaseExpiresUs.get(cursorRow);
  const handout = group.isPopMode ? handouts.find(cursorRow, offset) : 0;
  return handout !== 0 && isLeased(state, handout) ? handouts.visibleUs.get(handout) : 0;
}

/**
 * The messages from `next` on keep their expired lease, which a late ack needs, their attempts and their backoff.
 * @param delayed the offset whose `retry` ack has set the backoff, if one has.
 */
function passedTo(
  cursor: CursorPutEffect,
  next: number,
  delayed: number | undefined,
): CursorPutEffect {
  const moved = movedTo(cursor, next);
  const { failedToExclusive, soloExpiries, batchExpiries } = moved.retries ?? NO_RETRIES;
  const hasFailed = failedToExclusive > 0 || soloExpiries > 0;
  const hasLease = cursor.leaseToExclusive > next;
  const keepsBackoff = delayed === undefined ? hasFailed : delayed >= next;
  const wasDelivered =
    cursor.attemptCount > 0 && (hasLease || hasFailed || keepsBackoff || batchExpiries > 0);
  const backoffUntilUs = keepsBackoff ? cursor.retries!.backoffUntilUs : 0;
  return {
    ...withRetries(hasLease ? moved : released(moved), { backoffUntilUs }),
    ...(wasDelivered ? { attemptFrom: next } : NO_ATTEMPT),
  };
}

/**
 * If the offset that a group would get next is held, stops the group there and returns true. An ordered cursor gets a
 * backoff without an end, and a hand-out such a delay. Its next delivery starts without the failures of the last.
 */
export function stopAtHeld(context: PlanContext, at: GroupAt, offset: number): boolean {
  const { state } = context;
  if (!state.skips.isHeld(at, offset)) return false;
  const { cursors, handouts, nowUs } = state;
  const [partition, group] = [state.partitions.number.get(at.row), at.group.number];
  const cursorRow = cursors.find(at.row, group);
  if (at.group.isPopMode) {
    const row = handouts.find(cursorRow, offset);
    const fresh = { attempt: 1, generation: 0, deliveredUs: nowUs, firstUs: nowUs, worker: 0 };
    putHandout(context, {
      ...(row === 0 ? fresh : readHandout(state, row)),
      kind: EFFECT.HANDOUT_PUT,
      partition,
      group,
      offset,
      count: 1,
      charged: 0,
      failures: 0,
      error: '',
      ...waiting(HELD_US),
    });
  } else {
    const cursor =
      cursorRow === 0
        ? newCursor(partition, group, seedOfGroup(state, at.group, at.row))
        : released(readCursor(state, cursorRow));
    const retries = { ...NO_RETRIES, backoffUntilUs: HELD_US };
    // Conflation skips the older messages now, so that the next claim starts at this one.
    const moved = at.group.conflation ? movedTo(cursor, Math.max(cursor.next, offset)) : cursor;
    putCursor(context, { ...moved, ...NO_ATTEMPT, retryCount: 0, retries });
  }
  return true;
}
