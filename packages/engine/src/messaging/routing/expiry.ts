// Notes which removed messages a route or a reader of the feed may have missed.

import type { BlockRecord, LogPosition } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';
import { comparePositions } from '../../state/routing/append-list.ts';
import { firstBlockFrom, offsetFrom } from '../../state/routing/history.ts';
import { Removals } from '../../state/routing/removals.ts';
import { isBehind } from '../../state/routing/routes.ts';
import type { Route } from '../../state/routing/routes.ts';
import type { State } from '../../state/state.ts';
import { NO_FILTER } from './apply.ts';

/** The most partitions that one deletion searches, for all routes together. Each search may read the disk. */
const SEARCHED_MAX = 64;

/** Notes that a queue is about to be deleted. */
export function noteDeleted(context: PlanContext, queue: QueueState): void {
  const { state } = context;
  if (queue.isHidden) return;
  const { tenant, name } = queue;
  const retained = queue.retainedMessages === 0 ? 0 : queue.newestEntry;
  const through = Math.max(retained, state.feature(Removals).through.get(queue) ?? 0);
  if (through > 0) context.emit({ kind: 'deletedQueuePut', tenant, name, through });
  const routes = queue.routing?.readers.filter(({ group }) => group === undefined) ?? [];
  for (const route of routes) {
    const rules = route.rules.filter(({ source }) => source === queue).map((it) => it.stored);
    const { from } = rules[0]!;
    const position = comparePositions(from, route.position) > 0 ? from : route.position;
    const count = unreadCount(state, queue, position, SEARCHED_MAX / routes.length);
    // The count includes what was pushed while the queue was no longer a source.
    const hasGap = rules.some(
      ({ until }, i) => until && comparePositions(until, rules[i + 1]?.from ?? from) !== 0,
    );
    addExpired(context, route, count ?? queue.retainedMessages, count === undefined || hasGap);
  }
}

/** The retained messages from a position on; undefined if more than `partitionsMax` partitions would have to be searched. */
function unreadCount(
  state: State,
  queue: QueueState,
  position: LogPosition,
  partitionsMax: number,
): number | undefined {
  const { numbers, logStart, tail } = state.partitions;
  const journal = queue.routing!.journal!;
  if (comparePositions(position, journal.end) >= 0) return 0;
  if (position.entry === 0) return queue.retainedMessages;
  const unread = (row: number, first: BlockRecord, end: number): number => {
    const start = Math.max(logStart.get(row), offsetFrom(first, position));
    return Math.max(0, end - start);
  };
  let count = 0;
  if (journal.serves(position, 0)) {
    for (const it of journal.appendsFrom(position)) {
      const row = numbers.get(it.partition);
      if (row !== 0) count += unread(row, it, it.baseOffset + it.count);
    }
    return count;
  }
  if (queue.partitions.end > partitionsMax) return undefined;
  for (let ordinal = 0; ordinal < queue.partitions.end; ordinal += 1) {
    const row = queue.partitions.row(ordinal);
    const first = row === 0 ? undefined : firstBlockFrom(state, row, position);
    if (first !== undefined) count += unread(row, first, tail.get(row));
  }
  return count;
}

/** Notes that a queue loses messages, of which the newest is in the entry `through`. */
export function noteRemoved(context: PlanContext, queue: QueueState, through: number): void {
  const { state } = context;
  if (queue.isHidden) return;
  if (through > (state.feature(Removals).through.get(queue) ?? 0))
    context.emit({ kind: 'messagesRemoved', queue: queue.number, through });
}

/** Counts what routes have not read. Call it before the messages of a partition below `offset` are removed. */
export function noteExpired(
  context: PlanContext,
  queue: QueueState,
  row: number,
  offset: number,
): void {
  const { state } = context;
  for (const route of queue.routing!.readers) {
    const { from, sinceUs } = route.rules.find(({ source }) => source === queue)!.stored;
    // What a new route finds of older messages depends on retention anyway.
    if (
      !isBehind(route) ||
      (from.entry === 0 && route.position.entry === 0) ||
      sinceUs > state.nowUs
    )
      continue;
    const position = comparePositions(from, route.position) > 0 ? from : route.position;
    const count = offset - (firstBlockFrom(state, row, position)?.baseOffset ?? offset);
    addExpired(context, route, count);
  }
}

function addExpired(context: PlanContext, route: Route, count: number, isUpperBound = false): void {
  if (count <= 0) return;
  // The removed messages are counted without being read.
  const hasFilter = route.rules.some(({ stored }) => stored.where !== NO_FILTER);
  const isMarked = isUpperBound || hasFilter;
  const { stall, unrouted, expired } = route;
  context.emit({
    kind: 'routeHealth',
    queue: route.queue.number,
    stall,
    unrouted,
    expired: expired + count,
    ...(isMarked && { expiredIsUpperBound: true }),
  });
}
