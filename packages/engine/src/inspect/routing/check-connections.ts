// Checks a series of configurations before the first is made.

import { CONFIGURED_QUEUE_DEFAULTS, patchQueueOptions } from '@queen-ts/protocol';
import type { ConfigureCommand, QueueOptions, Refused } from '@queen-ts/protocol';
import { QueueGraph } from '../../messaging/routing/cycles.ts';
import type { Connections } from '../../messaging/routing/cycles.ts';
import { refuseNewGroup } from '../../messaging/routing/filtered-groups.ts';
import { inheritedFrom } from '../../messaging/routing/inheritance.ts';
import { refuseOwnOptions, refusePushedTo } from '../../messaging/routing/reading-queues.ts';
import { readersOf, refuseLimits } from '../../messaging/routing/rules.ts';
import type { QueueState } from '../../state/queue-state.ts';
import { isBehind, namedSources, Routes } from '../../state/routing/routes.ts';
import type { EngineView, Read } from '../../state/view.ts';

/** The configuration of a queue, or with `group`, the filter of one of its groups. */
interface Change extends Connections {
  readonly queue: string;
  readonly group: string | undefined;
  readonly partitionBy: string;
  /** They are merged into the queue's options. */
  readonly options: ConfigureCommand['options'];
}

/** The refusal of the first change that cannot follow those before it. Throws `forbidden` for a queue without a grant. */
export function* checkConnections(
  view: EngineView,
  changes: readonly Change[],
): Read<Refused | undefined> {
  const graph = new QueueGraph(view.state, view.scope.tenant);
  const series = new Series(view);
  for (const change of changes) {
    const { queue, group, sources, noticeQueue = queue } = change;
    const [known] = [queue, noticeQueue, ...sources.map(({ name }) => name)].map((it) =>
      view.queueNamed(it),
    );
    graph.work = 0;
    const refusal =
      group === undefined
        ? ((sources.length > 0 ? refusePushedTo(known) : undefined) ??
          graph.connect(queue, change) ??
          series.configure(change))
        : series.filter(change, group);
    if (refusal !== undefined) {
      const subject = `${group === undefined ? '' : `group "${group}" of `}queue "${queue}"`;
      return { ...refusal, message: `${subject}: ${refusal.message}` };
    }
    if (view.spend(8 * graph.work)) yield;
  }
  return undefined;
}

/** The options and readers of a tenant's queues after the changes so far. */
class Series {
  readonly #view: EngineView;
  readonly #changes = new Map<string, Change>();
  readonly #readers = new Map<string, Set<string>>();
  readonly #newRoutes = new Set<string>();

  constructor(view: EngineView) {
    this.#view = view;
  }

  configure(change: Change): Refused | undefined {
    const { queue, options } = change;
    this.#changes.set(queue, change);
    return (
      refuseOwnOptions(options, this.#inherited(queue, new Map())) ?? this.#read(queue, change)
    );
  }

  filter(change: Change, group: string): Refused | undefined {
    const source = this.#queue(change.queue);
    const isNew = source?.queueOfGroup(group) === source;
    const refusal = isNew ? refuseNewGroup(this.#view.state, source, group) : undefined;
    return refusal ?? this.#read(`${change.queue}\u0001${group}`, change);
  }

  #read(reader: string, { sources, partitionBy }: Change): Refused | undefined {
    const { state, scope } = this.#view;
    const route = this.#queue(reader)?.routing?.route;
    const stored = state.feature(Routes).byTenant.get(scope.tenant)?.size ?? 0;
    const isNew = route === undefined && sources.length > 0;
    const refusal = refuseLimits({
      added: sources
        .filter(({ name }) => !this.#readersOf(name).has(reader))
        .map(({ name }) => [name, this.#readersOf(name).size]),
      otherRoutes: isNew ? stored + this.#newRoutes.size : 0,
      rules: sources.map(({ where }) => ({ where, partitionBy })),
    });
    if (isNew) this.#newRoutes.add(reader);
    // A route that is behind stays a reader of its former sources.
    if (route !== undefined && (sources.length === 0 || !isBehind(route)))
      for (const { name } of namedSources(route)) this.#readersOf(name).delete(reader);
    for (const { name } of sources) this.#readersOf(name).add(reader);
    return refusal;
  }

  #readersOf(name: string): Set<string> {
    const { state, scope } = this.#view;
    const source = { tenant: scope.tenant, name, routing: this.#queue(name)?.routing };
    const readers =
      this.#readers.get(name) ?? new Set(readersOf(state, source).map(({ key }) => key));
    this.#readers.set(name, readers);
    this.#view.charge(8);
    return readers;
  }

  /** @param seen the options of the queues that this walk has visited. */
  #inherited(name: string, seen: Map<string, QueueOptions>): Partial<QueueOptions> {
    const queue = this.#queue(name);
    const sources = this.#changes.get(name)?.sources ?? namedSources(queue?.routing?.route);
    const all = sources.flatMap((it) => this.#optionsOf(it.name, seen) ?? []);
    if (all.length === 0) return {};
    // The reader's own options stand for those of a deleted source.
    return inheritedFrom(queue && all.length < sources.length ? [...all, queue.options] : all);
  }

  #optionsOf(name: string, seen: Map<string, QueueOptions>): QueueOptions | undefined {
    const [queue, change] = [this.#queue(name), this.#changes.get(name)];
    this.#view.charge(8);
    if (!seen.has(name) && (queue ?? change) !== undefined) {
      const own = patchQueueOptions(
        queue?.options ?? CONFIGURED_QUEUE_DEFAULTS,
        change?.options ?? {},
      );
      // The stored routes can change between two steps of the check, and so form a cycle with the series.
      seen.set(name, own);
      seen.set(name, { ...own, ...this.#inherited(name, seen) });
    }
    return seen.get(name);
  }

  #queue(name: string): QueueState | undefined {
    return this.#view.state.tenants.queuesOf(this.#view.scope.tenant).get(name);
  }
}
