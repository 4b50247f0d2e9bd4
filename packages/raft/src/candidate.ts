// The candidate's role: pre-vote, election and vote counting (Raft dissertation 3.4, 9.6).

import { assert } from '@queen-ts/base';
import type { Core } from './core.ts';
import { mayElect } from './floor.ts';
import { isForeignDisk, refuseIdentity } from './identity.ts';
import { becomeLeader } from './leader.ts';
import { votersOf } from './membership.ts';
import type { VoteReply } from './messages.ts';
import type { NodeId } from './node-id.ts';
import type { Election } from './role-state.ts';
import { electionOutcome, majorityOf } from './quorum.ts';

/**
 * Starts an election if this node may campaign. It begins with a pre-vote, unless it is the only
 * voter.
 */
export function campaign(core: Core): void {
  if (!mayCampaign(core)) return;
  if (core.isOnlyVoter) return startElection(core, { transfer: false });
  core.becomePreCandidate({ votes: new Map(), incarnations: new Map() });
  requestVotes(core, { preVote: true, transfer: false });
  recordVote(core, { from: core.id, granted: true, incarnation: core.incarnation });
}

/**
 * Starts a leadership-transfer election: no pre-vote, and a live leader does not block it (3.10).
 */
export function campaignForTransfer(core: Core): void {
  if (!mayCampaign(core)) return;
  core.electionCause = 'transfer';
  startElection(core, { transfer: true });
}

export function tickCandidate(core: Core): void {
  core.electionElapsed += 1;
  if (core.electionElapsed < core.electionTimeout) return;
  if (mayCampaign(core)) campaign(core);
  else core.becomeFollower(core.term, 0);
}

/**
 * Counts a vote reply. A granted pre-vote carries the next term; any other reply, the current term.
 */
export function stepVoteReply(core: Core, message: VoteReply): void {
  const expectedRole = message.preVote ? 'preCandidate' : 'candidate';
  const expectedTerm = core.term + (message.preVote && message.granted ? 1 : 0);
  if (core.role !== expectedRole || message.term !== expectedTerm) return;
  if (isForeignDisk(core, message)) return refuseIdentity(core, message);
  recordVote(core, message);
}

/**
 * A node that an uncommitted change demotes or removes must still campaign, because its log may be
 * the only one that can win (4.2.2). A node with a stalled disk could not persist its vote, and one
 * with a pending snapshot is about to replace its log.
 */
function mayCampaign(core: Core): boolean {
  return (
    core.role !== 'leader' &&
    (core.isFounding || !core.isMirror) &&
    core.memberships.mayVote(core.id) &&
    !core.isIdentityRefused &&
    !core.isDiskStalled &&
    mayElect(core, core.log.last) &&
    core.log.pendingSnapshot === undefined
  );
}

function startElection(core: Core, options: { transfer: boolean }): void {
  core.becomeCandidate({ votes: new Map(), incarnations: new Map() });
  requestVotes(core, { preVote: false, transfer: options.transfer });
  // The node's own vote is counted before it is durable. This is safe because vote requests are
  // sent only after the persist, so no other vote arrives earlier. A sole voter also emits nothing
  // before its first persist.
  recordVote(core, { from: core.id, granted: true, incarnation: core.incarnation });
}

function requestVotes(core: Core, options: { preVote: boolean; transfer: boolean }): void {
  const { lastIndex, lastTerm } = core.log;
  const term = core.term + (options.preVote ? 1 : 0);
  for (const to of votersOf(core.memberships.latest)) {
    if (to === core.id) continue;
    const request = { kind: 'voteRequest', to, term, lastIndex, lastTerm, ...options } as const;
    if (options.preVote) core.send(request);
    else core.sendAfterPersist(request);
  }
}

function recordVote(
  core: Core,
  vote: { from: NodeId; granted: boolean; incarnation: number },
): void {
  const { election } = core;
  assert(election !== undefined, () => `vote of ${vote.from} outside an election`);
  // Only the first reply counts, because a voter gives one verdict per request.
  if (election.votes.has(vote.from)) return;
  election.votes.set(vote.from, vote.granted);
  if (vote.granted) election.incarnations.set(vote.from, vote.incarnation);
  switch (outcomeOf(core, election)) {
    case 'won':
      if (core.role === 'preCandidate') startElection(core, { transfer: false });
      else becomeLeader(core, election.incarnations);
      break;
    case 'lost':
      core.becomeFollower(core.term, 0);
      break;
    case 'pending':
      break;
  }
}

/**
 * A voter that lost its disk and one that never started both have an empty log. The first election
 * therefore needs every voter (ADR 0002). Later elections count only voters whose incarnation is
 * recorded in the membership. A majority of those overlaps the majority that committed an entry,
 * in a voter that still holds what it acknowledged.
 */
function outcomeOf(core: Core, election: Election): ReturnType<typeof electionOutcome> {
  const founds = core.log.lastIndex === 0;
  const voters = core.memberships.latest.members.filter(({ role }) => role === 'voter');
  const votes = voters.map(({ id, incarnation }) => {
    const counts = founds || incarnation !== 0;
    return counts ? election.votes.get(id) : false;
  });
  return electionOutcome(votes, founds ? voters.length : majorityOf(voters.length));
}
