// The state that a node has only as a candidate or as a leader.

import type { NodeId } from './node-id.ts';
import type { Progress } from './progress.ts';
import type { ReadRounds } from './read-index.ts';

/** Why a node gave up its leader or its leadership, or campaigns without having had either. */
export type ElectionCause =
  | 'start'
  | 'leader_silent'
  | 'connection_closed'
  | 'transfer'
  | 'quorum_lost'
  | 'cannot_commit'
  | 'disk_stalled'
  | 'no_winner';

/** One round of asking for votes or pre-votes. */
export interface Election {
  readonly votes: Map<NodeId, boolean>;
  /** The incarnation reported by each voter that granted its vote. */
  readonly incarnations: Map<NodeId, number>;
}

/** State that exists only while the node is leader. */
export interface Leadership {
  /** Index of the entry that opened the term; once it is committed, so is everything before it. */
  readonly termStartIndex: number;
  /** Every member but this node. */
  readonly peers: Map<NodeId, Progress>;
  readonly reads: ReadRounds;
  /** Ticks since this node became leader. */
  tick: number;
  heartbeatElapsed: number;
  /** Size of this term's entries that are not committed, in bytes. */
  uncommittedBytes: number;
  transfer: { readonly target: NodeId; readonly startedAtTick: number } | undefined;
  /** The commit index at the last heartbeat. A learner must reach it to be promoted. */
  commitIndexAtHeartbeat: number;
  /** The commit index at the last two multiples of the election timeout. A current peer has reached the older one. */
  recentCommitIndexes: readonly [older: number, newer: number];
}
