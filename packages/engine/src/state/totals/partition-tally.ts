// Computes what one partition contributes to the totals of its queue and groups. It reads only columns,
// never a stored block, so applying an entry does no I/O for the totals.

import { QUEUE_MODE_GROUP } from '@queen-ts/protocol';
import type { BlockIndex } from '../../tables/block-index.ts';
import type { Cursors } from '../cursors.ts';
import type { Handouts } from '../handouts.ts';
import type { GroupAt } from '../job-hooks.ts';
import type { OpenBlocks } from '../open-blocks.ts';
import type { Partitions } from '../partitions.ts';
import type { GroupState, QueueState } from '../queue-state.ts';
import type { Skips } from '../skips/skips.ts';
import { bucketOf } from './bucket-table.ts';
import type { FailedMessages } from './failed-messages.ts';
import { PRECISION } from './oldest-index.ts';
import type { OldestIndex } from './oldest-index.ts';
import { QueueTally } from './tallies.ts';
import type { GroupTally, Unread } from './tallies.ts';

/** The part of the state that the totals are computed from. */
export interface CountedState {
  readonly groups: ReadonlyMap<number, GroupState>;
  readonly partitions: Partitions;
  readonly cursors: Cursors;
  readonly handouts: Handouts;
  readonly blocks: BlockIndex;
  readonly openBlocks: OpenBlocks;
  readonly skips: Skips;
  readonly failedMessages: FailedMessages;
  readonly closedUs: number;
  queueOf(partitionRow: number): QueueState | undefined;
}

/** Bits for the kinds of changes to a partition, other than appends. */
export const CHANGE = {
  /** A cursor stayed or moved forward. */
  CURSOR: 1,
  /** Retention removed messages, or the reserved ones changed. */
  TRIM: 2,
  /** Older messages may be pending again: a cursor was created, removed or moved back. */
  REWIND: 4,
} as const;

/** What happened to a partition since it was last added to the totals. */
export interface Changes {
  /** Bits of {@link CHANGE}. */
  kinds: number;
  appended: number;
  /** Time of the first of these appends; Infinity without one. */
  firstAppendUs: number;
}

/**
 * Retained messages of a partition that a cursor has not settled; for cursor row 0, see {@link countWithoutCursor}.
 * Skipped offsets do not count, except for the head and hand-outs: the leader settles those as soon as no worker holds them.
 */
export function countPending(state: CountedState, row: number, cursorRow: number): number {
  const { cursors, partitions, handouts } = state;
  const next = cursorRow === 0 ? 0 : cursors.next.get(cursorRow);
  const from = Math.max(next, partitions.logStart.get(row));
  const tail = partitions.tail.get(row);
  const open = handouts.open(cursorRow);
  const fresh = open === 0 ? from : Math.max(from, handouts.fresh(cursorRow, next));
  const unsettled = Math.min(tail - from, tail - fresh + open);
  if (!state.skips.has(row)) return unsettled;
  if (cursorRow === 0) return countWithoutCursor(state, row, from);
  const group = state.groups.get(cursors.index.groupOf(cursorRow))!;
  return unsettled - countSkipped(state, { group, row }, from, fresh);
}

/**
 * The messages of a range that a group without a cursor would get. Behind the head, that leaves out the copies for
 * other groups. Without `group` it is whichever group, so only the copies for named groups with a cursor are left out.
 */
export function countWithoutCursor(
  state: CountedState,
  row: number,
  from: number,
  {
    group,
    toExclusive = state.partitions.tail.get(row),
  }: { readonly group?: GroupState | undefined; readonly toExclusive?: number } = {},
): number {
  let count = Math.max(0, toExclusive - from);
  if (!state.skips.has(row)) return count;
  if (group !== undefined)
    return count - state.skips.countForeign({ group, row }, from + 1, toExclusive);
  for (const it of state.queueOf(row)?.groups ?? []) {
    if (it.name !== QUEUE_MODE_GROUP && state.cursors.find(row, it.number) !== 0)
      count -= state.skips.countReserved(row, it, from + 1, toExclusive);
  }
  return count;
}

/** The skipped offsets of a range, which ends at the tail by default. `head` is among them only as another group's copy. */
export function countSkipped(
  { skips }: CountedState,
  at: GroupAt,
  head: number,
  from: number,
  toExclusive?: number,
): number {
  const atHead = skips.countForeign(at, from, Math.min(head + 1, toExclusive ?? Infinity));
  return atHead + skips.count(at, Math.max(from, head + 1), toExclusive);
}

