// Settles a batch (wire contract §3.2, steps 5 to 8). A signal is an item with a status other than `completed`, and
// the head is the signal with the lowest offset. Completed items before the head complete everything below them. If
// the head becomes a dead letter or is dropped, settling continues after it. A signal for a message that retention has
// removed drops that message.

import { ACK_STATUS } from '@queen-ts/protocol';
import type { AckCommand, CursorPutEffect } from '@queen-ts/protocol';
import { mayConcernJobs } from '../../state/job-hooks.ts';
import type { Barrier, CursorMove, GroupAt } from '../../state/job-hooks.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { deadLetterCostMax, fileDeadLetter } from '../dead-letters/file.ts';
import { noteError } from '../delivery-notes/plan.ts';
import { pauseAfterFailure, pauseAfterRejection } from '../flow-control/failure-pauses.ts';
import { countUnstarted, refund } from '../flow-control/refund.ts';
import { movedTo, NO_ATTEMPT, readCursor, released, withRetries } from '../groups/cursor-row.ts';
import { passNextSkipped, stopAtHeld } from '../groups/skipping.ts';
import { countLeased } from '../pop/gaps.ts';
import { SKIPPED, isSkippedStatus, withSkippedStatuses } from './skipped-signals.ts';
import { Failures, failuresAt } from './failures.ts';

/** The error text of a dead letter whose ack had none. */
const DEFAULT_ERROR = 'Retries exhausted';

const US_PER_MS = 1000;

/** The items of one target whose offsets are known. */
export interface Marks {
  /** The offset of each, at or above the cursor. Retention has removed those below the log start. */
  readonly offsets: readonly number[];
  /** The position of each in the command. */
  readonly items: readonly number[];
  /** The command's statuses, or those of `skipped-signals.ts`. */
  readonly statuses: Uint8Array;
}

/** What settling did. */
export interface SettleResult extends CursorMove {
  readonly isReleased: boolean;
  readonly deadLettered: number;
  /** The offset at which the room for dead letters ran out. Messages from there on are delivered again. */
  readonly stoppedAt?: number;
}

/** A cursor and the items that settle it. */
export interface Settling {
  readonly queue: QueueState;
  readonly cursorRow: number;
  readonly marks: Marks;
  readonly command: Pick<AckCommand, 'statuses' | 'errors' | 'delaysMs' | 'reports'>;
}

/** The status that counts at an offset. The precedence is dlq, failed, retry, completed. */
interface Mark {
  readonly status: number;
  readonly item: number;
}

/** Settles a target and applies the effects. */
export function settle(context: PlanContext, settling: Settling): SettleResult {
  const unstarted = countUnstarted(context, settling.cursorRow, settling.marks.offsets);
  const move = mayConcernJobs(settling.queue, settling.command) ? moveWithJobs : moveCursor;
  const result = move(context, settling);
  if (result.isReleased) {
    const { cursors, groups } = context.state;
    const { cursorRow } = settling;
    const group = groups.get(cursors.index.groupOf(cursorRow))!;
    refund(context, cursorRow, unstarted);
    passNextSkipped(context, { group, row: cursors.index.partitionOf(cursorRow) });
  }
  return result;
}

function moveWithJobs(context: PlanContext, settling: Settling): SettleResult {
  const statuses = withSkippedStatuses(context, settling.cursorRow, settling.marks);
  const marks =
    statuses === settling.marks.statuses ? settling.marks : { ...settling.marks, statuses };
  return context.jobs.settling(settling, (errors, barrier) => {
    const own = barrier ? withBarrier(marks, barrier) : marks;
    return moveCursor(
      context,
      errors === settling.command.errors && own === settling.marks
        ? settling
        : { ...settling, marks: own, command: { ...settling.command, errors } },
    );
  });
}

/** Adds marks that give the message at a barrier back, and still complete those before it. */
function withBarrier({ offsets, items, statuses }: Marks, barrier: Barrier): Marks {
  const { offset, isCompleted } = barrier;
  const count = isCompleted && offset > 0 ? 2 : 1;
  const longer = new Uint8Array(statuses.length + 2);
  longer.set(statuses);
  longer.set([SKIPPED.LAST, ACK_STATUS.COMPLETED], statuses.length);
  return {
    offsets: offsets.concat([offset, offset - 1].slice(0, count)),
    items: items.concat([statuses.length, statuses.length + 1].slice(0, count)),
    statuses: longer,
  };
}

