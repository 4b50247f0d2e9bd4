// Runs a transport for the core thread (transport-proxy.ts has that side). The host is the transport's
// handler, and keeps the proxy's copy of the status current.

import { InvariantError, unreachable } from '@queen-ts/base';
import type { Clock, SharedRing } from '@queen-ts/base';
import type { Message, NodeId } from '@queen-ts/raft';
import { Cancellation } from '../../broker/cancellation.ts';
import { CALL } from '../calls/peer-calls.ts';
import { PeerRequestError } from '../transport.ts';
import type { PeerRequest, Transport, TransportHandler } from '../transport.ts';
import type {
  FromTransport,
  KnownVersions,
  RequestMessage,
  ThreadLink,
  ToTransport,
} from './messages.ts';

/** Dependencies of a {@link TransportHost}. */
export interface TransportHostParts {
  readonly transport: Transport;
  readonly link: ThreadLink<FromTransport>;
  readonly clock: Clock;
  /** Takes the payloads of received entries. The link must pass its bytes by reference. */
  readonly entryRing?: SharedRing;
}

interface ServedRequest {
  resolve(bytes: Uint8Array): void;
  reject(error: Error): void;
}

/** The counterpart of a `TransportProxy`. */
export class TransportHost implements TransportHandler {
  readonly #parts: TransportHostParts;
  /** This node's requests that wait for their response. */
  readonly #sent = new Map<number, Cancellation>();
  /** The requests of peers that the core thread is serving. */
  readonly #served = new Map<number, ServedRequest>();
  /** The versions that the proxy has. */
  #versions: ReadonlyMap<NodeId, KnownVersions> = new Map();
  #lastId = 0;

  constructor(parts: TransportHostParts) {
    this.#parts = parts;
  }

  /** Sends the transport's status. Call it periodically, and after the transport's events. */
  sendStatus(): void {
    const { transport, link } = this.#parts;
    const peers = transport.peers();
    const versions = new Map(peers.map(({ id }) => [id, this.#versionsOf(id)]));
    this.#versions = versions;
    link.send({ kind: 'status', status: { peers, versions, stats: transport.stats() } });
  }

  /** Handles a message of the core thread. */
  handle(message: ToTransport): void {
    const { transport, clock } = this.#parts;
    switch (message.kind) {
      case 'send': {
        const { messages, entries } = message;
        const resolved = messages.map((it) =>
          it.kind === 'append' ? { ...it, entries: it.entries.map((at) => entries[at]!) } : it,
        );
        return transport.send(resolved);
      }
      case 'request':
        return this.#respond(message.id, this.#request(message));
      case 'cancel':
        return this.#sent.get(message.id)?.abort();
      case 'result':
        return this.#takeServed(message.id).resolve(message.value as Uint8Array);
      case 'handlerFailed':
        return this.#takeServed(message.id).reject(new Error(message.text));
      case 'start':
        return this.#respond(
          message.id,
          transport.start(this).then(() => this.sendStatus()),
        );
      case 'stop':
        return this.#respond(
          message.id,
          transport.stop().then(() => this.sendStatus()),
        );
      case 'reach':
        return this.#respond(
          message.id,
          transport.reach(message.peer, clock.monotonicUs() + message.timeoutUs),
        );
      case 'setPeers':
        transport.setPeers(message.peers);
        return this.sendStatus();
      case 'setClusterId':
        return transport.setClusterId(message.clusterId);
      case 'requireVersion':
        return transport.requireVersion(message.min);
      case 'suspect':
        return transport.suspect(message.peer);
      default:
        return unreachable(message);
    }
  }

  receive(message: Message): void {
    this.#updateVersions(message.from);
    const { link, entryRing: ring } = this.#parts;
    if (message.kind !== 'append' || ring === undefined)
      return link.send({ kind: 'message', message }, true);
    const entries = message.entries.map((it) => ({
      ...it,
      payload: ring.copyOf(it.payload) ?? it.payload,
    }));
    link.send({ kind: 'message', message: { ...message, entries } }, true);
    for (const { payload } of entries) if (ring.contains(payload)) ring.release(payload);
  }

  disconnected(peer: NodeId): void {
    this.#parts.link.send({ kind: 'disconnected', peer });
  }

  unreachable(peer: NodeId): void {
    this.#updateVersions(peer);
    this.#parts.link.send({ kind: 'unreachable', peer });
  }

  request({
    from: peer,
    version,
    kind: callKind,
    bytes,
    deadlineUs,
    signal,
  }: PeerRequest): Promise<Uint8Array> {
    const { link, clock } = this.#parts;
    const id = ++this.#lastId;
    const timeoutUs = deadlineUs - clock.monotonicUs();
    this.#updateVersions(peer);
    // A write lives until its commit, like one from a worker. Other calls may wait for minutes.
    link.send(
      { kind: 'request', id, peer, version, callKind, bytes, timeoutUs },
      callKind !== CALL.SUBMIT,
    );
    signal.addEventListener('abort', () => link.send({ kind: 'cancel', id }), { once: true });
    return new Promise((resolve, reject) => this.#served.set(id, { resolve, reject }));
  }

  async #request({
    id,
    peer,
    version,
    callKind: kind,
    bytes,
    timeoutUs,
  }: RequestMessage): Promise<Uint8Array> {
    const { transport, clock } = this.#parts;
    // The request may be encoded for a connection that was replaced while it crossed.
    if (transport.requestVersion(peer) !== version) {
      this.#updateVersions(peer);
      throw new PeerRequestError(peer, 'unreachable', 'notApplied');
    }
    const signal = new Cancellation();
    const deadlineUs = clock.monotonicUs() + timeoutUs;
    this.#sent.set(id, signal);
    try {
      return await transport.request(peer, { kind, bytes }, { deadlineUs, signal });
    } finally {
      this.#sent.delete(id);
    }
  }

  #respond(id: number, result: Promise<unknown>): void {
    const { link } = this.#parts;
    result.then(
      (value) => link.send({ kind: 'result', id, value }),
      (error: Error) => {
        if (error instanceof InvariantError) throw error;
        if (error instanceof PeerRequestError) {
          link.send({ kind: 'requestFailed', id, reason: error.reason, outcome: error.outcome });
        } else
          link.send({ kind: 'failed', id, text: error.message, fields: Object.assign({}, error) });
      },
    );
  }

  #takeServed(id: number): ServedRequest {
    const request = this.#served.get(id)!;
    this.#served.delete(id);
    return request;
  }

  /** Sends the status if a peer's versions have changed, so that it arrives before what the peer sent. */
  #updateVersions(peer: NodeId): void {
    const known = this.#versions.get(peer);
    const { requestVersion, supportedVersion } = this.#versionsOf(peer);
    if (known?.requestVersion === requestVersion && known?.supportedVersion === supportedVersion)
      return;
    this.sendStatus();
  }

  #versionsOf(peer: NodeId): KnownVersions {
    const { transport } = this.#parts;
    return {
      requestVersion: transport.requestVersion(peer),
      supportedVersion: transport.supportedVersion(peer),
    };
  }
}
