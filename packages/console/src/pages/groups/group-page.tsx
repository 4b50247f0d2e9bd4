// One group on one queue: its lag, its most stuck partitions, and its mode.

import type { GroupPartition, ModeState } from '@queen-ts/client';
import type { GroupRow } from '@queen-ts/client/internal';
import { useQuery } from '@tanstack/react-query';
import type { ReactNode } from 'react';
import { links } from '../../app/links.ts';
import { queen } from '../../broker/client.ts';
import { groupLabel } from '../../broker/group-names.ts';
import { useGroups } from '../../broker/queries.ts';
import { shownGroup } from '../../broker/targets.ts';
import { formatCount, plural } from '../../text/format.ts';
import { Action } from '../../ui/action.tsx';
import { Card, Facts, Page, Stat, Stats } from '../../ui/page.tsx';
import { Empty, Loaded, Notice } from '../../ui/states.tsx';
import { Table } from '../../ui/table.tsx';
import type { Column } from '../../ui/table.tsx';
import { Count, Lag, NameLink, None, RelativeTime, Time } from '../../ui/values.tsx';
import { Limits } from '../flow-control/limits.tsx';
import { PauseAction, PauseNotices } from '../flow-control/pauses.tsx';
import { ReasonBadge } from '../partition/wait-reasons.tsx';
import { DeleteGroupDialog, ModeDialog, RetryDialog, SeekDialog } from './group-dialogs.tsx';
import type { GroupOnQueue } from './group-dialogs.tsx';
import { GroupState } from './groups-page.tsx';
import { MODE_LABELS } from './queue-groups.tsx';

const STUCK_SHOWN = 15;

/** The page. */
export function GroupPage({ group, queue }: GroupOnQueue): ReactNode {
  const rows = useGroups(queue, group);
  const row = rows.data?.[0];
  const actions = row && (
    <>
      <Action label="Delete group" needs="admin" look="danger">
        <DeleteGroupDialog group={group} queue={queue} />
      </Action>
      <Action label="Switch mode" needs="admin">
        <ModeDialog group={group} queue={queue} current={row.totals.mode} />
      </Action>
      <Action label="Seek" needs="write">
        <SeekDialog group={group} queue={queue} pending={row.totals.pending} />
      </Action>
      <Action label="Retry all" needs="write">
        <RetryDialog queue={queue} group={group} />
      </Action>
      <PauseAction queue={queue} group={group} />
    </>
  );
  return (
    <Page
      title={groupLabel(group)}
      crumbs={[{ label: 'Consumer groups', href: links.groups() }]}
      subtitle={
        <>
          On the queue <NameLink href={links.queue(queue)}>{queue}</NameLink>
        </>
      }
      actions={actions}
      shows={shownGroup(queue, group)}
    >
      <Loaded query={rows}>
        {([loaded]) =>
          loaded === undefined ? (
            <Card>
              <Empty title="This group does not exist on this queue">
                A group appears with its first pop.
              </Empty>
            </Card>
          ) : (
            <>
              <PauseNotices queue={queue} group={group} />
              <KeyFigures row={loaded} />
              <StuckPartitions group={group} queue={queue} />
              <Limits group={group} queue={queue} />
              <Settings row={loaded} />
            </>
          )
        }
      </Loaded>
    </Page>
  );
}

