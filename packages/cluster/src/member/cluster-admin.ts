// Cluster administration on any member: status views, membership changes and leadership transfer.
// Operations that need the leader are forwarded to it.

import type { Clock } from '@queen-ts/base';
import { BrokerError } from '@queen-ts/protocol';
import type { KvOp, Outcome } from '@queen-ts/protocol';
import type {
  MemberRole,
  MembershipChange,
  MembershipResult,
  NodeId,
  TransferResult,
} from '@queen-ts/raft';
import type { NodeBroker } from '../broker/node-interface.ts';
import { notLeading } from '../broker/refusals.ts';
import { clusterIdOf } from '../checkpoint/load-state.ts';
import { successorOf } from '../replication/successor.ts';
import { CALL, callPeer, RESPONSE_MARGIN_US } from '../transport/calls/peer-calls.ts';
import type {
  CallTransport,
  MembersCall,
  PeerCall,
  SubmitCall,
  TransferCall,
  ViewCall,
} from '../transport/calls/peer-calls.ts';
import type { Transport } from '../transport/transport.ts';
import { PeerRequestError } from '../transport/transport.ts';
import { nodeViewOf } from './membership-view.ts';
import type { NodeView, ProcessFacts } from './membership-view.ts';
import type { Places } from './places.ts';
import { quorumHealthOf } from './quorum-health.ts';
import type { MemberReport, QuorumHealth } from './quorum-health.ts';

/** Dependencies of a {@link ClusterAdmin}. */
export interface ClusterAdminParts {
  readonly local: NodeBroker;
  /** Undefined for a standalone node. */
  readonly transport: (CallTransport & Pick<Transport, 'peers' | 'reach'>) | undefined;
  readonly places: Places;
  readonly clock: Clock;
  /** The Raft tick interval, in milliseconds. */
  readonly tickMs: number;
  readonly facts: ProcessFacts;
}

/** Reported ages are capped at this value. */
const AGE_MS_MAX = 86_400_000;

/** How long the leader waits for a response from a node that it is to add, in microseconds. */
const REACH_US = 2_000_000;

/** The result of a membership change, or a refusal because the new node is unreachable. */
export type ChangeResult =
  | MembershipResult
  | {
      readonly ok: false;
      readonly refusal: 'unreachable';
      /** The address that the leader tried. */
      readonly address: string;
      /** The cause, in one line. */
      readonly problem: string;
    };

/** Membership changes and cluster status on any member, forwarded to the leader if needed. */
export class ClusterAdmin {
  readonly #parts: ClusterAdminParts;
  readonly #startedUs: number;

  constructor(parts: ClusterAdminParts) {
    this.#parts = parts;
    this.#startedUs = parts.clock.monotonicUs();
  }

