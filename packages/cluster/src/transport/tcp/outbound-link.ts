// One class of connection that this node dials to one peer, with its send queue. The link redials
// until it is closed, and tells its owner when a connection is lost.

import type { Clock, Rng } from '@queen-ts/base';
import type { NodeId } from '@queen-ts/raft';
import { isIP } from 'node:net';
import type { Socket } from 'node:net';
import type { Scheduler } from '../../node/scheduler.ts';
import { parseAddress } from '../addresses.ts';
import { Backoff } from './backoff.ts';
import type { OutgoingMessage } from '../frames/frame-writer.ts';
import { FRAME_KIND } from '../frames/frame.ts';
import type { FrameKind } from '../frames/frame.ts';
import { FramedSocket } from '../frames/framed-socket.ts';
import { HandshakeSink } from '../handshake/handshake-sink.ts';
import { DialerHandshake } from '../handshake/handshake.ts';
import type { HandshakeParts, HandshakeStep } from '../handshake/handshake.ts';
import { IncomingStream } from '../codecs/incoming-stream.ts';
import { withFallback } from './name-resolver.ts';
import type { NameResolver } from './name-resolver.ts';
import { dialPeer } from '../tls/peer-tls.ts';
import type { PeerTls } from '../tls/peer-tls.ts';
import { describeRefusal } from '../handshake/refusal.ts';
import type { RefusalReason } from '../handshake/refusal.ts';
import type { ResponseFrame } from '../codecs/request-codec.ts';
import { SendQueue } from '../frames/send-queue.ts';
import { FORMAT_LIMITS } from '../transport-limits.ts';
import type { TransportLimits } from '../transport-limits.ts';
import type { ConnectionClass, LinkState } from '../transport.ts';

const PING: OutgoingMessage = {
  kind: FRAME_KIND.ping,
  head: new Uint8Array(0),
  parts: [],
  dataSize: 0,
};

const SILENT = 'the peer is silent';

type OfferResult = 'queued' | 'unreachable' | 'overloaded';

/** Dependencies of an {@link OutboundLink}. */
export interface OutboundLinkParts {
  readonly handshake: HandshakeParts;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly rng: Rng;
  readonly limits: TransportLimits;
  readonly tls: PeerTls | undefined;
  readonly resolver: NameResolver;
}

/** The peer and class that a link dials. */
export interface OutboundLinkTarget {
  readonly to: NodeId;
  readonly connectionClass: ConnectionClass;
  /** Whether this node is only dialing the peer back; evaluated at every attempt. */
  readonly isDialBack: () => boolean;
}

/** What a link tells its owner. */
export interface OutboundLinkEvents {
  /** Called when a connection opens, unless it only replaces a provisional one. */
  readonly opened: () => void;
  /** Called when an open connection is lost; its queued messages are dropped. */
  readonly lost: (why: { readonly wasSilent: boolean }) => void;
  /** Called when a connection or an attempt ends, unless the connection was provisional or `reconnect` ended it. */
  readonly failed: () => void;
  /** Called when either side refuses a handshake. */
  readonly refused: (reason: RefusalReason) => void;
  /** Called with a one-line reason why there is no connection, whenever that reason changes. */
  readonly problem: (text: string) => void;
  readonly response: (response: ResponseFrame) => void;
}

/** Maintains the connection to one peer for one class. */
export class OutboundLink {
  readonly #target: OutboundLinkTarget;
  readonly #class: ConnectionClass;
  readonly #parts: OutboundLinkParts;
  readonly #events: OutboundLinkEvents;
  readonly #queue: SendQueue;
  readonly #backoff: Backoff;
  #address = '';
  #state: LinkState['state'] | 'closed' = 'waiting';
  #socket: FramedSocket | undefined;
  #cancelTimer: () => void = () => {};
  #problem = '';
  /** The problem that was last reported to the owner. */
  #reportedProblem = '';
  /**
   * Set if either side had no cluster id at the last handshake; that connection is redialed later.
   */
  #isProvisional = false;
  #isReconnecting = false;
  #connects = 0;
  #dropped = 0;
  /** The byte totals of closed connections. */
  #sentBytes = 0;
  #receivedBytes = 0;
  /** When the unanswered ping was sent. */
  #pingedAtUs: number | undefined;
  #roundTripUs: number | undefined;
  #version = 0;
  #isPumpDeferred = false;
  /** An IP address for the next attempt to fall back on. */
  #seenAt: string | undefined;
  /** The socket of the last attempt, if that relies on a name alone. */
  #byName: Socket | undefined;

