// Message counts from the running totals. What depends on the time (leases, backoffs, delays, windows) is
// not in them: it is counted when read, over the partitions that have any.

import { QUEUE_MODE_GROUP } from '@queen-ts/protocol';
import { countUnsettled } from '../../messaging/pop-mode/unsettled.ts';
import { isKafkaOnly } from '../../features/kafka-groups/commits.ts';
import type { GroupState, QueueState } from '../../state/queue-state.ts';
import { isBehind } from '../../state/routing/routes.ts';
import type { Route } from '../../state/routing/routes.ts';
import type { State } from '../../state/state.ts';
import { bitOf, BUCKET_SIZE, firstOrdinal } from '../../state/totals/bucket-table.ts';
import { countWithoutCursor, isTimed } from '../../state/totals/partition-tally.ts';
import type { Unread } from '../../state/totals/tallies.ts';
import { sameNameRow } from '../../state/view.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { countByCursors, countPartition } from '../listings/counts.ts';
import type { PartitionCounts } from '../listings/counts.ts';
import { flushTotals, resume } from './flush.ts';
import { BUCKET_UNITS, groupsWithUnread, unreadLag } from './lag.ts';

/** Messages that are not settled, in flight or not, and the partitions that have any. */
export interface Backlog {
  readonly pending: number;
  readonly partitions: number;
  /** Set if there may be more of both. */
  readonly pendingIsLowerBound?: true;
}

/** A backlog with its messages in flight. */
export interface BacklogInFlight extends Backlog {
  readonly processing: number;
}

const NO_BACKLOG: BacklogInFlight = { pending: 0, partitions: 0, processing: 0 };

/** Partitions without a cursor that one count of a queue visits. Each may need a look-up in the log. */
export const UNREAD_VISITS_MAX = 64;

/** Counts a queue by the slowest group of each partition, as `countPartition` does. */
export function* countQueue(view: EngineView, queue: QueueState): Read<BacklogInFlight> {
  let most = NO_BACKLOG;
  let processing = 0;
  let isLowerBound = countedRoutes(queue).some(isBehind);
  for (const it of countedQueues(queue)) {
    const counts = yield* countOwn(view, it);
    if (counts.pending >= most.pending) most = counts;
    processing += counts.processing;
    isLowerBound ||= counts.pendingIsLowerBound === true;
  }
  most = { ...most, processing: Math.min(most.pending, processing) };
  return isLowerBound ? { ...most, pendingIsLowerBound: true } : most;
}

/** The queues whose groups make up a queue's backlog. What only routes read has none of its own. */
export function countedQueues(queue: QueueState): QueueState[] {
  if (!queue.routing?.readers.length) return [queue];
  return queue.withHidden.filter(({ groups }) =>
    groups.some((it) => it.isRegistered || it.cursors > 0),
  );
}

/** The routes whose unread messages are pending: those of filtered groups or, if no group reads the queue, all. */
export function countedRoutes(queue: QueueState): Route[] {
  const hasGroups = countedQueues(queue).length > 0;
  return (queue.routing?.readers ?? []).filter((it) => it.queue.isHidden || !hasGroups);
}

/** Counts a partition as {@link countQueue} counts its queue. `row` is where the largest backlog is. */
export function countWithFiltered(
  view: EngineView,
  queue: QueueState,
  row: number,
): PartitionCounts & { readonly row: number } {
  const own = { ...countPartition(view, queue, row), row };
  if (queue.routing === undefined) return own;
  const counted = countedQueues(queue);
  let most = counted.includes(queue) ? own : undefined;
  let processing = most?.processing ?? 0;
  for (const hidden of counted.filter((it) => it !== queue)) {
    const copies = sameNameRow(view, hidden, row);
    view.charge(8);
    if (copies === 0) continue;
    const counts = countPartition(view, hidden, copies);
    processing += counts.processing;
    if (most === undefined || counts.pending > most.pending)
      most = { ...counts, total: own.total, row: copies };
  }
  most ??= { ...own, pending: 0 };
  return { ...most, processing: Math.min(most.pending, processing) };
}

/** Whether the totals leave a queue's backlog out: only Kafka clients or watches are meant to read it. */
export function expectsNoWorker({ state }: EngineView, queue: QueueState): boolean {
  return queue.options.preset === 'live' ? isOnlyWatched(queue) : isKafkaOnly(state, queue);
}

