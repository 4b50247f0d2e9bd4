// What a queue reads, and the queues and filtered groups that read it.

import type { QueueRoute } from '@queen-ts/client';
import type { ReactNode } from 'react';
import { links } from '../../app/links.ts';
import { Card } from '../../ui/page.tsx';
import { Notice } from '../../ui/states.tsx';
import { Table } from '../../ui/table.tsx';
import type { Column } from '../../ui/table.tsx';
import { Count, Lag, NameLink, Text } from '../../ui/values.tsx';

type Row = QueueRoute['readers'][number] & { readonly source: string };

const COLUMNS: readonly Column<Row>[] = [
  {
    header: 'Source',
    kind: 'name',
    cell: ({ source }) => <NameLink href={links.queue(source)}>{source}</NameLink>,
  },
  {
    header: 'Reader',
    kind: 'name',
    cell: ({ queue, group }) => (
      <NameLink href={group === undefined ? links.queue(queue) : links.group(group, queue)}>
        {group ?? queue}
      </NameLink>
    ),
  },
  { header: 'Filter', cell: ({ where }) => <Text>{where || 'None'}</Text> },
  { header: 'Behind', kind: 'number', cell: ({ lagSeconds }) => <Lag seconds={lagSeconds} /> },
  {
    header: 'Missed',
    kind: 'number',
    cell: (row) => (
      <>
        {row.expiredIsUpperBound && 'up to '}
        <Count value={row.unrouted + row.expired} tone="bad" />
      </>
    ),
  },
];

/** The card. */
export function QueueRoutes({
  name,
  route,
}: {
  readonly name: string;
  readonly route: QueueRoute;
}): ReactNode {
  const { from, readers, group: _, ...health } = route;
  const rows: Row[] = [
    ...from.map(({ queue: source, where }) => ({ ...health, source, queue: name, where })),
    ...readers.map((reader) => ({ ...reader, source: name })),
  ];
  const stalled = rows.find((row) => row.stalled !== null);
  return (
    <>
      {stalled && (
        <Notice tone="bad" title="A route is stalled">
          <Text>{`${stalled.group ?? stalled.queue}: ${stalled.stalled}`}</Text>
        </Notice>
      )}
      <Card title="Routes">
        <Table
          label="Routes"
          columns={COLUMNS}
          rows={rows}
          rowKey={(row) => JSON.stringify([row.source, row.queue, row.group])}
        />
      </Card>
    </>
  );
}
