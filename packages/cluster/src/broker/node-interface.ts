// The broker methods that only the node itself uses: for Raft messages, forwarded requests and
// cluster changes.

import type { Id128, Pacer } from '@queen-ts/base';
import type { ClusterIdentity } from '@queen-ts/engine';
import type {
  LogStore,
  MembershipChange,
  MembershipResult,
  Message,
  NodeId,
  RaftStatus,
  TransferResult,
} from '@queen-ts/raft';
import type { InternalError } from '../node/internal-errors.ts';
import type { VersionGate } from '../node/version-gate.ts';
import type { ReplicaView } from '../replication/replica.ts';
import type { Mirror } from '../standby/mirror.ts';
import type { Broker } from './broker.ts';

/** A broker that also receives the Raft messages of its peers. */
export interface NodeBroker extends Broker {
  /** Receives a Raft message from another member. */
  receive(message: Message): void;
  /**
   * Serves a peer's `SNAPSHOT_REQUEST_KIND` request, which is part of a snapshot for this node.
   * Rejects when the request is malformed or the node has failed.
   */
  receiveSnapshot(from: NodeId, bytes: Uint8Array): Promise<Uint8Array>;
  /** Reports that bulk messages to this peer were lost. */
  unreachable(to: NodeId): void;
  /** Reports that this peer's process may have ended. */
  disconnected(peer: NodeId): void;
  /** Lengthens Raft's timeouts for some seconds, because a request is about to block the members. */
  expectLongStep?(): void;
  /**
   * This node's copy of the state, read-only. Members compare its digest with each other's (I9).
   */
  readonly replica: ReplicaView;
  /**
   * Starts the timers, and resolves with the cluster's identity once there is a leader and the
   * identity is committed. After a restart the identity is already known when the log is opened.
   * Rejects with `shutting_down` when the node is stopped first.
   */
  start(): Promise<ClusterIdentity>;
  /** Lets `waitForAppends` resolve with false from now on, because the node is about to stop. */
  endReadWaits(): void;
  /** The same for the long polls that this node plans: they end with an empty result. */
  endPops(): void;
  /** Which cluster versions this node and its peers support. */
  readonly versions: Pick<VersionGate, 'range' | 'supportedBy' | 'refusal'>;
  /** The leader's id; 0 when this node knows of no leader. */
  readonly leaderId: NodeId | 0;
  /** Whether this node leads, and so plans requests locally. */
  readonly isLeader: boolean;
  /** Present if the node's state was a copy of another cluster's when it was opened. */
  readonly mirror?: Mirror | undefined;
  /** Whether the log has only entries of another cluster. The node then refuses writes, and reads are local. */
  readonly isMirror?: boolean;
  /** The cluster id for the transport; undefined while the node knows of no cluster. */
  readonly peerClusterId?: Id128 | undefined;
  /** Set once the node stopped for good. */
  readonly failure: Error | undefined;
  /** Stops the node for good after a failure outside it: a later `stop` writes no checkpoint. */
  fail(cause: unknown): void;
  /** Reports an unexpected exception that the node survives. */
  report(report: InternalError): void;
  readonly raftStatus: RaftStatus;
  /** This node's log, for reading only. */
  readonly log: LogStore;
  /** Saves the commit index. If that fails, the node fails and the promise rejects. */
  saveCommitIndex(): Promise<void>;
  /** Requests a checkpoint that covers the applied `index`, unless one exists. */
  requestCheckpoint(index: number): void;
  readonly pacer?: Pacer;
  /** Keeps the entries after `index` for a while, on this node only and until it stops. */
  holdForBackup(index: number): void;
  /** Microseconds since a quorum last confirmed the leader; undefined while there is no leader. */
  quorumAgeUs(): number | undefined;
  /** The highest index that this node knows to be committed; its own log may be shorter. */
  readonly knownCommitIndex: number;
  /** See `BrokerStatus.isDiskStalled`. */
  readonly isDiskStalled: boolean;
  /** Fails the unplanned requests, including parked pops, with `no_leader`. They had no effect. */
  handBack(): void;
  /**
   * Leader only: returns an index that includes every write acknowledged before the call
   * (ReadIndex). Rejects with `no_leader`, `retry` or `timeout`.
   */
  confirmedIndex(deadlineUs: number): Promise<number>;
  /** Resolves with true once `index` is applied, or with false at `deadlineUs` (monotonic) or when the disk stalls. */
  applied(index: number, deadlineUs: number): Promise<boolean>;
  /**
   * Leader only: proposes a membership change. The change takes effect as soon as it is appended,
   * and is final once it is committed.
   */
  changeMembers(change: MembershipChange): MembershipResult;
  /**
   * Leader only: makes one membership change, and resolves when it is committed or was refused
   * without effect. The refusal is `notLeader` if another leader overwrote the entry. This node
   * need not still lead, since it may have removed itself. Rejects with `outcome_unknown` if the
   * deadline passes or the node stops first.
   */
  commitMembers(change: MembershipChange, deadlineUs: number): Promise<MembershipResult>;
  /**
   * Leader only: transfers leadership to a voter. Resolves when this node has stepped down, or with
   * a refusal. Rejects with `outcome_unknown` if it still leads at the deadline or the transfer was
   * abandoned.
   */
  transferLeadership(to: NodeId, deadlineUs: number): Promise<TransferResult>;
}
