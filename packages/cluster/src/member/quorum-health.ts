// Decides from the members' reports whether a write would commit, and how many failures the cluster survives. The
// status route, the metrics and all that shows them take their answer from here.

import { majorityOf } from '@queen-ts/raft';
import type { MemberView, NodeView } from './membership-view.ts';

/** Why a member does not count. */
export type MemberProblem =
  'unreachable' | 'identity_refused' | 'restored' | 'cut_off' | 'no_leader' | 'behind';

/** What one member has found out by calling the others. */
export interface MemberReport {
  /** Taken after the calls. */
  readonly view: NodeView;
  /** The views of the voters that responded. Absent if the member's release makes no such calls. */
  readonly reached?: readonly NodeView[] | undefined;
}

/** Two voters, the lower id first. */
export type VoterPair = readonly [number, number];

/** The judgement of a cluster. */
export interface QuorumHealth {
  /** The view of every member that some member has reached, by id. */
  readonly views: ReadonlyMap<number, NodeView>;
  readonly leader: NodeView | undefined;
  /** By id; a member that counts is absent. */
  readonly problems: ReadonlyMap<number, MemberProblem>;
  readonly canCommit: boolean;
  /** Any this many members can stop without an end of the writes or a loss. */
  readonly toleratedFailures: number;
  /** Pairs of responding voters whose connections do not all work, or of which neither could say. */
  readonly brokenLinks: readonly VoterPair[];
  /** No leader can be elected, even if every unreachable voter comes back with its data. */
  readonly needsRecovery: boolean;
}

/** @param own the view of the node that has collected the reports. */
export function quorumHealthOf(own: NodeView, reports: readonly MemberReport[]): QuorumHealth {
  const relayed = reports.flatMap(({ reached = [] }) => reached);
  const views = new Map(
    [...relayed, ...reports.map(({ view }) => view)].map((view) => [view.nodeId, view]),
  );
  // A deposed leader may not have heard of its successor.
  const [leader] = [...views.values()]
    .filter(({ role }) => role === 'leader')
    .sort((a, b) => b.term - a.term);
  const { members } = leader ?? own;
  const voters = members.filter(({ role }) => role === 'voter').map(({ nodeId }) => nodeId);
  const isLinked = (a: number, b: number): boolean => isLinkWorking(reports, [a, b]);
  const problems = new Map<number, MemberProblem>();
  for (const member of members) {
    const view = views.get(member.nodeId);
    const problem =
      view === undefined ? 'unreachable' : problemOf({ member, view, leader, reports });
    if (problem !== undefined) problems.set(member.nodeId, problem);
  }
  // This node may have been removed without learning of it.
  if (!members.some(({ nodeId }) => nodeId === own.nodeId)) problems.set(own.nodeId, 'cut_off');
  const counted = voters.filter((id) => !problems.has(id));
  const responding = voters.filter((id) => views.has(id));
  const brokenLinks = responding.flatMap((a) =>
    responding.filter((b) => a < b && !isLinked(a, b)).map((b): VoterPair => [a, b]),
  );
  const majority = majorityOf(voters.length);
  return {
    views,
    leader,
    problems,
    canCommit: leader !== undefined && counted.length >= majority,
    toleratedFailures: Math.max(0, fullyLinked(counted, brokenLinks).length - majority),
    brokenLinks,
    needsRecovery: leader === undefined && !canElect(voters.map((id) => views.get(id))),
  };
}

function problemOf(facts: {
  readonly member: MemberView;
  readonly view: NodeView;
  readonly leader: NodeView | undefined;
  readonly reports: readonly MemberReport[];
}): MemberProblem | undefined {
  const { member, view, leader, reports } = facts;
  if (view.isIdentityRefused || member.isIdentityRefused) return 'identity_refused';
  if (leader === undefined && view.isMirror === true) return undefined;
  if (leader === undefined) return view.floorIndex ? 'behind' : 'no_leader';
  if (view === leader) return undefined;
  if (member.hasLostEntries === true || lacksOwnAcks(reports, view)) return 'restored';
  // A learner does not call the others, but the leader calls only voters.
  const isLinked =
    member.role === 'learner'
      ? view.isLeaderReachable
      : isLinkWorking(reports, [leader.nodeId, view.nodeId]);
  if (!isLinked || view.leaderId !== leader.nodeId || view.term !== leader.term) return 'cut_off';
  const isCurrent = member.isCurrent ?? !member.isReceivingSnapshot;
  return isCurrent && !view.floorIndex ? undefined : 'behind';
}

/** Whether a member's log ends before what a leader had counted for it a moment earlier. */
function lacksOwnAcks(reports: readonly MemberReport[], view: NodeView): boolean {
  const { reached = [] } = reports.find((report) => report.view === view) ?? {};
  const leader = reached.find(({ role, term }) => role === 'leader' && term === view.term);
  const counted = leader?.members.find(({ nodeId }) => nodeId === view.nodeId)?.matchIndex;
  return view.durableIndex < (counted ?? 0);
}

/** One side's report is enough, because it covers the connections in both directions. */
function isLinkWorking(reports: readonly MemberReport[], pair: VoterPair): boolean {
  const verdicts = reports.flatMap(({ view, reached }) => {
    if (reached === undefined || !pair.includes(view.nodeId)) return [];
    const other = pair.find((id) => id !== view.nodeId);
    const isConnected = view.members.some((it) => it.nodeId === other && it.isConnected);
    return isConnected && reached.some(({ nodeId }) => nodeId === other);
  });
  return verdicts.length > 0 && verdicts.every(Boolean);
}

/**
 * Voters that all reach each other. Any majority of them can elect its newest log, which voters that only share a
 * neighbour cannot. A larger set may exist: the search drops the voter with the most broken links until none is left.
 */
function fullyLinked(
  voters: readonly number[],
  brokenLinks: readonly VoterPair[],
): readonly number[] {
  const ends = brokenLinks.filter((pair) => pair.every((id) => voters.includes(id))).flat();
  const countOf = (id: number): number => ends.filter((end) => end === id).length;
  const [worst] = ends.toSorted((a, b) => countOf(b) - countOf(a));
  if (worst === undefined) return voters;
  return fullyLinked(
    voters.filter((id) => id !== worst),
    brokenLinks,
  );
}

/** @param voters undefined for one that did not respond, which may have every entry. */
function canElect(voters: readonly (NodeView | undefined)[]): boolean {
  const intact = voters.filter((view) => view?.isIdentityRefused !== true);
  const newest = Math.max(...intact.map((view) => view?.lastIndex ?? Infinity));
  const willing = intact.filter((view) => (view?.floorIndex ?? 0) <= newest);
  return willing.length >= majorityOf(voters.length);
}