  constructor(target: OutboundLinkTarget, parts: OutboundLinkParts, events: OutboundLinkEvents) {
    this.#target = target;
    this.#class = target.connectionClass;
    this.#parts = parts;
    this.#events = events;
    const { limits, rng } = parts;
    const isControl = target.connectionClass === 'control';
    this.#queue = new SendQueue(isControl ? limits.controlQueueBytesMax : limits.bulkQueueBytesMax);
    this.#backoff = new Backoff({ rng, minUs: limits.redialUsMin, maxUs: limits.redialUsMax });
  }

  get isOpen(): boolean {
    return this.#state === 'open';
  }

  /** The negotiated protocol version; undefined while there is no connection. */
  get version(): number | undefined {
    return this.isOpen ? this.#version : undefined;
  }

  get roundTripUs(): number | undefined {
    return this.#roundTripUs;
  }

  status(): LinkState {
    return {
      state: this.#state === 'closed' ? 'waiting' : this.#state,
      connectsTotal: this.#connects,
      queuedBytes: this.#queue.bytes,
      sentBytesTotal: this.#sentBytes + (this.#socket?.sentBytes ?? 0),
      receivedBytesTotal: this.#receivedBytes + (this.#socket?.receivedBytes ?? 0),
      droppedTotal: this.#dropped,
      problem: this.#problem,
    };
  }

