// Lets a reading queue read a deleted source again, once a queue has its name.

import type { PlanContext } from '../../state/plan-context.ts';
import { STAMP_SLACK_US } from '../../state/routing/append-list.ts';
import { currentRules, Routes } from '../../state/routing/routes.ts';
import type { Route } from '../../state/routing/routes.ts';
import { updateReader } from './inheritance.ts';
import { planRoutes } from './router.ts';
import { putRoute } from './rules.ts';

/** Plans one bounded step of routing. Returned sources come first, so that no copy from another source overtakes theirs. */
export function planRouting(context: PlanContext): void {
  const { resumable } = context.state.feature(Routes);
  for (const route of resumable) {
    if (!context.hasRoom()) return;
    resume(context, route);
    resumable.delete(route);
  }
  planRoutes(context);
}

/** Nothing can refuse this, because an awaited source counts in every limit and in the search for cycles. */
function resume(context: PlanContext, route: Route): void {
  const queues = context.state.tenants.queuesOf(route.queue.tenant);
  const returned = route.awaited.flatMap((it) => {
    const source = queues.get(it.name);
    return source?.isHidden === false ? { ...it, source } : [];
  });
  if (returned.length === 0) return;
  const current = currentRules(route).map(({ stored, source }) => ({ ...stored, source }));
  const awaited = route.awaited.filter(({ name }) => !returned.some((it) => it.name === name));
  const createdUs = Math.min(...returned.map(({ source }) => source.createdUs));
  const sinceUs = Math.max(0, createdUs - STAMP_SLACK_US);
  putRoute(context, route.queue, { wanted: [...current, ...returned], awaited }, { sinceUs });
  // Any push can create the source, and must not turn the reader's encryption off.
  updateReader(context, route.queue, true);
}