/** Whether the passing of time alone may change which of a cursor's messages are in flight or ready. */
export function isTimed(state: CountedState, cursorRow: number): boolean {
  const { cursors, handouts, closedUs } = state;
  return (
    cursors.isLeased(cursorRow, closedUs) ||
    handouts.open(cursorRow) > 0 ||
    cursors.backoffUntilUs(cursorRow) > closedUs
  );
}

/**
 * Adds a partition to the totals and updates the summaries. Without `changes`, subtracts it from the sums
 * instead; the summaries keep it until it is added again.
 */
export function tallyPartition(
  state: CountedState,
  queue: QueueState,
  row: number,
  changes: Changes | undefined,
): void {
  const { partitions, cursors } = state;
  const tally = (queue.tally ??= new QueueTally());
  const sign = changes === undefined ? -1 : 1;
  const retained = partitions.tail.get(row) - partitions.logStart.get(row);
  const logStart = partitions.logStart.get(row);
  const unread = countWithoutCursor(state, row, logStart);
  const reserved = state.skips.countReserved(row, undefined, logStart + 1);
  const ordinal = partitions.ordinal.get(row);
  let slowestNamed = 0;
  let queueMode = 0;
  let namedCount = 0;
  let namedPendingMax = 0;
  let isAnyTimed = false;
  for (const group of queue.groups) {
    const cursorRow = group.cursors === 0 ? 0 : cursors.find(row, group.number);
    const own = group.tally;
    if (changes !== undefined) {
      own.blocked?.delete(ordinal);
      if (cursorRow === 0) own.lagging.remove(ordinal);
      else indexCursor(state, cursorRow, own.lagging, row, changes);
      if (own.unread !== undefined) indexUnread(state, cursorRow, own.unread, row, changes);
      const isCursorTimed = cursorRow !== 0 && isTimed(state, cursorRow);
      isAnyTimed ||= isCursorTimed;
      if (cursorRow === 0) own.cursors.delete(ordinal);
      else own.cursors.add(ordinal, isCursorTimed);
    }
    if (cursorRow === 0) {
      if (reserved > 0)
        own.settled +=
          sign * (retained - reserved - countWithoutCursor(state, row, logStart, { group }));
      continue;
    }
    const next = cursors.next.get(cursorRow);
    const ownPending = countPending(state, row, cursorRow);
    addToGroup(own, sign, retained - reserved, ownPending, next);
    if (group.name === QUEUE_MODE_GROUP) {
      queueMode = cursorRow;
      continue;
    }
    namedCount += 1;
    namedPendingMax = Math.max(namedPendingMax, ownPending);
    if (slowestNamed === 0 || next < cursors.next.get(slowestNamed)) slowestNamed = cursorRow;
  }
  const slowest = slowestNamed === 0 ? queueMode : slowestNamed;
  const pending = Math.max(countPending(state, row, slowest), namedPendingMax);
  tally.pending += sign * pending;
  const most = Math.max(unread, namedPendingMax);
  tally.reserved += sign * reserved;
  tally.reservedAndSettled += sign * (retained - most);
  if (namedCount > 0) addSettledByAll(tally, sign, most, namedPendingMax, namedCount);
  if (changes === undefined) return;
  const slowestNext = slowest === 0 ? 0 : cursors.next.get(slowest);
  if (pending === 0) tally.lagging.remove(ordinal);
  else indexPending(state, slowestNext, tally.lagging, row, changes);
  indexRetained(state, tally.retaining, row, changes);
  tally.noteAppendTime(ordinal, partitions.lastAppendUs.get(row));
  tally.setTimed(ordinal, isAnyTimed);
}

/** Adds one cursor to the sums of its group, or with `sign` -1 subtracts it. */
export function addToGroup(
  own: GroupTally,
  sign: number,
  retained: number,
  pending: number,
  next: number,
): void {
  own.pending += sign * pending;
  own.settled += sign * (retained - pending);
  if (retained > 0 && pending === 0) own.settledPartitions += sign;
  if (next > 0) own.advancedCursors += sign;
}

/**
 * Adds a partition to `settledByAll`, or with `sign` -1 subtracts it. `namedCount` named groups have a cursor
 * there, and the slowest has `pending` messages.
 */
export function addSettledByAll(
  tally: QueueTally,
  sign: number,
  retained: number,
  pending: number,
  namedCount: number,
): void {
  if (pending === retained) return;
  const sums = (tally.settledByAll ??= [0, 0, 0, 0]);
  while (sums.length <= namedCount * 2) sums.push(0, 0);
  sums[namedCount * 2]! += sign * (retained - pending);
  if (pending === 0) sums[namedCount * 2 + 1]! += sign;
}

