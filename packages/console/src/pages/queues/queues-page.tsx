// The list of queues. The broker searches, sorts and pages it.

import type { QueueRow } from '@queen-ts/client/internal';
import type { ReactNode } from 'react';
import { links } from '../../app/links.ts';
import { useAddress } from '../../app/location.ts';
import { useQueues, useRates } from '../../broker/queries.ts';
import { formatBytes, formatRate, plural } from '../../text/format.ts';
import { Search } from '../../ui/fields.tsx';
import { Card, Page } from '../../ui/page.tsx';
import { Empty, Loaded } from '../../ui/states.tsx';
import { Pager, Table, usePaging, useSorting } from '../../ui/table.tsx';
import type { Column } from '../../ui/table.tsx';
import { Count, Lag, NameLink, None } from '../../ui/values.tsx';
import { PausedMark } from '../flow-control/pauses.tsx';
import { PushAction } from './push-action.tsx';

const SORTS = [
  'name',
  'partitions',
  'pending',
  'processing',
  'lag',
  'deadLetters',
  'retained',
  'bytes',
];

/** The page. */
export function QueuesPage(): ReactNode {
  const search = useAddress().params['search'];
  const sorting = useSorting(SORTS, { sort: 'name', order: 'asc' });
  const list = useQueues({ search, ...sorting, ...usePaging() });
  const rates = new Map(useRates().data?.queues.map((row) => [row.queue, row.pushPerSecond]));
  return (
    <Page
      title="Queues"
      subtitle="Durable queues, with one ordered partition for each entity."
      actions={<PushAction />}
    >
      <Card
        title={list.data ? plural(list.data.total, 'queue') : 'Queues'}
        tools={<Search label="Search queues" />}
      >
        <Loaded query={list}>
          {({ queues, total }) => {
            if (total === 0) return search ? <Empty title="No queue matches" /> : <NoQueues />;
            return (
              <>
                <Table
                  label="Queues"
                  columns={columnsOf(rates)}
                  rows={queues}
                  rowKey={({ name }) => name}
                  sorting={sorting}
                />
                <Pager shown={queues.length} total={total} />
              </>
            );
          }}
        </Loaded>
      </Card>
    </Page>
  );
}

/** The empty state of a broker without queues. */
export function NoQueues(): ReactNode {
  return (
    <Empty
      title="No queues yet"
      code={`await queen.queue('orders').send({ total: 99 }, { partition: 'customer-42' });`}
    >
      The first push creates one.
    </Empty>
  );
}

function columnsOf(rates: ReadonlyMap<string, number | null>): Column<QueueRow>[] {
  const figure = { kind: 'number' } as const;
  const optional = { kind: 'number', isOptional: true } as const;
  return [
    {
      header: 'Queue',
      kind: 'name',
      sort: 'name',
      cell: ({ name }) => (
        <>
          <NameLink href={links.queue(name)}>{name}</NameLink>
          <PausedMark queue={name} />
        </>
      ),
    },
    {
      ...optional,
      header: 'Pushed',
      cell: ({ name }) => (rates.get(name) ? formatRate(rates.get(name)!) : <None />),
    },
    {
      ...optional,
      header: 'Partitions',
      sort: 'partitions',
      cell: (row) => <Count value={row.partitions} />,
    },
    {
      ...figure,
      header: 'Pending',
      sort: 'pending',
      cell: (row) => <Count value={row.messages.pending} />,
    },
    {
      ...optional,
      header: 'In flight',
      sort: 'processing',
      cell: (row) => <Count value={row.messages.processing} />,
    },
    { ...figure, header: 'Lag', sort: 'lag', cell: (row) => <Lag seconds={row.lagSeconds} /> },
    {
      ...figure,
      header: 'Dead letters',
      sort: 'deadLetters',
      cell: (row) => <Count value={row.messages.deadLetter} tone="bad" />,
    },
    {
      ...optional,
      header: 'Retained',
      sort: 'retained',
      cell: (row) => <Count value={row.messages.total} />,
    },
    { ...optional, header: 'Size', sort: 'bytes', cell: (row) => formatBytes(row.retainedBytes) },
  ];
}
