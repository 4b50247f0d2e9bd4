// Applies the effects of routes, and writes them for a checkpoint.

import { fieldReader, filterOf, tenantKey } from '@queen-ts/protocol';
import type { Effect, EffectOf, LogPosition, RouteRule } from '@queen-ts/protocol';
import { hasLastingRoutes } from '../../migrations/old-versions/index.ts';
import { queueByNumber } from '../../state/invariants.ts';
import type { QueueState } from '../../state/queue-state.ts';
import { AppendJournal, comparePositions } from '../../state/routing/append-list.ts';
import { DeletedFilters } from '../../state/routing/deleted-filters.ts';
import { Routing } from '../../state/routing/route.ts';
import type { Rule } from '../../state/routing/route.ts';
import { currentRules, isBehind, Routes } from '../../state/routing/routes.ts';
import type { Route } from '../../state/routing/routes.ts';
import type { State } from '../../state/state.ts';

/** The appends of one source that are listed in memory. A route that is further behind reads them as history. */
const JOURNAL_ROWS_MAX = 32_768;

/** The memory of a rule beside its texts. */
const RULE_BYTES = 512;

/** The stored form of a filter without conditions. */
export const NO_FILTER = '[]';

/** What rules count for in a quota. */
export function sizeOfRules(rules: readonly Pick<RouteRule, 'where' | 'partitionBy'>[]): number {
  return rules.reduce((sum, it) => sum + RULE_BYTES + it.where.length + it.partitionBy.length, 0);
}

export function applyRoutePut(state: State, effect: EffectOf<'routePut'>): void {
  const { byTenant, due } = state.feature(Routes);
  const { group, origins, position, floorUs } = effect;
  const queue = queueByNumber(state, effect.queue);
  const routing = (queue.routing ??= new Routing(due));
  const health = { stall: undefined, unrouted: 0, expired: 0 };
  const derived = { rules: [], awaited: [], sources: [], sizeBytes: 0, retryUs: 0 };
  const route = (routing.route ??= {
    queue,
    group,
    origins,
    position,
    floorUs,
    ...health,
    ...derived,
  });
  Object.assign(route, { origins, position, floorUs, retryUs: 0 });
  byTenant.set(queue.tenant, (byTenant.get(queue.tenant) ?? new Set<Route>()).add(route));
  if (group !== undefined && routing.key === undefined) {
    routing.key = queue.name;
    queue.name = queue.name.slice(0, -group.length - 1);
  }
  const rules = effect.rules.map((stored, i): Rule<QueueState> => {
    const source = queueByNumber(state, stored.source);
    (source.routing ??= new Routing(due)).journal ??= new AppendJournal(
      effect.ends[i]!,
      JOURNAL_ROWS_MAX,
    );
    const partitionOf = stored.partitionBy === 'same' ? undefined : fieldReader(stored.partitionBy);
    return { stored, source, matches: filterOf(JSON.parse(stored.where)), partitionOf };
  });
  if (rules.length === 0) noteDeletedFilter(state, route);
  else if (group !== undefined) state.feature(DeletedFilters).remove(queue, group);
  setAwaited(state, route, effect.awaited ?? []);
  setRules(state, route, rules);
  const isRetired = group !== undefined && rules.length === 0;
  const source = isRetired ? state.queues.get(origins[0]!.source) : undefined;
  setRetired(state, queue, source?.isDeleted === false ? source : undefined);
}

/** Call it before a route loses its rules. */
function noteDeletedFilter(state: State, route: Route): void {
  if (route.group === undefined || !hasLastingRoutes(state)) return;
  if (currentRules(route).some(({ stored }) => stored.where !== NO_FILTER))
    state.feature(DeletedFilters).add(route.queue, route.group);
}

/** Call `setRules` afterwards, which counts their size. */
function setAwaited(state: State, route: Route, awaited: Route['awaited']): void {
  const { awaiting, resumable } = state.feature(Routes);
  const { tenant } = route.queue;
  resumable.delete(route);
  for (const { name } of route.awaited) {
    const key = tenantKey(tenant, name);
    awaiting.get(key)!.delete(route);
    if (awaiting.get(key)!.size === 0) awaiting.delete(key);
  }
  route.awaited = awaited;
  for (const { name } of awaited) {
    const key = tenantKey(tenant, name);
    awaiting.set(key, (awaiting.get(key) ?? new Set<Route>()).add(route));
    if (state.tenants.queuesOf(tenant).get(name)?.isDeleted === false) resumable.add(route);
  }
}

/** Lists the hidden queue of a deleted group with its former source, or with none. */
function setRetired(state: State, queue: QueueState, source: QueueState | undefined): void {
  const routes = state.feature(Routes);
  const before = queue.routing!.retiredFrom?.routing;
  if (before !== undefined) before.retired = before.retired.filter((it) => it !== queue);
  if (source !== undefined) {
    const routing = (source.routing ??= new Routing(routes.due));
    routing.retired = [...routing.retired, queue].sort((a, b) => a.number - b.number);
  }
  queue.routing!.retiredFrom = source;
  routes.noteUse(queue);
}

