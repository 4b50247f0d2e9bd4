// The cluster: its members, their replication and disks, and the transfer of leadership.

import type { ClusterMembers, MemberFacts } from '@queen-ts/client';
import { isDiskFilling, isDiskFull, isStandby, linkSummary } from '@queen-ts/client/internal';
import type { ReactNode } from 'react';
import { queen } from '../../broker/client.ts';
import { useMembers } from '../../broker/queries.ts';
import { formatBytes, formatCount, formatDuration, formatPercent } from '../../text/format.ts';
import { Action, Confirm, Subject } from '../../ui/action.tsx';
import { Card, Facts, Page, Stat, Stats } from '../../ui/page.tsx';
import { Loaded } from '../../ui/states.tsx';
import { Badge, Meter, None, Text } from '../../ui/values.tsx';
import type { Tone } from '../../ui/values.tsx';
import { FindingList } from '../finding-list.tsx';
import { clusterFindings } from './cluster-findings.ts';

const STATES: Readonly<Record<MemberFacts['state'], readonly [string, Tone]>> = {
  leader: ['Leader', 'info'],
  follower: ['Follower', 'good'],
  learner: ['Learner', 'neutral'],
  candidate: ['Candidate', 'warning'],
  unreachable: ['Unreachable', 'bad'],
};

/** The page. */
export function ClusterPage(): ReactNode {
  return (
    <Page title="Cluster" subtitle="Every member stores everything; the leader orders all writes.">
      <Loaded query={useMembers()}>{(cluster) => <Cluster cluster={cluster} />}</Loaded>
    </Page>
  );
}

function Cluster({ cluster }: { readonly cluster: ClusterMembers }): ReactNode {
  const { members, leaderId, term, clusterVersion } = cluster;
  const voters = members.filter(({ role }) => role === 'voter');
  const quorum = Math.floor(voters.length / 2) + 1;
  const findings = clusterFindings(cluster);
  return (
    <>
      <Stats>
        <Stat label="Leader" note={`Term ${formatCount(term)}`}>
          {leaderId !== 0 ? (
            `Node ${leaderId}`
          ) : isStandby(members) ? (
            'Standby'
          ) : (
            <span className="toned bad">None</span>
          )}
        </Stat>
        <Stat label="Members reachable" note={`A quorum is ${quorum} of ${voters.length} voters`}>
          {members.filter(({ reachable }) => reachable).length} of {members.length}
        </Stat>
        <Stat label="Failures tolerated" note="Voters that can stop now">
          {cluster.quorum.toleratedFailures}
        </Stat>
        <Stat label="Cluster version" note="Formats that every member reads">
          {clusterVersion}
        </Stat>
      </Stats>
      {findings.length > 0 && (
        <Card title="Needs attention">
          <FindingList findings={findings} />
        </Card>
      )}
      <div className="columns narrow">
        {members.map((member) => (
          <MemberCard key={member.nodeId} member={member} leaderId={leaderId} />
        ))}
      </div>
    </>
  );
}

function MemberCard({ member, leaderId }: { member: MemberFacts; leaderId: number }): ReactNode {
  const { nodeId, state, disk, memory, openFiles, uptimeSeconds, appliedIndex } = member;
  const [label, tone] = STATES[state];
  const badges = (
    <>
      {member.local && <Badge tone="neutral">This node</Badge>}
      <Badge tone={tone}>{label}</Badge>
    </>
  );
  return (
    <Card title={`Node ${nodeId}`} tools={badges}>
      <div className="card-body stack">
        <Facts
          of={{
            Role: member.role === 'voter' ? 'Voter' : 'Learner',
            Replication: replicationOf(member),
            Standby: member.link ? linkSummary(member.link) : null,
            'Applied index': appliedIndex === null ? <None /> : formatCount(appliedIndex),
            Disk: disk === null ? <None /> : <Disk disk={disk} />,
            Memory: memory === null ? <None /> : formatBytes(memory.rssBytes),
            'Open files':
              openFiles && `${formatCount(openFiles.used)} of ${formatCount(openFiles.limit)}`,
            Version: member.version === null ? <None /> : <Text>{member.version}</Text>,
            Uptime: uptimeSeconds === null ? <None /> : formatDuration(uptimeSeconds),
            Host: member.hostname && <Text>{member.hostname}</Text>,
            'HTTP address': member.httpAddr ? <Text>{member.httpAddr}</Text> : null,
            'Raft address': member.raftAddr ? <Text>{member.raftAddr}</Text> : null,
          }}
        />
        {state === 'follower' && member.role === 'voter' && leaderId !== 0 && (
          <Action label="Make leader" needs="adminCluster">
            <TransferDialog from={leaderId} to={nodeId} />
          </Action>
        )}
      </div>
    </Card>
  );
}

function replicationOf({ state, lagEntries, reachable, heartbeatAgeMs }: MemberFacts): ReactNode {
  if (state === 'leader') return 'Source';
  if (lagEntries === null) return <None />;
  const lag = `${formatCount(lagEntries)} ${lagEntries === 1 ? 'entry' : 'entries'} behind`;
  if (reachable || heartbeatAgeMs === null) return lag;
  return `${lag}, last heard ${formatDuration(heartbeatAgeMs / 1000)} ago`;
}

function Disk({ disk }: { readonly disk: NonNullable<MemberFacts['disk']> }): ReactNode {
  const tone = isDiskFull(disk) ? 'bad' : isDiskFilling(disk) ? 'warning' : 'good';
  return (
    <>
      <Meter share={disk.usedRatio} tone={tone} />
      {formatPercent(disk.usedRatio)} used
      <small className="line">{formatBytes(disk.freeBytes)} free</small>
    </>
  );
}

function TransferDialog({ from, to }: { readonly from: number; readonly to: number }): ReactNode {
  const run = async (): Promise<string> =>
    `Node ${(await queen.admin.transferLeadership(to)).leader} is the leader.`;
  return (
    <Confirm title="Transfer leadership" verb="Transfer" run={run}>
      <p>
        Leadership moves from <Subject>{`node ${from}`}</Subject> to{' '}
        <Subject>{`node ${to}`}</Subject>. Requests wait for a moment while it does; none is lost.
      </p>
    </Confirm>
  );
}
