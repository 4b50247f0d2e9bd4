// A node's view of the cluster: its own status and, while it leads, the progress of the others.
// Views hold only plain values, because they are sent to peers and become HTTP responses. The
// last release sends none of the optional flags.

import type { MemberRole, NodeId, RaftStatus } from '@queen-ts/raft';
import type { PeerState } from '../transport/transport.ts';
import type { Places } from './places.ts';
import type { SnapshotProgress } from '../log-upkeep/snapshot-sender.ts';

/** One member as the leader sees it. */
export interface MemberView {
  readonly nodeId: number;
  readonly role: MemberRole;
  readonly raft: string;
  readonly http: string;
  /** The highest index known to be on the member's disk; null if this node cannot know. */
  readonly matchIndex: number | null;
  /** Milliseconds since the member was last heard from; null if this node cannot know. */
  readonly heardAgeMs: number | null;
  /** The member's disk is not the one that was admitted: demote it, let it catch up, promote it. */
  readonly isIdentityRefused: boolean;
  /** The member is getting a snapshot because it is too far behind for the log. */
  readonly isReceivingSnapshot: boolean;
  /** See `PeerStatus`; both are absent unless this node leads the member. */
  readonly isCurrent?: boolean | undefined;
  readonly hasLostEntries?: boolean | undefined;
  /** Both connections to the member are open, and so are both of its connections to this node. */
  readonly isConnected?: boolean;
  readonly catchUp?: SnapshotProgress | undefined;
  /** The highest cluster version that the member supports; null while it is not connected. */
  readonly supportedVersion: number | null;
}

/** Describes a process, for display. */
export interface ProcessFacts {
  readonly hostname: string;
  readonly version: string;
}

/** One node's view of itself and the cluster. */
export interface NodeView extends ProcessFacts {
  readonly nodeId: number;
  readonly uptimeSeconds: number;
  /** The cluster id as text; '' while it is unknown. */
  readonly clusterId: string;
  readonly clusterVersion: number;
  /** Milliseconds since a quorum last confirmed the leader; null while there is no leader. */
  readonly quorumAgeMs: number | null;
  readonly role: RaftStatus['role'];
  readonly leaderId: number;
  readonly term: number;
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly commitIndex: number;
  /** The highest index that this node knows to be committed; its own log may be shorter. */
  readonly knownCommitIndex: number;
  /** Whether this node can send requests and responses to the leader; false without a leader. */
  readonly isLeaderReachable: boolean;
  readonly appliedIndex: number;
  readonly durableIndex: number;
  readonly membershipIndex: number;
  readonly isIdentityRefused: boolean;
  /** See `RaftStatus`. */
  readonly floorIndex?: number;
  readonly isMirror?: boolean;
  readonly transferTarget: number;
  readonly members: readonly MemberView[];
}

/** Builds the view of this node. `tickMs` is the Raft tick interval. */
export function nodeViewOf(
  status: RaftStatus,
  options: Pick<
    NodeView,
    | 'appliedIndex'
    | 'clusterId'
    | 'clusterVersion'
    | 'isLeaderReachable'
    | 'isMirror'
    | 'knownCommitIndex'
    | 'quorumAgeMs'
    | 'uptimeSeconds'
  > & {
    readonly facts: ProcessFacts;
    readonly places: Places;
    readonly links: readonly PeerState[];
    readonly tickMs: number;
    readonly catchUps?: Readonly<Record<number, SnapshotProgress | undefined>> | undefined;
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
    floorIndex: status.floorIndex,
    isMirror: options.isMirror === true,
    transferTarget: status.transferTarget,
    members: membership.members.map((member) => {
      const { raft, http } = options.places.of(membership, member.id);
      const peer = status.peers.find((other) => other.id === member.id);
      const catchUp = options.catchUps?.[member.id];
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
        ...(peer && { isCurrent: peer.isCurrent, hasLostEntries: peer.hasLostEntries }),
        isConnected: isSelf || options.links.some((it) => it.id === member.id && isConnected(it)),
        ...(catchUp && { catchUp }),
        supportedVersion: options.supportedBy(member.id) ?? null,
      };
    }),
  };
}

/** Whether a leader has a majority that it can send entries to, and that has the log. */
export function canCommit({ nodeId, members }: NodeView): boolean {
  const voters = members.filter(({ role }) => role === 'voter');
  const able = voters.filter(
    (it) => it.nodeId === nodeId || (it.isCurrent !== false && it.isConnected !== false),
  );
  return able.length > voters.length / 2;
}

function isConnected({ control, bulk, inbound }: PeerState): boolean {
  return control.state === 'open' && bulk.state === 'open' && inbound.length === 2;
}
