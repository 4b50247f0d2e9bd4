// Reads the positions and lag of consumer groups (wire contract §9).

import type { Id128, RequestId, SubscriptionStart } from '@queen-ts/protocol';
import { SUBSCRIPTION_START } from '@queen-ts/protocol';
import { seedOfGroup } from '../../messaging/groups/create.ts';
import { queuesOfGroup } from '../../messaging/groups/queries.ts';
import { countUnsettled } from '../../messaging/pop-mode/unsettled.ts';
import { memoryOf } from '../../messaging/requests/repeats.ts';
import { groupExists } from '../../messaging/groups/create.ts';
import type { GroupState, QueueState } from '../../state/queue-state.ts';
import { compareTexts, TopList } from '../../state/top-list.ts';
import { countWithoutCursor } from '../../state/totals/partition-tally.ts';
import { eachPartition, consumedQueues } from '../../state/view.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { cursorLagSeconds, findOldestUs, unreadLag } from '../totals/lag.ts';
import { readGroupLag, readGroupTotals } from '../totals/queries.ts';
import type { GroupTotals } from '../totals/queries.ts';
import { groupFilterOf } from '../routing/route-view.ts';

/** The cost of hashing a request id, in read units. */
const HASH_UNITS = 64;

/** Stored subscription of a registered group. */
export interface GroupSubscription {
  readonly mode: SubscriptionStart;
  /** Start of partitions without a cursor, in microseconds; 0 means the beginning. */
  readonly fromUs: number;
  readonly registeredUs: number;
}

/** One group of one queue. */
export interface GroupView {
  readonly group: string;
  readonly queue: string;
  readonly cursors: number;
  readonly partitionsWithLag: number;
  /** Messages that are retained and not acked, also in the partitions that it has not read. */
  readonly totalLag: number;
  /** Age of the oldest unacked message. */
  readonly maxLagSeconds: number;
  /** See `GroupLag`. */
  readonly lagWithoutParentsSeconds?: number | undefined;
  /** Whether the group ever acked a message of the queue. */
  readonly hasConsumed: boolean;
  /** Undefined while only pops of single partitions used the group. */
  readonly subscription: GroupSubscription | undefined;
  readonly conflation: boolean;
  /** The filter of a filtered group. */
  readonly where?: string;
  /** Totals that also cover the partitions without a cursor. Set on request, and whenever those have messages. */
  readonly totals?: GroupTotals;
}

/** Which groups to list. */
export interface GroupFilter {
  /** Exact names; absent or empty means all. */
  readonly queue?: string | undefined;
  readonly group?: string | undefined;
  /** Most rows; absent means all. */
  readonly limit?: number | undefined;
  readonly offset?: number | undefined;
  /** Whether the rows have `totals`. */
  readonly withTotals?: boolean;
}

/** Lists the groups that are subscribed, are configured or have a cursor, by group, then queue. */
export function* readGroups(
  view: EngineView,
  filter: GroupFilter = {},
): Read<readonly GroupView[]> {
  const { group: name = '', offset = 0, limit = Infinity, withTotals = false } = filter;
  const page = new TopList<GroupState>(
    offset + limit,
    (a, b) =>
      compareTexts(a.name, b.name) ||
      compareTexts(a.queue.name, b.queue.name) ||
      a.number - b.number,
  );
  for (const queue of yield* consumedQueues(view, filter.queue)) {
    for (const group of queue.groups) {
      if (groupExists(view.state, group) && (name === '' || group.name === name)) page.offer(group);
    }
    if (view.spend(2 + queue.groups.length * 8)) yield;
  }
  const views: GroupView[] = [];
  for (const group of (yield* page.drain(view)).slice(offset)) {
    const hasUnread = (yield* findOldestUs(view, unreadLag(view, group))) !== Infinity;
    const totals = withTotals || hasUnread ? yield* readGroupTotals(view, group) : undefined;
    const lag = totals ?? (yield* readGroupLag(view, group));
    if (group.queue.isDeleted) continue;
    const { mode, fromUs, registeredUs, tally } = group;
    views.push({
      group: group.name,
      queue: group.queue.name,
      cursors: group.cursors,
      partitionsWithLag: totals?.partitionsWithLag ?? tally.lagging.size,
      totalLag: totals?.pending ?? tally.pending,
      maxLagSeconds: lag.lagSeconds,
      lagWithoutParentsSeconds: lag.lagWithoutParentsSeconds,
      hasConsumed: tally.advancedCursors > 0,
      subscription: group.isRegistered
        ? { mode, fromUs: mode === SUBSCRIPTION_START.ALL ? 0 : fromUs, registeredUs }
        : undefined,
      conflation: group.conflation,
      ...(totals && { totals }),
      ...groupFilterOf(group.queue),
    });
    view.keep(group.name.length + group.queue.name.length);
    if (view.spend(16)) yield;
  }
  return views;
}

/** One cursor. */
export interface CursorView {
  readonly queue: string;
  readonly group: string;
  readonly partition: string;
  readonly partitionNumber: number;
  /** First offset that is not acked. */
  readonly next: number;
  readonly lag: number;
  /** Age of the oldest message that is not acked; 0 without one. */
  readonly lagSeconds: number;
  /** Whether workers hold messages of the partition. */
  readonly isLeased: boolean;
  /** Id of the live lease of an ordered group; undefined when none is held. */
  readonly leaseId: Id128 | undefined;
}

