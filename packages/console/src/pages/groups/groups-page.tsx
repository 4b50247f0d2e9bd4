// Every consumer group on every queue, the largest lag first.

import type { ConsumerList } from '@queen-ts/client';
import { keepPreviousData, useQuery } from '@tanstack/react-query';
import type { ReactNode } from 'react';
import { links } from '../../app/links.ts';
import { useAddress } from '../../app/location.ts';
import { queen } from '../../broker/client.ts';
import { groupLabel } from '../../broker/group-names.ts';
import { Search } from '../../ui/fields.tsx';
import { Card, Page } from '../../ui/page.tsx';
import { Empty, Loaded } from '../../ui/states.tsx';
import { Pager, Table, usePaging } from '../../ui/table.tsx';
import type { Column } from '../../ui/table.tsx';
import {
  Badge,
  Count,
  Lag,
  LAG_WARNING_SECONDS,
  NameLink,
  RelativeTime,
} from '../../ui/values.tsx';
import { PausedMark, usePaused } from '../flow-control/pauses.tsx';
import { KafkaGroups } from './kafka-groups.tsx';
import { NoGroups } from './queue-groups.tsx';

type Consumer = ConsumerList['groups'][number];

const COLUMNS: readonly Column<Consumer>[] = [
  {
    header: 'Group',
    kind: 'name',
    cell: ({ group, queue }) =>
      group === null ? (
        <span className="muted">No group yet</span>
      ) : (
        <>
          <NameLink href={links.group(group, queue)}>{groupLabel(group)}</NameLink>
          <span className="narrow-only">
            <PausedMark queue={queue} group={group} />
          </span>
        </>
      ),
  },
  {
    header: 'Queue',
    kind: 'name',
    cell: ({ queue }) => <NameLink href={links.queue(queue)}>{queue}</NameLink>,
  },
  { header: 'State', isOptional: true, cell: (row) => <GroupState consumer={row} /> },
  { header: 'Lag in messages', kind: 'number', cell: (row) => <Count value={row.pending} /> },
  { header: 'Lag in time', kind: 'number', cell: (row) => <Lag seconds={row.lagSeconds} /> },
  {
    header: 'In flight',
    kind: 'number',
    isOptional: true,
    cell: (row) => <Count value={row.processing} />,
  },
  {
    header: 'Waiting polls',
    kind: 'number',
    isOptional: true,
    cell: (row) => <Count value={row.waitingConsumers} />,
  },
  {
    header: 'Last pop',
    kind: 'number',
    isOptional: true,
    cell: (row) => <RelativeTime value={row.lastPopAt} />,
  },
];

/** The page. */
export function GroupsPage(): ReactNode {
  const params = { search: useAddress().params['search'], ...usePaging() };
  const consumers = useQuery({
    queryKey: ['consumers', params],
    queryFn: () => queen.admin.getConsumers(params),
    placeholderData: keepPreviousData,
  });
  return (
    <Page title="Consumer groups" subtitle="How far each group is behind on each queue.">
      <KafkaGroups />
      <Card title="Largest lag first" tools={<Search label="Search groups and queues" />}>
        <Loaded query={consumers}>
          {({ groups, total }) => {
            if (total === 0)
              return params.search ? (
                <Empty title="No group matches" />
              ) : (
                <NoGroups queue="orders" />
              );
            return (
              <>
                <Table
                  label="Consumer groups"
                  columns={COLUMNS}
                  rows={groups}
                  rowKey={({ queue, group }) => JSON.stringify([queue, group])}
                />
                <Pager shown={groups.length} total={total} />
              </>
            );
          }}
        </Loaded>
      </Card>
    </Page>
  );
}

/** Whether a group keeps up, in a word. */
export function GroupState({ consumer }: { readonly consumer: Consumer }): ReactNode {
  const { group, noConsumer, pending, lagSeconds } = consumer;
  if (usePaused(consumer.queue, group ?? undefined)) return <Badge tone="warning">Paused</Badge>;
  if (noConsumer || group === null) return <Badge tone="bad">No consumer</Badge>;
  if (lagSeconds >= LAG_WARNING_SECONDS) return <Badge tone="warning">Behind</Badge>;
  return pending > 0 ? <Badge tone="info">Working</Badge> : <Badge tone="good">Caught up</Badge>;
}
