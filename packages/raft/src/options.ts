// The options and limits of a RaftNode.

import type { Rng } from '@queen-ts/base';
import type { Membership } from './membership.ts';
import type { NodeId } from './node-id.ts';
import type { HardState, LogReader } from './ports.ts';

export interface RaftLimits {
  /** Soft limit on the entries of one append, and of one batch of committed entries; bytes, >= 1. */
  readonly maxAppendBytes: number;
  /** Limit on unacknowledged append bytes to one peer; one append is always allowed. */
  readonly maxInflightBytes: number;
  /** Limit on proposed but uncommitted bytes; one proposal is always allowed. */
  readonly maxUncommittedBytes: number;
  /**
   * Soft limit on the entries of a follower's persist. Below `maxInflightBytes`, it lets the leader send more while the
   * follower writes the rest. Default: no limit.
   */
  readonly maxPersistBytes?: number;
}

export interface RaftNodeOptions {
  readonly id: NodeId;
  /**
   * The incarnation of this node's disk: a random integer in [1, 2^48), drawn and made durable with
   * the hard state when the data folder is created, and never again.
   */
  readonly incarnation: number;
  /**
   * The initial voters and learners, used until the log or `membership` supplies a membership. They
   * must be the same on all founding nodes. A node that joins an existing group lists the group's
   * members and leaves itself out.
   */
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
  /** Entries below `firstIndex` are covered by the state at `appliedIndex`. */
  readonly log: LogReader;
  readonly hardState: HardState;
  /** The index the state machine starts from; entries after it are handed out again. */
  readonly appliedIndex: number;
  /**
   * The membership in force at `appliedIndex`, as the state machine kept it. May be absent as long as
   * the log is complete from index 1 on.
   */
  readonly membership?: Membership;
  /**
   * Makes the node a mirror while its log ends below this term. Such entries are another group's, and all committed:
   * the memberships among them do not count, and the node campaigns only after `found`. Infinity until it stops copying.
   */
  readonly ownTerm?: number | undefined;
  readonly rng: Rng;
  /** Ticks without a leader before an election, drawn from [electionTicks, 2 * electionTicks). */
  readonly electionTicks: number;
  /** Ticks between heartbeats; less than `electionTicks`. */
  readonly heartbeatTicks: number;
  /**
   * Ticks of one persist that do not count as a stall of the leader's disk, as long as the other
   * voters have not committed its entries either. Default: 0.
   */
  readonly sharedStallTicks?: number;
  /**
   * For how many ticks a started node waits for the positions of the other voters before it votes. It does not wait
   * once it has caught up with a leader. With 0, the default, it does not ask.
   */
  readonly inquiryTicks?: number;
  readonly limits: RaftLimits;
}