function moveCursor(context: PlanContext, settling: Settling): SettleResult {
  const { marks } = settling;
  const cursor = readCursor(context.state, settling.cursorRow);
  const head = headOf(marks);
  if (head === Infinity || cursor.leaseToExclusive === 0) {
    return complete(context, cursor, nextBelow(marks, cursor.next, head));
  }
  const { moved, failures } = examine(context.state, settling, cursor, head);
  const { status } = strongestAt(marks, head);
  const logStart = logStartOf(context, settling);
  const isRetried =
    status === ACK_STATUS.RETRY ||
    status === SKIPPED.LAST ||
    (status === SKIPPED.RETRIED &&
      countLeased(context, settling.cursorRow, Math.max(moved.next, logStart), head) > 0) ||
    (status === ACK_STATUS.FAILED && !failures.givesUp(head));
  if (isRetried && head >= logStart) {
    const delayedOffset = redeliver(context, settling, {
      cursor: released(moved),
      offset: head,
      failures,
    });
    return { isReleased: true, deadLettered: 0, delayedOffset };
  }
  return passHead(context, settling, { cursor: moved, head, failures });
}

/** The cursor after the completed messages before the head, and the failures that the marks report. */
function examine(
  { groups }: State,
  { marks }: Settling,
  cursor: CursorPutEffect,
  head: number,
): { readonly moved: CursorPutEffect; readonly failures: Failures } {
  const moved = movedTo(cursor, nextBelow(marks, cursor.next, head));
  const offsets: number[] = [];
  for (const [offset, { status }] of strongestFrom(marks, head)) {
    if (status === ACK_STATUS.FAILED) offsets.push(offset);
  }
  return { moved, failures: new Failures(moved, groups.get(cursor.group)!.options, offsets) };
}

/** Moves the cursor past the completed messages, and ends the lease if that is all of it. */
function complete(context: PlanContext, cursor: CursorPutEffect, next: number): SettleResult {
  if (next === cursor.next) return { isReleased: false, deadLettered: 0 };
  const moved = movedTo(cursor, next);
  if (cursor.leaseToExclusive > 0 && next >= cursor.leaseToExclusive) {
    context.emitMove(settled(moved));
    return { isReleased: true, deadLettered: 0 };
  }
  // A lease keeps its attempt count as the cursor moves. Without a lease, it is unknown which messages were delivered,
  // so the next delivery is a first attempt.
  const isDelivered = cursor.leaseToExclusive > 0 && cursor.attemptCount > 0;
  context.emitMove({ ...moved, ...(isDelivered ? { attemptFrom: next } : NO_ATTEMPT) });
  return { isReleased: false, deadLettered: 0 };
}