/** The cursors of a group in one queue. */
export interface GroupQueueView {
  readonly queue: string;
  readonly conflation: boolean;
  /** In the order in which the queue keeps its partitions. */
  readonly cursors: readonly CursorView[];
}

/** Reads one group over all queues, by queue, up to `limit` cursors. Empty without any cursor. */
export function* readGroup(
  view: EngineView,
  filter: { readonly group: string; readonly limit: number },
): Read<readonly GroupQueueView[]> {
  const views: GroupQueueView[] = [];
  let left = filter.limit;
  for (const queue of yield* queuesOfGroup(view, filter.group)) {
    const group = queue.groupByName(filter.group);
    if (group === undefined || group.cursors === 0) continue;
    const cursors: CursorView[] = [];
    yield* eachPartition(view, queue, (row) => {
      const cursor = left === 0 ? undefined : cursorOf(view, row, group);
      if (cursor === undefined) return;
      cursors.push(viewOf(view, queue, group, cursor));
      view.keep(view.state.partitions.names.nameLength(row));
      left -= 1;
    });
    if (cursors.length > 0) {
      views.push({ queue: queue.name, conflation: group.conflation, cursors });
    }
  }
  return views;
}

/**
 * Names of the queues that have a group, with or without cursors, sorted.
 * @param requestIdOf gives a request id per queue. Queues with a remembered outcome for it are
 * listed too.
 */
export function* readGroupQueues(
  view: EngineView,
  group: string,
  requestIdOf?: (queue: string) => RequestId,
): Read<readonly string[]> {
  const queues = yield* queuesOfGroup(view, group);
  const names = new Set(queues.map((queue) => queue.name));
  if (requestIdOf === undefined) return [...names];
  for (const { name } of yield* consumedQueues(view)) {
    const request = requestIdOf(name);
    if (memoryOf(view.state, request).find(request.words) !== undefined) names.add(name);
    if (view.spend(HASH_UNITS)) yield;
  }
  return [...names].toSorted();
}

/** A cursor that lags. */
export interface LaggingCursor extends CursorView {
  /** Time of the oldest message that is not acked, in microseconds. */
  readonly oldestUs: number;
}

/** Lists where groups lag by more than `minSeconds`, also in partitions that they have not read. The longest lag is first. */
export function* readLagging(
  view: EngineView,
  filter: { readonly minSeconds: number; readonly limit: number },
): Read<readonly LaggingCursor[]> {
  const top = new TopList<{ readonly order: number; readonly cursor: LaggingCursor }>(
    filter.limit,
    (a, b) => a.cursor.oldestUs - b.cursor.oldestUs || a.order - b.order,
  );
  const oldestUs = view.nowUs - filter.minSeconds * 1_000_000;
  let order = 0;
  for (const queue of yield* consumedQueues(view)) {
    yield* eachPartition(view, queue, (row) => {
      for (const group of queue.groups) {
        const cursor = cursorOf(view, row, group) ?? unreadOf(view, row, group);
        if (cursor === undefined || cursor.lag === 0) continue;
        const seconds = cursorLagSeconds(view, group, row, cursor.from);
        const createdUs = view.nowUs - Math.round(seconds * 1_000_000);
        order += 1;
        const last = top.last;
        if (createdUs >= oldestUs || (last !== undefined && createdUs >= last.cursor.oldestUs)) {
          continue;
        }
        const shown = viewOf(view, queue, group, cursor);
        if (last === undefined) view.keep(shown.queue.length + shown.partition.length);
        top.offer({ order, cursor: { ...shown, oldestUs: createdUs } });
      }
    });
    if (view.spend(8)) yield;
  }
  const lagging = yield* top.drain(view);
  return lagging.map(({ cursor }) => cursor);
}

interface Cursor {
  readonly row: number;
  readonly cursorRow: number;
  readonly next: number;
  /** First retained offset that is not acked. */
  readonly from: number;
  readonly lag: number;
  readonly isLeased: boolean;
}

function cursorOf(view: EngineView, row: number, group: GroupState): Cursor | undefined {
  const { cursors } = view.state;
  const cursorRow = group.cursors === 0 ? 0 : cursors.find(row, group.number);
  if (cursorRow === 0) return undefined;
  const { next, from, pending, processing } = countUnsettled(view, { row, cursorRow, group });
  const isLeased = group.isPopMode ? processing > 0 : cursors.isLeased(cursorRow, view.nowUs);
  return { row, cursorRow, next, from, lag: pending, isLeased };
}

/** Where a subscribed group will start in a partition without its cursor. */
function unreadOf({ state }: EngineView, row: number, group: GroupState): Cursor | undefined {
  if (!group.isRegistered) return undefined;
  const from = seedOfGroup(state, group, row);
  const lag = countWithoutCursor(state, row, from);
  return { row, cursorRow: 0, next: from, from, lag, isLeased: false };
}

function viewOf(
  view: EngineView,
  queue: QueueState,
  group: GroupState,
  cursor: Cursor,
): CursorView {
  const { cursors, partitions } = view.state;
  const { row, cursorRow, next, from, lag, isLeased } = cursor;
  return {
    queue: queue.name,
    group: group.name,
    partition: partitions.names.nameText(row),
    partitionNumber: partitions.number.get(row),
    next,
    lag,
    lagSeconds: lag === 0 ? 0 : cursorLagSeconds(view, group, row, from),
    isLeased,
    leaseId: isLeased && !group.isPopMode ? cursors.leaseId(cursorRow) : undefined,
  };
}
