// The client connections of one thread: their limit, each caller's share of it, and the write timeout.

import { Shares } from '@queen-ts/base';
import type { Caller } from '@queen-ts/base';
import { BrokerError } from '@queen-ts/protocol';
import type { Socket } from 'node:net';
import type { Sides } from './detach.ts';
import type { SharedCount } from '../budgets/shared-count.ts';

/** Undocumented: the bytes of the current write that the operating system has not taken yet. */
interface WritingSocket extends Socket {
  readonly _handle?: Handle | null;
}

interface Handle {
  readonly writeQueueSize?: number;
  /** The TCP handle below a TLS handle. */
  readonly _parent?: Handle;
}

/** How far a connection with unsent bytes had got, and since when it has got no further. */
interface Stall {
  readonly position: string;
  readonly sinceMs: number;
}

/** Open connections. Each belongs to the caller of its latest request that had a tenant or token. */
export class Connections {
  readonly #max: number;
  readonly #shares: Shares;
  readonly #callers = new Map<Socket, Caller>();
  #stalls = new Map<Socket, Stall>();

  /** @param shared makes `max` a limit of all threads together. */
  constructor(max: number, shared?: SharedCount) {
    this.#max = max;
    this.#shares = new Shares(max, shared);
  }

  /** Connections of this thread. */
  get count(): number {
    return this.#callers.size;
  }

  /** How many more the node may accept. */
  get room(): number {
    return Math.max(0, this.#max - this.#shares.used);
  }

  get sockets(): Iterable<Socket> {
    return this.#callers.keys();
  }

  /** Counts a connection until it closes. */
  add(socket: Socket): void {
    this.#callers.set(socket, undefined);
    this.#shares.take(undefined);
    socket.once('close', () => {
      this.#shares.giveBack(this.#callers.get(socket));
      this.#callers.delete(socket);
    });
  }

  /** Gives a request's connection to `caller`. Beyond its share this throws `overloaded`, and the connection closes after the response. */
  assign({ incoming: { socket }, outgoing }: Sides, caller: string): void {
    const before = this.#callers.get(socket);
    if (before === caller || !this.#callers.has(socket)) return;
    this.#shares.giveBack(before);
    const fits = this.#shares.fits(caller);
    this.#shares.take(fits ? caller : before);
    if (fits) {
      this.#callers.set(socket, caller);
      return;
    }
    outgoing.shouldKeepAlive = false;
    const message =
      "this tenant or token has its whole share of the node's connections; nothing was changed: reuse or close some";
    throw new BrokerError('overloaded', message);
  }

  /** Closes the connections whose client has read nothing of a response for `timeoutMs`. Call it periodically. */
  closeStalled(nowMs: number, timeoutMs: number): void {
    const stalls = new Map<Socket, Stall>();
    for (const socket of this.sockets) {
      if (socket.writableLength === 0) continue;
      const position = positionOf(socket);
      const known = this.#stalls.get(socket);
      if (known?.position !== position) stalls.set(socket, { position, sinceMs: nowMs });
      else if (nowMs - known.sinceMs < timeoutMs) stalls.set(socket, known);
      else socket.destroy();
    }
    this.#stalls = stalls;
  }
}

/** Changes whenever the operating system takes bytes, also in the middle of one large write. */
function positionOf({ _handle: handle, bytesWritten, writableLength }: WritingSocket): string {
  const queued = [handle?.writeQueueSize, handle?._parent?.writeQueueSize];
  return `${bytesWritten - writableLength} ${queued.join()}`;
}
