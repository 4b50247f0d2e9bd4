// Reports the cluster as this node sees it. These requests are never forwarded, so an isolated node can report its
// isolation.

import type { MemberView, NodeId, NodeView } from '@queen-ts/cluster';
import type { z } from 'zod';
import { deadlineIn } from '../../edge.ts';
import type { Edge } from '../../edge.ts';
import { stateOf } from '../../metrics/raft-view.ts';
import type { Shown } from '../contract/index.ts';
import type { Node, RaftLivenessAnswer, RaftMembersAnswer, RaftStatusAnswer } from './schemas.ts';

/** The timeout for fetching another member's view. */
const VIEW_MS_MAX = 2000;

/** Shows this node's Raft state. */
export function status({ admin }: Edge): Shown<typeof RaftStatusAnswer> {
  const view = admin.view();
  const votersCount = view.members.filter(({ role }) => role === 'voter').length;
  return {
    ...showNode(view, view),
    replication: showReplication(view),
    engine: 'raft',
    clusterId: view.clusterId,
    clusterVersion: view.clusterVersion,
    self: view.nodeId,
    voters: votersCount,
    singleNode: view.members.length === 1,
  };
}

/** Collects the Raft state of every member. */
export async function raftMembers(edge: Edge): Promise<Shown<typeof RaftMembersAnswer>> {
  const { admin } = edge;
  const view = admin.view();
  const deadlineUs = deadlineIn(edge, VIEW_MS_MAX);
  const asked = await Promise.all(
    view.members.map(async (member) => {
      try {
        return await admin.viewOf(member.nodeId as NodeId, deadlineUs);
      } catch (error) {
        return error instanceof Error ? error : new Error(String(error));
      }
    }),
  );
  // Only the leader knows how far the others are.
  const leader = asked.find((other) => !(other instanceof Error) && other.role === 'leader');
  const seen = leader === undefined || leader instanceof Error ? view : leader;
  return {
    engine: 'raft',
    clusterId: view.clusterId,
    clusterVersion: view.clusterVersion,
    leaderId: view.leaderId,
    term: view.term,
    self: view.nodeId,
    voters: view.members.filter(({ role }) => role === 'voter').length,
    members: view.members.map((member, i) => {
      const other = asked[i]!;
      const node = other instanceof Error ? showUnreachable(member, other) : showNode(other, view);
      return { ...node, ...showProgress(seen, member.nodeId) };
    }),
  };
}

/** Shows when each member was last heard from. */
export function liveness({ admin }: Edge): Shown<typeof RaftLivenessAnswer> {
  const view = admin.view();
  return {
    engine: 'raft',
    nodeId: view.nodeId,
    leaderId: view.leaderId,
    term: view.term,
    viewAgeMs: view.quorumAgeMs,
    viewLeaderId: view.leaderId,
    members: view.members.map((member) => ({
      nodeId: member.nodeId,
      role: member.role,
      state:
        member.nodeId === view.leaderId
          ? 'leader'
          : member.role === 'learner'
            ? 'learner'
            : 'follower',
      http: member.http,
      raft: member.raft,
      lastAckMs: member.heardAgeMs,
      matchIndex: member.matchIndex,
      local: member.nodeId === view.nodeId,
    })),
  };
}

/** Renders a node's own view. `here` is the view of the responding node. */
function showNode(view: NodeView, here: NodeView): z.infer<typeof Node> {
  const own = view.members.find(({ nodeId }) => nodeId === view.nodeId);
  const place = own ?? here.members.find(({ nodeId }) => nodeId === view.nodeId);
  return {
    nodeId: view.nodeId,
    hostname: view.hostname,
    raftAddr: place?.raft ?? '',
    httpAddr: place?.http ?? '',
    role: own?.role ?? 'none',
    state: stateOf(view),
    local: view.nodeId === here.nodeId,
    reachable: true,
    leaderId: view.leaderId,
    term: view.term,
    firstLogIndex: view.firstIndex,
    lastLogIndex: view.lastIndex,
    committedIndex: view.commitIndex,
    appliedIndex: view.appliedIndex,
    durableIndex: view.durableIndex,
    quorumAgeMs: view.quorumAgeMs,
    identityRefused: view.isIdentityRefused,
    version: view.version,
    supportedVersion: place?.supportedVersion ?? null,
    uptimeSeconds: view.uptimeSeconds,
    error: null,
  };
}

function showUnreachable(member: MemberView, error: Error): z.infer<typeof Node> {
  return {
    nodeId: member.nodeId,
    role: member.role,
    state: 'unreachable',
    local: false,
    reachable: false,
    raftAddr: member.raft,
    httpAddr: member.http,
    hostname: null,
    supportedVersion: member.supportedVersion,
    error: error.message,
  };
}

function showProgress(
  seen: NodeView,
  nodeId: number,
): Record<'matchIndex' | 'heartbeatAgeMs' | 'lagEntries', number | null> {
  const member = seen.members.find((other) => other.nodeId === nodeId);
  const matchIndex = member?.matchIndex ?? null;
  return {
    matchIndex,
    heartbeatAgeMs: member?.heardAgeMs ?? null,
    lagEntries: matchIndex === null ? null : Math.max(0, seen.lastIndex - matchIndex),
  };
}

function showReplication(view: NodeView): z.infer<typeof RaftStatusAnswer>['replication'] {
  if (view.role !== 'leader') return null;
  return view.members
    .filter(({ nodeId }) => nodeId !== view.nodeId)
    .map(({ nodeId, matchIndex, heardAgeMs }) => ({
      nodeId,
      matchIndex: matchIndex ?? 0,
      heartbeatAgeMs: heardAgeMs ?? 0,
    }));
}
