// Notes which removed messages a route or a reader of the feed may have missed.

import { SINCE_VERSION } from '@queen-ts/protocol/internal';
import type { PlanContext } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';
import { comparePositions } from '../../state/routing/append-list.ts';
import { firstBlockFrom } from '../../state/routing/history.ts';
import { Removals } from '../../state/routing/removals.ts';
import { isBehind } from '../../state/routing/routes.ts';
import { chargeWork, WORK } from '../../state/work.ts';

/** The most partitions in which a deletion looks for the newest message. */
const SEARCHED_MAX = 65_536;

/** Notes that a queue is about to be deleted. One that is too large to search counts as written until now. */
export function noteDeleted(context: PlanContext, queue: QueueState): void {
  const { state } = context;
  if (state.clusterVersion < SINCE_VERSION.routing || queue.isHidden) return;
  const { tails } = state.blocks;
  const { tenant, name, partitions } = queue;
  const end = queue.retainedMessages === 0 ? 0 : partitions.end;
  let through = state.feature(Removals).through.get(queue) ?? 0;
  if (end > SEARCHED_MAX) through = state.entryIndex;
  else {
    chargeWork(state, end * WORK.CURSOR_VISIT);
    for (let ordinal = 0; ordinal < end; ordinal += 1) {
      const row = partitions.row(ordinal);
      if (row !== 0 && tails.retained(row) > 0) through = Math.max(through, tails.entryIndex(row));
    }
  }
  if (through > 0) context.emit({ kind: 'queueLost', tenant, name, through });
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
    if (count <= 0) continue;
    const { stall, unrouted, expired } = route;
    context.emit({
      kind: 'routeHealth',
      queue: route.queue.number,
      stall,
      unrouted,
      expired: expired + count,
    });
  }
}
