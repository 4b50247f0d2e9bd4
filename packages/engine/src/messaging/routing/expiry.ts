// Notes which removed messages a route or a reader of the feed may have missed.

import { SINCE_VERSION } from '@queen-ts/protocol/internal';
import type { PlanContext } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';
import { comparePositions } from '../../state/routing/append-list.ts';
import { firstBlockFrom } from '../../state/routing/history.ts';
import { Removals } from '../../state/routing/removals.ts';
import { isBehind } from '../../state/routing/routes.ts';
import type { Route } from '../../state/routing/routes.ts';

/** Notes that a queue is about to be deleted. */
export function noteDeleted(context: PlanContext, queue: QueueState): void {
  const { state } = context;
  if (state.clusterVersion < SINCE_VERSION.routing || queue.isHidden) return;
  const { tenant, name } = queue;
  const retained = queue.retainedMessages === 0 ? 0 : queue.newestEntry;
  const through = Math.max(retained, state.feature(Removals).through.get(queue) ?? 0);
  const kind = state.clusterVersion < SINCE_VERSION.deletedQueues ? 'queueLost' : 'deletedQueuePut';
  if (through > 0) context.emit({ kind, tenant, name, through });
  for (const route of queue.routing?.readers ?? [])
    if (route.group === undefined) addExpired(context, route, unreadCount(route, queue));
}

/** The messages of a source that a route has yet to read. Beyond the journal, all that are retained count. */
function unreadCount(route: Route, queue: QueueState): number {
  const { from } = route.rules.find(({ source }) => source === queue)!.stored;
  const position = comparePositions(from, route.position) > 0 ? from : route.position;
  const journal = queue.routing!.journal!;
  if (comparePositions(position, journal.end) >= 0) return 0;
  if (!journal.serves(position, 0)) return queue.retainedMessages;
  let count = 0;
  for (const it of journal.appendsFrom(position)) {
    const isBegun = it.entryIndex === position.entry && it.blockStart === position.start;
    count += it.count - (isBegun ? position.ordinal : 0);
  }
  return Math.min(count, queue.retainedMessages);
}

/** Notes that a queue loses messages, of which the newest is in the entry `through`. */
export function noteRemoved(context: PlanContext, queue: QueueState, through: number): void {
  const { state } = context;
  if (state.clusterVersion < SINCE_VERSION.routing || queue.isHidden) return;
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

function addExpired(context: PlanContext, route: Route, count: number): void {
  if (count <= 0) return;
  const { stall, unrouted, expired } = route;
  context.emit({
    kind: 'routeHealth',
    queue: route.queue.number,
    stall,
    unrouted,
    expired: expired + count,
  });
}