function KeyFigures({
  row: { name: group, queueName: queue, totals },
}: {
  row: GroupRow;
}): ReactNode {
  const consumer = useQuery({
    queryKey: ['consumers', { queue, group }],
    queryFn: () => queen.admin.getConsumers({ queue, group }),
  }).data?.groups[0];
  const lastPop = consumer?.lastPopAt ? (
    <>
      Last pop <RelativeTime value={consumer.lastPopAt} />
    </>
  ) : (
    'No pop seen'
  );
  return (
    <Stats>
      <Stat
        label="State"
        note={
          consumer?.waitingConsumers ? plural(consumer.waitingConsumers, 'waiting poll') : lastPop
        }
      >
        {consumer ? <GroupState consumer={consumer} /> : <None />}
      </Stat>
      <Stat label="Lag in messages" note={`In ${plural(totals.partitionsWithLag, 'partition')}`}>
        {formatCount(totals.pending)}
      </Stat>
      <Stat label="Lag in time" note="Oldest pending message">
        <Lag seconds={totals.lagSeconds} />
      </Stat>
      <Stat label="In flight" note="Leased to consumers">
        {formatCount(totals.inFlight)}
      </Stat>
      <Stat label="Dead letters" note={<a href={links.deadLetters(queue, { group })}>By error</a>}>
        <Count value={totals.deadLetters} tone="bad" />
      </Stat>
    </Stats>
  );
}

function StuckPartitions({ group, queue }: GroupOnQueue): ReactNode {
  const stuck = useQuery({
    queryKey: ['stuck', queue, group],
    queryFn: () =>
      queen.admin.listGroupPartitions(queue, group, { sort: 'lag', limit: STUCK_SHOWN }),
  });
  const columns: Column<GroupPartition>[] = [
    {
      header: 'Partition',
      kind: 'name',
      cell: ({ partition }) => (
        <NameLink href={links.partition(queue, partition, { group })}>{partition}</NameLink>
      ),
    },
    { header: 'State', cell: ({ reason }) => <ReasonBadge reason={reason} /> },
    {
      header: 'Lag in messages',
      kind: 'number',
      isOptional: true,
      cell: (row) => <Count value={row.pending} />,
    },
    { header: 'Lag in time', kind: 'number', cell: (row) => <Lag seconds={row.lagSeconds} /> },
    {
      header: 'In flight',
      kind: 'number',
      isOptional: true,
      cell: (row) => <Count value={row.inFlight} />,
    },
  ];
  return (
    <Card
      title="Most stuck partitions"
      tools={<a href={links.queue(queue, { tab: 'partitions' })}>Find a partition</a>}
    >
      <Loaded query={stuck}>
        {({ partitions }) =>
          partitions.length === 0 ? (
            <Empty title="Nothing is stuck">This group has no pending message.</Empty>
          ) : (
            <Table
              label="Most stuck partitions"
              columns={columns}
              rows={partitions}
              rowKey={({ partitionId }) => partitionId}
            />
          )
        }
      </Loaded>
    </Card>
  );
}

function Settings({ row }: { readonly row: GroupRow }): ReactNode {
  const { name, queueName, subscriptionMode, subscriptionTimestamp } = row;
  const mode = useQuery({
    queryKey: ['mode', queueName, name],
    queryFn: () => queen.queue(queueName).group(name).getMode(),
  });
  const isFromStart = subscriptionMode === 'all' || subscriptionTimestamp === null;
  return (
    <Card title="Settings">
      <Loaded query={mode}>
        {(state) => (
          <div className="card-body stack">
            {state.state === 'draining' && (
              <Notice tone="info" title="The mode is changing">
                Nothing new is delivered until the messages in flight are settled.
              </Notice>
            )}
            <Facts
              of={{
                Mode: MODE_LABELS[state.mode],
                'Starts at': isFromStart ? (
                  'The oldest message'
                ) : (
                  <Time value={subscriptionTimestamp} />
                ),
                ...popOptions(state),
              }}
            />
          </div>
        )}
      </Loaded>
    </Card>
  );
}

function popOptions({ mode, options, ownOptions }: ModeState): Record<string, ReactNode> {
  if (mode !== 'pop') return {};
  const entries = Object.entries(options);
  // `options` has a number for it even then.
  const isUnset = ownOptions !== undefined && ownOptions.maxUnsettled === undefined;
  return Object.fromEntries(
    entries.map(([name, value]) => [
      name,
      name === 'maxUnsettled' && isUnset ? 'Not set' : <code>{JSON.stringify(value)}</code>,
    ]),
  );
}
