// The follower's role: accepts a leader's entries, heartbeats and snapshots, responds to vote
// requests, and campaigns when the election timeout expires.

import { campaign, campaignForTransfer } from './candidate.ts';
import type { Core } from './core.ts';
import { mayElect } from './floor.ts';
import { HistoryConflictError } from './history-conflict.ts';
import { withholdsVotes } from './identity.ts';
import type {
  AppendMessage,
  Heartbeat,
  Message,
  SnapshotMessage,
  VoteRequest,
} from './messages.ts';

export function tickFollower(core: Core): void {
  core.electionElapsed += 1;
  if (core.isOnlyVoter) return campaign(core);
  if (core.electionElapsed < core.electionTimeout) return;
  if (!core.isMirror) core.electionCause ??= core.leaderId === 0 ? 'no_winner' : 'leader_silent';
  core.leaderId = 0;
  core.resetElectionTimer();
  campaign(core);
}

/**
 * Responds to a vote request, in any role. A node that has recently heard from a leader refuses.
 * Otherwise a member that was removed or cannot reach the leader would keep deposing it (4.2.3,
 * 6.4.1).
 */
export function stepVoteRequest(core: Core, message: VoteRequest): void {
  const { preVote, from: to } = message;
  const hearsLeader =
    core.leaderId !== 0 &&
    core.disconnected === undefined &&
    core.electionElapsed < core.electionTicks;
  if (hearsLeader && !message.transfer) {
    return core.send({ kind: 'voteReply', to, preVote, granted: false });
  }
  if (!preVote && message.term > core.term) core.becomeFollower(message.term, 0);
  const mayGrant =
    !withholdsVotes(core) &&
    core.log.isUpToDate(message.lastIndex, message.lastTerm) &&
    mayElect(core, { index: message.lastIndex, term: message.lastTerm });
  if (preVote) {
    const granted = mayGrant && message.term > core.term;
    // A grant echoes the requested term; a refusal carries this node's term.
    return core.send({
      kind: 'voteReply',
      to,
      preVote,
      granted,
      ...(granted && { term: message.term }),
    });
  }
  const isFree = core.votedFor === to || (core.votedFor === 0 && core.leaderId === 0);
  const granted = mayGrant && isFree && message.term === core.term;
  if (granted) {
    core.votedFor = to;
    core.electionElapsed = 0;
  }
  core.sendAfterPersist({ kind: 'voteReply', to, preVote, granted });
}

/**
 * Appends the leader's entries if the logs match before them. Truncates only on a conflict (3.5).
 */
export function stepFollowerAppend(core: Core, message: AppendMessage): void {
  const { log } = core;
  checkCommitted(core, message, { index: message.prevIndex, term: message.prevTerm });
  for (const entry of message.entries) checkCommitted(core, message, entry);
  const skipCount = Math.max(0, log.commitIndex - message.prevIndex);
  const entries = message.entries.slice(skipCount);
  if (skipCount > message.entries.length) return acknowledge(core, message, log.commitIndex);

  const prevIndex = message.prevIndex + skipCount;
  const prevTerm = message.entries[skipCount - 1]?.term ?? message.prevTerm;
  if (!log.matches(prevIndex, prevTerm)) return refuse(core, message);
  const conflictAt = entries.findIndex(({ index, term }) => !log.matches(index, term));
  if (conflictAt >= 0) core.append(entries.slice(conflictAt));
  const lastNewIndex = prevIndex + entries.length;
  core.commitTo(Math.min(message.commitIndex, lastNewIndex));
  const hasCommitted = lastNewIndex >= message.commitIndex && log.lastTerm === message.term;
  if (hasCommitted) core.inquiry.caughtUp();
  acknowledge(core, message, lastNewIndex);
}

export function stepFollowerHeartbeat(core: Core, message: Heartbeat): void {
  const { from: to, readRound } = message;
  core.send({ kind: 'heartbeatReply', to, readRound, commitIndex: core.log.commitIndex });
}

/**
 * Accepts a snapshot that is ahead of this node's commit index. A snapshot holds only committed
 * state, so one from an earlier leader is accepted too, and a transfer that outlives its leader is
 * not wasted.
 */
export function stepFollowerSnapshot(core: Core, message: SnapshotMessage): void {
  const { log } = core;
  const { snapshot } = message;
  checkCommitted(core, message, snapshot);
  if (snapshot.index <= log.commitIndex) return acknowledge(core, message, log.commitIndex);
  if (log.matches(snapshot.index, snapshot.term)) core.commitTo(snapshot.index);
  else core.restore(snapshot);
  acknowledge(core, message, snapshot.index);
}

/** The leader chose this node to take over. */
export function stepFollowerTimeoutNow(core: Core): void {
  campaignForTransfer(core);
}

/**
 * Throws if the leader contradicts a committed entry. Leader completeness rules that out, unless
 * disks were rolled back.
 */
function checkCommitted(
  { log }: Core,
  { from }: Message,
  { index, term }: { readonly index: number; readonly term: number },
): void {
  const own = index <= log.commitIndex ? log.term(index) : undefined;
  if (own === undefined || own === term) return;
  const evidence = `entry ${index} was committed here in term ${own}, but it has one of term ${term}`;
  throw new HistoryConflictError(from, evidence);
}

function acknowledge(core: Core, message: Message, index: number): void {
  const { from: to } = message;
  core.sendAfterPersist({
    kind: 'appendReply',
    to,
    rejected: false,
    index,
    hintIndex: 0,
    hintTerm: 0,
  });
}

/** Rejects an append, with a hint of the highest index at which the logs may match (end of 3.5). */
function refuse(core: Core, message: AppendMessage): void {
  const { from: to, prevIndex: index, prevTerm } = message;
  const hintIndex = core.log.lastIndexUpToTerm(index, prevTerm);
  const hintTerm = core.log.term(hintIndex) ?? 0;
  core.send({ kind: 'appendReply', to, rejected: true, index, hintIndex, hintTerm });
}
