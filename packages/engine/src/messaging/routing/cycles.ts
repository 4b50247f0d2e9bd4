// Routes and dead-letter notices both lead from one queue to another. In a cycle of them, a worker that fails every
// message would cause new ones forever.

import type { QueueOptions, Refused } from '@queen-ts/protocol';
import type { Where } from '@queen-ts/protocol/internal';
import type { PlanContext } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';
import { currentRules } from '../../state/routing/routes.ts';
import type { Route } from '../../state/routing/routes.ts';
import { chargeWork } from '../../state/work.ts';
import { NOTICE_FIELDS } from '../dead-letters/notices.ts';
import { refused } from './rules.ts';
import type { Wanted } from './rules.ts';

/** How a queue is about to be connected. */
interface Connections {
  readonly sources: readonly Wanted[];
  readonly options: QueueOptions;
}

/**
 * Refuses a new connection that leads from a queue back to it. A queue that is in a cycle since release 0.4.0 can still
 * be configured. The search visits each queue at most once.
 */
export function refuseNewCycle(
  { state, scope }: PlanContext,
  name: string,
  { sources, options: { deadLetterNoticeQueue: noticeQueue } }: Connections,
): Refused | undefined {
  const known = scope.queueNamed(name);
  const hasNewTarget =
    noticeQueue !== undefined && noticeQueue !== known?.options.deadLetterNoticeQueue;
  const ends = sources
    .filter(
      ({ source, where }) =>
        passesNotices(where) && (hasNewTarget || !readsNotices(known?.routing?.route, source)),
    )
    .map(({ source }) => source);
  if (!hasNewTarget && ends.length === 0) return undefined;
  // A cycle may pass through queues that the caller has no grant for, so the refusal names none.
  const queues = state.tenants.queuesOf(scope.tenant);
  const reached = new Set([name]);
  for (const from of reached) {
    const queue = queues.get(from);
    const target = from === name ? noticeQueue : queue?.options.deadLetterNoticeQueue;
    if ((hasNewTarget && target === name) || (queue !== undefined && ends.includes(queue))) {
      return refused(
        'route_loop',
        `routes and dead-letter notices would lead from "${name}" back to it: change from, where or deadLetterNoticeQueue`,
      );
    }
    if (target !== undefined) reached.add(target);
    const readers = queue?.routing?.readers ?? [];
    for (const route of readers) {
      if (route.group === undefined && readsNotices(route, queue!)) reached.add(route.queue.name);
    }
    chargeWork(state, 1 + readers.length);
  }
  return undefined;
}

function readsNotices(route: Route | undefined, source: QueueState): boolean {
  return currentRules(route).some((it) => it.source === source && passesNotices(it.stored.where));
}

/** False if a filter names a field that no notice has, since a missing field fails every operator. */
function passesNotices(where: string): boolean {
  return (JSON.parse(where) as Where).every(({ field }) => {
    const [root, member] = field.split('.');
    return (
      root !== 'headers' &&
      (member === undefined || (NOTICE_FIELDS as readonly string[]).includes(member))
    );
  });
}