  /** Dials this address from now on; a connection to another one is dropped. */
  dial(address: string): void {
    if (address === this.#address || this.#state === 'closed') return;
    this.#address = address;
    this.#socket?.end('the address changed');
    this.dialNow();
  }

  /** Skips the backoff and dials now, because the peer seems to be up. */
  dialNow(): void {
    if (this.#state !== 'waiting') return;
    this.#cancelTimer();
    this.#connect();
  }

  /** The peer has connected from this IP address. Caches may still have its old one, where a dial gets no response. */
  seenAt(ip: string): void {
    this.#seenAt = ip;
    if (this.#byName?.connecting === true) this.reconnect('the peer may have a new address');
    this.dialNow();
  }

  /** Drops the connection, if there is one, and dials again at once. */
  reconnect(reason: string): void {
    if (this.#socket === undefined) return;
    this.#isReconnecting = true;
    this.#socket.end(reason);
    this.#isReconnecting = false;
    this.dialNow();
  }

  /**
   * Queues a message, dropping older ones if needed. It queues while disconnected too, to bridge a
   * short outage.
   */
  push(message: OutgoingMessage): void {
    this.#dropped += this.#queue.push(message);
    this.#socket?.pump();
  }

  /** Queues a message if there is a connection and room, and starts to send it. */
  offer(message: OutgoingMessage): OfferResult {
    const result = this.#enqueue(message);
    if (result === 'queued') this.#socket?.pump();
    return result;
  }

  /**
   * Like {@link offer}, but sends after the pending I/O events. Each client request is a separate
   * event, and a system call for each would cost more than the rest of forwarding it.
   *
   * @param begin as in {@link SendQueue.offer}.
   */
  offerBatched(message: OutgoingMessage, begin: () => boolean): OfferResult {
    const result = this.#enqueue(message, begin);
    if (result !== 'queued' || this.#isPumpDeferred) return result;
    this.#isPumpDeferred = true;
    this.#parts.scheduler.defer(() => {
      this.#isPumpDeferred = false;
      this.#socket?.pump();
    });
    return result;
  }

  /** Probes the connection; called once a probe interval. */
  tick(): void {
    if (this.#state !== 'open' || this.#socket === undefined) return;
    const { controlSilentPingsMax, bulkSilentPingsMax } = this.#parts.limits;
    const silentMax = this.#class === 'control' ? controlSilentPingsMax : bulkSilentPingsMax;
    if (this.#socket.tick() > silentMax) return this.#socket.end(SILENT);
    // While data is queued, the progress of sending shows whether the peer is alive.
    if (this.#pingedAtUs !== undefined || this.#queue.bytes > 0) return;
    this.#pingedAtUs = this.#parts.clock.monotonicUs();
    this.#queue.offer(PING);
    this.#socket.pump();
  }

  /** Gives up on a peer that has missed one probe, without waiting for the usual number. */
  endIfSilent(): void {
    if (this.isOpen && this.#socket?.hasMissedProbe === true) this.#socket.end(SILENT);
  }

  /** Closes for good. */
  close(): void {
    if (this.#state === 'closed') return;
    this.#cancelTimer();
    const socket = this.#socket;
    const wasOpen = this.#state === 'open';
    this.#state = 'closed';
    this.#socket = undefined;
    socket?.end('closed');
    this.#queue.clear();
    if (wasOpen) this.#events.lost({ wasSilent: false });
  }

  #enqueue(message: OutgoingMessage, begin?: () => boolean): OfferResult {
    if (this.isOpen && this.#queue.offer(message, begin)) return 'queued';
    this.#dropped += 1;
    return this.isOpen ? 'overloaded' : 'unreachable';
  }

  #connect(): void {
    const target = parseAddress(this.#address);
    if (target === undefined) {
      this.#reportProblem(
        this.#address === '' ? 'its address is not known' : 'its address is not valid',
      );
      return;
    }
    this.#state = 'connecting';
    const { handshake, limits, scheduler, resolver } = this.#parts;
    const dialer = new DialerHandshake(handshake, {
      ...this.#target,
      isDialBack: this.#target.isDialBack(),
    });
    const ip = this.#seenAt;
    const lookup = ip === undefined ? resolver.lookup : withFallback(resolver.lookup, ip);
    const dialed = dialPeer({ ...target, lookup }, this.#parts.tls);
    this.#byName = ip === undefined && isIP(target.host) === 0 ? dialed.socket : undefined;
    this.#seenAt = undefined;
    const socket: FramedSocket = new FramedSocket(dialed.socket, {
      explain: dialed.explain,
      sink: new HandshakeSink((kind, body) => this.#stepHandshake(socket, dialer, kind, body)),
      bodyBytesMax: FORMAT_LIMITS.handshakeBodyBytesMax,
      bufferBytesMax: limits.socketBufferBytesMax,
      onEnd: ({ reason }) => this.#ended(socket, reason),
    });
    this.#socket = socket;
    this.#cancelTimer = scheduler.after(limits.handshakeUs, () =>
      socket.end('the handshake timed out'),
    );
    // Node buffers writes until the socket has connected.
    socket.write(dialer.begin());
  }

  #stepHandshake(
    socket: FramedSocket,
    dialer: DialerHandshake,
    kind: FrameKind,
    body: Uint8Array,
  ): void {
    const step: HandshakeStep = dialer.step(kind, body);
    if (step.kind === 'refused') {
      this.#events.refused(step.reason);
      return socket.end(describeRefusal(step.reason));
    }
    if (step.kind === 'send') return socket.write(step.frame);
    this.#cancelTimer();
    const { nodeId, incarnation, clusterId } = step.peer;
    const { self } = this.#parts.handshake;
    const isNew = !this.#isProvisional;
    this.#isProvisional = self.clusterId === undefined || clusterId === undefined;
    const pong = (): void => this.#takePong();
    const stream = new IncomingStream({
      connectionClass: this.#class,
      parties: { from: nodeId, to: self.nodeId, incarnation },
      handlers: this.#class === 'control' ? { pong } : { pong, response: this.#events.response },
    });
    this.#state = 'open';
    this.#version = step.version;
    this.#connects += 1;
    this.#problem = '';
    this.#reportedProblem = '';
    this.#pingedAtUs = undefined;
    this.#backoff.reset();
    socket.upgrade(stream, FORMAT_LIMITS.frameBodyBytesMax);
    if (isNew) this.#events.opened();
    socket.attach(this.#queue);
  }

  #takePong(): void {
    if (this.#pingedAtUs === undefined) return;
    this.#roundTripUs = this.#parts.clock.monotonicUs() - this.#pingedAtUs;
    this.#pingedAtUs = undefined;
  }

  #ended(socket: FramedSocket, reason: string): void {
    this.#sentBytes += socket.sentBytes;
    this.#receivedBytes += socket.receivedBytes;
    if (this.#state === 'closed') return;
    this.#cancelTimer();
    const wasOpen = this.#state === 'open';
    this.#state = 'waiting';
    this.#socket = undefined;
    // Unsent messages would be stale by the time that the peer is back.
    this.#dropped += this.#queue.clear();
    const delayUs = this.#backoff.nextDelayUs();
    this.#cancelTimer = this.#parts.scheduler.after(delayUs, () => this.#connect());
    // A provisional connection is expected to close; a real problem fails the next attempt too.
    if (wasOpen && this.#isProvisional) this.#problem = reason;
    else {
      this.#reportProblem(reason);
      if (!this.#isReconnecting) this.#events.failed();
    }
    if (wasOpen) this.#events.lost({ wasSilent: reason === SILENT });
  }

  #reportProblem(problem: string): void {
    this.#problem = problem;
    this.#isProvisional = false;
    if (problem === this.#reportedProblem) return;
    this.#reportedProblem = problem;
    this.#events.problem(problem);
  }
}
