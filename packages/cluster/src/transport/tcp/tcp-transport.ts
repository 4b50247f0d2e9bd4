// The transport over TCP. Every node dials two connections to each peer and sends on those; on
// inbound connections it only responds. The reasons are in
// docs/internals/adr/0006-peer-transport.md.

import { assert, idsEqual, isError } from '@queen-ts/base';
import type { Clock, Id128, Rng } from '@queen-ts/base';
import { channelOf } from '@queen-ts/raft';
import type { Message, NodeId } from '@queen-ts/raft';
import type { Scheduler } from '../../node/scheduler.ts';
import { Acceptor } from './acceptor.ts';
import type { RefusedPeer } from './acceptor.ts';
import { isLoopbackAddress, peerSecurityProblem } from '../addresses.ts';
import type { HostPort, PeerAddress } from '../addresses.ts';
import { ClusterChoice } from '../handshake/cluster-choice.ts';
import { DeferredReports } from './deferred-reports.ts';
import { sharingChecksums } from '../frames/frame-writer.ts';
import type { OutgoingMessage } from '../frames/frame-writer.ts';
import type { FramedSocket, SocketEnd } from '../frames/framed-socket.ts';
import type { Hello } from '../handshake/handshake-codec.ts';
import type { LocalIdentity } from '../handshake/handshake.ts';
import { InboundConnection } from './inbound-connection.ts';
import { encodeMessage, POSITION_VERSION, splitAppend } from '../codecs/message-codec.ts';
import { NameResolver } from './name-resolver.ts';
import type { HostLookup } from './name-resolver.ts';
import type { OutboundLinkParts } from './outbound-link.ts';
import type { PeerTls } from '../tls/peer-tls.ts';
import { Peer } from './peer.ts';
import { reachNode } from './reach.ts';
import type { Reach } from './reach.ts';
import { describeRefusal } from '../handshake/refusal.ts';
import type { RefusalReason } from '../handshake/refusal.ts';
import { encodeRequest } from '../codecs/request-codec.ts';
import { TransportCounters } from '../transport-counters.ts';
import { FORMAT_LIMITS } from '../transport-limits.ts';
import type { TransportLimits } from '../transport-limits.ts';
import { PeerRequestError } from '../transport.ts';
import type {
  ConnectionClass,
  PeerRequestOptions,
  PeerState,
  Transport,
  TransportEvent,
  TransportHandler,
  TransportStats,
} from '../transport.ts';
import { ALL_VERSIONS } from '../handshake/versions.ts';
import type { VersionRange } from '../handshake/versions.ts';

/** Options of a {@link TcpTransport}. */
export interface TcpTransportOptions {
  readonly nodeId: NodeId;
  /** Identity of this node's disk, in [1, 2^48). */
  readonly incarnation: number;
  /** undefined until the node belongs to a cluster. */
  readonly clusterId: Id128 | undefined;
  /** The shared secret; '' only if every address is a loopback one ({@link peerSecurityProblem}). */
  readonly token: string;
  /** Absent: plaintext only. */
  readonly tls?: PeerTls | undefined;
  /** Where to listen; port 0 takes a free one. */
  readonly listen: HostPort;
  /**
   * The address at which peers reach this node; default: the listen address, unless it is a
   * wildcard.
   */
  readonly advertise?: string;
  readonly peers: readonly PeerAddress[];
  /** The protocol versions to offer; default: all that this build speaks. */
  readonly versions?: VersionRange;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  /** For jitter. */
  readonly rng: Rng;
  /** Unpredictable bytes, for nonces. */
  readonly randomBytes: (size: number) => Uint8Array;
  /** Default: the system's resolver. */
  readonly lookup?: HostLookup | undefined;
  readonly limits: TransportLimits;
  readonly onEvent: (event: TransportEvent) => void;
}

/** Peers over TCP. */
export class TcpTransport implements Transport {
  readonly #options: TcpTransportOptions;
  readonly #self: LocalIdentity;
  readonly #acceptor: Acceptor;
  readonly #resolver: NameResolver;
  readonly #peers = new Map<NodeId, Peer>();
  readonly #reaches = new Set<Reach>();
  readonly #counters: TransportCounters;
  readonly #unreachable: DeferredReports;
  readonly #disconnected: DeferredReports;
  readonly #choice: ClusterChoice;
  #handler: TransportHandler | undefined;
  #cancelTick: () => void = () => {};
  #stopping: Promise<void> | undefined;
  #port = 0;

