// Messages from any partition. Each row leads to the message in its partition.

import type { FoundMessage } from '@queen-ts/client';
import type { ReactNode } from 'react';
import { links } from '../../app/links.ts';
import { JsonPreview } from '../../ui/code.tsx';
import { Table } from '../../ui/table.tsx';
import type { Column } from '../../ui/table.tsx';
import { Badge, NameLink, Time } from '../../ui/values.tsx';
import type { Tone } from '../../ui/values.tsx';
import { Passed } from '../passed.tsx';

const STATUSES: Readonly<
  Record<Exclude<FoundMessage['status'], 'completed'>, readonly [Tone, string]>
> = {
  pending: ['neutral', 'Pending'],
  processing: ['info', 'In flight'],
  dead_letter: ['bad', 'Dead letter'],
};

const QUEUE: Column<FoundMessage> = {
  header: 'Queue',
  kind: 'name',
  cell: ({ queue }) => <NameLink href={links.queue(queue)}>{queue}</NameLink>,
};

const COLUMNS: readonly Column<FoundMessage>[] = [
  {
    header: 'Partition',
    kind: 'name',
    cell: ({ queue, partition }) => (
      <NameLink href={links.partition(queue, partition)}>{partition}</NameLink>
    ),
  },
  {
    header: 'Offset',
    kind: 'number',
    cell: ({ queue, partition, offset, filteredGroup }) =>
      filteredGroup === undefined ? (
        <a href={links.partition(queue, partition, { to: offset, message: offset })}>{offset}</a>
      ) : (
        <span className="muted" title={`The copy for the filtered group ${filteredGroup}`}>
          Copy
        </span>
      ),
  },
  { header: 'Pushed', isOptional: true, cell: ({ createdAt }) => <Time value={createdAt} /> },
  {
    header: 'Status',
    isOptional: true,
    cell: ({ status, skippedBy }) =>
      status !== 'completed' ? (
        <Badge tone={STATUSES[status][0]}>{STATUSES[status][1]}</Badge>
      ) : skippedBy ? (
        <Badge tone="warning">Skipped</Badge>
      ) : (
        <Passed />
      ),
  },
  {
    header: 'Payload',
    kind: 'fill',
    cell: ({ data, payloadAvailable, lost }) =>
      payloadAvailable && !lost ? (
        <JsonPreview value={data} />
      ) : (
        <span className="muted">{lost ? 'Lost' : 'Not shown'}</span>
      ),
  },
];

/** The table. */
export function MessageTable(props: {
  readonly messages: readonly FoundMessage[];
  readonly showsQueue?: boolean;
}): ReactNode {
  return (
    <Table
      label="Messages"
      columns={[props.showsQueue === true && QUEUE, ...COLUMNS]}
      rows={props.messages}
      rowKey={({ partitionId, offset }) => `${partitionId} ${offset}`}
    />
  );
}
