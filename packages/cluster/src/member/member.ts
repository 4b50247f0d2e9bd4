// Assembles a cluster member: the local broker, the transport, the service for other members and
// the forwarding to the leader.

import type { Clock, Rng } from '@queen-ts/base';
import type { Message, NodeId } from '@queen-ts/raft';
import type { Broker } from '../broker/broker.ts';
import type { NodeBroker } from '../broker/node-interface.ts';
import { EphemeralMember } from '../ephemeral/ephemeral-member.ts';
import type { EphemeralLoss } from '../ephemeral/ephemeral-member.ts';
import type { EphemeralLimits } from '../ephemeral/ephemeral-queues.ts';
import { SNAPSHOT_REQUEST_KIND } from '../log-upkeep/snapshot-calls.ts';
import { guardedScheduler } from '../node/internal-errors.ts';
import type { Scheduler } from '../node/scheduler.ts';
import { openBroker } from '../node/start-broker.ts';
import type { BrokerOptions } from '../node/start-broker.ts';
import { BackupSource } from '../recovery/backup-source.ts';
import { MemberReports } from '../telemetry/member-reports.ts';
import { Telemetry } from '../telemetry/telemetry.ts';
import type { PeerAddress } from '../transport/addresses.ts';
import { PeerRequestError } from '../transport/transport.ts';
import type { PeerRequest, Transport } from '../transport/transport.ts';
import { ClusterAdmin } from './cluster-admin.ts';
import { DigestCheck } from './digest-check.ts';
import type { DigestCounters } from './digest-check.ts';
import { DiskReports } from './disk-reports.ts';
import { FORWARD_LIMITS_DEFAULT } from './forward-budget.ts';
import { ForwardCounters } from './forward-counters.ts';
import { MemberBroker } from './forwarding-broker.ts';
import { HistoryCheck } from './history-check.ts';
import { LeaderWatch } from './leader-watch.ts';
import type { ProcessFacts } from './membership-view.ts';
import { PeerService } from './peer-service.ts';
import { Places } from './places.ts';
import type { Place } from './places.ts';
import { Relay } from './relay.ts';
import { HoldWriter } from '../recovery/hold-writer.ts';
import { IncrementSource } from '../recovery/increment-source.ts';
import { CALL, callPeer } from '../transport/calls/peer-calls.ts';

/** How long a member may take to list or read segments. */
const STORE_CALL_US = 5_000_000;

/** How long a stopping leader tries to transfer leadership, in microseconds. */
const HANDOVER_US = 3_000_000;

/** How long a removed member stays connected (µs), so that the response to its removal arrives. */
const LINGER_US = 1_000_000;

/** Options of a {@link Member}. */
export interface MemberOptions extends BrokerOptions {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  /** Generates request ids; must be unpredictable. */
  readonly rng: Rng;
  /** The members in the configuration, including this one. Empty for a standalone node. */
  readonly configured: ReadonlyMap<NodeId, Place>;
  /** The initial voters of a new cluster. A node that waits to be added is not among them. */
  readonly voters: readonly NodeId[];
  readonly facts: ProcessFacts;
  /** How often the member compares its digest and saves its commit index. Default: a second. */
  readonly checkIntervalUs?: number | undefined;
  readonly ephemeral: EphemeralLimits;
  /** Called once for every unintended loss of ephemeral messages. */
  readonly onEphemeralLoss: (loss: EphemeralLoss) => void;
  /** Called once when another member says that this node's disk is not the one that was admitted. */
  readonly onIdentityRefused: () => void;
  /** Builds a transport that offers `local.versions.range`; undefined for a single node. */
  readonly openTransport: ((local: NodeBroker) => Transport) | undefined;
}

type MeasuredOptions = MemberOptions & { readonly telemetry: Telemetry };

/** A member that can be started and stopped. */
export class Member {
  readonly local: NodeBroker;
  readonly broker: Broker;
  readonly admin: ClusterAdmin;
  readonly transport: Transport | undefined;
  readonly ephemeral: EphemeralMember;
  /** Undefined without a snapshot store. */
  readonly backups: BackupSource | undefined;
  readonly increments: IncrementSource | undefined;
  /** Counters of the requests forwarded to leaders and served for other members. */
  readonly forwards = new ForwardCounters();
  /** Results of comparing this node's state digest with the voters'. */
  readonly digests: DigestCounters = { match: 0, mismatch: 0 };
  readonly telemetry: Telemetry;
  readonly reports: MemberReports;
  readonly #options: MemberOptions;
  readonly #digestCheck: DigestCheck | undefined;
  readonly #history: HistoryCheck | undefined;
  readonly #places: Places;
  readonly #relay: Relay | undefined;
  readonly #watch: LeaderWatch;
  readonly #members: MemberBroker | undefined;
  readonly #service: PeerService;
  readonly #disks: DiskReports | undefined;
  #dialed: readonly PeerAddress[] = [];
  /** Members that were removed a moment ago. */
  #leaving: readonly PeerAddress[] = [];
  #cancelLinger: () => void = () => {};
  #isIdentityRefused = false;
  #lastLeaderId: NodeId | undefined;

