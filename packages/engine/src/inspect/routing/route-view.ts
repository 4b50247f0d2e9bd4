// What listings, metrics and erasures need to know about routes.

import { isGranted, whereText, withMeantNumbers } from '@queen-ts/protocol';
import type { Where } from '@queen-ts/protocol';
import type { QueueState } from '../../state/queue-state.ts';
import { STAMP_SLACK_US } from '../../state/routing/append-list.ts';
import {
  currentRules,
  isBehind,
  isOldestRouted,
  namedSources,
  Routes,
} from '../../state/routing/routes.ts';
import type { Route } from '../../state/routing/routes.ts';
import type { EngineView, Read } from '../../state/view.ts';

/** How a route is doing. */
export interface RouteHealth {
  /** Whether it has messages to read. */
  readonly catchingUp: boolean;
  /** The age of the next message, as far as it is known. */
  readonly lagSeconds: number;
  /** Why it cannot go on. */
  readonly stalled: string | null;
  readonly unrouted: number;
  readonly expired: number;
  readonly expiredIsUpperBound?: true;
}

/** The `route` of a queue in responses. Queues outside the caller's grants are left out. */
export interface RouteView extends RouteHealth {
  readonly from: readonly {
    readonly queue: string;
    readonly where: string;
    readonly conditions: Where;
    /** The source was deleted, and is read again once it exists. */
    readonly missing?: true;
  }[];
  readonly partitionBy: string;
  readonly group: null;
  readonly readers: readonly (RouteHealth & {
    readonly queue: string;
    readonly group?: string;
    readonly where?: string;
    readonly conditions?: Where;
  })[];
  readonly holders: readonly never[];
  /** Only in the detail of a queue, and only above 0. See {@link countUnread}. */
  readonly unreadPartitions?: number;
}

/** The most partitions that {@link countUnread} looks at. The oldest come first. */
const SEARCHED_MAX = 10_000;

const IDLE: RouteHealth = {
  catchingUp: false,
  lagSeconds: 0,
  stalled: null,
  unrouted: 0,
  expired: 0,
};

/** Undefined for a queue that neither reads nor is read. */
export function routeViewOf(view: EngineView, queue: QueueState): RouteView | undefined {
  if (queue.routing === undefined) return undefined;
  const { route, readers } = queue.routing;
  const rules = namedSources(route);
  if (rules.length + readers.length === 0) return undefined;
  return {
    from: rules
      .filter(({ name }) => isGranted(view.scope.grants, name))
      .map((stored) => {
        const conditions: Where = JSON.parse(stored.where);
        const missing = route!.awaited.includes(stored);
        return {
          queue: stored.name,
          where: whereText(conditions),
          conditions,
          ...(missing && { missing }),
        };
      }),
    partitionBy: rules[0]?.partitionBy ?? 'same',
    group: null,
    ...(route === undefined ? IDLE : healthOf(view, route)),
    readers: readers
      .filter((reader) => view.scope.has(reader.queue))
      .map((reader) => {
        const conditions = conditionsOf(reader, queue);
        const filter = conditions.length > 0 && { where: whereText(conditions), conditions };
        const { group } = reader;
        return {
          queue: reader.queue.name,
          ...(group && { group }),
          ...filter,
          ...healthOf(view, reader),
        };
      }),
    holders: [],
  };
}

/** Counts the partitions that completed retention cannot shorten: they begin before every route's start, and no group reads them. */
export function* countUnread(view: EngineView, queue: QueueState): Read<number> {
  const { state } = view;
  const { options, partitions, routing } = queue;
  if (
    !routing?.readers.length ||
    !options.retentionEnabled ||
    options.completedRetentionSeconds <= 0
  )
    return 0;
  let count = 0;
  for (let ordinal = 0; ordinal < Math.min(partitions.end, SEARCHED_MAX); ordinal += 1) {
    const row = partitions.row(ordinal);
    if (row !== 0 && state.blocks.tails.retained(row) > 0) {
      const oldestUs = state.blocks.tails.oldestUs(row);
      const hasGroup = queue.groups.some(
        (it) =>
          (it.isRegistered && it.fromUs <= oldestUs) || state.cursors.find(row, it.number) !== 0,
      );
      if (!hasGroup && !isOldestRouted(state, queue, row)) count += 1;
    }
    if (view.spend(queue.groups.length + routing.readers.length)) yield;
  }
  return count;
}

/** The filter of the group that consumes this queue, if it is a filtered group's. */
export function groupFilterOf(
  queue: QueueState,
): { readonly filtered: true; readonly where: string } | undefined {
  return queue.isHidden
    ? { filtered: true, where: whereText(conditionsOf(queue.routing!.route!, queue.base)) }
    : undefined;
}

/** Reads the route of a queue by its name. */
export function* readRoute(view: EngineView, name: string): Read<RouteView | undefined> {
  if (view.spend(16)) yield;
  const queue = view.queueNamed(name);
  return queue && routeViewOf(view, queue);
}

/** Reads the routes of all tenants, for metrics. */
export function* readRouteHealth(view: EngineView): Read<RouteHealth[]> {
  const rows = [];
  for (const route of view.state.feature(Routes).all) {
    if (route.rules.length > 0) rows.push(healthOf(view, route));
    if (view.spend(16)) yield;
  }
  return rows;
}

/**
 * Finds the queues that may have copies of a queue's messages, each after its sources. In `others`, copies do not have
 * the names of their partitions.
 */
export function* readCopyHolders(
  view: EngineView,
  name: string,
): Read<{ readonly same: string[]; readonly others: string[] }> {
  const first = view.queueNamed(name);
  const routes = [...(view.state.feature(Routes).byTenant.get(view.scope.tenant) ?? [])];
  const walk = function* (keepsNames: boolean): Read<Map<QueueState, boolean>> {
    // Whether every known way to a queue keeps the names.
    const found = new Map<QueueState, boolean>(first ? [[first, true]] : []);
    for (const [queue] of found) {
      for (const { queue: reader, origins, group } of routes) {
        const origin =
          group === undefined ? origins.find(({ source }) => source === queue.number) : undefined;
        if (origin === undefined || reader === first || (keepsNames && !origin.isSame)) continue;
        found.set(reader, origin.isSame && found.get(queue)! && found.get(reader) !== false);
      }
      if (view.spend(routes.length)) yield;
    }
    return found;
  };
  const same = [...(yield* walk(true)).keys()].slice(1);
  const others = [...(yield* walk(false))].filter(([, isSame]) => !isSame).map(([queue]) => queue);
  return { same: same.map((it) => it.name), others: others.map((it) => it.name) };
}

function conditionsOf(route: Route, source: QueueState): Where {
  const rule = currentRules(route).find((it) => it.source === source);
  return rule === undefined ? [] : withMeantNumbers(JSON.parse(rule.stored.where));
}

function healthOf({ nowUs }: EngineView, route: Route): RouteHealth {
  const { stall = null, unrouted, expired, floorUs, queue } = route;
  const catchingUp = isBehind(route);
  const nextUs = floorUs === 0 ? queue.createdUs : floorUs + STAMP_SLACK_US;
  const lagSeconds = catchingUp ? Math.max(0, Math.round((nowUs - nextUs) / 1_000_000)) : 0;
  return {
    catchingUp,
    lagSeconds,
    stalled: stall,
    unrouted,
    expired,
    ...(route.expiredIsUpperBound && { expiredIsUpperBound: true }),
  };
}
