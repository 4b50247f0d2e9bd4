// The app of a node that does not serve yet: it reports that it is alive but not ready, and tells other callers to
// retry. The node listens first so that a port conflict leaves the data directory untouched, and so that a member can
// report what it waits for.

import { BrokerError } from '@queen-ts/protocol';
import { Hono } from 'hono';
import { Registry } from 'prom-client';
import { withConsole } from '../api/console/serve-console.ts';
import { ROUTES } from '../api/index.ts';
import { bindRoutes, mountRoutes, routeOf } from '../api/mounting/mount.ts';
import { prometheus } from '../api/node/metrics.ts';
import { buildDocument } from '../api/openapi/document.ts';
import type { Handler, Route } from '../api/route.ts';
import type { Edge } from '../edge.ts';
import { createErrorHandler } from '../http/response/error-response.ts';
import type { ErrorAnswering } from '../http/response/error-response.ts';
import type { EdgeEnv } from '../http/exchange.ts';
import { pathReader } from '../http/request/target.ts';
import { json } from '../http/response/responses.ts';
import { addLink } from '../metrics/link.ts';
import type { LinkStatus } from '../monitoring/link-status.ts';
import type { AccessControl } from '../security/auth/access-control.ts';

/** The app of a node that loads its state. While it is seeded, it also shows the `link`. */
export function createLoadingApp(
  errors: ErrorAnswering,
  accessControl: AccessControl,
  link?: () => LinkStatus,
): Hono<EdgeEnv> {
  const byPath = link && linkHandlers(link);
  const routes = ROUTES.flatMap((record) => {
    const handler = record.handlerWhileLoading ?? byPath?.[record.path];
    return handler === undefined ? [] : [routeOf(record, handler)];
  });
  return startingApp(routes, errors, accessControl, refuseStarting);
}

function linkHandlers(link: () => LinkStatus): Record<string, Handler> {
  const registry = new Registry();
  addLink(registry, link);
  return {
    '/metrics/prometheus': () => prometheus(registry),
    '/api/v1/system/link': () => json(link()),
  };
}

/** The app of a member that waits for its cluster: the routes that need neither leader nor state. */
export function createWaitingApp(edge: Edge, registry: Registry): Hono<EdgeEnv> {
  const records = ROUTES.filter(({ servesWithoutLeader }) => servesWithoutLeader === true);
  return startingApp(
    bindRoutes(records, edge, { registry, isServing: false, buildDocument }),
    edge,
    edge.accessControl,
    () => refuseWaiting(edge),
  );
}

function startingApp(
  served: readonly Route[],
  errors: ErrorAnswering,
  accessControl: AccessControl,
  refuse: () => never,
): Hono<EdgeEnv> {
  // The other routes are mounted too, so that each keeps its role: a caller who may use one is told to retry.
  const others = ROUTES.filter((record) => !served.some((route) => route.record === record));
  const routes = [...served, ...others.map((record) => routeOf(record, refuse))];
  const app = new Hono<EdgeEnv>({ getPath: pathReader(routes) });
  mountRoutes(app, routes, { unmatched: withConsole(refuse), accessControl });
  app.onError(createErrorHandler(errors));
  return app;
}

/** A member whose identity is refused waits until an operator acts. */
function refuseWaiting({ admin }: Edge): never {
  const { nodeId, isIdentityRefused } = admin.view();
  if (!isIdentityRefused) refuseStarting();
  throw new BrokerError(
    'no_leader',
    `this node has lost its data and needs \`queen-ts cluster replace ${nodeId}\`: use another member; nothing was stored`,
  );
}

function refuseStarting(): never {
  throw new BrokerError('no_leader', 'this node is starting; nothing was stored');
}
