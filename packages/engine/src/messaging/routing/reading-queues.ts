// Decides what a configuration changes about the sources of a queue (wire contract §27.3).

import { isGranted } from '@queen-ts/protocol';
import type { ConfigureCommand, QueueOptions, Refused } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';
import type { AwaitedSource } from '../../state/routing/route.ts';
import { namedSources } from '../../state/routing/routes.ts';
import { NO_FILTER } from './apply.ts';
import { inheritedOptions } from './inheritance.ts';
import { refused, refuseRules } from './rules.ts';
import type { Reading, Wanted } from './rules.ts';

/** What the queue reads after the command; empty for an ordinary queue. Changes nothing. */
export function decideSources(
  context: PlanContext,
  known: QueueState | undefined,
  command: ConfigureCommand,
): Required<Reading> | Refused {
  if (known?.isHidden === true)
    return refused('bad_request', 'this name belongs to a filtered group: use another');
  const reading = readingOf(context, known, command);
  if ('kind' in reading || reading.wanted.length + reading.awaited.length === 0) return reading;
  const conflict = refuseOwnOptions(command.options, inheritedOptions(known, reading));
  if (conflict !== undefined) return conflict;
  if (command.route === undefined) return reading;
  return refusePushedTo(known) ?? refuseRules(context, known, reading) ?? reading;
}

/** Refuses an option of a reading queue that differs from what it inherits. */
export function refuseOwnOptions(
  options: ConfigureCommand['options'],
  inherited: Partial<QueueOptions>,
): Refused | undefined {
  const names = Object.keys(inherited) as (keyof QueueOptions)[];
  const own = names.find((name) => (options[name] ?? inherited[name]) !== inherited[name]);
  if (own === undefined) return undefined;
  const why =
    own === 'dedupWindowSeconds' ? 'does not deduplicate' : `takes ${own} from its sources`;
  return refused('reading_queue', `a queue that reads others ${why}: set ${own} on the source`);
}

/** Refuses to let a queue with messages of its own begin to read. */
export function refusePushedTo(queue: QueueState | undefined): Refused | undefined {
  if (queue === undefined || queue.routing?.route !== undefined || queue.partitions.count === 0)
    return undefined;
  return refused(
    'bad_request',
    `queue "${queue.name}" was pushed to, so it cannot read others: use a new queue`,
  );
}

function readingOf(
  { scope, state }: PlanContext,
  known: QueueState | undefined,
  { queue, route: change }: ConfigureCommand,
): Required<Reading> | Refused {
  const route = known?.routing?.route;
  const current = namedSources(route);
  const { from, where, start, partitionBy = current[0]?.partitionBy ?? 'same' } = change ?? {};
  if (from === null || (from === undefined && current.length === 0)) {
    const isStray =
      (where ?? NO_FILTER) !== NO_FILTER || (change?.partitionBy ?? start) !== undefined;
    return isStray
      ? refused('bad_request', 'where, partitionBy and start need from: name the queues to read')
      : { wanted: [], awaited: [] };
  }
  const wanted: Wanted[] = [];
  const awaited: AwaitedSource[] = [];
  for (const named of from ?? current.map(({ name }) => ({ queue: name, where: undefined }))) {
    const name = named.queue;
    if (name === queue) return refused('route_loop', 'a queue cannot read itself');
    const kept = current.find((it) => it.name === name)?.where;
    // A wider filter would reveal more of the source.
    if (change !== undefined && !isGranted(scope.grants, name))
      return refused('forbidden', 'the token has no grant for a queue that this one reads');
    const rule = { where: named.where ?? where ?? kept ?? NO_FILTER, partitionBy };
    const deleted = route?.awaited.find((it) => it.name === name);
    const source = state.tenants.queuesOf(scope.tenant).get(name);
    if (deleted !== undefined) awaited.push({ ...deleted, ...rule });
    else if (source === undefined)
      return refused(
        'source_not_found',
        `queue ${JSON.stringify(name)} does not exist: create it first`,
      );
    else if (source.isHidden)
      return refused('bad_source', 'a filtered group cannot be read: name its queue');
    else wanted.push({ source, ...rule });
  }
  return { wanted, awaited };
}
