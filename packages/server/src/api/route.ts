// The route record: everything about one route in one value, which needs no running node.

import type { Registry } from 'prom-client';
import type { Edge, HotEdge } from '../edge.ts';
import type { OpenApiDocument } from './openapi/document-types.ts';
import type { Handler, RouteFacts } from '../http/route-facts.ts';

export type { Handler } from '../http/route-facts.ts';

/** What a handler may need besides the {@link Edge}. */
export interface AppContext {
  /** The metrics that Prometheus scrapes. */
  readonly registry: Registry;
  /** False while the node waits for its cluster. */
  readonly isServing: boolean;
  /** Passed in because the document is built from the route list, which includes the route that serves it. */
  readonly buildDocument: () => OpenApiDocument;
}

/** One method of one path: access rules, schemas, documentation and handler. */
export interface RouteRecord extends RouteFacts {
  /**
   * Creates the handler. For a tenant-scoped route it is called again for each tenant and
   * token, with an edge limited to that caller, and for each request if the route reads: keep it cheap, and keep limits and buffers in the edge.
   */
  readonly handler: (edge: Edge, app: AppContext) => Handler;
  /** Serves the route while the node loads its state and has no {@link Edge} yet. */
  readonly handlerWhileLoading?: Handler;
}

/** What one folder of `api/` contributes. */
export interface Feature {
  readonly routes: readonly RouteRecord[];
  /** Its schemas, by their names in the OpenAPI document. */
  readonly schemas: object;
}

/** A route that worker threads serve themselves. Its handler cannot reach what only the core thread has. */
export interface HotRouteRecord extends RouteRecord {
  readonly handler: (edge: HotEdge) => Handler;
}

/** A route that is ready to be mounted. */
export interface Route {
  readonly method: RouteFacts['method'];
  /** Hono pattern; `:name` matches one undecoded segment. */
  readonly path: string;
  readonly handler: Handler;
  /** The record of a broker route; absent in routes that a caller of `routedApp` brings. */
  readonly record?: RouteRecord;
}
