// Message counts from the running totals. What depends on the time (leases, backoffs, delays, windows) is
// not in them: it is counted when read, over the partitions that have any.

import { countPartition } from '../queries/counts.ts';
import { countUnsettled } from '../queries/unsettled.ts';
import type { EngineView, Read } from '../queries/view.ts';
import type { GroupState, QueueState } from '../state/queue-state.ts';
import { bitOf, BUCKET_SIZE, firstOrdinal } from './bucket-table.ts';
import { flushTotals, resume } from './flush.ts';
import { BUCKET_UNITS, unreadLag } from './lag.ts';
import { isTimed } from './partition-tally.ts';
import type { Unread } from './tallies.ts';

/** Messages that are not settled, in flight or not, and the partitions that have any. */
export interface Backlog {
  readonly pending: number;
  readonly partitions: number;
}

/** A backlog with its messages in flight. */
export interface BacklogInFlight extends Backlog {
  readonly processing: number;
}

/** Counts a queue by the slowest cursor of each partition, as `countPartition` does. */
export function* countQueue(view: EngineView, queue: QueueState): Read<BacklogInFlight> {
  let processing = 0;
  yield* eachTimedPartition(view, queue, 0, (row) => {
    processing += countPartition(view, queue, row).processing;
  });
  return backlogOf(queue, processing);
}

/** The same without a generator, for loops over all queues; undefined when partitions must be visited. */
export function knownCounts(view: EngineView, queue: QueueState): BacklogInFlight | undefined {
  const isKnown = view.state.totals.dirtyCount === 0 && (queue.tally?.timed.size ?? 0) === 0;
  return isKnown ? backlogOf(queue, 0) : undefined;
}

function backlogOf({ tally }: QueueState, processing: number): BacklogInFlight {
  const pending = tally?.pending ?? 0;
  return {
    pending,
    partitions: tally?.lagging.size ?? 0,
    processing: Math.min(pending, processing),
  };
}

/** Counts a group: its cursors, and what its subscription covers in the other partitions. */
export function* countGroup(view: EngineView, group: GroupState): Read<BacklogInFlight> {
  const { queue, tally } = group;
  const processing = yield* countInFlight(view, group);
  const { unread } = tally;
  let backlog: Backlog = { pending: tally.pending, partitions: tally.lagging.size };
  if (unread?.startUs === 0) backlog = retainedBacklog(queue, [group]);
  else if (unread !== undefined) {
    const pending = (yield* countUnread(view, group, unread)) + tally.pending;
    backlog = { pending, partitions: tally.lagging.size + unread.partitions.size };
  }
  return { ...backlog, processing: Math.min(backlog.pending, processing) };
}

/** Counts the messages that a group's consumers hold. The totals are flushed when it returns. */
export function* countInFlight(view: EngineView, group: GroupState): Read<number> {
  let inFlight = 0;
  yield* flushTotals(view);
  if (group.cursors === 0 || group.queue.tally?.timed.size === 0) return inFlight;
  yield* eachTimedPartition(view, group.queue, 0, (row) => {
    const cursorRow = view.state.cursors.find(row, group.number);
    if (cursorRow !== 0) inFlight += countUnsettled(view, { row, cursorRow, group }).processing;
  });
  return inFlight;
}

/**
 * Counts, in each partition, what the slowest of some groups has not settled; without a cursor that is every
 * retained message. The totals must be flushed.
 * @param groups none, one, or all named groups that are registered or have a cursor.
 */
export function retainedBacklog(queue: QueueState, groups: readonly GroupState[]): Backlog {
  const { tally, retainedMessages } = queue;
  const only = groups.length === 1 ? groups[0]!.tally : undefined;
  const settled = only?.settled ?? tally?.settledByAll?.[groups.length * 2] ?? 0;
  const done = only?.settledPartitions ?? tally?.settledByAll?.[groups.length * 2 + 1] ?? 0;
  return { pending: retainedMessages - settled, partitions: (tally?.retaining.size ?? 0) - done };
}

/**
 * Visits the partitions that may have a lease, a backoff or hand-outs, and those with an append in the last
 * `holdUs` microseconds. The totals are flushed when it returns.
 */
export function* eachTimedPartition(
  view: EngineView,
  queue: QueueState,
  holdUs: number,
  visit: (row: number) => void,
): Read<void> {
  yield* flushTotals(view);
  const timed = queue.tally?.timed;
  if (timed === undefined || queue.isDeleted) return;
  const heldAfterUs = holdUs === 0 ? Infinity : view.nowUs - holdUs;
  view.charge(timed.end >>> 4);
  for (let bucket = 0; bucket < timed.end; bucket += 1) {
    let mask = timed.members(bucket);
    if (timed.value(bucket) > heldAfterUs) mask |= appendedAfter(view, queue, bucket, heldAfterUs);
    if (mask === 0) continue;
    for (; mask !== 0; mask &= mask - 1) {
      const ordinal = firstOrdinal(bucket, mask);
      const row = queue.partitions.row(ordinal);
      visit(row);
      if (!hasTimedCursor(view, queue, row)) timed.delete(ordinal);
      view.charge(2 + queue.groups.length * 6);
    }
    if (view.spend(1) && !(yield* resume(view, queue))) return;
  }
}

function appendedAfter(view: EngineView, queue: QueueState, bucket: number, us: number): number {
  const end = Math.min(queue.partitions.end, (bucket + 1) * BUCKET_SIZE);
  let mask = 0;
  for (let ordinal = bucket * BUCKET_SIZE; ordinal < end; ordinal += 1) {
    const row = queue.partitions.row(ordinal);
    if (row !== 0 && view.state.partitions.lastAppendUs.get(row) > us) mask |= bitOf(ordinal);
  }
  return mask;
}

function hasTimedCursor({ state }: EngineView, queue: QueueState, row: number): boolean {
  for (const group of queue.groups) {
    const cursorRow = group.cursors === 0 ? 0 : state.cursors.find(row, group.number);
    if (cursorRow !== 0 && isTimed(state, cursorRow)) return true;
  }
  return false;
}

/** Messages since the start of a subscription in partitions without a cursor. */
function* countUnread(view: EngineView, group: GroupState, unread: Unread): Read<number> {
  const { partitions, blocks } = view.state;
  const { queue } = group;
  const { startUs, partitions: index, counts } = unread;
  const { timeAt } = unreadLag(view, group);
  let total = 0;
  view.charge(index.end >>> 4);
  for (let bucket = 0; bucket < index.end; bucket += 1) {
    if (index.members(bucket) === 0) continue;
    let count = counts!.value(bucket);
    if (count > 0) {
      total += count;
      continue;
    }
    index.refine(bucket, (ordinal) => {
      const row = queue.partitions.row(ordinal);
      const us = row === 0 ? Infinity : timeAt(row);
      if (us === Infinity) return us;
      count += partitions.tail.get(row) - blocks.firstSince(row, startUs)!.baseOffset;
      return us;
    });
    counts!.setValue(bucket, count);
    total += count;
    if (!view.spend(BUCKET_UNITS)) continue;
    if (!(yield* resume(view, queue)) || group.tally.unread !== unread) break;
  }
  return total;
}
