// Puts routes on a Hono app. Every app does that here, also those of a starting node, so a check that
// applies to all routes belongs in this file.

import type { Hono } from 'hono';
import type { Edge, HotEdge } from '../../edge.ts';
import type { EdgeEnv } from '../../http/exchange.ts';
import { checkedHandler } from './checked-handler.ts';
import { joinable } from './joined-calls.ts';
import { pathSegment, rawSegment } from '../../http/request/target.ts';
import type { AccessControl } from '../../security/auth/access-control.ts';
import { principalOf, setPrincipal } from '../../http/request/principal.ts';
import { refuseHeaderTenant, withHeaderTenant } from '../../security/auth/tenant-header.ts';
import { scopedHandler, scopedHotHandler } from '../tenancy/scoped-handler.ts';
import { withinShares } from '../tenancy/within-shares.ts';
import type { AppContext, Handler, HotRouteRecord, Route, RouteRecord } from '../route.ts';
import { methodNotAllowed, mountPathOf, noSuchRoute } from './unknown.ts';

/** Creates the handlers of `records` for one node, each behind the checks of its input. */
export function bindRoutes(records: readonly RouteRecord[], edge: Edge, app: AppContext): Route[] {
  return records.map((record) => checkedRoute(record, edge, scopedHandler(record, edge, app)));
}

/** As {@link bindRoutes}, in a worker thread. */
export function bindHotRoutes(records: readonly HotRouteRecord[], edge: HotEdge): Route[] {
  return records.map((record) => checkedRoute(record, edge, scopedHotHandler(record, edge)));
}

function checkedRoute(record: RouteRecord, edge: HotEdge, scoped: Handler): Route {
  const single = withinShares(record, edge, checkedHandler(record, edge, scoped));
  const handler = record.takesJoinedCalls === true ? joinable(edge, single) : single;
  const isTrusted = edge.config.trustsTenantHeader === true;
  if (!isTrusted && record.role === 'public') return routeOf(record, handler);
  return routeOf(record, (exchange) => {
    if (isTrusted) setPrincipal(exchange, withHeaderTenant(exchange, principalOf(exchange)));
    else refuseHeaderTenant(exchange, principalOf(exchange));
    return handler(exchange);
  });
}

/** The route that serves `record` with `handler`. */
export function routeOf(record: RouteRecord, handler: Handler): Route {
  return { method: record.method, path: record.path, handler, record };
}

/** How an app mounts its routes. */
export interface Mounting {
  /** Responds to a request that matches no route. */
  readonly unmatched: Handler;
  /** Absent: every caller may use every route. */
  readonly accessControl: AccessControl | undefined;
}

/**
 * Mounts `routes` with one handler per pattern and no middleware, so that Hono calls it directly. Access
 * control wraps the handlers and not the paths, so no spelling of a path can avoid it.
 */
export function mountRoutes(app: Hono<EdgeEnv>, routes: readonly Route[], how: Mounting): void {
  const protect: Protect = (handler, record) =>
    how.accessControl?.protect(handler, record) ?? handler;
  const guarded = routes.map((route) => ({
    ...route,
    handler: protect(route.handler, route.record),
  }));
  const byPattern = Map.groupBy(guarded, (route) => `${route.method} ${mountPathOf(route)}`);
  for (const sharing of byPattern.values()) {
    const first = sharing[0]!;
    const pattern = mountPathOf(first);
    const hasLiterals = sharing.some(({ record }) => record?.mountPath !== undefined);
    app.on(
      first.method,
      pattern,
      hasLiterals ? dispatcher(sharing, routes, protect) : first.handler,
    );
  }
  app.notFound(protect(how.unmatched));
}

type Protect = AccessControl['protect'];

/** Chooses by their literal segment among the routes of one method that are mounted under one pattern. */
function dispatcher(sharing: readonly Route[], all: readonly Route[], protect: Protect): Handler {
  const pattern = mountPathOf(sharing[0]!);
  const special = sharing.filter(({ path }) => path !== pattern);
  const segmentsOf = (path: string): string[] => path.split('/').slice(1);
  const position = segmentsOf(special[0]!.path).findIndex(
    (segment, i) => segment !== segmentsOf(pattern)[i],
  );
  const literals = new Map(
    special.map(({ path, handler }) => [segmentsOf(path)[position], handler]),
  );
  const allow = all.flatMap(({ path, method }) => (path === pattern ? [method] : [])).join(', ');
  const general =
    allow === '' ? protect(noSuchRoute) : sharing.find(({ path }) => path === pattern)?.handler;
  if (general !== undefined) {
    // Compared undecoded, so that a name equal to a literal stays reachable: `%6Cagging`.
    return (exchange) => (literals.get(rawSegment(exchange, position)) ?? general)(exchange);
  }
  const otherwise = protect((exchange) => methodNotAllowed(exchange, allow));
  return (exchange) => {
    let segment: string;
    try {
      segment = pathSegment(exchange, position);
    } catch (error) {
      return protect(() => Promise.reject(error as Error))(exchange);
    }
    return (literals.get(segment) ?? otherwise)(exchange);
  };
}
