// The HTTP client of all benchmarks: one request at a time over a bare socket. A load generator
// that shares its machine with the broker must use little CPU.

import { BINARY_PUSH_TYPE } from '@queen-ts/protocol';
import { connect } from 'node:net';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { ResponseReader } from './response-reader.ts';
import type { RawResponse } from './response-reader.ts';
import { bearerToken, tokenHint } from './token.ts';
import { connectTrusted } from './trust.ts';

/** The status of a member that has no leader. */
const UNAVAILABLE = 503;
const NO_RESPONSE: RawResponse = { status: 0, body: Buffer.alloc(0) };

/** The cluster cannot take a load. The message is one line for the user. */
export class LoadError extends Error {
  override readonly name = 'LoadError';
}

/** Optional settings of a connection. */
export interface ConnectionOptions {
  /** Selects the first member, so that numbered clients spread over the cluster. */
  readonly position?: number;
  /** After this long without a response, the request counts as unanswered. */
  readonly timeoutMs?: number;
  readonly token?: string | null;
  /** Sent as `x-queen-tenant`. */
  readonly tenant?: string | undefined;
}

/** Whether a status is 2xx. */
export function isSuccess(status: number): boolean {
  return status >= 200 && status < 300;
}

/** A keep-alive connection to one member of a cluster. It reconnects after a failure. */
export class HttpConnection {
  readonly #urls: readonly string[];
  readonly #timeoutMs: number;
  readonly #headers: string;
  readonly #reader = new ResponseReader();
  #member: number;
  #socket: Socket | undefined;
  #resolve: ((response: RawResponse) => void) | undefined;
  #certificateProblem: string | undefined;

  constructor(urls: readonly string[], options: ConnectionOptions = {}) {
    const { position = 0, timeoutMs = 60_000, token = bearerToken() } = options;
    this.#urls = urls;
    this.#member = position % urls.length;
    this.#timeoutMs = timeoutMs;
    const authorization = token === null ? '' : `Authorization: Bearer ${token}\r\n`;
    const tenant = options.tenant === undefined ? '' : `x-queen-tenant: ${options.tenant}\r\n`;
    this.#headers = `Host: ${new URL(urls[this.#member]!).host}\r\n${authorization}${tenant}`;
  }

  /** Returns the head of a request, for {@link send}. */
  head(method: string, path: string): string {
    return `${method} ${path} HTTP/1.1\r\n${this.#headers}`;
  }

  /** Moves to the next member after a 503 or a missing response. Returns whether it moved. */
  moveAfter(status: number): boolean {
    const isDown = status === NO_RESPONSE.status || status === UNAVAILABLE;
    if (!isDown || this.#urls.length === 1) return false;
    this.#member = (this.#member + 1) % this.#urls.length;
    this.#socket?.destroy();
    this.#socket = undefined;
    return true;
  }

  /** Sends a request and resolves with its response. Calls must not overlap. */
  send(head: string, body?: string | Uint8Array, type = BINARY_PUSH_TYPE): Promise<RawResponse> {
    const socket = this.#socket ?? this.#dial();
    const { promise, resolve } = Promise.withResolvers<RawResponse>();
    this.#resolve = resolve;
    if (body === undefined) socket.write(`${head}\r\n`);
    else if (typeof body === 'string') {
      const length = Buffer.byteLength(body);
      socket.write(
        `${head}Content-Type: application/json\r\nContent-Length: ${length}\r\n\r\n${body}`,
      );
    } else {
      socket.cork();
      socket.write(`${head}Content-Type: ${type}\r\nContent-Length: ${body.length}\r\n\r\n`);
      socket.write(body);
      socket.uncork();
    }
    return promise;
  }

  /**
   * Sends a request that must succeed, and returns the body of its response. It tries each member
   * once, and throws a {@link LoadError} unless one returns 2xx.
   */
  async request(method: string, path: string, value?: string | object): Promise<string> {
    const head = this.head(method, path);
    const text = typeof value === 'object' ? JSON.stringify(value) : value;
    let response = await this.send(head, text);
    for (let tries = 1; tries < this.#urls.length && this.moveAfter(response.status); tries += 1) {
      response = await this.send(head, text);
    }
    if (isSuccess(response.status)) return response.body.toString();
    throw new LoadError(this.#problem(`${method} ${path}`, response));
  }

  /** Like {@link request}, but parses the body. An empty body gives undefined. */
  async json<T>(method: string, path: string, value?: string | object): Promise<T> {
    const text = await this.request(method, path, value);
    return (text === '' ? undefined : JSON.parse(text)) as T;
  }

  close(): void {
    this.#socket?.destroy();
  }

  /** Closes with a TCP reset, like a client that has crashed. */
  reset(): void {
    this.#socket?.resetAndDestroy();
  }

  #problem(what: string, { status, body }: RawResponse): string {
    const place = this.#urls.join(' and ');
    if (status !== 0)
      return `${place} refuses ${what}: ${status} ${body.toString()}${tokenHint(status)}`;
    return this.#certificateProblem === undefined
      ? `no broker answers at ${place}: start one with "npm start", or name another with --url`
      : `${place}: ${this.#certificateProblem}; check the certificate, or name its CA with --ca`;
  }

  #dial(): Socket {
    const { protocol, hostname, port } = new URL(this.#urls[this.#member]!);
    const isTls = protocol === 'https:';
    const target = { host: hostname, port: Number(port || (isTls ? 443 : 80)) };
    const socket: Socket = isTls ? connectTrusted(target) : connect({ ...target, noDelay: true });
    this.#socket = socket;
    this.#reader.reset();
    socket.setTimeout(this.#timeoutMs, () => socket.destroy());
    socket.on('error', ({ message }) => {
      if (socket instanceof TLSSocket && socket.authorizationError)
        this.#certificateProblem = message;
    });
    socket.on('close', () => {
      // The close of an abandoned socket must not end a request on its successor.
      if (this.#socket !== socket) return;
      this.#socket = undefined;
      this.#resolve?.(NO_RESPONSE);
    });
    socket.on('data', (piece: Buffer) => {
      const response = this.#reader.take(piece);
      if (response === undefined) return;
      if (response.isLast) {
        this.#socket = undefined;
        socket.destroy();
      }
      this.#resolve?.(response);
    });
    return socket;
  }
}

/** Sends one request that must succeed, on a connection of its own. */
export function requestOnce(
  urls: readonly string[],
  method: string,
  path: string,
): Promise<string> {
  const connection = new HttpConnection(urls);
  return connection.request(method, path).finally(() => connection.close());
}
