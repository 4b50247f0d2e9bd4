// Keeps cancelled jobs from their groups. A claim leaves them out, and the group passes it when it is next.
// A job that was completed before its ack counts as cancelled for the group that ran it.

import { EFFECT, EXIT } from '@queen-ts/protocol';
import type { CursorPutEffect } from '@queen-ts/protocol';
import {
  NO_ATTEMPT,
  NO_RETRIES,
  movedTo,
  readCursor,
  released,
  withRetries,
} from '../../../messaging/groups/cursor-row.ts';
import { newCursor } from '../../../state/cursors.ts';
import type { GroupAt } from '../../../state/job-events.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { State } from '../../../state/state.ts';
import { WORK, chargeWork } from '../../../state/work.ts';
import { placeAt } from '../places.ts';
import { concernsGroup, isJobFor } from '../records/record.ts';
import { delayedOffsetOf } from './retry-delays.ts';
import { Jobs } from '../records/state.ts';
import { cancelledOwnerAt, tombstoneFrom } from './tombstones.ts';

/** Most cancelled jobs that one call looks at. */
const LOOKED_AT_MAX = 256;

/** Whether a message must be kept from a group. */
export function isCancelledAt(state: State, { group, row }: GroupAt, offset: number): boolean {
  const jobs = state.feature(Jobs);
  if (!jobs.hasCancelled) return false;
  const place = placeAt(state, row, offset);
  if (jobs.places.withheldFrom(place) === offset) return concernsGroup(jobs.at(place)!, group);
  const owner = cancelledOwnerAt(state, place);
  return owner !== undefined && isJobFor(owner, group.name);
}

/** See `JobEvents.uncancelledEnd`. */
export function uncancelledEnd(
  state: State,
  at: GroupAt,
  from: number,
  toExclusive: number,
): number {
  const jobs = state.feature(Jobs);
  if (!jobs.hasCancelled) return toExclusive;
  let offset = from;
  for (let left = LOOKED_AT_MAX; left > 0; left -= 1) {
    const start = placeAt(state, at.row, offset);
    const former = jobs.cancellations > 0 ? jobs.places.dormantFrom(start) : undefined;
    const recorded = Math.min(jobs.places.withheldFrom(start), former?.offset ?? Infinity);
    const tombstone = tombstoneFrom(state, start);
    const next = Math.min(recorded, Math.max(offset, tombstone?.first ?? Infinity));
    if (next >= toExclusive) return toExclusive;
    if (isCancelledAt(state, at, next)) return next;
    offset = Math.min(toExclusive, (next === recorded ? next : tombstone!.last) + 1);
  }
  return offset;
}

/** See `JobEvents.passCancelled`. */
export function passCancelled(context: PlanContext, at: GroupAt, offset: number): number {
  const { state } = context;
  if (!isCancelledAt(state, at, offset)) return 0;
  const [partition, group] = [state.partitions.number.get(at.row), at.group.number];
  const cursorRow = state.cursors.find(at.row, group);
  const isHandedOut = cursorRow !== 0 && state.handouts.find(cursorRow, offset) !== 0;
  const countMax = isHandedOut ? 1 : LOOKED_AT_MAX;
  let count = 1;
  while (count < countMax && isCancelledAt(state, at, offset + count)) count += 1;
  chargeWork(state, count * WORK.ROW);
  if (cursorRow === 0) context.emit(newCursor(partition, group, offset + count));
  else if (at.group.isPopMode) settleCancelled(context, at, offset, count);
  else {
    const delayed = delayedOffsetOf(state, at, cursorRow);
    context.emit(passedTo(readCursor(state, cursorRow), offset + count, delayed));
  }
  return count;
}

/** Settles cancelled jobs as pop mode does, whether or not they are handed out. */
export function settleCancelled(
  context: PlanContext,
  at: GroupAt,
  offset: number,
  count = 1,
): void {
  const [partition, group] = [context.state.partitions.number.get(at.row), at.group.number];
  context.emit({ kind: EFFECT.HANDOUT_SETTLE, partition, group, offset, count, exit: EXIT.ACKED });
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
  const isLeased = cursor.leaseToExclusive > next;
  const keepsBackoff = delayed === undefined ? hasFailed : delayed >= next;
  const wasDelivered =
    cursor.attemptCount > 0 && (isLeased || hasFailed || keepsBackoff || batchExpiries > 0);
  const backoffUntilUs = keepsBackoff ? cursor.retries!.backoffUntilUs : 0;
  return {
    ...withRetries(isLeased ? moved : released(moved), { backoffUntilUs }),
    ...(wasDelivered ? { attemptFrom: next } : NO_ATTEMPT),
  };
}