export function applyRoutesAdvanced(state: State, effect: EffectOf<'routesAdvanced'>): void {
  const sources = new Set<QueueState>();
  for (const number of effect.queues) {
    const route = queueByNumber(state, number).routing!.route!;
    route.position = effect.position;
    route.floorUs = effect.floorUs;
    for (const source of route.sources) sources.add(source);
    if (route.rules.some(({ stored }) => stored.until !== undefined))
      setRules(state, route, route.rules);
    else if (!isBehind(route)) state.feature(Routes).due.delete(route);
  }
  for (const source of sources) {
    const { journal, readers } = source.routing!;
    journal?.forgetBefore(readers.map((it) => it.position).reduce(earlier));
  }
}

export function applyRouteHealth(state: State, effect: EffectOf<'routeHealth'>): void {
  const { stall, unrouted, expired } = effect;
  const route = queueByNumber(state, effect.queue).routing!.route!;
  Object.assign(route, { stall, unrouted, expired });
  if (effect.expiredIsUpperBound === true) route.expiredIsUpperBound = true;
}

/** Ends the route of a deleted queue, and the rules that read it. Its reading queues wait for its name. */
export function forgetRoutes(state: State, queue: QueueState): void {
  if (queue.routing === undefined) return;
  const { route, readers, retired } = queue.routing;
  for (const it of [queue, ...retired]) setRetired(state, it, undefined);
  for (const reader of readers.slice()) {
    const rule = currentRules(reader).find(({ source }) => source === queue);
    if (rule && reader.group === undefined && hasLastingRoutes(state)) {
      const { source, where, partitionBy } = rule.stored;
      setAwaited(state, reader, [
        ...reader.awaited,
        { name: queue.name, source, where, partitionBy },
      ]);
    }
    setRules(
      state,
      reader,
      reader.rules.filter(({ source }) => source !== queue),
    );
  }
  if (route === undefined) return;
  noteDeletedFilter(state, route);
  setAwaited(state, route, []);
  setRules(state, route, []);
  // No checkpoint has the route of a deleted queue.
  queue.name = queue.key;
  const { byTenant } = state.feature(Routes);
  byTenant.get(queue.tenant)!.delete(route);
  if (route.group === undefined)
    for (const other of byTenant.get(queue.tenant)!) inheritOrigins(other, route);
  if (byTenant.get(queue.tenant)!.size === 0) byTenant.delete(queue.tenant);
}

/** A queue that has read a deleted one has copies from that queue's sources, which an erasure must still find. */
function inheritOrigins(route: Route, deleted: Route): void {
  const link = route.origins.find(({ source }) => source === deleted.queue.number);
  if (link === undefined || route.group !== undefined) return;
  const origins = new Map(route.origins.map(({ source, isSame }) => [source, isSame]));
  origins.delete(link.source);
  for (const { source, isSame } of deleted.origins)
    origins.set(source, isSame && link.isSame && origins.get(source) !== false);
  route.origins = Array.from(origins, ([source, isSame]) => ({ source, isSame }));
}

/** The effects that rebuild all routes. */
export function routeEffects(state: State): Effect[] {
  return state.feature(Routes).all.flatMap((route): Effect[] => {
    const { group, origins, position, floorUs, stall, unrouted, expired, expiredIsUpperBound } =
      route;
    const queue = route.queue.number;
    const rules = route.rules.map(({ stored }) => stored);
    const ends = route.rules.map(({ source }) => source.routing!.journal!.end);
    const awaited = route.awaited.length > 0 ? route.awaited : undefined;
    return [
      { kind: 'routePut', queue, group, rules, origins, ends, position, floorUs, awaited },
      { kind: 'routeHealth', queue, stall, unrouted, expired, expiredIsUpperBound },
    ];
  });
}

/** Replaces the rules. One that was replaced is dropped once it has no messages left. */
function setRules(state: State, route: Route, all: Route['rules']): void {
  const rules = all.filter(({ stored: { until }, source }) => {
    if (until === undefined) return true;
    return comparePositions(route.position, earlier(until, source.routing!.journal!.end)) < 0;
  });
  const sources = [...new Set(rules.map(({ source }) => source))];
  for (const source of new Set([...route.sources, ...all.map((it) => it.source)])) {
    const routing = source.routing!;
    const at = routing.readers.indexOf(route);
    const isRead = sources.includes(source);
    if (isRead && at < 0) routing.readers.push(route);
    if (!isRead && at >= 0) routing.readers.splice(at, 1);
    routing.readers.sort((a, b) => a.queue.number - b.queue.number);
    if (routing.readers.length === 0) routing.journal = undefined;
    if (route.group === undefined) continue;
    if (isRead) routing.filtered.set(route.group, route.queue);
    else routing.filtered.delete(route.group);
  }
  const sizeBytes = sizeOfRules(rules.map(({ stored }) => stored)) + sizeOfRules(route.awaited);
  route.queue.addObjectBytes(sizeBytes - route.sizeBytes);
  Object.assign(route, { rules, sources, sizeBytes });
  const { due } = state.feature(Routes);
  if (isBehind(route)) due.add(route);
  else {
    due.delete(route);
    route.stall = undefined;
  }
}

function earlier(a: LogPosition, b: LogPosition): LogPosition {
  return comparePositions(a, b) <= 0 ? a : b;
}
