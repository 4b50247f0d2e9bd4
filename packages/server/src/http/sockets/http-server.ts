// The socket side of the edge: Node's HTTP server around the Hono app, with every wait bounded, and
// a close that lets requests in flight finish.

import { getRequestListener } from '@hono/node-server';
import type { CredentialSource } from '@queen-ts/cluster';
import { createServer, maxHeaderSize } from 'node:http';
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { noteAccepted } from '../../system/system.ts';
import { TlsListener } from './tls-listener.ts';
import {
  respondToBrokenRequest,
  refuseConnection,
  refuseExpectation,
  refuseWithoutHost,
} from './broken-request.ts';
import { Connections } from './connections.ts';
import { codeResponse } from '../response/error-response.ts';
import { normalizeHostHeader } from './host-header.ts';
import { LongWaits } from './long-waits.ts';
import type { LongWaitLimits } from './long-waits.ts';
import type { SharedCount } from '../budgets/shared-count.ts';

/** Bounds of the server; durations in milliseconds. */
export interface HttpLimits {
  /** Bytes of a request's target and headers. */
  readonly headBytesMax: number;
  /** A request's head must arrive within this time, and so must a TLS handshake before it. */
  readonly headersTimeoutMs: number;
  /** A whole request, body included, must arrive within this time. */
  readonly requestTimeoutMs: number;
  /** A connection without a request is closed after this time. */
  readonly keepAliveTimeoutMs: number;
  /** A connection whose client reads nothing of a response for this time is closed. Default: `requestTimeoutMs`. */
  readonly writeTimeoutMs?: number;
  /** How often the timeouts of requests and responses are checked. */
  readonly checkIntervalMs: number;
  /** Further connections get a 503 and are closed. */
  readonly connectionsMax: number;
  /** That 503 holds a descriptor for a moment: only this many further connections get one. */
  readonly overflowMax: number;
  /** When exchanges that wait long go to sleep. */
  readonly longWaits: LongWaitLimits;
}

/** What a node runs with. */
export const HTTP_LIMITS_DEFAULT: HttpLimits = {
  headBytesMax: maxHeaderSize,
  headersTimeoutMs: 15_000,
  requestTimeoutMs: 60_000,
  keepAliveTimeoutMs: 75_000,
  writeTimeoutMs: 60_000,
  checkIntervalMs: 5_000,
  connectionsMax: 60_000,
  overflowMax: 1024,
  longWaits: { awakeMax: 64, sleepAfterMs: 50 },
};

/** Queue of connections that the system has accepted and this process has not. */
const BACKLOG = 4096;

/** How often idle connections are looked for while closing. */
const CLOSE_POLL_MS = 20;

/** While closing, a connection gets this long to begin its first request. */
const FIRST_REQUEST_MS = 1000;

/** The request handler: a Hono app's `fetch`. */
export type FetchCallback = Parameters<typeof getRequestListener>[0];

type Bindings = Parameters<FetchCallback>[1];

/** Where and how to listen. */
export interface ListenOptions {
  readonly port: number;
  readonly host: string;
  /** With it the port speaks only HTTPS. */
  readonly tls?: CredentialSource | undefined;
  /** Called for each connection beyond the limit. */
  readonly onRefused?: () => void;
  /** With it the port, and `connectionsMax`, are shared with the listeners of other threads. */
  readonly shared?: SharedCount;
}

/** An HTTP server that listens. */
export class HttpServer {
  readonly #server: Server;
  readonly #limits: HttpLimits;
  readonly #waits: LongWaits;
  #connections: Connections;
  #fetch: FetchCallback;
  #tls: TlsListener | undefined;
  #onRefused: (() => void) | undefined;
  #writeChecks: NodeJS.Timeout | undefined;
  #isClosing = false;
  /** A worker has checked the request, and passes one of HTTP/1.0 on as HTTP/1.1. */
  #isBehindWorkers = false;

