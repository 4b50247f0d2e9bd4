// Runs a tenant-scoped route against an edge that holds only what its caller may see, so a handler
// needs no check of its own and cannot forget one.

import { ScopedEphemeralQueues } from '@queen-ts/cluster';
import { DEFAULT_TENANT } from '@queen-ts/protocol';
import type { Access } from '@queen-ts/protocol';
import type { AppContext, Handler, HotRouteRecord, RouteRecord } from '../route.ts';
import type { Edge, HotEdge } from '../../edge.ts';
import { callerOf, principalOf } from '../../http/request/principal.ts';
import type { Principal } from '../../http/request/principal.ts';
import { ScopedBroker, ScopedHotBroker } from './scoped-broker.ts';
import { handlerWithRoom } from './within-shares.ts';

/** Creates the handler of a route. A request without a tenant or token gets `edge` itself. */
export function scopedHandler(record: RouteRecord, edge: Edge, app: AppContext): Handler {
  const unscoped = handlerWithRoom(record, edge, app);
  if (record.scope === 'cluster') return unscoped;
  return byCaller(unscoped, (caller, access, session) => {
    if (access === undefined) return handlerWithRoom(record, { ...edge, caller }, app);
    const broker = new ScopedBroker(edge.broker, access, session);
    const ephemeral = new ScopedEphemeralQueues(edge.allEphemeral, access);
    return handlerWithRoom(record, { ...scopedEdge(edge, broker, access), ephemeral, caller }, app);
  });
}

/** As {@link scopedHandler}, in a worker thread. */
export function scopedHotHandler(record: HotRouteRecord, edge: HotEdge): Handler {
  return byCaller(record.handler(edge), (caller, access, session) => {
    const scoped =
      access && scopedEdge(edge, new ScopedHotBroker(edge.broker, access, session), access);
    return record.handler({ ...(scoped ?? edge), caller });
  });
}

function byCaller(
  unscoped: Handler,
  create: (caller: string, access: Access | undefined, session: Principal['session']) => Handler,
): Handler {
  // Authentication keeps one principal for each token that it has verified.
  const handlers = new WeakMap<Principal, Handler>();
  return (exchange) => {
    const principal = principalOf(exchange);
    const caller = callerOf(principal);
    if (caller === undefined) return unscoped(exchange);
    let handler = handlers.get(principal);
    if (handler === undefined) {
      handler = create(caller, accessOf(principal), principal.session);
      handlers.set(principal, handler);
    }
    return handler(exchange);
  };
}

/** Undefined for the default tenant without grants. */
export function accessOf({ tenant, grants, narrowing }: Principal): Access | undefined {
  if (narrowing !== undefined) return { tenant, grants, narrowing };
  if (grants !== undefined) return { tenant, grants };
  return tenant === DEFAULT_TENANT ? undefined : { tenant };
}

/** Budgets, counters and scratch memory stay shared with `edge`. */
function scopedEdge<E extends HotEdge>(edge: E, broker: E['broker'], access: Access): E {
  return {
    ...edge,
    access,
    broker,
    encryption: edge.encryption.scopedTo(broker, access.tenant),
    receipts: edge.receipts.scopedTo(access.tenant),
  };
}
