// The HTTP surface of a node: every route, as one Hono app. Opens no socket: `app.request()` tests
// it, `http-server.ts` serves it.

import type { Hono } from 'hono';
import type { Registry } from 'prom-client';
import { ROUTES } from './api/index.ts';
import { bindRoutes } from './api/mount.ts';
import { createUnknownHandler } from './api/unknown.ts';
import { withConsole } from './console/serve-console.ts';
import type { Edge } from './edge.ts';
import type { EdgeEnv } from './http/exchange.ts';
import { buildDocument } from './openapi/document.ts';
import { routedApp } from './routed-app.ts';

/** Builds the app. `registry` is what `/metrics/prometheus` shows. */
export function createApp(edge: Edge, registry: Registry): Hono<EdgeEnv> {
  const routes = bindRoutes(ROUTES, edge, { registry, isServing: true, buildDocument });
  return routedApp(routes, edge, edge.accessControl, withConsole(createUnknownHandler(routes)));
}
