// Puts routes on a Hono app. Every app does that here, also those of a starting node, so a check that
// applies to all routes belongs in this file.

import type { Hono } from 'hono';
import { principalOf, setPrincipal } from '../auth/principal.ts';
import { withHeaderTenant } from '../auth/tenant-header.ts';
import type { Edge } from '../edge.ts';
import type { EdgeEnv } from '../http/exchange.ts';
import { pathSegment, rawSegment } from '../http/target.ts';
import { checkedHandler } from '../input/checked-handler.ts';
import { scopedHandler } from '../tenancy/scoped-handler.ts';
import type { AppContext, Handler, Route, RouteRecord } from './route.ts';
import { methodNotAllowed, mountPathOf } from './unknown.ts';

/** Creates the handlers of `records` for one node, each behind the checks of its input. */
export function bindRoutes(records: readonly RouteRecord[], edge: Edge, app: AppContext): Route[] {
  return records.map((record) => {
    const handler = checkedHandler(record, edge, scopedHandler(record, edge, app));
    if (edge.config.trustsTenantHeader !== true) return routeOf(record, handler);
    return routeOf(record, (exchange) => {
      setPrincipal(exchange, withHeaderTenant(exchange, principalOf(exchange)));
      return handler(exchange);
    });
  });
}

/** The route that serves `record` with `handler`. */
export function routeOf(record: RouteRecord, handler: Handler): Route {
  return { method: record.method, path: record.path, handler, record };
}

/** Mounts `routes` with one handler per pattern and no middleware, so that Hono calls it directly. */
export function mountRoutes(app: Hono<EdgeEnv>, routes: readonly Route[]): void {
  const byPattern = Map.groupBy(routes, (route) => `${route.method} ${mountPathOf(route)}`);
  for (const sharing of byPattern.values()) {
    const first = sharing[0]!;
    const pattern = mountPathOf(first);
    const hasLiterals = sharing.some(({ path }) => path !== pattern);
    app.on(
      first.method,
      pattern,
      hasLiterals ? dispatcher(pattern, sharing, routes) : first.handler,
    );
  }
}

/** Chooses by the last path segment among the routes of one method that are mounted under `pattern`. */
function dispatcher(pattern: string, sharing: readonly Route[], all: readonly Route[]): Handler {
  const position = pattern.split('/').length - 2;
  const literals = new Map(
    sharing
      .filter(({ path }) => path !== pattern)
      .map(({ path, handler }) => [path.slice(path.lastIndexOf('/') + 1), handler]),
  );
  const general = sharing.find(({ path }) => path === pattern)?.handler;
  if (general !== undefined) {
    // Compared undecoded, so that a name equal to a literal stays reachable: `%6Cagging`.
    return (exchange) => (literals.get(rawSegment(exchange, position)) ?? general)(exchange);
  }
  const allow = all.flatMap(({ path, method }) => (path === pattern ? [method] : [])).join(', ');
  return (exchange) =>
    literals.get(pathSegment(exchange, position))?.(exchange) ?? methodNotAllowed(exchange, allow);
}
