// Passes a request from a worker to the core thread's HTTP server, as a reverse proxy does. Bodies stream in
// both directions, and a disconnect on either side reaches the other, so the routes behave as on a socket.

import { request } from 'node:http';
import type { ClientRequest, IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { acceptBody } from '../../http/body/body.ts';
import type { Sides } from '../../http/sockets/detach.ts';
import { hasLargeUnreadBody, refuseUnread } from '../../http/body/unread-body.ts';
import type { Tunnels } from './tunnel.ts';

/** Idle tunnels that are kept for later requests. */
const IDLE_TUNNELS_MAX = 256;

/** The most that the proxy adds to the head of a request. */
export const ADDED_HEADER_BYTES = 64;

/** The core thread's routes that wait or stream, and so must notice at once that their client has left. */
const WAITING_ROUTES =
  /\/api\/v1\/(ephemeral\/pop|fetch|system\/backup)\/?(\?|#|$)|\/link\/v1\/seed/;

/**
 * The requests that search or read, and stop when their client has left. A read would keep its place in the line for
 * memory. An erasure that went on could remove messages that were pushed after its client had repeated it on another member.
 */
const SEARCHES =
  /^GET |^POST .*\/(jobs\/read|feed|kv\/list|state\/get|positions|partitions\/changed)\/?(\?|$)|^DELETE .*\/partitions\//;

/** How long such a request may miss that its client has left. */
const SEARCH_PAUSE_MS = 500;

/**
 * Headers about one connection. A request keeps its `Transfer-Encoding`, which Node's client applies again,
 * but trailers are not passed on.
 */
const REQUEST_HOP_HEADERS = /^(connection|keep-alive|trailer)$/i;
const RESPONSE_HOP_HEADERS = /^(connection|keep-alive|transfer-encoding)$/i;

/** The reverse proxy of one worker. */
export class CoreProxy {
  readonly #tunnels: Tunnels;
  readonly #idle: Duplex[] = [];

  constructor(tunnels: Tunnels) {
    this.#tunnels = tunnels;
  }

  /** Sends the request on, and writes the core thread's response to `outgoing`. */
  pass(sides: Sides): void {
    const { incoming, outgoing } = sides;
    const upstream = request({
      method: incoming.method,
      path: incoming.url,
      headers: requestHeaders(incoming),
      createConnection: () => this.#takeTunnel(),
    });
    // Without an agent, Node's client would close the connection after one response.
    upstream.shouldKeepAlive = true;
    let isRelayed = false;
    const abandon = (): void => {
      incoming.unpipe(upstream).resume();
      upstream.destroy();
    };
    // A pipelined response that waits for its turn gets no `close`, but its connection does.
    const closing = outgoing.socket === null ? incoming.socket.setMaxListeners(0) : outgoing;
    closing.once('close', abandon);
    upstream.on('continue', () => acceptBody(sides));
    upstream.on('error', () => {
      if (!isRelayed) outgoing.destroy();
    });
    upstream.on('response', (response) => {
      relay(response, sides).then(
        () => {
          isRelayed = true;
          closing.off('close', abandon);
          if (!upstream.writableEnded) abandon();
        },
        () => outgoing.destroy(),
      );
    });
    sendBody(incoming, upstream);
    if (!WAITING_ROUTES.test(incoming.url!)) pauseUntilResponded(sides);
  }

  #takeTunnel(): Duplex {
    for (let idle = this.#idle.pop(); idle !== undefined; idle = this.#idle.pop()) {
      if (idle.readable && idle.writable) return idle;
    }
    const tunnel = this.#tunnels.connect();
    // Node's client emits this once request and response are complete.
    return tunnel.on('free', () => {
      if (this.#idle.length < IDLE_TUNNELS_MAX) this.#idle.push(tunnel);
      else tunnel.destroy();
    });
  }
}

function hasBody({ headers }: IncomingMessage): boolean {
  return headers['content-length'] !== undefined || headers['transfer-encoding'] !== undefined;
}

/**
 * Tools such as `nc` end their side of the connection right after the request. Node closes a connection as soon as it
 * reads that, which would be before the core thread responds.
 */
function pauseUntilResponded({ incoming, outgoing }: Sides): void {
  // A long poll ahead of it in a pipeline must still notice that its client has left.
  if (outgoing.socket === null) return;
  const { socket } = incoming;
  const pause = (): void => {
    if (outgoing.writableEnded) return;
    socket.pause();
    const isSearch = SEARCHES.test(`${incoming.method} ${incoming.url}`);
    const timer = isSearch ? setTimeout(() => socket.resume(), SEARCH_PAUSE_MS) : undefined;
    outgoing.once('finish', () => {
      clearTimeout(timer);
      socket.resume();
    });
  };
  // The parser resumes the socket at the end of the request, which without a body is later in this tick.
  if (hasBody(incoming)) incoming.once('end', pause);
  else process.nextTick(pause);
}

function requestHeaders(incoming: IncomingMessage): string[] {
  let headers = without(REQUEST_HOP_HEADERS, incoming.rawHeaders);
  // HTTP/1.0 ignores it, but the request goes on as HTTP/1.1.
  if (incoming.httpVersionMinor === 0) headers = without(/^expect$/i, headers);
  headers.push('Connection', 'keep-alive');
  if (!hasBody(incoming)) headers.push('Content-Length', '0');
  return headers;
}

function sendBody(incoming: IncomingMessage, upstream: ClientRequest): void {
  if (!hasBody(incoming)) {
    upstream.end();
    return;
  }
  // The route may refuse the request before any of its body has arrived.
  upstream.flushHeaders();
  incoming.pipe(upstream);
}

/** Resolves when all of the response has been handed to `outgoing`; rejects if it is cut short. */
async function relay(response: IncomingMessage, sides: Sides): Promise<void> {
  const { incoming, outgoing } = sides;
  const status = response.statusCode!;
  const headers = without(RESPONSE_HOP_HEADERS, response.rawHeaders);
  if (response.headers.connection === 'close' && hasLargeUnreadBody(incoming)) {
    const body = await buffer(response);
    incoming.unpipe();
    // The rest may have arrived meanwhile.
    if (incoming.complete) outgoing.writeHead(status, headers).end(body);
    else refuseUnread(sides, { status, headers: recordOf(headers), body });
    return;
  }
  outgoing.writeHead(status, headers);
  await new Promise((resolve, reject) => {
    response.on('end', resolve).on('error', reject).pipe(outgoing);
  });
}

/** Filters a list in which names and values alternate. */
function without(names: RegExp, headers: readonly string[]): string[] {
  const kept: string[] = [];
  for (let i = 0; i < headers.length; i += 2) {
    if (!names.test(headers[i]!)) kept.push(headers[i]!, headers[i + 1]!);
  }
  return kept;
}

function recordOf(headers: readonly string[]): Record<string, string> {
  const record: Record<string, string> = {};
  for (let i = 0; i < headers.length; i += 2) record[headers[i]!] = headers[i + 1]!;
  return record;
}