  /**
   * @param ownsProcess false leaves the global `Request` and `Response` alone, which
   *   `@hono/node-server` otherwise replaces with faster classes of its own.
   */
  constructor(fetch: FetchCallback, limits: HttpLimits = HTTP_LIMITS_DEFAULT, ownsProcess = true) {
    this.#limits = limits;
    this.#fetch = fetch;
    this.#connections = new Connections(limits.connectionsMax);
    const listener = createListener(ownsProcess, (request, { incoming, outgoing }) =>
      this.#fetch(request, {
        incoming,
        outgoing,
        waits: this.#waits,
        connections: this.#connections,
      } as Bindings),
    );
    const resume = createListener(ownsProcess, (_request, { outgoing }) =>
      this.#waits.resume(outgoing as ServerResponse),
    );
    const respond = (incoming: IncomingMessage, outgoing: ServerResponse): void => {
      if (this.#isClosing) outgoing.shouldKeepAlive = false;
      if (this.#waits.isWaking) void resume(incoming, outgoing);
      // The connection was refused, so no response could reach the client.
      else if (!incoming.socket.writable) return;
      else if (this.#isBehindWorkers || !refuseWithoutHost(incoming, outgoing)) {
        normalizeHostHeader(incoming.headers);
        // HTTP/1.0 has no interim responses.
        if (incoming.httpVersionMinor === 0) delete incoming.headers.expect;
        void listener(incoming, outgoing);
      }
    };
    this.#server = createServer(
      {
        maxHeaderSize: limits.headBytesMax,
        headersTimeout: limits.headersTimeoutMs,
        requestTimeout: limits.requestTimeoutMs,
        keepAliveTimeout: limits.keepAliveTimeoutMs,
        connectionsCheckingInterval: limits.checkIntervalMs,
        noDelay: true,
        // Node's own refusal has no body.
        requireHostHeader: false,
      },
      respond,
    );
    this.#server.maxConnections = limits.connectionsMax + limits.overflowMax;
    this.#server.on('drop', () => this.#onRefused?.());
    this.#waits = new LongWaits(this.#server, limits.longWaits);
    // Whoever reads the body says `100 Continue` first: a refused body is never sent at all.
    this.#server.on('checkContinue', respond);
    this.#server.on('checkExpectation', refuseExpectation);
    this.#server.on('clientError', respondToBrokenRequest);
    this.#server.on('connection', (socket: Socket) => this.#admit(socket));
  }

  /** Replaces the app that handles requests. */
  serve(fetch: FetchCallback): void {
    this.#fetch = fetch;
  }

  /** Serves a connection from a worker thread. Such a server does not listen, and leaves timeouts and limits to the worker. */
  accept(tunnel: Duplex): void {
    this.#isBehindWorkers = true;
    this.#server.emit('connection', tunnel);
  }

  /** Connections that are open now. */
  get connectionCount(): number {
    return this.#connections.count;
  }

  /** Exchanges that sleep until their response is due. */
  get asleepCount(): number {
    return this.#waits.asleepCount;
  }

  /** Starts to listen; rejects when the address is not available. Returns where it listens. */
  listen({ tls, host, port, onRefused, shared }: ListenOptions): Promise<AddressInfo> {
    const server = this.#server;
    this.#onRefused = onRefused;
    if (shared !== undefined)
      this.#connections = new Connections(this.#limits.connectionsMax, shared);
    if (tls !== undefined) {
      this.#tls = new TlsListener(server, tls, {
        handshakeTimeoutMs: this.#limits.headersTimeoutMs,
      });
    }
    // Added after the TLS listener, which shows earlier listeners only finished handshakes.
    server.on('connection', () => {
      if (!this.#waits.isWaking) noteAccepted();
    });
    return new Promise((resolve, reject) => {
      server.once('error', reject);
      // Without a host Node takes `::` too, but falls back to 0.0.0.0 on a system without IPv6.
      const address = { host: host === '::' ? undefined : host, port };
      server.listen({ ...address, reusePort: shared !== undefined, backlog: BACKLOG }, () => {
        server.off('error', reject);
        this.#checkWrites();
        resolve(server.address() as AddressInfo);
      });
    });
  }

  /**
   * Stops accepting connections, lets requests in flight finish, and resolves when every connection
   * is closed: by itself, or by force after `graceMs`.
   */
  async close(graceMs: number): Promise<void> {
    this.#isClosing = true;
    const server = this.#server;
    const findUnused = (): Socket[] =>
      [...this.#connections.sockets].filter((socket) => socket.bytesRead === 0);
    // Node counts an unused connection as idle, also in `close`, although its request may be on the way.
    const closeIdle = server.closeIdleConnections.bind(server);
    server.closeIdleConnections = () => {
      if (findUnused().length === 0) closeIdle();
    };
    const closed = new Promise<void>((resolve) => {
      server.close(() => resolve());
    });
    this.#tls?.dropHandshakes();
    this.#waits.streams.close();
    // A connection becomes idle when its response is out; Node looks for those only once by itself.
    const poll = setInterval(() => server.closeIdleConnections(), CLOSE_POLL_MS);
    const unused = setTimeout(() => {
      for (const socket of findUnused()) socket.destroy();
    }, FIRST_REQUEST_MS);
    const force = setTimeout(() => {
      server.closeAllConnections();
      this.#waits.destroyAll();
    }, graceMs);
    await closed;
    clearInterval(poll);
    clearInterval(this.#writeChecks);
    clearTimeout(unused);
    clearTimeout(force);
  }

  #admit(socket: Socket): void {
    // It was admitted before it slept.
    if (this.#waits.isWaking || this.#isBehindWorkers) return;
    const { count, room } = this.#connections;
    this.#server.maxConnections = count + room + this.#limits.overflowMax;
    if (room > 0) this.#connections.add(socket);
    else {
      refuseConnection(socket);
      this.#onRefused?.();
    }
  }

  #checkWrites(): void {
    const { checkIntervalMs, requestTimeoutMs, writeTimeoutMs = requestTimeoutMs } = this.#limits;
    const check = (): void => this.#connections.closeStalled(performance.now(), writeTimeoutMs);
    this.#writeChecks = setInterval(check, checkIntervalMs).unref();
  }
}

function createListener(
  overrideGlobalObjects: boolean,
  fetch: FetchCallback,
): (incoming: IncomingMessage, outgoing: ServerResponse) => Promise<void> {
  return getRequestListener(fetch, {
    overrideGlobalObjects,
    // HTTP/1.0 clients send no Host.
    hostname: 'localhost',
    // What is left of a body is handled where it is refused.
    autoCleanupIncoming: false,
    // Only an invalid request target or Host gets here. The app handles its own errors.
    errorHandler: () => codeResponse('bad_request', 'the request target or Host is not valid'),
  });
}
