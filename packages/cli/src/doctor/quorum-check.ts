// The check of `doctor` and `cluster status` that reports the broker's judgement of its quorum.

import type { ClusterMembers, MemberFacts } from '@queen-ts/client';
import { brokenLinkText, isMemberUp, isStandby, MEMBER_PROBLEMS } from '@queen-ts/client/internal';
import { plural } from '../conventions/text.ts';
import type { Finding } from './finding.ts';

type Quorum = ClusterMembers['quorum'];

const REPAIR_NETWORK = 'Repair the network between the Raft ports of those members.';

/** Whether a write would commit, and how many members may fail. */
export function checkQuorum(cluster: ClusterMembers): Finding {
  const { leaderId, members, quorum } = cluster;
  if (quorum === undefined) {
    const detail = `${leaderId === 0 ? 'no leader; ' : ''}this broker is older than the command line, and does not report its quorum`;
    return { status: leaderId === 0 && !isStandby(members) ? 'fail' : 'skip', detail };
  }
  const voters = members.filter(({ role }) => role === 'voter');
  const up = voters.filter(isMemberUp).length;
  const count = `${up} of ${plural(voters.length, 'voter')} up`;
  const troubles = troublesOf(members, quorum);
  const hasMajority = up > voters.length / 2;
  if (isStandby(members) ? !hasMajority : !quorum.canCommit) {
    const detail = [`${outageOf(cluster)}, ${count}`, ...troubles].join('; ');
    return { status: 'fail', detail, fix: cureOfOutage(cluster) };
  }
  const margin = `${count}, tolerates ${plural(quorum.toleratedFailures, 'failure')}`;
  const detail = [margin, ...troubles].join('; ');
  const fix =
    cureOf(members, quorum) ??
    (voters.length % 2 === 0
      ? 'An even number of voters tolerates no more failures than one fewer: add or remove one.'
      : undefined);
  return fix === undefined ? { status: 'ok', detail } : { status: 'warn', detail, fix };
}

function troublesOf(members: readonly MemberFacts[], { brokenLinks }: Quorum): string[] {
  const byProblem = Object.entries(MEMBER_PROBLEMS).flatMap(([problem, text]) => {
    const ids = members.filter((it) => it.problem === problem).map(({ nodeId }) => nodeId);
    if (ids.length === 0 || problem === 'no_leader') return [];
    return `node ${ids.join(', ')} ${ids.length > 1 ? text.replace('its', 'their') : text}`;
  });
  return [...byProblem, ...brokenLinks.map(brokenLinkText)];
}

/** A node that reaches no majority cannot know whether the others have a leader. */
function outageOf({ leaderId, members }: ClusterMembers): string {
  if (leaderId !== 0) return 'the leader cannot commit';
  if (isStandby(members)) return 'no majority';
  return reachesMajority(members) ? 'no leader' : 'no leader that this node can reach';
}

function reachesMajority(members: readonly MemberFacts[]): boolean {
  const voters = members.filter(({ role }) => role === 'voter');
  return voters.filter(({ reachable }) => reachable).length > voters.length / 2;
}

function cureOfOutage({ leaderId, members, quorum }: ClusterMembers): string {
  if (quorum.needsRecovery)
    return 'Too few voters have their data. Unless you can bring their disks back, stop all members and run `queen-ts recover` on a survivor (docs/operating/backup.md).';
  const away = members.find(({ reachable }) => !reachable);
  if (leaderId !== 0 || away === undefined)
    return (
      cureOf(members, quorum) ?? "An election should end this. If not, read the members' logs."
    );
  const start =
    'Start the missing members. Start one whose disk is lost on an empty directory, and ask again.';
  if (!reachesMajority(members))
    return `If node ${away.nodeId} runs, ask it (${away.httpAddr}): this node may be cut off. ${start}`;
  return members.some(({ problem }) => problem === 'behind')
    ? `The others wait for a member that has the committed entries. ${start}`
    : start;
}

function cureOf(members: readonly MemberFacts[], { brokenLinks }: Quorum): string | undefined {
  const memberWith = (...problems: MemberFacts['problem'][]): MemberFacts | undefined =>
    members.find(({ problem }) => problems.includes(problem));
  const lost = memberWith('identity_refused');
  if (lost !== undefined)
    return `Unless you can bring its disk back, run \`queen-ts cluster replace ${lost.nodeId}\`.`;
  if (memberWith('unreachable') !== undefined)
    return 'Start the member, or repair its network. If its data is lost, run `queen-ts cluster replace`.';
  if (brokenLinks.length > 0 || memberWith('cut_off') !== undefined) return REPAIR_NETWORK;
  if (memberWith('restored', 'behind') !== undefined)
    return "The leader is sending it the missing entries. Stop no member until it has caught up; if it does not, read that member's log.";
  return undefined;
}