  constructor(options: TcpTransportOptions) {
    const { token, listen, peers, clock, scheduler, limits, onEvent } = options;
    const problem = peerSecurityProblem({ token, listenHost: listen.host, peers });
    assert(problem === undefined, problem ?? '');
    this.#options = options;
    this.#self = {
      nodeId: options.nodeId,
      incarnation: options.incarnation,
      session: randomId(options.randomBytes),
      clusterId: options.clusterId,
      address: options.advertise ?? '',
      versions: options.versions ?? ALL_VERSIONS,
    };
    this.#counters = new TransportCounters({ clock, limits, onEvent });
    this.#unreachable = new DeferredReports(scheduler, (id) => this.#handler?.unreachable(id));
    this.#disconnected = new DeferredReports(scheduler, (id) => this.#handler?.disconnected?.(id));
    this.#resolver = new NameResolver(options);
    this.#choice = new ClusterChoice({
      peers: () => this.peers(),
      // Deferred, because this is called during a handshake.
      replaced: (text) => scheduler.defer(() => this.#leaveOlderCluster(text)),
    });
    this.#acceptor = new Acceptor({
      handshake: this.#handshakeParts,
      scheduler,
      limits,
      tls: options.tls,
      admit: (hello) => this.#admit(hello),
      established: (...connection) => this.#established(...connection),
      refused: (peer) => this.#refused(peer),
    });
  }

  /** The port that this node listens on; 0 before `start`. */
  get port(): number {
    return this.#port;
  }

  /** Rejects if the address cannot be listened on. */
  async start(handler: TransportHandler): Promise<void> {
    assert(this.#handler === undefined, 'a transport starts once');
    this.#handler = handler;
    const { listen, advertise, peers } = this.#options;
    this.#port = await this.#acceptor.listen(listen);
    const isWildcard = listen.host === '0.0.0.0' || listen.host === '::';
    if (advertise === undefined && !isWildcard) {
      const host = listen.host.includes(':') ? `[${listen.host}]` : listen.host;
      this.#self.address = `${host}:${this.#port}`;
    }
    if (this.#stopping !== undefined) return;
    this.setPeers(peers);
    this.#armTick();
  }

  setPeers(peers: readonly PeerAddress[]): void {
    if (this.#stopping !== undefined) return;
    const wanted = new Map(peers.map(({ id, address }) => [id, address]));
    wanted.delete(this.#self.nodeId);
    for (const peer of this.#peers.values()) {
      if (!wanted.has(peer.id)) this.#forget(peer);
    }
    for (const [id, address] of wanted) {
      const peer = this.#peers.get(id) ?? this.#addPeer(id);
      const hasChanged = !peer.isConfigured || peer.address !== address;
      peer.isConfigured = true;
      if (address === '' && hasChanged) {
        const text = `node ${id} is a member, but has no address here: name it in QUEEN_RAFT_PEERS`;
        this.#emit('unaddressed', { id, connectionClass: undefined }, text);
      }
      this.#dial(peer, address);
    }
  }

  setClusterId(clusterId: Id128): void {
    const known = this.#self.clusterId;
    assert(known === undefined || idsEqual(known, clusterId), 'the cluster id never changes');
    if (known !== undefined) return;
    this.#self.clusterId = clusterId;
    // Peers were admitted without a check of their cluster id, so repeat their handshakes.
    for (const peer of this.#peers.values()) peer.reconnect('the cluster id became known');
  }

  requireVersion(min: number): void {
    this.#self.versions = { ...this.#self.versions, min };
    for (const peer of this.#peers.values()) {
      if (peer.isConnectedBelow(min)) peer.reconnect('the cluster version was raised');
    }
  }

  requestVersion(to: NodeId): number | undefined {
    return this.#peers.get(to)?.bulk.version;
  }

  suspect(id: NodeId): void {
    this.#peers.get(id)?.control.endIfSilent();
  }

  supportedVersion(id: NodeId): number | undefined {
    return this.#peers.get(id)?.supportedVersion;
  }

  send(messages: readonly Message[]): void {
    const seen: Required<OutgoingMessage>[] = [];
    for (const message of messages) {
      if (channelOf(message) === 'bulk') this.#sendBulk(message, seen);
      else this.#sendControl(message);
    }
  }

  /** A position is sent again until it is answered, so it need not wait for a connection and its version. */
  #sendControl(message: Message): void {
    const link = this.#peers.get(message.to)?.control;
    if (message.kind === 'position' && (link?.version ?? 0) < POSITION_VERSION) return;
    link?.push(encodeMessage(message));
  }

  async request(
    to: NodeId,
    request: { readonly kind: number; readonly bytes: Uint8Array },
    options: PeerRequestOptions,
  ): Promise<Uint8Array> {
    const peer = this.#peers.get(to);
    if (this.#stopping !== undefined) throw new PeerRequestError(to, 'stopped', 'notApplied');
    if (peer === undefined) throw new PeerRequestError(to, 'unreachable', 'notApplied');
    if (request.bytes.length > FORMAT_LIMITS.messageBytesMax) {
      throw new PeerRequestError(to, 'tooLarge', 'notApplied');
    }
    if (peer.requests.size >= this.#options.limits.openRequestsMax) {
      throw new PeerRequestError(to, 'overloaded', 'notApplied');
    }
    const remainingUs = Math.floor(options.deadlineUs - this.#options.clock.monotonicUs());
    const timeoutUs = Math.max(0, Math.min(remainingUs, Number.MAX_SAFE_INTEGER));
    const { id, response } = peer.requests.open(options);
    const frame = encodeRequest({ id, ...request, timeoutUs });
    const verdict = peer.bulk.offerBatched(frame, () => peer.requests.begin(id));
    if (verdict !== 'queued') peer.requests.fail(id, verdict);
    return response;
  }

  async reach(peer: PeerAddress, deadlineUs: number): Promise<string | undefined> {
    if (this.#stopping !== undefined) return 'this node is shutting down';
    const { token, clock } = this.#options;
    if (token === '' && !isLoopbackAddress(peer.address)) {
      return 'it is not on this machine: set QUEEN_RAFT_TOKEN';
    }
    const waitUs = Math.max(0, deadlineUs - clock.monotonicUs());
    const reach = reachNode(peer, this.#linkParts, waitUs);
    this.#reaches.add(reach);
    const problem = await reach.problem;
    this.#reaches.delete(reach);
    return problem;
  }

  peers(): readonly PeerState[] {
    return [...this.#peers.values()].map((peer) => peer.state()).sort((a, b) => a.id - b.id);
  }

  stats(): TransportStats {
    return this.#counters.stats();
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#close();
    return this.#stopping;
  }

  async #close(): Promise<void> {
    this.#cancelTick();
    this.#unreachable.close();
    this.#disconnected.close();
    for (const peer of this.#peers.values()) {
      peer.requests.failAll('stopped');
      peer.close();
    }
    this.#peers.clear();
    for (const reach of this.#reaches) reach.end();
    this.#resolver.close();
    await this.#acceptor.close();
  }

  get #handshakeParts() {
    return {
      self: this.#self,
      token: this.#options.token,
      randomBytes: this.#options.randomBytes,
      meetCluster: (clusterId: Id128) => this.#choice.meet(clusterId),
    };
  }

  get #linkParts(): OutboundLinkParts {
    const { clock, scheduler, rng, limits, tls } = this.#options;
    const resolver = this.#resolver;
    return { handshake: this.#handshakeParts, clock, scheduler, rng, limits, tls, resolver };
  }

  #leaveOlderCluster(text: string): void {
    this.#emit('refused', { id: 0, connectionClass: undefined }, text);
    for (const peer of this.#peers.values()) peer.reconnect('a newer cluster was found');
  }

  #armTick(): void {
    const { scheduler, limits } = this.#options;
    this.#cancelTick = scheduler.after(limits.pingUs, () => {
      for (const peer of this.#peers.values()) peer.tick();
      this.#armTick();
    });
  }

  #sendBulk(message: Message, seen: Required<OutgoingMessage>[]): void {
    const peer = this.#peers.get(message.to);
    const pieces = message.kind === 'append' ? splitAppend(message) : [message];
    const isQueued =
      peer !== undefined &&
      pieces.every(
        (piece) => peer.bulk.offer(sharingChecksums(encodeMessage(piece), seen)) === 'queued',
      );
    if (!isQueued) this.#unreachable.add(message.to);
  }

  #addPeer(id: NodeId): Peer {
    const describe = (connectionClass: ConnectionClass): string =>
      `${connectionClass} connection to node ${id} at ${peer.address || 'an unknown address'}`;
    const peer: Peer = new Peer(id, this.#linkParts, {
      opened: (connectionClass) =>
        this.#emit('connected', { id, connectionClass }, `${describe(connectionClass)}: open`),
      problem: (connectionClass, text) =>
        this.#emit(
          'disconnected',
          { id, connectionClass },
          `${describe(connectionClass)}: ${text}`,
        ),
      refused: (reason) => this.#counters.refused(reason),
      unreachable: () => this.#unreachable.add(id),
      disconnected: () => this.#disconnected.add(id),
    });
    this.#peers.set(id, peer);
    return peer;
  }

  #dial(peer: Peer, address: string): void {
    const isAllowed = this.#options.token !== '' || isLoopbackAddress(address);
    peer.dial(isAllowed ? address : '');
    if (isAllowed || address === '') return;
    const text = `node ${peer.id} at ${address} is not on this machine: set QUEEN_RAFT_TOKEN`;
    this.#emit('refused', { id: peer.id, connectionClass: undefined }, text);
  }

  #forget(peer: Peer): void {
    this.#peers.delete(peer.id);
    peer.close();
  }

  #admit({ from, isDialBack }: Hello): RefusalReason | undefined {
    if (this.#stopping !== undefined) return 'overloaded';
    const peer = this.#peers.get(from.nodeId);
    // Otherwise two nodes that have removed each other could keep dialing each other back forever.
    if (isDialBack && peer?.isConfigured !== true) return 'stranger';
    if (peer === undefined) {
      return this.#peers.size < this.#options.limits.peersMax ? undefined : 'overloaded';
    }
    return peer.isOtherProcess(from.session) ? 'duplicate' : undefined;
  }

  #established(
    socket: FramedSocket,
    hello: Hello,
    version: number,
    from: string,
  ): (end: SocketEnd) => void {
    const { connectionClass } = hello;
    const id = hello.from.nodeId;
    const handler = this.#handler;
    assert(handler !== undefined, 'a peer before the start');
    const peer = this.#peers.get(id) ?? this.#addPeer(id);
    const connection = new InboundConnection({
      socket,
      connectionClass,
      self: this.#self.nodeId,
      peer: hello.from,
      version,
      supportedVersion: hello.versionMax,
      clock: this.#options.clock,
      limits: this.#options.limits,
      load: peer.load,
      handler: this.#self.clusterId ? handler : this.#choice.filter(handler, hello.from.clusterId),
      overloaded: () => this.#counters.overloaded(),
      failed: (error) =>
        this.#emit(
          'handlerFailed',
          { id, connectionClass },
          `request of node ${id}: ${textOf(error)}`,
        ),
    });
    if (!peer.isConfigured) this.#dial(peer, hello.address);
    peer.addInbound(connectionClass, connection, from);
    return ({ isDamaged, reason }) => {
      connection.ended();
      peer.removeInbound(connectionClass, connection);
      if (isDamaged) this.#counters.damaged({ id, connectionClass }, reason);
      const isUnknownPeer = !peer.isConfigured && !peer.isConnectedHere;
      if (isUnknownPeer && this.#peers.get(id) === peer) this.#forget(peer);
    };
  }

  #refused({ reason, claimedId, remoteAddress, detail }: RefusedPeer): void {
    const who = claimedId === 0 ? '' : ` that calls itself node ${claimedId}`;
    const cause = detail === undefined ? '' : ` (${detail})`;
    const text = `peer at ${remoteAddress}${who} refused${cause}: ${describeRefusal(reason)}`;
    this.#counters.refused(reason, { claimedId, text });
  }

  #emit(
    kind: TransportEvent['kind'],
    about: { readonly id: NodeId | 0; readonly connectionClass: ConnectionClass | undefined },
    message: string,
  ): void {
    const { id: peer, connectionClass } = about;
    if (this.#stopping === undefined) {
      this.#options.onEvent({ kind, peer, connectionClass, message });
    }
  }
}

function randomId(randomBytes: (size: number) => Uint8Array): Id128 {
  const view = new DataView(randomBytes(16).slice().buffer);
  return [view.getUint32(0), view.getUint32(4), view.getUint32(8), view.getUint32(12)];
}

function textOf(error: unknown): string {
  return isError(error) ? error.message : 'failed';
}
