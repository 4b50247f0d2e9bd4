// Plans a change of what a queue reads. A change applies from its own place in the log: the messages before it are
// still copied by the old rules.

import type { Refused, RouteRule } from '@queen-ts/protocol';
import { ROUTE_LIMITS } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';
import { comparePositions, LOG_START, STAMP_SLACK_US } from '../../state/routing/append-list.ts';
import type { AwaitedSource } from '../../state/routing/route.ts';
import { currentRules, isBehind, readSinceUs, Routes } from '../../state/routing/routes.ts';
import type { State } from '../../state/state.ts';
import { sizeOfRules } from './apply.ts';

/** The most queues that one queue may ever have read, as far as they still exist. */
const ORIGINS_MAX = 256;

/** What a queue shall read from one source. */
export interface Wanted extends Pick<RouteRule, 'where' | 'partitionBy'> {
  readonly source: QueueState;
}

/** Everything that a queue shall read. */
export interface Reading {
  readonly wanted: readonly Wanted[];
  readonly awaited?: readonly AwaitedSource[];
}

export function refused(code: Refused['code'], message: string): Refused {
  return { kind: 'refused', code, message };
}

/** The queues that count as readers of a source, which need not exist. */
export function readersOf(
  state: State,
  source: Pick<QueueState, 'tenant' | 'name' | 'routing'>,
): QueueState[] {
  const { readers = [], retired = [] } = source.routing ?? {};
  const routes = [...readers, ...state.feature(Routes).waitingFor(source)];
  return [...routes.map(({ queue }) => queue), ...retired];
}

/** Checks the limits that do not depend on a route's past. `otherRoutes` is 0 unless the route is new. */
export function refuseLimits(route: {
  readonly added: readonly (readonly [source: string, otherReaders: number])[];
  readonly otherRoutes: number;
  readonly rules: readonly Pick<RouteRule, 'where' | 'partitionBy'>[];
}): Refused | undefined {
  const { readersMax, routesMax, bytesMax } = ROUTE_LIMITS;
  const [full] = route.added.find(([, count]) => count >= readersMax) ?? [];
  if (full !== undefined) {
    const message = `queue "${full}" has ${readersMax} reading queues and filtered groups, which is the limit; a deleted group counts while it has dead letters`;
    return refused('too_many_readers', message);
  }
  if (route.otherRoutes >= routesMax)
    return refused(
      'too_many_readers',
      `a tenant may have ${routesMax} reading queues and filtered groups: delete some`,
    );
  if (sizeOfRules(route.rules) <= bytesMax) return undefined;
  return refused('bad_where', `the filters of one queue may have ${bytesMax} characters together`);
}

/** Checks the limits of routes. `reader` is undefined if the queue does not exist yet. */
export function refuseRules(
  context: PlanContext,
  reader: QueueState | undefined,
  reading: Reading,
): Refused | undefined {
  const { wanted, awaited = [] } = reading;
  const { state, scope } = context;
  const route = reader?.routing?.route;
  const refusal = refuseLimits({
    added: wanted
      .filter(({ source }) => route?.sources.includes(source) !== true)
      .map(({ source }) => [
        source.name,
        readersOf(state, source).filter((it) => it !== reader).length,
      ]),
    otherRoutes: route ? 0 : (state.feature(Routes).byTenant.get(scope.tenant)?.size ?? 0),
    rules: [...wanted, ...awaited],
  });
  if (refusal !== undefined) return refusal;
  const size = sizeOfRules([...rulesAfter(context, reader, reading, undefined), ...awaited]);
  if (size > 2 * ROUTE_LIMITS.bytesMax)
    return refused(
      'bad_request',
      'the route has not reached its earlier changes yet: wait until it has caught up',
    );
  if (originsAfter(context, reader, reading).length > ORIGINS_MAX)
    return refused(
      'too_many_sources',
      `a queue may have read ${ORIGINS_MAX} queues in its lifetime: use a new one`,
    );
  const growth = size - (route?.sizeBytes ?? 0);
  return growth > 0 ? context.quotas.refuseGrowth(context, growth) : undefined;
}

/**
 * Emits the change, if it is one.
 * @param start.sinceUs new sources are read from this time on; undefined for new messages only.
 */
