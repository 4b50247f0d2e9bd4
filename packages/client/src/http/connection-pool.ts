// The connections to one URL on Node.

import http from 'node:http';
import https from 'node:https';
import { isIP } from 'node:net';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { urlToHttpOptions } from 'node:url';
import { SYSTEM_TIMERS } from '../platform/time.ts';
import { CONNECT_TIMEOUT } from './failures.ts';

/** Idle connections are closed before the usual server limit of 5 s, so that none is reused as it ends. */
const IDLE_TIMEOUT_MS = 4000;

/** A probe's connection stays open for the next probe of an idle client, if the server announces a longer limit. */
const PROBE_IDLE_TIMEOUT_MS = 8000;

const IS_DENO = 'Deno' in globalThis;

/** Opens requests to one URL. */
export class ConnectionPool {
  readonly #module: typeof http | typeof https;
  readonly #agent: http.Agent;
  readonly #target: http.RequestOptions;
  readonly #prefix: string;
  /** Connections that close when their request has ended. */
  readonly #retired = new WeakSet<Duplex>();
  readonly #keptForProbes = new WeakSet<Duplex>();

  constructor(url: URL, trust: https.AgentOptions, connectTimeoutMs: number) {
    this.#module = url.protocol === 'https:' ? https : http;
    // Node sets this when it is told to use HTTP_PROXY and its kin, but only on its own agents.
    // A library may have replaced the agent.
    const proxyEnv = (https.globalAgent as Partial<https.Agent>).options?.proxyEnv;
    const options = { ...trust, proxyEnv, keepAlive: true, timeout: IDLE_TIMEOUT_MS };
    const agent: http.Agent = new this.#module.Agent(options);
    const createConnection = agent.createConnection.bind(agent);
    const keepSocketAlive = agent.keepSocketAlive.bind(agent);
    agent.createConnection = (target, callback) => {
      const socket = createConnection(target, callback) as Socket | undefined;
      if (socket) limitConnect(socket, connectTimeoutMs, isIP(target.host ?? '') !== 0);
      return socket;
    };
    agent.keepSocketAlive = (socket) => {
      const isKept = !this.#retired.has(socket) && keepSocketAlive(socket);
      if (this.#keptForProbes.has(socket)) (socket as Socket).setTimeout(PROBE_IDLE_TIMEOUT_MS);
      return isKept;
    };
    const { hostname, port } = urlToHttpOptions(url);
    this.#agent = agent;
    this.#target = { agent, hostname, port };
    this.#prefix = url.pathname === '/' ? '' : url.pathname;
  }

  request(method: string, path: string, headers: Record<string, string>): http.ClientRequest {
    const { agent, hostname, port } = this.#target;
    const options = { agent, hostname, port, path: this.#prefix + path, method, headers };
    const request = this.#module.request(options);
    // Deno sends a request again when a reused connection closes, even if the request was cancelled.
    if (IS_DENO) request.once('socket', () => (request.reusedSocket = false));
    if (path === '/health') request.once('response', (response) => this.#noteProbe(response));
    return request;
  }

  #noteProbe({ headers, socket }: http.IncomingMessage): void {
    const limitSeconds = Number(/timeout=(\d+)/.exec(String(headers['keep-alive']))?.[1]);
    if (limitSeconds * 1000 > PROBE_IDLE_TIMEOUT_MS) this.#keptForProbes.add(socket);
  }

  /** Makes later requests use new connections. Requests in progress go on. */
  retire(): void {
    const { sockets, freeSockets } = this.#agent;
    for (const socket of Object.values(sockets).flat()) if (socket) this.#retired.add(socket);
    for (const socket of Object.values(freeSockets).flat()) socket?.destroy();
  }

  close(): void {
    this.#agent.destroy();
  }
}

/** The time counts from the end of the name lookup, which may take seconds and still succeed. */
function limitConnect(socket: Socket, timeoutMs: number, isResolved: boolean): void {
  const fail = (): void => {
    if (!socket.connecting) return;
    const error = new Error(`no connection within ${timeoutMs} ms (connectTimeoutMillis)`);
    socket.destroy(Object.assign(error, { code: CONNECT_TIMEOUT }));
  };
  const start = (): void => {
    // After a blocked event loop, timers run before the I/O that completed meanwhile.
    const cancel = SYSTEM_TIMERS.schedule(timeoutMs, () => setImmediate(fail));
    socket.once('connect', cancel).once('close', cancel);
  };
  if (isResolved) start();
  else socket.once('lookup', start);
}
