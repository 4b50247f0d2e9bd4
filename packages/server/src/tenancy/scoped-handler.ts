// Runs a tenant-scoped route against an edge that holds only what its caller may see, so a handler
// needs no check of its own and cannot forget one.

import { ScopedEphemeralQueues } from '@queen-ts/cluster';
import { DEFAULT_TENANT } from '@queen-ts/protocol';
import type { Access } from '@queen-ts/protocol';
import type { AppContext, Handler, RouteRecord } from '../api/route.ts';
import { principalOf } from '../auth/principal.ts';
import type { Principal } from '../auth/principal.ts';
import type { Edge } from '../edge.ts';
import { ScopedBroker } from './scoped-broker.ts';

/** Creates the handler of a route. The default tenant without grants gets `edge` itself. */
export function scopedHandler(record: RouteRecord, edge: Edge, app: AppContext): Handler {
  const unscoped = record.handler(edge, app);
  if (record.scope === 'cluster') return unscoped;
  // Authentication keeps one principal for each token that it has verified.
  const handlers = new WeakMap<Principal, Handler>();
  return (exchange) => {
    const principal = principalOf(exchange);
    const { tenant, grants } = principal;
    if (tenant === DEFAULT_TENANT && grants === undefined) return unscoped(exchange);
    let handler = handlers.get(principal);
    if (handler === undefined) {
      const access = grants === undefined ? { tenant } : { tenant, grants };
      handler = record.handler(scopedEdge(edge, access), app);
      handlers.set(principal, handler);
    }
    return handler(exchange);
  };
}

/** Budgets, counters and scratch memory stay shared with `edge`. */
function scopedEdge(edge: Edge, access: Access): Edge {
  const broker = new ScopedBroker(edge.broker, access);
  return {
    ...edge,
    access,
    broker,
    ephemeral: new ScopedEphemeralQueues(edge.allEphemeral, access),
    encryption: edge.encryption.scopedTo(broker, access.tenant),
    receipts: edge.receipts.scopedTo(access.tenant),
  };
}
