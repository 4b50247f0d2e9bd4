// The leader's side of replication: sends appends and handles the replies (dissertation 3.5, 10.2).
// Appends are built when a Ready is collected, so that entries proposed together are sent together.

import type { Core } from './core.ts';
import { sendPosition } from './floor.ts';
import { HistoryConflictError } from './history-conflict.ts';
import { isForeignDisk, refuseIdentity } from './identity.ts';
import {
  advanceCommit,
  hasCommittedInTerm,
  leadershipOf,
  newProgress,
  sendHeartbeat,
  sendTimeoutNow,
} from './leader.ts';
import { entrySizeBytes } from './log.ts';
import { memberOf, votersOf } from './membership.ts';
import type { AppendReply, HeartbeatReply } from './messages.ts';
import type { NodeId } from './node-id.ts';
import type { Progress } from './progress.ts';

/** Queues everything that can be sent now: appends to each peer, and a round for waiting reads. */
export function flushLeader(core: Core): void {
  flushReads(core);
  for (const peer of leadershipOf(core).peers.values()) flushPeer(core, peer);
}

export function stepLeaderAppendReply(core: Core, message: AppendReply): void {
  const peer = recordContact(core, message);
  if (peer === undefined) return;
  const { log } = core;
  if (message.rejected) return stepRejection(core, peer, message);
  if (message.index > log.lastIndex) {
    const evidence = `it has committed entry ${message.index}, but this leader's log ends at ${log.lastIndex}`;
    throw new HistoryConflictError(message.from, evidence);
  }
  const hasAdvanced = peer.accepted(message.index);
  const meets = hasAdvanced || message.index === peer.matchIndex;
  // After a snapshot, the log must still hold the entry that follows the peer's last one.
  const mayFollow = peer.state === 'probe' || peer.matchIndex + 1 >= log.firstIndex;
  if (meets && mayFollow && peer.state !== 'replicate') peer.becomeReplicate();
  if (!hasAdvanced) return;
  if (leadershipOf(core).transfer?.target === peer.id) sendTimeoutNow(core);
  advanceCommit(core);
}

/** A reordered rejection can look like a loss of entries. That is safe, and costs another probe. */
function stepRejection(core: Core, peer: Progress, message: AppendReply): void {
  const { log } = core;
  const retryIndex = log.lastIndexUpToTerm(message.hintIndex, message.hintTerm);
  if (peer.deniesMatch(message.index, retryIndex)) {
    const { id, matchIndex } = peer;
    core.outbox.addRestoredPeer({ id, acknowledgedIndex: matchIndex, foundIndex: retryIndex });
    const index = Math.max(log.commitIndex, matchIndex, peer.lost?.index ?? 0);
    peer.forgetMatch(log.positionAt(index));
    sendPosition(core, id, { wantsReply: false });
  }
  peer.rejected(message.index, retryIndex);
}

export function stepLeaderHeartbeatReply(core: Core, message: HeartbeatReply): void {
  const peer = recordContact(core, message);
  if (peer === undefined) return;
  // A peer that has lost entries may also have lost its vote for a later leader.
  if (peer.lost === undefined) leadershipOf(core).reads.confirm(message.from, message.readRound);
  releaseReads(core);
  if (!peer.isCheckDue) return;
  peer.isCheckDue = false;
  peer.allowProbe();
  if (peer.lost !== undefined) sendPosition(core, peer.id, { wantsReply: false });
  // An append, ack or commit update may have been lost. An empty append at `nextIndex` detects
  // that.
  const { lastIndex, commitIndex } = core.log;
  const isBehind = peer.matchIndex < lastIndex || message.commitIndex < commitIndex;
  if (peer.state === 'replicate' && isBehind) sendAppend(core, peer, { withEntries: false });
}

/** After a broken connection, resumes sending from the peer's last acknowledged entry. */
export function reportPeerUnreachable(core: Core, id: NodeId): void {
  const peer = core.leadership?.peers.get(id);
  if (peer?.state === 'replicate') peer.becomeProbe();
}

export function reportPeerSnapshot(
  core: Core,
  report: { to: NodeId; outcome: 'finished' | 'failed'; index: number },
): void {
  const peer = core.leadership?.peers.get(report.to);
  if (peer?.state !== 'snapshot') return;
  // A snapshot covers only what is committed, so an index beyond that belongs to another leader.
  if (report.outcome === 'finished' && report.index <= core.log.commitIndex) {
    peer.snapshotFinished(report.index);
  } else {
    peer.snapshotFailed(core.log.firstIndex);
  }
}

