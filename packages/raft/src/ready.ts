// The batch that the core hands its driver, and the rules for handling it.

import type { Membership } from './membership.ts';
import type { Message, SnapshotMeta } from './messages.ts';
import type { NodeId } from './node-id.ts';
import type { Entry, HardState } from './ports.ts';

export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader';

/** Volatile state; emitted when any of it changes. */
export interface SoftState {
  readonly role: Role;
  /** 0 while unknown. */
  readonly leaderId: NodeId | 0;
  /**
   * The current term. A node that lost and regained leadership between two batches shows the same
   * role with a new term. Proposals and reads of the old term must then be matched by (term, index)
   * or abandoned (I14).
   */
  readonly term: number;
  /** Another member told this node that its disk is not the one that was admitted. Its votes do not count. */
  readonly isIdentityRefused: boolean;
}

/** The result of `readIndex`: the read may be served once `appliedIndex >= index`. */
export interface ReadState {
  readonly contextId: number;
  readonly index: number;
}

/** Names one persist for `RaftNode.persisted`. */
export interface PersistToken {
  /** Term and index of the last entry that is durable when this persist is done; 0 if none. */
  readonly term: number;
  readonly index: number;
}

/**
 * One batch of work. The driver's order:
 *
 * 1. Send `messages`, stream `snapshotsToSend`, handle `readStates`. Nothing in them depends on
 *    this batch's disk work, so they go out before or while it runs: the leader's own sync runs in
 *    parallel with replication.
 * 2. If `persistUpTo` is set, start the persist: save `hardState`, then install `snapshot`, then
 *    append `entries`, all synced. Keep that order: a term must be durable before its entries.
 * 3. Apply `committed`, in order, completely. They are already durable here, so this need not wait
 *    for step 2. Then call `advance()`.
 * 4. When the persist is durable: call `persisted(persistUpTo)`, send `messagesAfterPersist`.
 *
 * Between 2 and 4 the driver may call anything else, `ready` included: while one persist is in
 * flight the core gives out no second one. A persist that fails ends the process (I11).
 */
export interface Ready {
  /**
   * Set when the term, the vote or the floor has changed. A new `commitIndex` is included, but never sets it
   * alone.
   */
  readonly hardState?: HardState;
  /**
   * A snapshot that replaces all state. The log is then empty and starts at `snapshot.index + 1`.
   */
  readonly snapshot?: SnapshotMeta;
  /**
   * Entries to append, often none. If the first index is already in the store, the append
   * truncates.
   */
  readonly entries: readonly Entry[];
  /** True if there is anything to persist; all of it needs an fsync before step 4. */
  readonly mustSync: boolean;
  /** The token to pass to `persisted` once the writes are durable. Set only if `mustSync`. */
  readonly persistUpTo?: PersistToken;
  /** Messages that may be sent at once. */
  readonly messages: readonly Message[];
  /** Votes, acks and messages whose term is not durable yet. Send them only after the persist. */
  readonly messagesAfterPersist: readonly Message[];
  /**
   * Entries that are committed and durable here, in index order. Each is returned once, and a batch
   * is bounded by `maxAppendBytes`.
   */
  readonly committed: readonly Entry[];
  readonly readStates: readonly ReadState[];
  /** Peers that need a snapshot of at least `minIndex`; report each with `reportSnapshot`. */
  readonly snapshotsToSend: readonly SnapshotRequest[];
  readonly softState?: SoftState;
  /** Peers that were just found out, for the operator's information. */
  readonly restoredPeers: readonly RestoredPeer[];
}

/** A peer that lacks entries which it had acknowledged. */
export interface RestoredPeer {
  readonly id: NodeId;
  readonly acknowledgedIndex: number;
  /** Its log matches the leader's at most up to here. */
  readonly foundIndex: number;
}

/** The peer lacks entries that this node's log no longer retains. */
export interface SnapshotRequest {
  readonly to: NodeId;
  /** The snapshot must cover at least this index for the log to continue it. */
  readonly minIndex: number;
  /** The term to put into the SnapshotMessage. */
  readonly term: number;
}

/** What the leader knows about a peer. */
export interface PeerStatus {
  readonly id: NodeId;
  readonly state: 'probe' | 'replicate' | 'snapshot';
  readonly matchIndex: number;
  readonly nextIndex: number;
  readonly inflightBytes: number;
  /** Ticks since the peer's last reply in this term, starting at 0. */
  readonly ticksSinceHeard: number;
  /** Whether the peer reports an incarnation that was not admitted. */
  readonly isIdentityRefused: boolean;
  /** The peer lacks entries that it had acknowledged, and has not caught up again. */
  readonly hasLostEntries: boolean;
  /** The peer responds, stores what it is sent, and has what was committed one or two election timeouts ago. */
  readonly isCurrent: boolean;
}

/** A consistent view of the node's state, for responses, metrics and tests. */
export interface RaftStatus {
  readonly id: NodeId;
  readonly role: Role;
  readonly term: number;
  readonly votedFor: NodeId | 0;
  readonly leaderId: NodeId | 0;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly firstIndex: number;
  readonly lastIndex: number;
  /** Highest index known durable on this node. */
  readonly persistedIndex: number;
  /**
   * The highest index that is both committed and durable here; it may be saved as the commit index.
   */
  readonly durableCommitIndex: number;
  /** Leader only: an entry of its own term is committed, so it may plan, read and change members. */
  readonly hasCommittedInTerm: boolean;
  /** Leader only: bytes proposed in this term and not yet committed. */
  readonly uncommittedBytes: number;
  /** Target of a running leadership transfer; 0 if none. */
  readonly transferTarget: NodeId | 0;
  readonly isIdentityRefused: boolean;
  /** The index of the floor while the log ends before it, so that the node does not campaign; otherwise 0. */
  readonly floorIndex: number;
  readonly membership: Membership;
  /** It differs from `membership` while a change is not committed. */
  readonly committedMembership: Membership;
  /** Index of the entry that set `membership`. If that is unknown, the snapshot's index or 0. */
  readonly membershipIndex: number;
  /** On a leader, the other members by ascending id; otherwise empty. */
  readonly peers: readonly PeerStatus[];
}
