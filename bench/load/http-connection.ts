// A connection that sends one request and waits for its answer, over a bare socket: a generator that
// shares the machine with the broker must cost little.

import { BINARY_PUSH_TYPE } from '@queen-ts/protocol';
import { connect } from 'node:net';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { authorizationLine } from '../token.ts';
import { connectTrusted } from '../trust.ts';
import { AnswerReader } from './answer-reader.ts';
import type { RawAnswer } from './answer-reader.ts';

/** What a member answers that has no leader. */
const UNAVAILABLE = 503;
const NO_ANSWER: RawAnswer = { status: 0, body: Buffer.alloc(0) };

/** One keep-alive connection to one of the members of a cluster; dials again after it broke. */
export class HttpConnection {
  /** Why the last member that failed the certificate check was not trusted. */
  certificateProblem: string | undefined;
  readonly #members: readonly { host: string; port: number; isTls: boolean }[];
  readonly #timeoutMs: number;
  readonly #authorization = authorizationLine();
  /** Position of the member in use. */
  #member = 0;
  #socket: Socket | undefined;
  readonly #reader = new AnswerReader();
  #resolve: ((answer: RawAnswer) => void) | undefined;

  /**
   * @param urls members, at least one; the first is used until {@link moveAfter} leaves it.
   * @param timeoutMs longest wait for an answer, which then counts as none.
   */
  constructor(urls: readonly string[], timeoutMs: number) {
    if (urls.length === 0) throw new Error('a connection needs a member');
    this.#members = urls.map((url) => {
      const { protocol, hostname, port } = new URL(url);
      const isTls = protocol === 'https:';
      return { host: hostname, port: Number(port || (isTls ? 443 : 80)), isTls };
    });
    this.#timeoutMs = timeoutMs;
  }

  /** Head of a request, for {@link send}. */
  head(method: string, path: string): string {
    const { host, port } = this.#members[0]!;
    return `${method} ${path} HTTP/1.1\r\nHost: ${host}:${port}\r\n${this.#authorization}`;
  }

  /**
   * After an answer that says that this member cannot serve, or none: the next request goes to another. Returns
   * whether it does.
   */
  moveAfter(status: number): boolean {
    if ((status !== NO_ANSWER.status && status !== UNAVAILABLE) || this.#members.length === 1)
      return false;
    this.#member = (this.#member + 1) % this.#members.length;
    this.#socket?.destroy();
    this.#socket = undefined;
    return true;
  }

  /** Sends a request and resolves with its answer. Calls must not overlap. */
  async send(head: string, body?: string | Uint8Array): Promise<RawAnswer> {
    const socket = this.#socket ?? this.#dial();
    const { promise, resolve } = Promise.withResolvers<RawAnswer>();
    this.#resolve = resolve;
    if (body === undefined) socket.write(`${head}\r\n`);
    else if (typeof body !== 'string') {
      socket.cork();
      socket.write(
        `${head}Content-Type: ${BINARY_PUSH_TYPE}\r\nContent-Length: ${body.length}\r\n\r\n`,
      );
      socket.write(body);
      socket.uncork();
    } else {
      const length = Buffer.byteLength(body);
      socket.write(
        `${head}Content-Type: application/json\r\nContent-Length: ${length}\r\n\r\n${body}`,
      );
    }
    return promise;
  }

  close(): void {
    this.#socket?.destroy();
  }

  #dial(): Socket {
    const { isTls, ...target } = this.#members[this.#member]!;
    const socket: Socket = isTls ? connectTrusted(target) : connect({ ...target, noDelay: true });
    this.#socket = socket;
    this.#reader.reset();
    socket.setTimeout(this.#timeoutMs, () => socket.destroy());
    // What an error means is what its close means: no answer.
    socket.on('error', ({ message }) => {
      if (socket instanceof TLSSocket && socket.authorizationError)
        this.certificateProblem = message;
      socket.destroy();
    });
    socket.on('close', () => {
      // One that was left has nothing in flight; its close must not end a request of the next.
      if (this.#socket !== socket) return;
      this.#socket = undefined;
      this.#settle(NO_ANSWER);
    });
    socket.on('data', (chunk: Buffer) => this.#take(socket, chunk));
    return socket;
  }

  #take(socket: Socket, piece: Buffer): void {
    const answer = this.#reader.take(piece);
    if (answer === undefined) return;
    if (answer.isLast) {
      this.#socket = undefined;
      socket.destroy();
    }
    this.#settle(answer);
  }

  #settle(answer: RawAnswer): void {
    const resolve = this.#resolve;
    this.#resolve = undefined;
    resolve?.(answer);
  }
}
