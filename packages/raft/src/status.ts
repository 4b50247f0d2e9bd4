// Builds a node's RaftStatus.

import type { Core } from './core.ts';
import { hasCommittedInTerm, isCurrent } from './leader.ts';
import type { PeerStatus, RaftStatus } from './ready.ts';
import { isPeerRefused } from './replicate.ts';

/** Returns a copy of the node's current status. */
export function statusOf(core: Core): RaftStatus {
  const { log, memberships, leadership } = core;
  return {
    id: core.id,
    role: core.role,
    term: core.term,
    votedFor: core.votedFor,
    leaderId: core.leaderId,
    commitIndex: log.commitIndex,
    appliedIndex: log.appliedIndex,
    firstIndex: log.firstIndex,
    lastIndex: log.lastIndex,
    persistedIndex: log.persistedIndex,
    durableCommitIndex: log.durableCommitIndex,
    hasCommittedInTerm: hasCommittedInTerm(core),
    uncommittedBytes: leadership?.uncommittedBytes ?? 0,
    transferTarget: leadership?.transfer?.target ?? 0,
    isIdentityRefused: core.isIdentityRefused,
    floorIndex: core.isBelowFloor ? core.floor.index : 0,
    membership: memberships.latest,
    committedMembership: memberships.committed,
    membershipIndex: memberships.latestIndex,
    peers: peersOf(core),
  };
}

function peersOf(core: Core): PeerStatus[] {
  const { leadership } = core;
  if (leadership === undefined) return [];
  const peers: PeerStatus[] = [];
  for (const peer of leadership.peers.values()) {
    peers.push({
      id: peer.id,
      state: peer.state,
      matchIndex: peer.matchIndex,
      nextIndex: peer.nextIndex,
      inflightBytes: peer.inflightBytes,
      ticksSinceHeard: leadership.tick - peer.heardAtTick,
      isIdentityRefused: isPeerRefused(core, peer),
      hasLostEntries: peer.lost !== undefined,
      isCurrent: isCurrent(core, peer),
    });
  }
  // A leader asks several times for each entry, and sorting even two peers costs more than all the rest.
  const isSorted = peers.every(({ id }, i) => i === 0 || peers[i - 1]!.id < id);
  return isSorted ? peers : peers.sort((a, b) => a.id - b.id);
}
