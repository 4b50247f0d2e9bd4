// The core thread's handle on the peer thread (peer-worker.ts). If that thread dies, the node stops.

import type { Clock } from '@queen-ts/base';
import type { PeerTls, TlsCredentials, TransportEvent } from '@queen-ts/cluster';
import { TransportProxy } from '@queen-ts/cluster';
import type { Worker } from 'node:worker_threads';
import { Channel } from './channel.ts';
import type {
  FromPeerThread,
  PeerThreadSettings,
  ToPeerThread,
  TransportSettings,
} from './peer-messages.ts';
import { memoryOf } from './rings.ts';
import type { Rings } from './rings.ts';
import { startThread } from './start-thread.ts';

/** What a {@link PeerThread} needs on the core thread. */
export interface PeerThreadParts {
  readonly tls: PeerTls | undefined;
  readonly clock: Clock;
  readonly rings: Rings;
  readonly onEvent: (event: TransportEvent) => void;
  readonly onFailure: (error: unknown) => void;
}

/** The TCP transport on a thread of its own. */
export class PeerThread extends TransportProxy {
  readonly #parts: PeerThreadParts;
  readonly #worker: Worker;
  readonly #channel: Channel<ToPeerThread, FromPeerThread>;
  readonly #ticksHandled = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  /** The credentials that the thread has. */
  #credentials: TlsCredentials | undefined;
  #isTerminating = false;

  constructor(transport: TransportSettings, parts: PeerThreadParts) {
    super({ send: (message) => this.#channel.send(message) }, parts.clock);
    this.#parts = parts;
    this.#credentials = parts.tls?.credentials.current;
    const tls = parts.tls && {
      ...parts.tls,
      credentials: { current: parts.tls.credentials.current },
    };
    const settings: PeerThreadSettings = {
      transport,
      tls,
      ticksHandled: this.#ticksHandled,
      rings: memoryOf(parts.rings),
    };
    this.#worker = startThread('peer', settings);
    this.#channel = new Channel(this.#worker, {
      rings: parts.rings,
      borrows: true,
      receive: (message) => this.#receive(message),
      // Responses settle in microtasks. A tick runs after all of them, and before the next I/O event.
      defer: (flush) => process.nextTick(flush),
    });
    let cause: Error | undefined;
    this.#worker.on('error', (error: Error) => (cause = error));
    this.#worker.once('exit', (code) => {
      const error = new Error(`the peer thread exited with code ${code}`, { cause });
      if (!this.#isTerminating) parts.onFailure(error);
      this.hostExited(error);
    });
  }

  override async stop(): Promise<void> {
    await super.stop();
    this.#isTerminating = true;
    await this.#worker.terminate();
  }

  #receive(message: FromPeerThread): void {
    if (message.kind === 'event') this.#parts.onEvent(message.event);
    else if (message.kind === 'tick') this.#tick();
    else this.receive(message);
  }

  #tick(): void {
    Atomics.add(this.#ticksHandled, 0, 1);
    Atomics.notify(this.#ticksHandled, 0);
    const credentials = this.#parts.tls?.credentials.current;
    if (credentials === undefined || credentials === this.#credentials) return;
    this.#credentials = credentials;
    this.#channel.send({ kind: 'credentials', credentials });
  }
}
