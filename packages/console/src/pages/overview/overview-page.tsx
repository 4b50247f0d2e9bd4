// The overview: totals, what needs attention, activity over time, and the busiest queues.

import type { ClusterMembers, QueueRates, ResponseOf } from '@queen-ts/client';
import { isMemberUp, isStandby } from '@queen-ts/client/internal';
import { useQueries, useQuery } from '@tanstack/react-query';
import type { ReactNode } from 'react';
import { useAccess } from '../../app/access.ts';
import { links } from '../../app/links.ts';
import { queen } from '../../broker/client.ts';
import { useMembers, useQueues, useRates } from '../../broker/queries.ts';
import { formatCount, formatRate, plural } from '../../text/format.ts';
import { Card, Page, Stat, Stats } from '../../ui/page.tsx';
import { Failure, Loaded, Loading, Notice } from '../../ui/states.tsx';
import { Table } from '../../ui/table.tsx';
import type { Column } from '../../ui/table.tsx';
import { Count, Lag, NameLink, None } from '../../ui/values.tsx';
import { FindingList } from '../finding-list.tsx';
import { useFlowControlList } from '../flow-control/pauses.tsx';
import { HistoryCharts } from '../history-charts.tsx';
import { PushAction } from '../queues/push-action.tsx';
import { NoQueues } from '../queues/queues-page.tsx';
import { findingsOf, laggingGroups } from './findings.ts';
import { readOldestWait } from './oldest-wait.ts';

type Overview = ResponseOf<'GET /api/v1/resources/overview'>;

const BUSIEST_SHOWN = 8;
const EXAMINED_QUEUES = 20;
const OLDEST_WAIT_MS = 10_000;

type Rate = QueueRates['queues'][number];

const BUSIEST_COLUMNS: readonly Column<Rate>[] = [
  {
    header: 'Queue',
    kind: 'name',
    cell: ({ queue }) => <NameLink href={links.queue(queue)}>{queue}</NameLink>,
  },
  { header: 'Pushed', kind: 'number', cell: (row) => formatRate(row.pushPerSecond) },
  {
    header: 'Acked',
    kind: 'number',
    isOptional: true,
    cell: (row) => formatRate(row.ackPerSecond),
  },
  {
    header: 'Failed',
    kind: 'number',
    isOptional: true,
    cell: (row) => formatRate(row.failPerSecond),
  },
  { header: 'Backlog', kind: 'number', cell: (row) => <Count value={row.pending} /> },
  { header: 'Lag', kind: 'number', cell: (row) => <Lag seconds={row.lagSeconds} /> },
];

/** The page. */
export function OverviewPage(): ReactNode {
  const totals = useQuery({
    queryKey: ['totals'],
    queryFn: () => queen.admin.getOverview(),
  });
  const { data } = totals;
  const rates = useRates().data?.queues;
  const hasNoQueues = data?.queues === 0;
  return (
    <Page
      title="Overview"
      subtitle={data && `${plural(data.queues, 'queue')}, ${plural(data.partitions, 'partition')}`}
      actions={hasNoQueues && <PushAction />}
    >
      <Loaded query={totals}>{(loaded) => <KeyFigures totals={loaded} rates={rates} />}</Loaded>
      {hasNoQueues && (
        <Card>
          <NoQueues />
        </Card>
      )}
      <Attention />
      {!hasNoQueues && <HistoryCharts />}
      {rates !== undefined && rates.length > 0 && (
        <Card title="Busiest queues" tools={<a href={links.queues()}>All queues</a>}>
          <Table
            label="Busiest queues"
            columns={BUSIEST_COLUMNS}
            rows={rates.slice(0, BUSIEST_SHOWN)}
            rowKey={({ queue }) => queue}
          />
        </Card>
      )}
    </Page>
  );
}

