// What a node tells of the cluster: what it sees itself and, while it leads,
// how far the others are. Plain values: they travel between members and become answers.

import type { MemberRole, NodeId, RaftStatus } from '@queen-ts/raft';
import type { Places } from './places.ts';

/** One member as the leader sees it. */
export interface MemberView {
  readonly nodeId: number;
  readonly role: MemberRole;
  readonly raft: string;
  readonly http: string;
  /** Highest index known to be on its disk; null where this node cannot know. */
  readonly matchIndex: number | null;
  /** How long ago it was heard, in milliseconds; null where this node cannot know. */
  readonly heardAgeMs: number | null;
  /** Its disk is not the one that was admitted: demote it, let it catch up, promote it. */
  readonly isIdentityRefused: boolean;
  /** Gets a snapshot because the log does not reach back to where it is. */
  readonly isReceivingSnapshot: boolean;
  /** The highest cluster version that it reports; null while it is not connected. */
  readonly supportedVersion: number | null;
}

/** What a process says of itself, for people. */
export interface ProcessFacts {
  readonly hostname: string;
  readonly version: string;
}

/** What one node knows. */
export interface NodeView extends ProcessFacts {
  readonly nodeId: number;
  readonly uptimeSeconds: number;
  /** As text; '' while it is not known. */
  readonly clusterId: string;
  readonly clusterVersion: number;
  /**
   * How long ago a quorum is known to have stood behind the leader, in milliseconds; null while there
   * is no leader.
   */
  readonly quorumAgeMs: number | null;
  readonly role: RaftStatus['role'];
  readonly leaderId: number;
  readonly term: number;
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly commitIndex: number;
  /** The highest index that this node has heard to be committed, its own log may not reach there. */
  readonly knownCommitIndex: number;
  /** Whether requests and answers of this node can go to the leader; false while there is none. */
  readonly isLeaderReachable: boolean;
  readonly appliedIndex: number;
  readonly durableIndex: number;
  readonly membershipIndex: number;
  readonly isIdentityRefused: boolean;
  readonly transferTarget: number;
  readonly members: readonly MemberView[];
}

/** Builds the view of this node. `tickMs` is the period of the core's clock. */
export function nodeViewOf(
  status: RaftStatus,
  options: Pick<
    NodeView,
    | 'appliedIndex'
    | 'clusterId'
    | 'clusterVersion'
    | 'isLeaderReachable'
    | 'knownCommitIndex'
    | 'quorumAgeMs'
    | 'uptimeSeconds'
  > & {
    readonly facts: ProcessFacts;
    readonly places: Places;
    readonly tickMs: number;
    readonly supportedBy: (id: NodeId) => number | undefined;
  },
): NodeView {
  const { id, role, leaderId, term, membership } = status;
  return {
    ...options.facts,
    nodeId: id,
    uptimeSeconds: options.uptimeSeconds,
    clusterId: options.clusterId,
    clusterVersion: options.clusterVersion,
    quorumAgeMs: options.quorumAgeMs,
    role,
    leaderId,
    term,
    firstIndex: status.firstIndex,
    lastIndex: status.lastIndex,
    commitIndex: status.commitIndex,
    knownCommitIndex: options.knownCommitIndex,
    isLeaderReachable: options.isLeaderReachable,
    appliedIndex: options.appliedIndex,
    durableIndex: status.persistedIndex,
    membershipIndex: status.membershipIndex,
    isIdentityRefused: status.isIdentityRefused,
    transferTarget: status.transferTarget,
    members: membership.members.map((member) => {
      const { raft, http } = options.places.of(membership, member.id);
      const peer = status.peers.find((other) => other.id === member.id);
      const isSelf = member.id === id;
      const ownIndex = isSelf ? status.persistedIndex : null;
      const heardMs = peer === undefined ? null : peer.ticksSinceHeard * options.tickMs;
      return {
        nodeId: member.id,
        role: member.role,
        raft,
        http,
        matchIndex: peer?.matchIndex ?? ownIndex,
        heardAgeMs: isSelf ? 0 : heardMs,
        isIdentityRefused: isSelf ? status.isIdentityRefused : (peer?.isIdentityRefused ?? false),
        isReceivingSnapshot: peer?.state === 'snapshot',
        supportedVersion: options.supportedBy(member.id) ?? null,
      };
    }),
  };
}
