// Routes and dead-letter notices both lead from one queue to another. In a cycle of them, a worker that fails every
// message would cause new ones forever.

import type { Refused } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';
import { currentRules } from '../../state/routing/routes.ts';
import { chargeWork } from '../../state/work.ts';
import { refused } from './rules.ts';

/** How a queue is about to be connected. */
interface Connections {
  readonly name: string;
  readonly sources: readonly QueueState[];
  readonly noticeQueue: string | undefined;
}

/**
 * Refuses connections that lead from a queue back to it, if any of them is new. So a queue that is in a cycle since release
 * 0.4.0 can still be configured. The search visits each queue at most once.
 */
export function refuseNewCycle(
  { state, scope }: PlanContext,
  known: QueueState | undefined,
  { name, sources, noticeQueue }: Connections,
): Refused | undefined {
  const before = currentRules(known?.routing?.route).map(({ source }) => source);
  const hasNewTarget =
    noticeQueue !== undefined && noticeQueue !== known?.options.deadLetterNoticeQueue;
  if (!hasNewTarget && sources.every((it) => before.includes(it))) return undefined;
  // A cycle may pass through queues that the caller has no grant for, so the refusal names none.
  const queues = state.tenants.queuesOf(scope.tenant);
  const reached = new Set([name]);
  for (const from of reached) {
    const queue = queues.get(from);
    const target = from === name ? noticeQueue : queue?.options.deadLetterNoticeQueue;
    if (target === name || (queue !== undefined && sources.includes(queue))) {
      return refused(
        'route_loop',
        `routes and dead-letter notices would lead from "${name}" back to it: change from or deadLetterNoticeQueue`,
      );
    }
    if (target !== undefined) reached.add(target);
    const readers = queue?.routing?.readers ?? [];
    for (const route of readers) {
      if (route.group === undefined && currentRules(route).some((it) => it.source === queue))
        reached.add(route.queue.name);
    }
    chargeWork(state, 1 + readers.length);
  }
  return undefined;
}
