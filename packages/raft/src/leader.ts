// The leader's role: starting a term, ticks, proposals and the commit index. Replication to the
// peers is in replicate.ts.

import { assert } from '@queen-ts/base';
import type { Core } from './core.ts';
import { entrySizeBytes } from './log.ts';
import { encodeMembership } from './membership-codec.ts';
import { memberOf, membershipOf, votersOf } from './membership.ts';
import type { Membership } from './membership.ts';
import type { NodeId } from './node-id.ts';
import type { Entry, EntryType } from './ports.ts';
import { Progress } from './progress.ts';
import { majorityOf, reachedByMajority } from './quorum.ts';
import { ReadRounds } from './read-index.ts';
import type { ElectionCause, Leadership } from './role-state.ts';
import type { ProposeResult } from './results.ts';

const NO_BYTES = new Uint8Array(0);

/** A peer that has stored nothing for this many election timeouts is no longer current. */
const STALLED_TIMEOUTS = 2;

/** A leader that could not commit leaves the next election to the others for this many timeouts. */
const STAND_BACK_TIMEOUTS = 2;

/** Returns the leader's state. The node must be leader. */
export function leadershipOf(core: Core): Leadership {
  assert(core.leadership !== undefined, () => `a ${core.role} has no leadership`);
  return core.leadership;
}

/**
 * Whether the leader has committed an entry of its own term, so its commit index is current (6.4).
 */
export function hasCommittedInTerm(core: Core): boolean {
  return core.leadership !== undefined && core.log.commitIndex >= core.leadership.termStartIndex;
}

/**
 * Becomes leader. The term starts with a no-op entry, so that entries of earlier terms can commit
 * at once (3.6.2, 6.4). In an empty log or a mirror's, it is instead the founding membership, with
 * the incarnations of the voters that elected this node.
 * @param incarnations the incarnations that the voters reported.
 */
export function becomeLeader(core: Core, incarnations: ReadonlyMap<NodeId, number>): void {
  const { lastIndex, commitIndex } = core.log;
  const leadership: Leadership = {
    termStartIndex: lastIndex + 1,
    peers: new Map(),
    reads: new ReadRounds(),
    tick: 0,
    heartbeatElapsed: 0,
    uncommittedBytes: 0,
    transfer: undefined,
    commitIndexAtHeartbeat: commitIndex,
    recentCommitIndexes: [commitIndex, commitIndex],
  };
  core.becomeLeader(leadership);
  syncPeers(core);
  for (const [id, incarnation] of incarnations) {
    const peer = leadership.peers.get(id);
    if (peer !== undefined) peer.incarnation = incarnation;
  }
  if (lastIndex === 0 || core.isMirror) appendMembership(core, withKnownIncarnations(core));
  else appendOwn(core, { type: 'noop', head: NO_BYTES, payload: NO_BYTES });
}

/**
 * Appends a command. Refuses on a non-leader, during a transfer, or above `maxUncommittedBytes`.
 */
export function proposeCommand(
  core: Core,
  data: { head: Uint8Array; payload: Uint8Array },
): ProposeResult {
  const { leadership } = core;
  if (leadership === undefined) return { ok: false, refusal: 'notLeader' };
  if (leadership.transfer !== undefined) return { ok: false, refusal: 'transferring' };
  const sizeBytes = data.head.length + data.payload.length;
  const { uncommittedBytes } = leadership;
  if (uncommittedBytes > 0 && uncommittedBytes + sizeBytes > core.limits.maxUncommittedBytes) {
    return { ok: false, refusal: 'tooManyUncommitted' };
  }
  const { index, term } = appendOwn(core, { type: 'command', ...data });
  return { ok: true, index, term };
}

/** Appends a membership, which is in force from here on. */
export function appendMembership(core: Core, membership: Membership): Entry {
  const head = encodeMembership(membership);
  const entry = appendOwn(core, { type: 'membership', head, payload: NO_BYTES });
  syncPeers(core);
  return entry;
}

