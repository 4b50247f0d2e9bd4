// The handler of one API, and the context that it gets with each request.

import type { CancelSignal, RequestOptions } from '@queen-ts/cluster';
import type { Api, Encodable } from '../wire/schema.ts';
import type { Counters } from './counters.ts';
import type { ApiFamily, Failure } from './errors.ts';
import type { Host, Role, Session } from './host.ts';
import type { Members } from './members.ts';
import type { Warnings } from './warnings.ts';

/** What all connections of one node share. */
export interface Port extends Host {
  readonly members: Members;
  readonly counters: Counters;
  readonly warnings: Warnings;
  /** Aborts when the node begins to stop. */
  readonly stopping: CancelSignal;
}

/** One object for each connection, so it can be the key of a WeakMap. */
export interface ClientConnection {
  readonly remoteAddress: string;
  /** The log time of the last entry that this node had applied when the connection opened. */
  readonly connectedUs: number;
  /** The name of the client's library, from its ApiVersions request; empty if it gave none. */
  software: string;
  /** Aborts when the client is gone or the node stops. A handler that waits must then return. */
  readonly signal: CancelSignal;
  /** Whether the client has ended the connection, or it is lost. */
  readonly isClientGone: boolean;
  /** Finishes the requests that have started, then closes. */
  drain(): void;
  /** Starts no further request of this connection for that long. */
  throttle(durationMs: number): void;
  /** Closes the connection at once, and logs the reason. */
  close(reason: string): void;
}

/** One request. `broker`, `access` and `encryption` are the caller's. */
export interface RequestContext extends Session {
  readonly port: Port;
  readonly connection: ClientConnection;
  readonly version: number;
  readonly clientId: string | null;
  /** Options with a deadline `timeoutMs` from now; by default the statement timeout. */
  options(timeoutMs?: number): RequestOptions;
  /**
   * Takes `bytes` in all of the memory budget, besides the request's own, until the response is sent. It is for
   * inflated records and large responses. Returns undefined if they are there at once. Rejects with `overloaded`.
   */
  reserve(bytes: number): Promise<void> | undefined;
  /** The same without waiting; false if there is no room. */
  reserveNow(bytes: number): boolean;
}

/** Undefined sends no response. */
type Result<Response> = Encodable<Response> | undefined;

/** One row of the API table. */
export interface Route<Request = unknown, Response = unknown> {
  readonly api: Api<Request, Response>;
  /** The caller needs one of these roles. Grants are checked by the broker, or by the handler for each topic. */
  readonly roles: readonly Role[];
  /** Selects the error codes that this API's clients understand. */
  readonly family: ApiFamily;
  /**
   * If true, the handler starts while earlier pipelined requests of its connection still run. Otherwise it starts
   * when they have finished, as in Kafka. Handlers always start, and responses always leave, in request order.
   */
  readonly isPipelined?: boolean;
  handle(request: Request, context: RequestContext): Result<Response> | Promise<Result<Response>>;
  /** The response when the whole request fails: the role is missing, or `handle` threw a BrokerError. */
  refuse(request: Request, failure: Failure, context: RequestContext): Result<Response>;
}

/** Declares a route, and infers the types of its request and response from `api`. */
export function route<Request, Response>(declared: Route<Request, Response>): Route {
  return declared as Route;
}
