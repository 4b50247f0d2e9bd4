// Checks a series of configurations before the first is made.

import type { Refused } from '@queen-ts/protocol';
import { QueueGraph } from '../../messaging/routing/cycles.ts';
import type { Connections } from '../../messaging/routing/cycles.ts';
import { refusePushedTo } from '../../messaging/routing/reading-queues.ts';
import type { EngineView, Read } from '../../state/view.ts';

/** The refusal of the first change that cannot follow those before it. Throws `forbidden` for a queue without a grant. */
export function* checkConnections(
  view: EngineView,
  changes: readonly (Connections & { readonly queue: string })[],
): Read<Refused | undefined> {
  const graph = new QueueGraph(view.state, view.scope.tenant);
  for (const change of changes) {
    const { queue, sources, noticeQueue = queue } = change;
    const [known] = [queue, noticeQueue, ...sources.map(({ name }) => name)].map((it) =>
      view.queueNamed(it),
    );
    graph.work = 0;
    const refusal =
      (sources.length > 0 ? refusePushedTo(known) : undefined) ?? graph.connect(queue, change);
    if (refusal !== undefined) return refusal;
    if (view.spend(8 * graph.work)) yield;
  }
  return undefined;
}