/** Takes a partition that is being removed out of the summaries; its ordinal may be reused at once. */
export function unindexPartition(queue: QueueState, ordinal: number): void {
  queue.tally?.lagging.remove(ordinal);
  queue.tally?.retaining.remove(ordinal);
  queue.tally?.timed.delete(ordinal);
  for (const { tally } of queue.groups) {
    tally.cursors.delete(ordinal);
    tally.blocked?.delete(ordinal);
    tally.lagging.remove(ordinal);
    if (tally.unread !== undefined) removeUnread(tally.unread, ordinal);
  }
}

/** Indexes what a cursor has pending. For cursor row 0 that is every retained message. */
function indexCursor(
  state: CountedState,
  cursorRow: number,
  index: OldestIndex,
  row: number,
  changes: Changes,
): void {
  const next = cursorRow === 0 ? 0 : state.cursors.next.get(cursorRow);
  if (countPending(state, row, cursorRow) === 0) index.remove(state.partitions.ordinal.get(row));
  else indexPending(state, next, index, row, changes);
}

/** Indexes a partition that has pending messages from offset `next` on. */
export function indexPending(
  { partitions, blocks }: CountedState,
  next: number,
  index: OldestIndex,
  row: number,
  changes: Changes,
): void {
  const ordinal = partitions.ordinal.get(row);
  const logStart = partitions.logStart.get(row);
  const from = Math.max(logStart, next);
  const isInNewestBlock = from >= partitions.tail.get(row) - blocks.tails.count(row);
  const isKnown = index.has(ordinal);
  if (changes.kinds === 0 && isKnown) index.add(ordinal, isInNewestBlock);
  else if (isInNewestBlock) {
    index.put(ordinal, partitions.lastAppendUs.get(row), PRECISION.NEWEST_BLOCK);
  } else if (from === logStart) index.put(ordinal, blocks.tails.oldestUs(row), PRECISION.EXACT);
  else {
    const isRewound = (changes.kinds & CHANGE.REWIND) !== 0;
    const isUnbounded = isRewound || (!isKnown && changes.appended === 0);
    const boundUs = isUnbounded ? blocks.tails.oldestUs(row) : changes.firstAppendUs;
    index.put(ordinal, boundUs, PRECISION.LOWER_BOUND);
  }
}

function indexRetained(
  state: CountedState,
  index: OldestIndex,
  row: number,
  changes: Changes,
): void {
  const { tails } = state.blocks;
  const ordinal = state.partitions.ordinal.get(row);
  const blockCount = tails.retained(row);
  if (blockCount === 0) index.remove(ordinal);
  else if ((changes.kinds & CHANGE.TRIM) === 0 && index.has(ordinal)) {
    index.add(ordinal, blockCount === 1);
  } else {
    const precision = blockCount === 1 ? PRECISION.NEWEST_BLOCK : PRECISION.EXACT;
    index.put(ordinal, tails.oldestUs(row), precision);
  }
}

function indexUnread(
  state: CountedState,
  cursorRow: number,
  unread: Unread,
  row: number,
  changes: Changes,
): void {
  const { startUs, partitions: index, counts } = unread;
  const { partitions, blocks } = state;
  const ordinal = partitions.ordinal.get(row);
  if (cursorRow !== 0 || blocks.tails.count(row) === 0) return removeUnread(unread, ordinal);
  if (partitions.lastAppendUs.get(row) < startUs) return removeUnread(unread, ordinal);
  if (counts === undefined) return indexRetained(state, index, row, changes);
  const bucket = bucketOf(ordinal);
  const isEmpty = index.members(bucket) === 0;
  const before = isEmpty ? 0 : counts.value(bucket);
  const isAppendOnly = changes.kinds <= CHANGE.CURSOR && changes.firstAppendUs >= startUs;
  const isCounted = isAppendOnly && (isEmpty || before > 0);
  counts.setValue(bucket, isCounted ? before + changes.appended : 0);
  if (isAppendOnly && index.has(ordinal)) return;
  const isFirst = isAppendOnly && changes.appended > 0;
  if (isFirst) index.put(ordinal, changes.firstAppendUs, PRECISION.EXACT);
  else index.put(ordinal, Math.max(startUs, blocks.tails.oldestUs(row)), PRECISION.LOWER_BOUND);
}

/** Takes a partition out of a group's unread ones. */
export function removeUnread({ partitions, counts }: Unread, ordinal: number): void {
  if (partitions.remove(ordinal)) counts?.setValue(bucketOf(ordinal), 0);
}
