// What a handler sees of the connection: Node's own request and response behind Hono's context. Both
// are absent when the app is called without a socket (`app.request()`).

import type { Context } from 'hono';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Connections } from './sockets/connections.ts';
import type { LongWaits } from './sockets/long-waits.ts';

/** Bindings of the Hono app. */
export interface EdgeBindings {
  readonly incoming?: IncomingMessage;
  readonly outgoing?: ServerResponse;
  /** Where an exchange waits that may have to wait long. */
  readonly waits?: LongWaits;
  /** The connections of the server that received it. */
  readonly connections?: Connections;
  /** Set if the exchange is one of several calls in a request. */
  readonly call?: JoinedCall;
}

/** What a joined call does not share with its request. */
export interface JoinedCall {
  /** Its `Idempotency-Key`. */
  readonly key: string | undefined;
  readonly body: Uint8Array;
  /** How many calls the request has. */
  readonly count: number;
}

/** Environment type of the Hono app. */
export interface EdgeEnv {
  readonly Bindings: EdgeBindings;
  /** Read and written only through `request/principal.ts`. */
  readonly Variables: { readonly principal?: unknown };
}

/** A request as a handler sees it. */
export type Exchange = Context<EdgeEnv>;

/** Both ends of the exchange, or undefined when there is no socket behind it. */
export function socketSides(
  exchange: Exchange,
): { readonly incoming: IncomingMessage; readonly outgoing: ServerResponse } | undefined {
  // Without a socket Hono passes no bindings at all.
  const bindings: EdgeBindings | undefined = exchange.env;
  const incoming = bindings?.incoming;
  const outgoing = bindings?.outgoing;
  return incoming === undefined || outgoing === undefined ? undefined : { incoming, outgoing };
}

/** A request header by its lower-case name. Node's own headers cost nothing to look at; Hono's are built. */
export function requestHeader(exchange: Exchange, name: string): string | undefined {
  const headers = exchange.env?.incoming?.headers;
  if (headers === undefined) return exchange.req.header(name);
  const value = headers[name];
  return typeof value === 'string' ? value : value?.join(', ');
}
