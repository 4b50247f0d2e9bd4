// Routes behind Hono's router, with the answers for everything that is none of them.

import { Hono } from 'hono';
import { RegExpRouter } from 'hono/router/reg-exp-router';
import type { AccessControl } from './auth/access-control.ts';
import { createErrorHandler } from './http/error-answer.ts';
import type { ErrorAnswering } from './http/error-answer.ts';
import type { EdgeEnv } from './http/exchange.ts';
import { pathReader } from './http/target.ts';
import { mountRoutes } from './api/mount.ts';
import type { Route } from './api/route.ts';
import { createUnknownHandler } from './api/unknown.ts';

/** Builds an app of `routes`. Without `accessControl`, every caller may use all of them. */
export function routedApp(
  routes: readonly Route[],
  errors: ErrorAnswering,
  accessControl?: AccessControl,
): Hono<EdgeEnv> {
  const app = new Hono<EdgeEnv>({ router: new RegExpRouter(), getPath: pathReader(routes) });
  mountRoutes(app, routes, { unmatched: createUnknownHandler(routes), accessControl });
  app.onError(createErrorHandler(errors));
  return app;
}