function KeyFigures(props: { totals: Overview; rates: readonly Rate[] | undefined }): ReactNode {
  const { messages, lag } = props.totals;
  const cluster = useMembers().data;
  const sum = (figure: 'pushPerSecond' | 'ackPerSecond'): ReactNode =>
    props.rates ? (
      formatRate(props.rates.reduce((total, row) => total + (row[figure] ?? 0), 0))
    ) : (
      <None />
    );
  return (
    <Stats>
      <Stat label="Pushed" note="In the last minute">
        {sum('pushPerSecond')}
      </Stat>
      <Stat label="Acked" note="In the last minute">
        {sum('ackPerSecond')}
      </Stat>
      <Stat label="Pending" note={`${formatCount(messages.processing)} more in flight`}>
        {formatCount(messages.pending)}
      </Stat>
      <Stat label="Lag" note="Oldest pending message">
        <Lag seconds={lag.time.max} />
      </Stat>
      <Stat label="Dead letters" note={<a href={links.deadLetterQueues()}>By queue</a>}>
        <Count value={messages.deadLetter} tone="bad" />
      </Stat>
      {cluster && <ClusterHealth cluster={cluster} />}
    </Stats>
  );
}

function ClusterHealth({ cluster }: { cluster: ClusterMembers }): ReactNode {
  const { members, leaderId, quorum } = cluster;
  const up = members.filter(isMemberUp).length;
  const [label, tone] =
    !quorum.canCommit && !isStandby(members)
      ? [leaderId === 0 ? 'No leader' : 'No quorum', 'bad']
      : quorum.brokenLinks.length > 0 || members.some(({ problem }) => problem !== null)
        ? ['Degraded', 'warning']
        : [isStandby(members) ? 'Standby' : 'Healthy', 'good'];
  const note = `${up} of ${plural(members.length, 'node')} up`;
  return (
    <Stat label="Cluster" note={<a href={links.cluster()}>{note}</a>}>
      <span className={`toned ${tone}`}>{label}</span>
    </Stat>
  );
}

function Attention(): ReactNode {
  const members = useMembers();
  const rates = useRates();
  const consumers = useQuery({
    queryKey: ['consumers'],
    queryFn: () => queen.admin.getConsumers(),
  });
  const mostDeadLetters = useQueues({ sort: 'deadLetters', limit: EXAMINED_QUEUES });
  const largest = useQueues({ sort: 'bytes', limit: EXAMINED_QUEUES });
  const sources = [members, rates, consumers, mostDeadLetters, largest];
  const error = sources.find((source) => source.error !== null)?.error;
  const isComplete = sources.every(({ isEnabled, isSuccess }) => isSuccess || !isEnabled);
  const flowControls = useFlowControlList();
  const kafka = useQuery({
    queryKey: ['kafkaGroups'],
    queryFn: () => queen.admin.listKafkaGroups(),
  });
  const { tenant, grants } = useAccess().caller;
  const stateBudget = useQuery({
    queryKey: ['stateBudget'],
    queryFn: () => queen.admin.getStateBudget(),
    enabled: grants === null,
  });
  const oldest = useQueries({
    queries: laggingGroups(consumers.data).map(({ queue, group }) => ({
      queryKey: ['oldestWait', queue, group],
      queryFn: () => readOldestWait(queen.admin, queue, group),
      refetchInterval: OLDEST_WAIT_MS,
    })),
  });
  const findings = findingsOf({
    oldestWaits: oldest.flatMap(({ data }) => data ?? []),
    stateBudget: stateBudget.data,
    tenant,
    kafkaGroups: kafka.data?.groups ?? [],
    flowControls: flowControls?.items ?? [],
    pausedPartitions: flowControls?.partitions,
    members: members.data,
    rates: rates.data,
    consumers: consumers.data,
    mostDeadLetters: mostDeadLetters.data?.queues ?? [],
    largest: largest.data?.queues ?? [],
  });
  if (findings.length === 0 && isComplete && !oldest.some(({ isLoading }) => isLoading))
    return <Notice tone="good">Nothing needs attention.</Notice>;
  return (
    <Card title="Needs attention">
      {error && <Failure title="Not everything could be checked" error={error} />}
      {findings.length > 0 ? <FindingList findings={findings} /> : !error && <Loading />}
    </Card>
  );
}