/** Moves past the head and the messages after it, as far as the marks and the room for dead letters allow. */
function passHead(
  context: PlanContext,
  settling: Settling,
  at: {
    readonly cursor: CursorPutEffect;
    readonly head: number;
    readonly failures: Failures;
  },
): SettleResult {
  const { marks } = settling;
  const { cursor, failures } = at;
  const { partition, group } = cursor;
  let completedTo = nextBelow(marks, 0, Infinity);
  const logStart = logStartOf(context, settling);
  const textOf = errorTexts(settling);
  let deadLettered = 0;
  let isRedelivered = false;
  let isStopped = false;
  let isKept = false;
  let offset = at.head;
  for (const [marked, { status, item }] of strongestFrom(marks, at.head)) {
    // A message that no item names is passed only if a later one was completed, or if it is skipped.
    if (offset >= completedTo && countLeased(context, settling.cursorRow, offset, marked) > 0)
      break;
    offset = marked;
    if (status === SKIPPED.RETRIED) completedTo = 0;
    if (offset < logStart || status === SKIPPED.RETRIED || status === SKIPPED.GIVEN_UP) {
      offset += 1;
      continue;
    }
    isRedelivered = status === ACK_STATUS.RETRY || status === SKIPPED.LAST;
    if (isRedelivered) break;
    const isFailed = status === ACK_STATUS.FAILED;
    isRedelivered = isFailed && !failures.givesUp(offset);
    if (isRedelivered) break;
    const error = textOf(item) ?? DEFAULT_ERROR;
    const fate =
      status === ACK_STATUS.COMPLETED
        ? undefined
        : context.jobs.ending({ partition, group, offset }, error);
    isKept = fate === 'kept';
    if (isKept) break;
    const isReported = fate === 'reported';
    const isLetter = becomesDeadLetter(settling.queue, status) && !isReported;
    isStopped = isLetter && (!context.letters.hasRoom || context.spent.deadLetter);
    isRedelivered = isFailed && isStopped;
    if (isStopped) break;
    if (isLetter) {
      deadLettered += 1;
      const retryCount = isFailed ? failures.before(offset) : failuresAt(cursor, offset);
      fileDeadLetter(context, { partition, group, offset, retryCount, error });
    } else if (isFailed || isReported) context.jobs.gaveUp({ partition, group, offset }, error, 0);
    if (status === ACK_STATUS.DLQ) pauseAfterRejection(context, { partition, group, offset });
    offset = marked + 1;
  }
  const moved = settled(movedTo(cursor, offset));
  let delayedOffset: number | undefined;
  if (isRedelivered)
    delayedOffset = redeliver(context, settling, { cursor: moved, offset, failures });
  else context.emitMove(moved);
  if (isKept) stopAtHeld(context, ownerOf(context, moved), offset);
  return {
    isReleased: true,
    deadLettered,
    delayedOffset,
    ...(isStopped ? { stoppedAt: offset } : {}),
  };
}

function ownerOf({ state }: PlanContext, { group, partition }: CursorPutEffect): GroupAt {
  return { group: state.groups.get(group)!, row: state.partitions.numbers.get(partition) };
}

/** Writes a released cursor that will deliver `offset` again, and records its failure, backoff and error text. Returns the offset if a `retry` item delays it. */
function redeliver(
  context: PlanContext,
  settling: Settling,
  at: { readonly cursor: CursorPutEffect; readonly offset: number; readonly failures: Failures },
): number | undefined {
  const { state } = context;
  const { offset, failures } = at;
  const { status, item } = strongestAt(settling.marks, offset);
  let cursor = status === ACK_STATUS.FAILED ? failures.charge(state, at.cursor, offset) : at.cursor;
  const isPaused =
    settling.queue.options.pauseOnFailure === true &&
    status === ACK_STATUS.FAILED &&
    failures.isLast(offset) &&
    pauseAfterFailure(context, { ...cursor, offset }, 'failed');
  const delayMs =
    isPaused || isSkippedStatus(status) ? 0 : (settling.command.delaysMs?.[item] ?? -1);
  if (delayMs >= 0) {
    const backoffUntilUs = delayMs === 0 ? 0 : state.nowUs + delayMs * US_PER_MS;
    cursor = withRetries(cursor, { backoffUntilUs });
  }
  context.emitMove(cursor);
  const text = errorTexts(settling)(item);
  if (text) noteError(context, settling.queue, cursor, { offset, text });
  return delayMs > 0 && status === ACK_STATUS.RETRY ? offset : undefined;
}

/** An upper bound on the cost of a target's dead letters, in bytes. */
export function deadLettersCostMax(context: PlanContext, settling: Settling): number {
  const { queue, cursorRow, marks } = settling;
  const head = headOf(marks);
  if (head === Infinity) return 0;
  const cursor = readCursor(context.state, cursorRow);
  const { failures } = examine(context.state, settling, cursor, head);
  const logStart = logStartOf(context, settling);
  const textOf = errorTexts(settling);
  let costBytes = 0;
  marks.items.forEach((item, i) => {
    const status = marks.statuses[item]!;
    const offset = marks.offsets[i]!;
    if (offset < logStart || !becomesDeadLetter(queue, status)) return;
    if (status === ACK_STATUS.FAILED && !failures.givesUp(offset)) return;
    const letter = { partition: cursor.partition, offset, error: textOf(item) ?? DEFAULT_ERROR };
    costBytes += deadLetterCostMax(context.state, letter);
  });
  return costBytes;
}

/** First offset that retention left in the partition of a target. */
function logStartOf({ state }: PlanContext, { cursorRow }: Settling): number {
  return state.partitions.logStart.get(state.cursors.index.partitionOf(cursorRow));
}

