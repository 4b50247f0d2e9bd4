// What a node answers while it does not serve yet: it is alive, it is not ready, and everybody else should
// come back. Listening first keeps a port conflict from touching the data directory; and a member that
// waits for its cluster, perhaps for ever, must be able to say what it waits for.

import { BrokerError } from '@queen-ts/protocol';
import { Hono } from 'hono';
import type { Registry } from 'prom-client';
import type { Edge } from '../edge.ts';
import { json } from '../http/answers.ts';
import { createErrorHandler } from '../http/error-answer.ts';
import type { ErrorAnswering } from '../http/error-answer.ts';
import type { EdgeEnv } from '../http/exchange.ts';
import { rawPath } from '../http/target.ts';
import { docsRoutes } from '../api/node/docs.ts';
import { healthRoutes } from '../api/node/health.ts';
import { membershipRoutes } from '../api/cluster/membership.ts';
import { metricsRoutes } from '../api/node/metrics.ts';
import { raftViewRoutes } from '../api/cluster/raft-views.ts';
import type { Route } from '../api/route.ts';
import { VERSION } from '../version.ts';

/** While the state is loaded there is nothing else to tell. */
const LOADING_ROUTES: readonly Route[] = [
  {
    method: 'GET',
    path: '/health',
    handler: () =>
      json({ status: 'settling', reason: 'starting', engine: 'raft', version: VERSION }, 503),
  },
  { method: 'GET', path: '/health/live', handler: () => json({ status: 'alive' }) },
];

/** The app of a node that loads its state. */
export function createLoadingApp(errors: ErrorAnswering): Hono<EdgeEnv> {
  return startingApp(LOADING_ROUTES, errors);
}

/** The app of a member that waits for its cluster: the routes that need neither leader nor state. */
export function createWaitingApp(edge: Edge, registry: Registry): Hono<EdgeEnv> {
  const routes = [
    ...membershipRoutes(edge),
    ...raftViewRoutes(edge),
    ...healthRoutes(edge, { isServing: false }),
    ...metricsRoutes(edge, registry),
    ...docsRoutes(),
  ];
  return startingApp(routes, edge);
}

function startingApp(routes: readonly Route[], errors: ErrorAnswering): Hono<EdgeEnv> {
  const app = new Hono<EdgeEnv>({ getPath: rawPath });
  for (const { method, path, handler } of routes) app.on(method, path, handler);
  app.all('*', () => {
    throw new BrokerError('no_leader', 'this node is starting; nothing was stored');
  });
  app.onError(createErrorHandler(errors));
  return app;
}
