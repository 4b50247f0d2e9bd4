// Counts the connection and the response of every request against its caller's shares.

import type { AppContext, Handler, RouteRecord } from '../route.ts';
import type { Edge, HotEdge } from '../../edge.ts';
import { ResponseRoom } from '../../http/budgets/response-room.ts';
import { bodyOf, largeBodyBytesOf } from '../../http/response/responses.ts';
import { socketSides } from '../../http/exchange.ts';
import type { Exchange } from '../../http/exchange.ts';
import { callerOf, principalOf } from '../../http/request/principal.ts';

/** The rooms that {@link reserveResponse} has opened. */
const rooms = new WeakMap<Exchange, ResponseRoom>();

/**
 * Reserves the size of a response before it is built, once, in a route that has no `edge.room`: one that writes, or
 * concerns the cluster. Rejects with `overloaded` or ClientGoneError.
 */
export function reserveResponse(
  edge: HotEdge,
  exchange: Exchange,
  bytes: number,
): Promise<void> | undefined {
  const outgoing = exchange.env?.outgoing;
  if (outgoing === undefined) return undefined;
  const caller = callerOf(principalOf(exchange));
  const room = new ResponseRoom(edge.responses, caller, outgoing, exchange.env.call);
  rooms.set(exchange, room);
  // Nothing tells this room when the handler ends, so it lasts as long as the connection.
  room.built();
  return room.reserve(bytes);
}

/** Wraps the handler of `record`. The caller must be known by the time it runs. */
export function withinShares(record: RouteRecord, edge: HotEdge, handler: Handler): Handler {
  const mayHaveChanged = mayChange(record);
  const isCounted = record.countsOwnResponse === true || hasRoom(record);
  return (exchange) => {
    const sides = socketSides(exchange);
    if (sides === undefined) return handler(exchange);
    const caller = callerOf(principalOf(exchange));
    if (caller !== undefined) exchange.env.connections?.assign(sides, caller);
    const response = handler(exchange);
    if (isCounted) return response;
    const admit = (rendered: Response): Response | Promise<Response> => {
      const bytes = largeBodyBytesOf(rendered);
      const room = bytes === 0 ? undefined : rooms.get(exchange);
      if (room !== undefined)
        return room.settle(bytes, mayHaveChanged)?.then(() => rendered) ?? rendered;
      edge.responses.admit(caller, sides.outgoing, { bytes, mayHaveChanged });
      return rendered;
    };
    return response instanceof Promise ? response.then(admit) : admit(response);
  };
}

/** Creates the handler of a tenant's route. If the route reads, each request gets an edge with a room for its response. */
export function handlerWithRoom(record: RouteRecord, edge: Edge, app: AppContext): Handler {
  if (!hasRoom(record)) return record.handler(edge, app);
  return async (exchange) => {
    const outgoing = exchange.env?.outgoing;
    if (outgoing === undefined) return record.handler(edge, app)(exchange);
    const room = new ResponseRoom(edge.responses, edge.caller, outgoing, exchange.env.call);
    let response: Response;
    try {
      response = await record.handler({ ...edge, room }, app)(exchange);
    } finally {
      room.built();
    }
    // A small result is sent at once, unless it waits for other calls.
    const waitingBytes = exchange.env.call === undefined ? 0 : (bodyOf(response)?.length ?? 0);
    const wait = room.settle(largeBodyBytesOf(response) || waitingBytes, mayChange(record));
    return wait === undefined ? response : wait.then(() => response);
  };
}

function hasRoom(record: RouteRecord): boolean {
  const reads = !mayChange(record) || record.returnsPages === true;
  return reads && record.scope === 'tenant' && record.countsOwnResponse !== true;
}

function mayChange({ method, role }: RouteRecord): boolean {
  return method !== 'GET' && role !== 'read-only';
}