  /** This node's view of the cluster. */
  view(): NodeView {
    const { local, transport, places, tickMs, clock, facts } = this.#parts;
    const ageUs = local.quorumAgeUs();
    return nodeViewOf(local.raftStatus, {
      facts,
      places,
      links: transport?.peers() ?? [],
      isMirror: local.isMirror === true,
      tickMs,
      catchUps: local.status().log.snapshotProgress,
      appliedIndex: local.replica.appliedIndex,
      clusterId: clusterIdOf(local.replica.engine),
      clusterVersion: local.replica.settings.clusterVersion,
      supportedBy: (id) => local.versions.supportedBy(id),
      knownCommitIndex: local.knownCommitIndex,
      isLeaderReachable: this.#isLeaderReachable(),
      quorumAgeMs: ageUs === undefined ? null : Math.min(Math.floor(ageUs / 1000), AGE_MS_MAX),
      uptimeSeconds: Math.floor((clock.monotonicUs() - this.#startedUs) / 1e6),
    });
  }

  /** A member's view of the cluster. Rejects with PeerRequestError when it is unreachable. */
  async viewOf(id: NodeId, deadlineUs: number): Promise<NodeView> {
    if (id === this.#parts.local.raftStatus.id) return this.view();
    const view = await this.#ask(id, { kind: CALL.NODE_VIEW, body: {}, deadlineUs });
    return view as NodeView;
  }

  /**
   * Has every voter call all others, and judges the quorum by their reports. A member that this node cannot reach
   * is still seen through the others.
   * @param timeoutUs how long a member may take to respond to one call.
   */
  async health(timeoutUs: number): Promise<QuorumHealth> {
    const own = this.view();
    const others = own.members.filter(({ nodeId }) => nodeId !== own.nodeId);
    const reports = await Promise.all([
      this.#report(timeoutUs),
      ...others.map(({ nodeId, role }) => this.#reportOf(nodeId as NodeId, role, timeoutUs)),
    ]);
    return quorumHealthOf(
      own,
      reports.filter((report) => report !== undefined),
    );
  }

  /** The response to a peer's {@link ViewCall}. */
  async respond({ reachUs }: ViewCall): Promise<NodeView & Pick<MemberReport, 'reached'>> {
    if (reachUs === undefined) return this.view();
    const { view, reached } = await this.#report(reachUs);
    return { ...view, reached };
  }

  /** The leader's view of the cluster. Rejects with `no_leader` when it is unreachable. */
  async leaderView(deadlineUs: number): Promise<NodeView> {
    const { leaderId } = this.#parts.local;
    if (leaderId === this.#parts.local.raftStatus.id) return this.view();
    return this.#askLeader({ kind: CALL.NODE_VIEW, body: {}, deadlineUs });
  }

  /** Reads KV rows of the default tenant on another node, which must lead. A node that is no member can do this too. */
  readKvAt(leaderId: NodeId, ops: readonly KvOp[], deadlineUs: number): Promise<Outcome> {
    const body: SubmitCall = { command: { kind: 'kvRead', ops }, requestId: undefined };
    return this.#askLeader({ kind: CALL.SUBMIT, body, deadlineUs }, leaderId);
  }

  /** Makes one membership change through the leader, which a node that is no member must name; see {@link changeHere}. */
  change(change: MembershipChange, deadlineUs: number, leaderId?: NodeId): Promise<ChangeResult> {
    if (this.#parts.local.isLeader) return this.changeHere(change, deadlineUs);
    const body: MembersCall = { change };
    return this.#askLeader({ kind: CALL.CHANGE_MEMBERS, body, deadlineUs }, leaderId);
  }

  /**
   * Makes a membership change on the leader; see `NodeBroker.commitMembers`. A node is added only
   * if it responds, because a wrong address would create a member that is never reachable.
   */
  async changeHere(change: MembershipChange, deadlineUs: number): Promise<ChangeResult> {
    const { local, transport, places, clock } = this.#parts;
    if (change.kind === 'addLearner' && local.isLeader && transport !== undefined) {
      const address = places.known(change.id, change.address).raft;
      const untilUs = Math.min(deadlineUs, clock.monotonicUs() + REACH_US);
      const problem = await transport.reach({ id: change.id, address }, untilUs);
      if (problem !== undefined) return { ok: false, refusal: 'unreachable', address, problem };
    }
    return local.commitMembers(change, deadlineUs);
  }

  /**
   * Transfers leadership to `to`, or with 0 to the most up-to-date voter. Resolves when the old
   * leader has stepped down.
   */
  async transfer(to: NodeId | 0, deadlineUs: number): Promise<TransferResult> {
    const { local } = this.#parts;
    if (!local.isLeader) {
      const body: TransferCall = { to };
      return this.#askLeader({ kind: CALL.TRANSFER, body, deadlineUs });
    }
    const target = to === 0 ? this.successor() : to;
    if (target === 0) return { ok: false, refusal: 'notVoter' };
    return local.transferLeadership(target, deadlineUs);
  }

  /** The live voter whose log is closest to this leader's; 0 if there is none. */
  successor(): NodeId | 0 {
    return successorOf(this.#parts.local.raftStatus);
  }

  /**
   * Requires both connections: Raft acks use one and requests the other. Hearing from the leader
   * proves neither.
   */
  #isLeaderReachable(): boolean {
    const { local, transport } = this.#parts;
    const { leaderId } = local;
    if (leaderId === local.raftStatus.id) return true;
    const leader = transport?.peers().find(({ id }) => id === leaderId);
    return leader?.control.state === 'open' && leader.bulk.state === 'open';
  }

  async #report(timeoutUs: number): Promise<MemberReport> {
    const { nodeId: self, members } = this.view();
    const others = members.filter(({ nodeId, role }) => nodeId !== self && role === 'voter');
    const views = await Promise.all(
      others.map(({ nodeId }) => this.#tryView(nodeId as NodeId, {}, timeoutUs)),
    );
    return { view: this.view(), reached: views.filter((view) => view !== undefined) };
  }

  /** The first call keeps a silent member from costing the longer timeout of the second. */
  async #reportOf(
    id: NodeId,
    role: MemberRole,
    timeoutUs: number,
  ): Promise<MemberReport | undefined> {
    const first = await this.#tryView(id, {}, timeoutUs);
    if (first === undefined) return undefined;
    if (role === 'learner') return { view: first };
    const view = (await this.#tryView(id, { reachUs: timeoutUs }, 2 * timeoutUs)) ?? first;
    return { view, reached: view.reached };
  }

  async #tryView(
    id: NodeId,
    body: ViewCall,
    timeoutUs: number,
  ): Promise<(NodeView & Pick<MemberReport, 'reached'>) | undefined> {
    const deadlineUs = this.#parts.clock.monotonicUs() + timeoutUs;
    try {
      return (await this.#ask(id, { kind: CALL.NODE_VIEW, body, deadlineUs })) as NodeView;
    } catch (error) {
      if (error instanceof PeerRequestError) return undefined;
      throw error;
    }
  }

  async #askLeader<T>(
    call: PeerCall & { readonly deadlineUs: number },
    leaderId = this.#parts.local.leaderId,
  ): Promise<T> {
    if (leaderId === 0) throw notLeading();
    try {
      return (await this.#ask(leaderId, call)) as T;
    } catch (error) {
      if (!(error instanceof PeerRequestError)) throw error;
      const isInDoubt = error.outcome === 'unknown' && call.kind !== CALL.NODE_VIEW;
      const code = isInDoubt ? 'outcome_unknown' : 'no_leader';
      const message = `the leader, node ${leaderId}, did not respond (${error.reason})`;
      throw new BrokerError(code, message, { cause: error });
    }
  }

  async #ask(to: NodeId, call: PeerCall & { readonly deadlineUs: number }): Promise<unknown> {
    const { transport } = this.#parts;
    if (transport === undefined) throw new PeerRequestError(to, 'unreachable', 'notApplied');
    const deadlineUs = call.deadlineUs + RESPONSE_MARGIN_US;
    return (await callPeer(transport, to, { ...call, deadlineUs })).value;
  }
}