export function putRoute(
  context: PlanContext,
  reader: QueueState,
  reading: Reading,
  { group, sinceUs }: { readonly group?: string; readonly sinceUs: number | undefined },
): void {
  const { wanted, awaited = [] } = reading;
  const route = reader.routing?.route;
  const current = currentRules(route);
  if (
    JSON.stringify(awaited) === JSON.stringify(route?.awaited ?? []) &&
    wanted.length === current.length &&
    wanted.every((it) => current.some(({ stored }) => isSame(stored, it)))
  )
    return;
  const now = hereOf(context);
  const isResumed = route !== undefined && isBehind(route);
  const nowFloorUs = Math.max(0, context.state.nowUs - STAMP_SLACK_US);
  const reached = isResumed ? route : { position: now, floorUs: nowFloorUs };
  const isNew = ({ source }: Wanted): boolean => route?.sources.includes(source) !== true;
  const rewinds = sinceUs !== undefined && wanted.some(isNew);
  const rules = rulesAfter(context, reader, reading, sinceUs).map((rule) => {
    // When the route goes back for a new source, the others must not be copied again.
    const isOld = route?.sources.some(({ number }) => number === rule.source) === true;
    return isOld && comparePositions(rule.from, reached.position) < 0
      ? {
          ...rule,
          from: reached.position,
          sinceUs: rule.from.entry === 0 ? knownUs(rule.sinceUs) : rule.sinceUs,
        }
      : rule;
  });
  context.emit({
    kind: 'routePut',
    queue: reader.number,
    group,
    rules,
    origins: originsAfter(context, reader, reading),
    ...(awaited.length > 0 && { awaited }),
    ends: rules.map(({ source }) => context.state.queues.get(source)!.routing?.journal?.end ?? now),
    position: rewinds ? LOG_START : reached.position,
    floorUs: rewinds ? Math.min(sinceUs, reached.floorUs) : reached.floorUs,
  });
}

/** The position of the next append. */
function hereOf({ state, payload }: PlanContext): RouteRule['from'] {
  return { entry: state.entryIndex, start: payload.length, ordinal: 0 };
}

/** A rule's `sinceUs` of 0 is unknown unless the rule begins at the start of the log. See `readSinceUs`. */
function knownUs(sinceUs: number): number {
  return Math.max(1, sinceUs);
}

function isSame(rule: RouteRule, { source, where, partitionBy }: Wanted): boolean {
  return rule.source === source.number && rule.where === where && rule.partitionBy === partitionBy;
}

function rulesAfter(
  context: PlanContext,
  reader: QueueState | undefined,
  { wanted, awaited = [] }: Reading,
  sinceUs: number | undefined,
): RouteRule[] {
  const route = reader?.routing?.route;
  if (wanted.length + awaited.length === 0) return [];
  const now = hereOf(context);
  const kept = (route?.rules ?? []).map(({ stored }) =>
    stored.until !== undefined || wanted.some((it) => isSame(stored, it))
      ? stored
      : { ...stored, until: now },
  );
  const added = wanted.filter(
    (it) => !kept.some((rule) => rule.until === undefined && isSame(rule, it)),
  );
  return [
    ...kept,
    ...added.map(({ source, where, partitionBy }) => {
      const hasHistory = sinceUs !== undefined && route?.sources.includes(source) !== true;
      const replaced = currentRules(route).find((it) => it.source === source)?.stored;
      const readUs = replaced ? knownUs(readSinceUs(route!, replaced)) : context.state.nowUs;
      const start = hasHistory ? { sinceUs, from: LOG_START } : { sinceUs: readUs, from: now };
      return { source: source.number, where, partitionBy, ...start, until: undefined };
    }),
  ];
}

/** A source that has returned takes the place of the deleted one. Source 0 stands for other deleted queues, and for pushes. */
function originsAfter(
  { state }: PlanContext,
  reader: QueueState | undefined,
  { wanted, awaited = [] }: Reading,
): { source: number; isSame: boolean }[] {
  const route = reader?.routing?.route;
  const origins = new Map<number, boolean>();
  const add = (source: number, keepsNames: boolean): void =>
    void origins.set(source, keepsNames && origins.get(source) !== false);
  for (const origin of route?.origins ?? []) {
    const name = route!.awaited.find((it) => it.source === origin.source)?.name;
    const isKept =
      state.queues.get(origin.source)?.isDeleted === false ||
      awaited.some((it) => it.name === name);
    const returned = wanted.find(({ source }) => source.name === name)?.source;
    add(isKept ? origin.source : (returned?.number ?? 0), origin.isSame);
  }
  if (route !== undefined) {
    const { isReader, isHidden, newestEntry, partitions } = route.queue;
    if (partitions.count === 0) origins.delete(0);
    else if (!isReader && !isHidden && newestEntry > route.position.entry) add(0, true);
  }
  for (const { source, partitionBy } of wanted) add(source.number, partitionBy === 'same');
  return Array.from(origins, ([source, keepsNames]) => ({ source, isSame: keepsNames }));
}