/**
 * One leader tick: steps down if it can no longer commit, and sends heartbeats when due.
 */
export function tickLeader(core: Core): void {
  const leadership = leadershipOf(core);
  leadership.tick += 1;
  // While the other voters are no faster, none of them would be a better leader.
  if (core.log.commitIndex <= core.log.persistedIndex)
    core.excusedTicks = Math.min(core.stalledTicks, core.sharedStallTicks);
  tickPeers(core);
  const cause = causeToStepDown(core);
  if (cause !== undefined) {
    core.electionCause = cause;
    core.becomeFollower(core.term, 0);
    if (cause === 'cannot_commit') core.electionTimeout += STAND_BACK_TIMEOUTS * core.electionTicks;
    return;
  }
  const { transfer } = leadership;
  if (transfer !== undefined && leadership.tick - transfer.startedAtTick >= core.electionTicks) {
    leadership.transfer = undefined;
  }
  leadership.heartbeatElapsed += 1;
  if (leadership.heartbeatElapsed < core.heartbeatTicks) return;
  leadership.heartbeatElapsed = 0;
  leadership.commitIndexAtHeartbeat = core.log.commitIndex;
  for (const peer of leadership.peers.values()) {
    peer.isCheckDue = true;
    sendHeartbeat(core, peer.id);
  }
  sendTimeoutNow(core);
}

/** Whether a majority of `voters` was heard within the last election timeout (6.2, check-quorum). */
export function hearsQuorum(core: Core, voters: readonly NodeId[]): boolean {
  return hasMajority(core, voters, (peer) => isHeard(core, peer));
}

/** See `PeerStatus.isCurrent`. */
export function isCurrent(core: Core, peer: Progress): boolean {
  return (
    isHeard(core, peer) &&
    peer.lost === undefined &&
    peer.matchIndex >= Math.max(1, leadershipOf(core).recentCommitIndexes[0]) &&
    !isStalled(core, peer, STALLED_TIMEOUTS * core.electionTicks)
  );
}

function tickPeers(core: Core): void {
  const leadership = leadershipOf(core);
  const { commitIndex, lastIndex } = core.log;
  if (leadership.tick % core.electionTicks === 0)
    leadership.recentCommitIndexes = [leadership.recentCommitIndexes[1], commitIndex];
  for (const peer of leadership.peers.values()) {
    if (peer.matchIndex >= lastIndex || !isHeard(core, peer)) peer.stalledTicks = 0;
    else if (peer.state !== 'snapshot') peer.stalledTicks += 1;
  }
}

/** A leader stays while the voters that it needs are catching up, because no other leader could do better. */
function causeToStepDown(core: Core): ElectionCause | undefined {
  const { electionTicks, sharedStallTicks } = core;
  if (core.stalledTicks - core.excusedTicks >= electionTicks && !core.isOnlyVoter)
    return 'disk_stalled';
  const voters = votersOf(core.memberships.latest);
  if (!hearsQuorum(core, voters)) return 'quorum_lost';
  const ticksMax = STALLED_TIMEOUTS * electionTicks + sharedStallTicks;
  const stores = (peer: Progress): boolean =>
    isHeard(core, peer) && !isStalled(core, peer, ticksMax);
  return hasMajority(core, voters, stores) ? undefined : 'cannot_commit';
}

/** Whether this leader and the peers that pass `counts` are a majority of `voters`. */
function hasMajority(
  core: Core,
  voters: readonly NodeId[],
  counts: (peer: Progress) => boolean,
): boolean {
  const { peers } = leadershipOf(core);
  const counted = voters.filter((id) => {
    const peer = peers.get(id);
    return id === core.id || (peer !== undefined && counts(peer));
  });
  return counted.length >= majorityOf(voters.length);
}

function isHeard(core: Core, peer: Progress): boolean {
  return leadershipOf(core).tick - peer.heardAtTick < core.electionTicks;
}