/** What lists of queues count for one that is only watched. */
export const NOTHING_PENDING: BacklogInFlight = { pending: 0, partitions: 0, processing: 0 };

/** Whether a queue has the preset `live`, and no group reads it. */
export function isOnlyWatched(queue: QueueState): boolean {
  if (queue.options.preset !== 'live') return false;
  return !queue.withHidden.some(({ groups }) =>
    groups.some((it) => it.isRegistered || it.cursors > 0),
  );
}

function* countOwn(view: EngineView, queue: QueueState): Read<BacklogInFlight> {
  let processing = 0;
  yield* eachTimedPartition(view, queue, 'leased', (row) => {
    processing += countPartition(view, queue, row).processing;
  });
  const backlog = yield* queueBacklog(view, queue);
  return { ...backlog, processing: Math.min(backlog.pending, processing) };
}

/**
 * Like {@link countQueue} without a generator, for loops over all queues; undefined when partitions
 * must be visited.
 */
export function knownCounts(view: EngineView, queue: QueueState): BacklogInFlight | undefined {
  const isKnown =
    queue.routing === undefined &&
    view.state.totals.dirtyCount === 0 &&
    (queue.tally?.timed.size ?? 0) === 0 &&
    groupsWithUnread(queue).length === 0;
  return isKnown ? { ...cursorBacklog(queue), processing: 0 } : undefined;
}

function cursorBacklog({ tally }: QueueState): Backlog {
  return { pending: tally?.pending ?? 0, partitions: tally?.lagging.size ?? 0 };
}

/**
 * Adds the partitions that groups have not begun to read to the running totals. The result is exact
 * if every named group reads from the start, or if few partitions are affected. Otherwise it is the
 * largest backlog of one group, which is a lower bound.
 */
function* queueBacklog(view: EngineView, queue: QueueState): Read<Backlog> {
  const behind = groupsWithUnread(queue);
  let { pending, partitions } = cursorBacklog(queue);
  if (behind.length === 0) return { pending, partitions };
  const named = queue.groups.filter(
    (group) => group.name !== QUEUE_MODE_GROUP && (group.isRegistered || group.cursors > 0),
  );
  if (named.every(({ tally }) => tally.unread?.startUs === 0)) return retainedBacklog(queue, named);
  const rows = unreadRows(view, queue, behind);
  if (rows === undefined) {
    for (const group of behind) {
      const own = yield* groupBacklog(view, group);
      pending = Math.max(pending, own.pending);
      partitions = Math.max(partitions, own.partitions);
    }
    return { pending, partitions, pendingIsLowerBound: true };
  }
  for (const row of rows) {
    const counted = countByCursors(view, queue, row).pending;
    const all = countPartition(view, queue, row).pending;
    pending += all - counted;
    if (counted === 0 && all > 0) partitions += 1;
  }
  view.charge(rows.size * queue.groups.length * 8);
  return { pending, partitions };
}

/** The partitions where one of the groups may have unread messages; undefined when they are too many to visit. */
function unreadRows(
  view: EngineView,
  queue: QueueState,
  groups: readonly GroupState[],
): ReadonlySet<number> | undefined {
  const rows = new Set<number>();
  for (const { tally } of groups) {
    const index = tally.unread!.partitions;
    if (index.size > UNREAD_VISITS_MAX) return undefined;
    view.charge(index.end >>> 4);
    for (let bucket = 0; bucket < index.end; bucket += 1) {
      for (let mask = index.members(bucket); mask !== 0; mask &= mask - 1) {
        rows.add(queue.partitions.row(firstOrdinal(bucket, mask)));
      }
    }
  }
  rows.delete(0);
  return rows.size > UNREAD_VISITS_MAX ? undefined : rows;
}

/** Counts a group: its cursors, and what its subscription covers in the other partitions. */
export function* countGroup(view: EngineView, group: GroupState): Read<BacklogInFlight> {
  const processing = yield* countInFlight(view, group);
  const backlog = yield* groupBacklog(view, group);
  return { ...backlog, processing: Math.min(backlog.pending, processing) };
}