  private constructor(options: MeasuredOptions, local: NodeBroker, watch: LeaderWatch) {
    const { clock, scheduler, rng, configured, facts, heartbeatMs: tickMs } = options;
    this.#options = options;
    this.local = local;
    this.#watch = watch;
    this.#places = new Places(configured);
    this.transport = options.openTransport?.(local);
    const { transport } = this;
    this.telemetry = options.telemetry;
    const [self, leaderId] = [options.nodeId, (): NodeId | 0 => local.leaderId];
    const relay = transport && new Relay({ self, leaderId, transport, clock, scheduler });
    this.#relay = relay;
    this.reports = new MemberReports(relay);
    this.admin = new ClusterAdmin({ local, transport, places: this.#places, clock, tickMs, facts });
    const { admin } = this;
    this.ephemeral = new EphemeralMember({
      local,
      transport: relay,
      clock,
      scheduler: guardedScheduler(scheduler, (error) =>
        local.report({ site: 'background', work: 'ephemeral queues', error }),
      ),
      rng,
      tickMs,
      limits: options.ephemeral,
      onLoss: options.onEphemeralLoss,
    });
    const gate = options.diskGate;
    this.#disks = gate && new DiskReports({ local, transport, gate, clock });
    this.#service = new PeerService({
      local,
      disks: this.#disks,
      ephemeral: this.ephemeral.queues.service,
      successor: () => admin.successor(),
      change: (change, deadlineUs) => admin.changeHere(change, deadlineUs),
      nodeView: (call) => admin.respond(call),
      history: (call) => this.#history?.respond(call),
      counters: this.forwards,
      reports: this.reports,
    });
    const limits = FORWARD_LIMITS_DEFAULT;
    const counters = this.forwards;
    this.#members =
      transport === undefined
        ? undefined
        : new MemberBroker({ local, transport, watch, clock, scheduler, rng, limits, counters });
    this.broker = this.#members ?? local;
    this.#digestCheck =
      relay && new DigestCheck({ ...options, local, transport: relay, counters: this.digests });
    const { entriesInFlightMax } = options.limits;
    this.#history =
      transport && new HistoryCheck({ ...options, local, transport, entriesInFlightMax });
    const { snapshots } = options;
    const source = { ...options, local, broker: this.broker };
    const holds = new HoldWriter(source);
    this.increments = snapshots && new IncrementSource({ ...source, holds });
    this.backups = snapshots && new BackupSource({ ...source, holds, snapshots });
  }

