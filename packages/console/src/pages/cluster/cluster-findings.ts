// Decides what is wrong with the cluster and its members.

import type { ClusterMembers, MemberFacts } from '@queen-ts/client';
import {
  brokenLinkText,
  isClockSkewed,
  isDiskFilling,
  isDiskFull,
  isReplicationLagging,
  isStandby,
  linkProblem,
  MEMBER_PROBLEMS,
} from '@queen-ts/client/internal';
import { links } from '../../app/links.ts';
import { formatBytes, formatCount, formatDuration, formatPercent } from '../../text/format.ts';
import type { Finding } from '../finding-list.tsx';

type Add = (
  tone: Finding['tone'],
  title: string,
  about: readonly MemberFacts[],
  detail: string,
) => void;

/** The findings, the worst first. */
export function clusterFindings(cluster: ClusterMembers): Finding[] {
  const findings: Finding[] = [];
  const add: Add = (tone, title, about, detail) => {
    const subject = `node${about.length > 1 ? 's' : ''} ${about.map((it) => it.nodeId).join(', ')}`;
    if (about.length > 0) findings.push({ tone, title, subject, href: links.cluster(), detail });
  };
  addQuorum(add, cluster);
  addResources(add, cluster.members);
  return findings;
}

function addQuorum(add: Add, { leaderId, members, quorum }: ClusterMembers): void {
  if (leaderId === 0 && !isStandby(members)) {
    const detail = 'Nothing can be pushed or popped until a majority of the voters elects one.';
    add(
      'bad',
      'No leader',
      members.filter(({ local }) => local),
      detail,
    );
  }
  if (leaderId !== 0 && !quorum.canCommit) {
    const detail = 'Nothing can be pushed or popped until a majority of the voters has its log.';
    const leader = members.filter(({ nodeId }) => nodeId === leaderId);
    add('bad', 'The leader cannot commit', leader, detail);
  }
  for (const member of members.filter(({ reachable }) => !reachable)) {
    add('bad', 'Unreachable', [member], member.error ?? 'It did not respond.');
  }
  for (const member of members.filter(({ local, link }) => local || link?.role === 'standby')) {
    const problem = linkProblem(member);
    if (problem !== undefined) add('warning', 'Standby', [member], `It ${problem}.`);
  }
  for (const pair of quorum.brokenLinks) {
    const ends = members.filter(({ nodeId }) => pair.includes(nodeId));
    add('warning', 'Link is broken', ends, `There is ${brokenLinkText(pair)}.`);
  }
  for (const problem of ['restored', 'cut_off', 'behind'] as const) {
    const about = members.filter((member) => member.problem === problem);
    const detail = `A member that is ${MEMBER_PROBLEMS[problem]} does not count towards a quorum.`;
    add('warning', 'Does not count', about, detail);
  }
  const lost = members.filter(({ identityRefused }) => identityRefused);
  add(
    'bad',
    'Data is lost',
    lost,
    'A member without its data does not count towards a quorum. Replace it.',
  );
}

function addResources(add: Add, members: readonly MemberFacts[]): void {
  const full = members.filter(({ disk }) => isDiskFull(disk));
  add('bad', 'Disk is full', full, 'Pushes are refused while the disk of a voter is full.');
  const filling = members.filter(({ disk }) => isDiskFilling(disk) && !isDiskFull(disk));
  const [fullest] = filling
    .flatMap(({ disk }) => disk ?? [])
    .sort((a, b) => b.usedRatio - a.usedRatio);
  if (fullest !== undefined) {
    const { usedRatio, freeBytes, highWatermark } = fullest;
    const detail = `${formatPercent(usedRatio)} used, ${formatBytes(freeBytes)} free. Pushes are refused from ${formatPercent(highWatermark)}.`;
    add('warning', 'Disk is filling', filling, detail);
  }
  for (const member of members.filter(({ reachable }) => reachable)) {
    if (isReplicationLagging(member)) {
      add(
        'warning',
        'Replication lags',
        [member],
        `${formatCount(member.lagEntries!)} entries behind the leader.`,
      );
    }
    if (isClockSkewed(member)) {
      const skewMs = Math.abs(member.clockSkewMs!);
      add(
        'warning',
        'Clock is off',
        [member],
        `It differs from this node's by ${formatDuration(skewMs / 1000)}.`,
      );
    }
  }
  const open = members.filter(({ exposure }) => exposure?.open);
  add('warning', 'No authentication', open, 'Anyone who can reach the port has full access.');
}
