// `queen-ts cluster status`: the members and their state. It also works without a leader.

import type { MemberFacts } from '@queen-ts/client';
import { isStandby, linkSummary } from '@queen-ts/client/internal';
import type { Command } from 'commander';
import { brokerCommand, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions } from '../conventions/connection.ts';
import { EXIT } from '../conventions/exit.ts';
import { withExamples } from '../conventions/help.ts';
import type { Column } from '../conventions/output.ts';
import { formatBytes, formatDuration } from '../conventions/text.ts';
import { checkQuorum } from '../doctor/quorum-check.ts';
import type { CliContext } from '../host.ts';

const COLUMNS: readonly Column<MemberFacts>[] = [
  { header: 'NODE', value: (it) => it.nodeId },
  { header: 'STATE', value: (it) => (it.link?.role === 'standby' ? 'standby' : it.state) },
  { header: 'RAFT', value: (it) => it.raftAddr },
  { header: 'HTTP', value: (it) => it.httpAddr },
  { header: 'VERSION', value: (it) => it.version },
  { header: 'BEHIND', value: (it) => it.lagEntries },
  { header: 'DISK', value: (it) => it.disk && `${Math.round(it.disk.usedRatio * 100)}%` },
  {
    header: 'UPTIME',
    value: (it) => (it.uptimeSeconds === null ? null : formatDuration(it.uptimeSeconds)),
  },
  {
    header: 'PROBLEM',
    value: (it) =>
      (it.reachable ? it.problem : null) ??
      it.error ??
      it.link?.follower?.error ??
      (it.damagedSegments ? 'damaged segments' : null),
    isElastic: true,
  },
];

/** Adds the command. */
export function addStatus(parent: Command, context: CliContext): void {
  const command = brokerCommand(
    parent,
    'status',
    'show the members; exits with 2 without a quorum',
  ).action((options: ConnectionOptions) =>
    withBroker(context, options, async ({ queen, out }) => {
      const cluster = await queen.admin.getMembers();
      const quorum = checkQuorum(cluster);
      const converting = cluster.members.flatMap(({ nodeId, convertedRatio: ratio }) =>
        ratio === undefined ? [] : `node ${nodeId} at ${Math.floor(100 * ratio)}%`,
      );
      out.record(cluster, [
        [
          'Cluster',
          cluster.clusterId === ''
            ? 'not known to this node'
            : `${cluster.clusterId} (version ${cluster.clusterVersion})`,
        ],
        [
          'Leader',
          cluster.leaderId === 0
            ? `none${isStandby(cluster.members) ? ', as this is a standby' : ''}`
            : `node ${cluster.leaderId} (term ${cluster.term})`,
        ],
        ['Quorum', quorum.detail],
        ...cluster.members.flatMap(linkOf),
        ...cluster.members.flatMap(catchUpOf),
        ...(converting.length === 0 ? [] : [['Converting', converting.join(', ')] as const]),
      ]);
      out.section(cluster.members, COLUMNS);
      if (quorum.status === 'fail') context.setExitCode(EXIT.BROKER);
    }),
  );
  withExamples(command, ['queen-ts cluster status --url queen-0:6632,queen-1:6632']);
}

/** Each mirror has a lag of its own. The members of any other cluster all say the same. */
function linkOf({ nodeId, local, link }: MemberFacts): [string, string][] {
  if (link?.role === 'standby') return [['Standby', `node ${nodeId} is ${linkSummary(link)}`]];
  return link !== undefined && local ? [['Site', linkSummary(link)]] : [];
}

function catchUpOf({ nodeId, catchUp }: MemberFacts): [string, string][] {
  if (catchUp === undefined) return [];
  const [sent, expected] = [catchUp.sentBytes, catchUp.expectedBytes].map(formatBytes);
  return [['Catching up', `node ${nodeId} has received ${sent} of about ${expected}`]];
}