  /**
   * Opens the log and the state; rejects like `openBroker`. The member neither votes nor serves
   * before `start`.
   */
  static async open(given: MemberOptions): Promise<Member> {
    const options = { telemetry: new Telemetry(), ...given };
    const watch = new LeaderWatch(options.clock, options.scheduler);
    let member: Member | undefined;
    const local = await openBroker(options, {
      voters: options.voters,
      send: (messages) => member?.transport?.send(messages),
      requestSnapshot: (to, bytes, call) => {
        const request = { kind: SNAPSHOT_REQUEST_KIND, bytes };
        const transport = member?.transport;
        if (transport !== undefined) return transport.request(to, request, call);
        return Promise.reject(new PeerRequestError(to, 'unreachable', 'notApplied'));
      },
      askStore: async (to, body) => {
        const call = {
          kind: CALL.SEGMENTS,
          body: member!.local.isMirror === true ? { ...body, isMirror: true } : body,
          deadlineUs: options.clock.monotonicUs() + STORE_CALL_US,
        };
        return (await callPeer(member!.#relay!, to as NodeId, call)).value;
      },
      peerVersions: {
        supportedVersion: (id) => member?.transport?.supportedVersion(id),
        requireVersion: (min) => member?.transport?.requireVersion(min),
      },
      onChange: () => {
        if (member !== undefined) member.#changed();
      },
    });
    member = new Member(options, local, watch);
    return member;
  }

  /**
   * Listens, joins the cluster, and resolves when this node can serve, which may never happen.
   * Rejects when it cannot listen, or when `stop` is called first.
   *
   * @param admits decides which Raft messages a mirror gets.
   */
  async start(admits?: (message: Message) => boolean): Promise<void> {
    const { local, transport } = this;
    await transport?.start({
      receive: (message) => {
        if (admits === undefined || admits(message)) this.#history?.receive(message);
      },
      unreachable: (to) => local.unreachable(to),
      disconnected: (peer) => local.disconnected(peer),
      request: (request) => this.#respond(request),
    });
    this.#dial();
    const { clusterId } = await local.start();
    transport?.setClusterId(local.peerClusterId ?? clusterId);
    this.ephemeral.start();
    this.#digestCheck?.start();
    this.#history?.start();
    await this.#members?.coverEarlierWrites();
  }

  /**
   * Reports the used fraction of this node's disk, in [0, 1], to the disk gate. Call it
   * periodically.
   */
  tellDisk(used: number): void {
    this.#disks?.report(used);
  }

  /** Whether {@link noteRemoval} was called since this node last had a leader. */
  get isRemoved(): boolean {
    return this.#members?.isRemoved === true;
  }

  /** Refuses requests at once, because no leader will come unless this node is added again. */
  noteRemoval(): void {
    if (this.#members !== undefined) this.#members.isRemoved = true;
    this.#watch.changed();
  }

  /** Transfers leadership if this node leads and has a successor. Never rejects. */
  async handOver(): Promise<void> {
    if (!this.local.isLeader || this.admin.successor() === 0) return;
    const deadlineUs = this.#options.clock.monotonicUs() + HANDOVER_US;
    // If the transfer fails, the others hold an election once this node goes silent.
    await this.admin.transfer(0, deadlineUs).catch(() => {});
  }

  /** Hands the ephemeral messages to other members. Call it first at shutdown. Never rejects. */
  handOverEphemeral(): Promise<void> {
    return this.ephemeral.queues.handover.leave();
  }

  /** Ends the long polls and reads that wait, as if their time were over, and releases any claims made for them. */
  endWaits(): void {
    this.local.endReadWaits();
    (this.#members ?? this.local).endPops();
    this.ephemeral.queues.endPops();
  }

  /**
   * Finishes the requests in progress, then closes broker and transport. Also safe during `start`.
   */
  async stop(): Promise<void> {
    this.ephemeral.stop();
    this.#digestCheck?.stop();
    this.#history?.stop();
    this.backups?.stop();
    await this.broker.stop();
    this.#cancelLinger();
    await this.transport?.stop();
    this.#relay?.stop();
  }

  #respond(request: PeerRequest): Promise<Uint8Array> {
    if (request.kind === SNAPSHOT_REQUEST_KIND) return this.#takeSnapshot(request);
    if (request.kind !== CALL.RELAY) return this.#service.respond(request);
    return this.#relay!.respond(request, (call) => this.#service.respond(call));
  }

  async #takeSnapshot(request: PeerRequest): Promise<Uint8Array> {
    const { isMirror, leaderId } = this.local;
    if (isMirror === true && leaderId !== request.from)
      throw new Error('this mirror does not follow the sender');
    // The sender tries again.
    if (!(await this.#history?.admitsSnapshot(request.from)))
      throw new Error('the logs were not compared');
    return this.#service.respond(request);
  }

  /** Handles a change of the role, the leader or the membership. */
  #changed(): void {
    if (this.local.leaderId === 0) this.#history?.forget();
    else if (this.#members !== undefined) this.#members.isRemoved = false;
    this.#dial();
    if (!this.#isIdentityRefused && this.local.raftStatus.isIdentityRefused) {
      this.#isIdentityRefused = true;
      this.#options.onIdentityRefused();
    }
    // Queued requests would otherwise wait here until their deadline; they retry at the leader.
    if (this.#members !== undefined && !this.local.isLeader) this.local.handBack();
    this.#leaveFormerLeader();
    this.#watch.changed();
    this.ephemeral.changed();
  }

  /**
   * Marks the former leader as suspect. Requests forwarded to a silent leader would otherwise keep
   * waiting long after its successor is known.
   */
  #leaveFormerLeader(): void {
    const { leaderId } = this.local;
    const formerId = this.#lastLeaderId;
    if (leaderId === 0 || leaderId === formerId) return;
    this.#lastLeaderId = leaderId;
    if (formerId !== undefined) this.transport?.suspect(formerId);
  }

  #dial(): void {
    const { membership, committedMembership } = this.local.raftStatus;
    const peers = this.#places.peers(membership);
    if (JSON.stringify(peers) === JSON.stringify(this.#dialed)) return;
    const before = [...this.#places.peers(committedMembership), ...this.#leaving, ...this.#dialed];
    const leaving = new Map(before.map((peer) => [peer.id, peer]));
    for (const { id } of peers) leaving.delete(id);
    this.#leaving = [...leaving.values()];
    this.#dialed = peers;
    this.transport?.setPeers([...peers, ...this.#leaving]);
    this.#cancelLinger();
    if (this.#leaving.length > 0) {
      this.#cancelLinger = this.#options.scheduler.after(LINGER_US, () => this.#endLinger());
    }
  }

  #endLinger(): void {
    const { membership, committedMembership } = this.local.raftStatus;
    // A repair may need a member whose removal is not committed.
    if (membership !== committedMembership) {
      this.#cancelLinger = this.#options.scheduler.after(LINGER_US, () => this.#endLinger());
      return;
    }
    this.#leaving = [];
    this.transport?.setPeers(this.#dialed);
  }
}
