// The messages between members, and which of a peer's two connections each one travels on. The core
// never encodes them: the transport owns the wire format and checks it.

import type { Membership } from './membership.ts';
import type { NodeId } from './node-id.ts';
import type { Entry } from './ports.ts';
import type { Position } from './position.ts';

/** What every message carries. */
export interface MessageHeader {
  readonly from: NodeId;
  readonly to: NodeId;
  /**
   * The sender's term. A pre-vote request and a pre-vote grant are exceptions: they carry the term
   * of the election that *would* follow, which no node has entered yet.
   */
  readonly term: number;
  /** The incarnation of the sender's disk, >= 1; see {@link Membership}. */
  readonly incarnation: number;
}

/** Asks for a vote, or (`preVote`) whether one would be given (dissertation 3.4, 9.6). */
export interface VoteRequest extends MessageHeader {
  readonly kind: 'voteRequest';
  readonly preVote: boolean;
  /**
   * Whether the leader asked for this election. If so, a live leader is no reason to refuse (3.10).
   */
  readonly transfer: boolean;
  readonly lastIndex: number;
  readonly lastTerm: number;
}

export interface VoteReply extends MessageHeader {
  readonly kind: 'voteReply';
  readonly preVote: boolean;
  readonly granted: boolean;
}

/** Replicates entries. An empty append carries the commit index or probes the peer's log. */
export interface AppendMessage extends MessageHeader {
  readonly kind: 'append';
  /** Index and term of the entry before `entries[0]`; 0 and 0 at the start of the log. */
  readonly prevIndex: number;
  readonly prevTerm: number;
  /**
   * Consecutive entries from `prevIndex + 1`. The log shares their buffers, so never mutate them.
   */
  readonly entries: readonly Entry[];
  /** The leader's commit index, which may lie beyond the entries sent so far. */
  readonly commitIndex: number;
}

export interface AppendReply extends MessageHeader {
  readonly kind: 'appendReply';
  readonly rejected: boolean;
  /** On acceptance, the peer's log is durable up to here. On rejection, the refused `prevIndex`. */
  readonly index: number;
  /** On a rejection, the highest index at which the logs could still match; otherwise 0. */
  readonly hintIndex: number;
  /** Term of the peer's entry at `hintIndex`; 0 if there is none. */
  readonly hintTerm: number;
}

/**
 * Tells a peer that the leader is alive. It is never queued behind entries, so that a large append
 * cannot cause an election.
 */
export interface Heartbeat extends MessageHeader {
  readonly kind: 'heartbeat';
  /** The newest read-index round; 0 if there was none. */
  readonly readRound: number;
}

export interface HeartbeatReply extends MessageHeader {
  readonly kind: 'heartbeatReply';
  /** Echo of the heartbeat's round. */
  readonly readRound: number;
  /**
   * The sender's commit index. If it lags, the leader sends an append, since heartbeats cannot move
   * it.
   */
  readonly commitIndex: number;
}

/**
 * Announces that a complete, verified snapshot has arrived. The *sending* driver builds the message
 * when the core asks ({@link Ready.snapshotsToSend}), and streams it with the snapshot's bytes. The
 * receiving driver passes it to `step` only after the last byte is verified. `term` is the leader's
 * term when the transfer began. If the core accepts the snapshot, {@link Ready.snapshot} is the
 * same object as `snapshot`. If the core already has those entries, the bytes are dropped.
 */
export interface SnapshotMessage extends MessageHeader {
  readonly kind: 'snapshot';
  readonly snapshot: SnapshotMeta;
}

/** Tells the target of a leadership transfer to start an election at once (3.10). */
export interface TimeoutNow extends MessageHeader {
  readonly kind: 'timeoutNow';
}

/**
 * Tells the receiver that its disk is not the one admitted under its id, so its votes and acks are
 * not counted.
 */
export interface IdentityConflict extends MessageHeader {
  readonly kind: 'identityConflict';
  /** The incarnation that was refused. */
  readonly refusedIncarnation: number;
}

/**
 * Tells the receiver which entries a leader must have, in case its disk has lost them. A node that starts exchanges
 * this message with every voter, and a leader sends it to a member that lacks entries which it had acknowledged.
 */
export interface PositionMessage extends MessageHeader {
  readonly kind: 'position';
  /** An entry that is committed, or that the receiver has acknowledged. */
  readonly floor: Position;
  /** The sender's last entry. */
  readonly last: Position;
  readonly wantsReply: boolean;
}

export type Message =
  | VoteRequest
  | VoteReply
  | AppendMessage
  | AppendReply
  | Heartbeat
  | HeartbeatReply
  | SnapshotMessage
  | TimeoutNow
  | IdentityConflict
  | PositionMessage;

/** What identifies a snapshot: the last entry it covers, and who the members were there. */
export interface SnapshotMeta {
  /** The index of the last entry that the snapshot covers, >= 1. */
  readonly index: number;
  /** The term of that entry, >= 1. */
  readonly term: number;
  /** The membership in force at `index`. */
  readonly membership: Membership;
}

/**
 * The connection a message belongs on. Votes, heartbeats and every reply go on `control`, entries
 * and snapshots on `bulk`; order matters on neither and nothing on `bulk` may delay `control`.
 */
export function channelOf(message: Message): 'control' | 'bulk' {
  return message.kind === 'append' || message.kind === 'snapshot' ? 'bulk' : 'control';
}