/** Records a member's reply and returns its progress; `undefined` if its replies do not count. */
function recordContact(core: Core, message: AppendReply | HeartbeatReply): Progress | undefined {
  const { peers, tick } = leadershipOf(core);
  const known = peers.get(message.from);
  if (known === undefined) return undefined;
  const peer = progressOfIncarnation(core, known, message.incarnation);
  if (isForeignDisk(core, message)) {
    refuseIdentity(core, message);
    return undefined;
  }
  peer.heardAtTick = tick;
  return peer;
}

/**
 * Returns the peer's progress. A new incarnation resets it, since a new disk lacks all acked
 * entries.
 */
function progressOfIncarnation(core: Core, known: Progress, incarnation: number): Progress {
  if (known.incarnation === incarnation) return known;
  const isFirstResponse = known.incarnation === 0;
  const peer = isFirstResponse ? known : newProgress(core, known.id, known.heardAtTick);
  peer.incarnation = incarnation;
  leadershipOf(core).peers.set(peer.id, peer);
  return peer;
}

function flushReads(core: Core): void {
  const { reads, peers } = leadershipOf(core);
  if (!reads.hasWaiting || !hasCommittedInTerm(core)) return;
  if (!reads.start(core.log.commitIndex)) return;
  const voters = votersOf(core.memberships.latest);
  for (const peer of peers.values()) {
    if (voters.includes(peer.id)) sendHeartbeat(core, peer.id);
  }
  releaseReads(core);
}

function releaseReads(core: Core): void {
  const voters = votersOf(core.memberships.latest);
  const readStates = leadershipOf(core).reads.takeConfirmed(voters, core.id);
  for (const readState of readStates) core.outbox.addReadState(readState);
}

function flushPeer(core: Core, peer: Progress): void {
  if (isPeerRefused(core, peer)) return;
  const { log } = core;
  while (!peer.isPaused && (peer.state === 'probe' || peer.nextIndex <= log.lastIndex)) {
    if (!sendAppend(core, peer, { withEntries: true })) return;
  }
  const hasCommitUpdate = peer.sentCommitIndex < log.commitIndex;
  if (peer.state === 'replicate' && !peer.isPaused && hasCommitUpdate) {
    sendAppend(core, peer, { withEntries: false });
  }
}

/**
 * Whether the peer reports an incarnation that was not admitted. Such a peer gets only heartbeats.
 */
export function isPeerRefused(core: Core, peer: Progress): boolean {
  const bound = memberOf(core.memberships.latest, peer.id)?.incarnation ?? 0;
  return bound !== 0 && peer.incarnation !== 0 && bound !== peer.incarnation;
}

/** Sends one append starting at `nextIndex`. Returns false if those entries were compacted. */
function sendAppend(core: Core, peer: Progress, options: { withEntries: boolean }): boolean {
  const { log } = core;
  const prevIndex = peer.nextIndex - 1;
  const prevTerm = log.term(prevIndex);
  const isFull = options.withEntries && prevIndex < log.lastIndex;
  const range = {
    from: peer.nextIndex,
    toExclusive: log.lastIndex + 1,
    maxBytes: core.limits.maxAppendBytes,
  };
  const entries = isFull ? log.entries(range) : [];
  if (prevTerm === undefined || entries === undefined) {
    requestSnapshot(core, peer);
    return false;
  }
  const { commitIndex } = log;
  core.send({ kind: 'append', to: peer.id, prevIndex, prevTerm, entries, commitIndex });
  const sizeBytes = entries.reduce((sum, entry) => sum + entrySizeBytes(entry), 0);
  peer.sent(prevIndex + entries.length, sizeBytes);
  peer.sentCommitIndex = commitIndex;
  return true;
}

/** Asks the driver to send a snapshot, unless the peer has been silent for an election timeout. */
function requestSnapshot(core: Core, peer: Progress): void {
  const { tick } = leadershipOf(core);
  if (tick - peer.heardAtTick >= core.electionTicks) return;
  peer.becomeSnapshot();
  const minIndex = core.log.firstIndex - 1;
  core.outbox.addSnapshotRequest({ to: peer.id, minIndex, term: core.term });
}