/** A group's backlog. The totals must be flushed. */
function* groupBacklog(view: EngineView, group: GroupState): Read<Backlog> {
  const { queue, tally } = group;
  const { unread } = tally;
  if (unread === undefined) return { pending: tally.pending, partitions: tally.lagging.size };
  if (unread.startUs === 0) return retainedBacklog(queue, group);
  const pending = (yield* countUnread(view, group, unread)) + tally.pending;
  return { pending, partitions: tally.lagging.size + unread.partitions.size };
}

/** Counts the messages that a group's consumers hold. The totals are flushed when it returns. */
export function* countInFlight(view: EngineView, group: GroupState): Read<number> {
  let inFlight = 0;
  yield* flushTotals(view);
  if (group.cursors === 0 || group.queue.tally?.timed.size === 0) return inFlight;
  yield* eachTimedPartition(view, group.queue, 'leased', (row) => {
    const cursorRow = view.state.cursors.find(row, group.number);
    if (cursorRow !== 0) inFlight += countUnsettled(view, { row, cursorRow, group }).processing;
  });
  return inFlight;
}

/**
 * Counts, in each partition, what the slowest of some groups has not settled; without a cursor that is every
 * retained message. The totals must be flushed.
 * @param groups one group, or a list with none or all of the named groups that are registered or have a cursor.
 */
export function retainedBacklog(
  queue: QueueState,
  groups: GroupState | readonly GroupState[],
): Backlog {
  const { tally, retainedMessages } = queue;
  const [only, at] = 'tally' in groups ? [groups.tally, 0] : [undefined, groups.length * 2];
  const settled = only?.settled ?? tally?.settledByAll?.[at] ?? 0;
  const done = only?.settledPartitions ?? tally?.settledByAll?.[at + 1] ?? 0;
  const reserved = (only ? tally?.reserved : tally?.reservedAndSettled) ?? 0;
  return {
    pending: retainedMessages - reserved - settled,
    partitions: (tally?.retaining.size ?? 0) - done,
  };
}

/**
 * Visits the partitions that may have a lease, a backoff or hand-outs, and those with an append in the last
 * `holdUs` microseconds. With `leased`, it leaves out those that are known to have no lease. The totals are flushed when it returns.
 */
export function* eachTimedPartition(
  view: EngineView,
  queue: QueueState,
  holdUs: number | 'leased',
  visit: (row: number) => void,
): Read<void> {
  yield* flushTotals(view);
  const timed = queue.tally?.timed;
  if (timed === undefined || queue.isDeleted) return;
  const heldAfterUs = holdUs === 0 || holdUs === 'leased' ? Infinity : view.nowUs - holdUs;
  view.charge(timed.end >>> 4);
  for (let bucket = 0; bucket < timed.end; bucket += 1) {
    let mask = timed.members(bucket) & ~(holdUs === 'leased' ? timed.flags(bucket) : 0);
    if (timed.value(bucket) > heldAfterUs) mask |= appendedAfter(view, queue, bucket, heldAfterUs);
    if (mask === 0) continue;
    for (; mask !== 0; mask &= mask - 1) {
      const ordinal = firstOrdinal(bucket, mask);
      const row = queue.partitions.row(ordinal);
      visit(row);
      if (!hasCursor(view, queue, row, isTimed)) timed.delete(ordinal);
      else if (!hasCursor(view, queue, row, hasLease)) timed.add(ordinal, true);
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

function hasLease({ cursors, handouts }: State, cursorRow: number): boolean {
  return cursors.deliveries.leaseToExclusive.get(cursorRow) > 0 || handouts.leased(cursorRow) > 0;
}

function hasCursor(
  { state }: EngineView,
  queue: QueueState,
  row: number,
  test: typeof hasLease,
): boolean {
  for (const group of queue.groups) {
    const cursorRow = group.cursors === 0 ? 0 : state.cursors.find(row, group.number);
    if (cursorRow !== 0 && test(state, cursorRow)) return true;
  }
  return false;
}

/** Messages since the start of a subscription in partitions without a cursor. */
function* countUnread(view: EngineView, group: GroupState, unread: Unread): Read<number> {
  const { state } = view;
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
      count += countWithoutCursor(state, row, state.blocks.firstSince(row, startUs)!.baseOffset, {
        group,
      });
      return us;
    });
    counts!.setValue(bucket, count);
    total += count;
    if (!view.spend(BUCKET_UNITS)) continue;
    if (!(yield* resume(view, queue)) || group.tally.unread !== unread) break;
  }
  return total;
}