/** An oversized append gets another election timeout for each `maxAppendBytes`. */
function isStalled(core: Core, peer: Progress, ticksMax: number): boolean {
  const timeouts = Math.floor(peer.awaitedBytes / core.limits.maxAppendBytes);
  return peer.stalledTicks >= ticksMax + timeouts * core.electionTicks;
}

/** Sends a heartbeat that carries the newest read-index round. */
export function sendHeartbeat(core: Core, to: NodeId): void {
  core.send({ kind: 'heartbeat', to, readRound: leadershipOf(core).reads.newest });
}

/** Tells the target of a transfer to take over as soon as it holds the whole log (3.10). */
export function sendTimeoutNow(core: Core): void {
  const { transfer, peers } = leadershipOf(core);
  if (transfer === undefined) return;
  if (peers.get(transfer.target)?.matchIndex !== core.log.lastIndex) return;
  core.send({ kind: 'timeoutNow', to: transfer.target });
}

/**
 * Commits the highest index that a majority holds, if its entry is of this term. An entry of an
 * earlier term can be overwritten even though a majority holds it (3.6.2, figure 3.7). The leader
 * counts itself only up to its own durable index.
 */
export function advanceCommit(core: Core): void {
  const { peers, termStartIndex } = leadershipOf(core);
  const { log } = core;
  const matches = votersOf(core.memberships.latest).map((id) =>
    id === core.id ? log.persistedIndex : (peers.get(id)?.matchIndex ?? 0),
  );
  const reached = reachedByMajority(matches);
  if (reached < termStartIndex) return;
  const committedBefore = log.commitIndex;
  if (!core.commitTo(reached)) return;
  const ownFrom = Math.max(committedBefore, termStartIndex - 1);
  leadershipOf(core).uncommittedBytes -= log.windowSizeBytes(ownFrom, reached);
  if (core.memberships.latestIndex <= reached && !core.isVoter) handOver(core);
}

/** Gives every other member a Progress and drops those of members that are gone. */
function syncPeers(core: Core): void {
  const { peers, tick } = leadershipOf(core);
  const { latest } = core.memberships;
  for (const id of peers.keys()) {
    if (memberOf(latest, id) === undefined) peers.delete(id);
  }
  for (const { id } of latest.members) {
    if (id === core.id || peers.has(id)) continue;
    peers.set(id, newProgress(core, id, tick));
  }
}

/** Creates the progress of a peer whose log is unknown. Probing starts after the last entry. */
export function newProgress(core: Core, id: NodeId, heardAtTick: number): Progress {
  return new Progress({
    id,
    nextIndex: core.log.lastIndex + 1,
    heardAtTick,
    inflightBytesMax: core.limits.maxInflightBytes,
  });
}

function appendOwn(
  core: Core,
  content: { type: EntryType; head: Uint8Array; payload: Uint8Array },
): Entry {
  const entry = { term: core.term, index: core.log.lastIndex + 1, ...content };
  core.append([entry]);
  leadershipOf(core).uncommittedBytes += entrySizeBytes(entry);
  return entry;
}

/** The configured membership, with the incarnations from the voters' replies. */
function withKnownIncarnations(core: Core): Membership {
  const { peers } = leadershipOf(core);
  const { members } = core.memberships.latest;
  return membershipOf(
    members.map((member) => {
      if (member.role !== 'voter' || member.incarnation !== 0) return member;
      const heard = member.id === core.id ? core.incarnation : peers.get(member.id)?.incarnation;
      return { ...member, incarnation: heard ?? 0 };
    }),
  );
}

/**
 * Steps down after this leader's removal or demotion commits. The most up-to-date voter is told to
 * take over (4.2.2).
 */
function handOver(core: Core): void {
  const { peers } = leadershipOf(core);
  const voters = votersOf(core.memberships.latest);
  const candidates = [...peers.values()].filter(({ id }) => voters.includes(id));
  const [next] = candidates.sort((a, b) => b.matchIndex - a.matchIndex || a.id - b.id);
  if (next !== undefined) core.send({ kind: 'timeoutNow', to: next.id });
  core.becomeFollower(core.term, 0);
}
