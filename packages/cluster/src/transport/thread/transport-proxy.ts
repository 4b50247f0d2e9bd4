// The core thread's side of a transport that runs on another thread (transport-host.ts). It passes
// calls on and keeps a copy of the transport's status. Limits, deadlines and retries are the transport's.

import { assert, InvariantError, isError, unreachable } from '@queen-ts/base';
import type { Clock, Id128 } from '@queen-ts/base';
import type { Entry, Message, NodeId } from '@queen-ts/raft';
import { Cancellation } from '../../broker/cancellation.ts';
import type { PeerAddress } from '../addresses.ts';
import { noRefusals } from '../transport-counters.ts';
import { PeerRequestError } from '../transport.ts';
import type {
  PeerRequestOptions,
  PeerState,
  Transport,
  TransportHandler,
  TransportStats,
} from '../transport.ts';
import type {
  FromTransport,
  RequestMessage,
  ThreadLink,
  ToTransport,
  TransportStatus,
} from './messages.ts';

interface OpenCall {
  /** The callee of a request. */
  readonly to: NodeId | undefined;
  resolve(value: unknown): void;
  reject(error: Error): void;
}

/** A {@link Transport} whose sockets belong to another thread. */
export class TransportProxy implements Transport {
  readonly #link: ThreadLink<ToTransport>;
  readonly #clock: Clock;
  readonly #calls = new Map<number, OpenCall>();
  /** The requests of peers that are being served. */
  readonly #serving = new Map<number, Cancellation>();
  #status: TransportStatus = {
    peers: [],
    versions: new Map(),
    stats: { refusedTotal: noRefusals(), damagedTotal: 0, overloadedTotal: 0 },
  };
  /** Undefined before the start, and from the stop on. */
  #handler: TransportHandler | undefined;
  #lastId = 0;
  #stopping: Promise<void> | undefined;
  #isHostGone = false;

  constructor(link: ThreadLink<ToTransport>, clock: Clock) {
    this.#link = link;
    this.#clock = clock;
  }

  async start(handler: TransportHandler): Promise<void> {
    if (this.#stopping !== undefined) return;
    this.#handler = handler;
    await this.#call({ kind: 'start', id: ++this.#lastId });
  }

  setPeers(peers: readonly PeerAddress[]): void {
    this.#link.send({ kind: 'setPeers', peers });
  }

  setClusterId(clusterId: Id128): void {
    this.#link.send({ kind: 'setClusterId', clusterId });
  }

  requireVersion(min: number): void {
    this.#link.send({ kind: 'requireVersion', min });
  }

  requestVersion(to: NodeId): number | undefined {
    return this.#status.versions.get(to)?.requestVersion;
  }

  supportedVersion(id: NodeId): number | undefined {
    return this.#status.versions.get(id)?.supportedVersion;
  }

  suspect(peer: NodeId): void {
    this.#link.send({ kind: 'suspect', peer });
  }

  send(messages: readonly Message[]): void {
    if (this.#stopping !== undefined) return;
    const positions = new Map<Entry, number>();
    const positionOf = (entry: Entry): number => {
      if (!positions.has(entry)) positions.set(entry, positions.size);
      return positions.get(entry)!;
    };
    const listed = messages.map((message) =>
      message.kind === 'append'
        ? { ...message, entries: message.entries.map(positionOf) }
        : message,
    );
    this.#link.send({ kind: 'send', messages: listed, entries: [...positions.keys()] });
  }

  async request(
    to: NodeId,
    { kind: callKind, bytes }: { readonly kind: number; readonly bytes: Uint8Array },
    { deadlineUs, signal }: PeerRequestOptions,
  ): Promise<Uint8Array> {
    const version = this.requestVersion(to);
    if (this.#stopping !== undefined) throw new PeerRequestError(to, 'stopped', 'notApplied');
    if (signal?.aborted === true) throw new PeerRequestError(to, 'cancelled', 'notApplied');
    if (version === undefined) throw new PeerRequestError(to, 'unreachable', 'notApplied');
    const id = ++this.#lastId;
    const timeoutUs = deadlineUs - this.#clock.monotonicUs();
    const cancel = (): void => this.#link.send({ kind: 'cancel', id });
    signal?.addEventListener('abort', cancel, { once: true });
    try {
      const message = {
        kind: 'request',
        id,
        peer: to,
        version,
        callKind,
        bytes,
        timeoutUs,
      } as const;
      return (await this.#call(message, to)) as Uint8Array;
    } finally {
      signal?.removeEventListener('abort', cancel);
    }
  }

  async reach(peer: PeerAddress, deadlineUs: number): Promise<string | undefined> {
    if (this.#stopping !== undefined) return 'this node is shutting down';
    const timeoutUs = deadlineUs - this.#clock.monotonicUs();
    const problem = await this.#call({ kind: 'reach', id: ++this.#lastId, peer, timeoutUs });
    return problem as string | undefined;
  }

  peers(): readonly PeerState[] {
    return this.#status.peers;
  }

  stats(): TransportStats {
    return this.#status.stats;
  }

  stop(): Promise<void> {
    this.#handler = undefined;
    // The call fails only if the other thread is gone, and its sockets with it.
    this.#stopping ??= this.#call({ kind: 'stop', id: ++this.#lastId })
      .catch(() => undefined)
      .then(() => this.#abortServing());
    return this.#stopping;
  }

  /** Handles a message of the other thread. */
  receive(message: FromTransport): void {
    switch (message.kind) {
      case 'message':
        return this.#handler?.receive(message.message);
      case 'request':
        return this.#serve(message);
      case 'result':
        return this.#take(message.id).resolve(message.value);
      case 'cancel':
        return this.#serving.get(message.id)?.abort();
      case 'disconnected':
        return this.#handler?.disconnected?.(message.peer);
      case 'unreachable':
        return this.#handler?.unreachable(message.peer);
      case 'status':
        this.#status = message.status;
        return;
      case 'requestFailed': {
        const call = this.#take(message.id);
        return call.reject(new PeerRequestError(call.to!, message.reason, message.outcome));
      }
      case 'failed':
        return this.#take(message.id).reject(
          Object.assign(new Error(message.text), message.fields),
        );
      default:
        return unreachable(message);
    }
  }

  /** Fails all open calls, because the other thread has exited. */
  hostExited(cause: Error): void {
    this.#isHostGone = true;
    this.#status = { ...this.#status, peers: [], versions: new Map() };
    for (const call of this.#calls.values()) {
      call.reject(
        call.to === undefined ? cause : new PeerRequestError(call.to, 'stopped', 'unknown'),
      );
    }
    this.#calls.clear();
    void this.stop();
  }

  #call(message: ToTransport & { readonly id: number }, to?: NodeId): Promise<unknown> {
    return new Promise((resolve, reject) => {
      assert(!this.#isHostGone, 'a call to a transport whose thread has exited');
      this.#link.send(message);
      this.#calls.set(message.id, { to, resolve, reject });
    });
  }

  #take(id: number): OpenCall {
    const call = this.#calls.get(id);
    assert(call !== undefined, 'a result belongs to no call');
    this.#calls.delete(id);
    return call;
  }

  #serve({ id, peer: from, version, callKind: kind, bytes, timeoutUs }: RequestMessage): void {
    // After a stop the connection closes, which tells the caller.
    if (this.#handler === undefined) return;
    const signal = new Cancellation();
    const deadlineUs = this.#clock.monotonicUs() + timeoutUs;
    this.#serving.set(id, signal);
    this.#handler.request({ from, version, kind, bytes, deadlineUs, signal }).then(
      (value) => {
        this.#serving.delete(id);
        this.#link.send({ kind: 'result', id, value });
      },
      (error: unknown) => {
        // A broken invariant goes to the crash handler, not to the caller.
        if (error instanceof InvariantError) throw error;
        this.#serving.delete(id);
        this.#link.send({
          kind: 'handlerFailed',
          id,
          text: isError(error) ? error.message : 'failed',
        });
      },
    );
  }

  #abortServing(): void {
    for (const signal of this.#serving.values()) signal.abort();
  }
}