function becomesDeadLetter(queue: QueueState, status: number): boolean {
  return status === ACK_STATUS.DLQ || (status === ACK_STATUS.FAILED && queue.keepsDeadLetters);
}

/** Returns the error text of an item: its own, or else that of the target's first signal that has one. */
function errorTexts({ command, marks }: Settling): (item: number) => string | undefined {
  const { errors, statuses } = command;
  const isText = (item: number): boolean => typeof errors?.[item] === 'string';
  const first = marks.items.find((item) => statuses[item] !== ACK_STATUS.COMPLETED && isText(item));
  const shared = first === undefined ? undefined : (errors?.[first] ?? undefined);
  return (item) => errors?.[item] ?? shared;
}

/** The row after its lease is settled up to `next`. It remembers the lease, so that a repeated ack succeeds. */
function settled(cursor: CursorPutEffect): CursorPutEffect {
  const row = released(cursor);
  row.attemptFrom = 0;
  row.attemptCount = 0;
  // An effect stores no range that ends at 0.
  if (cursor.next === 0) return row;
  row.settledLeaseId = cursor.leaseId;
  row.settledFrom = cursor.leaseFrom;
  row.settledToExclusive = cursor.next;
  return row;
}

/** The lowest offset that has a signal, or Infinity. */
function headOf(marks: Marks): number {
  let head = Infinity;
  for (let i = 0; i < marks.items.length; i += 1) {
    const isSignal = marks.statuses[marks.items[i]!] !== ACK_STATUS.COMPLETED;
    if (isSignal && marks.offsets[i]! < head) head = marks.offsets[i]!;
  }
  return head;
}

/** The offset after the last completed item below `head`, and at least `next`. */
function nextBelow(marks: Marks, next: number, head: number): number {
  let moved = next;
  for (let i = 0; i < marks.items.length; i += 1) {
    const offset = marks.offsets[i]!;
    const isCompleted = marks.statuses[marks.items[i]!] === ACK_STATUS.COMPLETED;
    if (isCompleted && offset < head && offset >= moved) moved = offset + 1;
  }
  return moved;
}

/** The strongest mark at an offset that has a signal. */
function strongestAt(marks: Marks, offset: number): Mark {
  let mark: Mark = { status: ACK_STATUS.COMPLETED, item: 0 };
  for (let i = 0; i < marks.items.length; i += 1) {
    const item = marks.items[i]!;
    const status = marks.statuses[item]!;
    if (marks.offsets[i] === offset && rank(status) > rank(mark.status)) mark = { status, item };
  }
  return mark;
}

/** Yields the strongest mark of each named offset from `from` on, in ascending order. */
function* strongestFrom(marks: Marks, from: number): Generator<readonly [number, Mark]> {
  if (!isAscending(marks.offsets)) {
    yield* sortedFrom(marks, from);
    return;
  }
  // Usually the items are in the order of their messages, and each is named once.
  for (let i = 0; i < marks.items.length; i += 1) {
    const offset = marks.offsets[i]!;
    const item = marks.items[i]!;
    if (offset >= from) yield [offset, { status: marks.statuses[item]!, item }];
  }
}

export function isAscending(offsets: readonly number[]): boolean {
  for (let i = 1; i < offsets.length; i += 1) {
    if (offsets[i]! <= offsets[i - 1]!) return false;
  }
  return true;
}

function sortedFrom(marks: Marks, from: number): readonly (readonly [number, Mark])[] {
  const byOffset = new Map<number, Mark>();
  for (let i = 0; i < marks.items.length; i += 1) {
    const offset = marks.offsets[i]!;
    if (offset < from) continue;
    const item = marks.items[i]!;
    const status = marks.statuses[item]!;
    const known = byOffset.get(offset);
    if (known === undefined || rank(status) > rank(known.status)) {
      byOffset.set(offset, { status, item });
    }
  }
  return [...byOffset].sort(([a], [b]) => a - b);
}

function rank(status: number): number {
  switch (status) {
    case ACK_STATUS.DLQ:
    case SKIPPED.GIVEN_UP:
      return 3;
    case ACK_STATUS.FAILED:
      return 2;
    case ACK_STATUS.RETRY:
    case SKIPPED.RETRIED:
    case SKIPPED.LAST:
      return 1;
    default:
      return 0;
  }
}
