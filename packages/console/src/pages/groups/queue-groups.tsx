// The consumer groups of one queue.

import type { GroupRow } from '@queen-ts/client/internal';
import type { ReactNode } from 'react';
import { links } from '../../app/links.ts';
import { groupLabel } from '../../broker/group-names.ts';
import { useGroups } from '../../broker/queries.ts';
import { literal } from '../../text/format.ts';
import { Card } from '../../ui/page.tsx';
import { Empty, Loaded } from '../../ui/states.tsx';
import { Table } from '../../ui/table.tsx';
import type { Column } from '../../ui/table.tsx';
import { Count, Lag, NameLink } from '../../ui/values.tsx';
import { PausedMark } from '../flow-control/pauses.tsx';

/** The names of the modes. */
export const MODE_LABELS = { ordered: 'Ordered', pop: 'Pop mode' } as const;

const COLUMNS: readonly Column<GroupRow>[] = [
  {
    header: 'Group',
    kind: 'name',
    cell: ({ name, queueName }) => (
      <>
        <NameLink href={links.group(name, queueName)}>{groupLabel(name)}</NameLink>
        <PausedMark queue={queueName} group={name} />
      </>
    ),
  },
  { header: 'Mode', isOptional: true, cell: ({ totals }) => MODE_LABELS[totals.mode] },
  {
    header: 'Lag in messages',
    kind: 'number',
    cell: ({ totals }) => <Count value={totals.pending} />,
  },
  {
    header: 'Lag in time',
    kind: 'number',
    cell: ({ totals }) => <Lag seconds={totals.lagSeconds} />,
  },
  {
    header: 'In flight',
    kind: 'number',
    isOptional: true,
    cell: ({ totals }) => <Count value={totals.inFlight} />,
  },
  {
    header: 'Partitions behind',
    kind: 'number',
    isOptional: true,
    cell: ({ totals }) => <Count value={totals.partitionsWithLag} />,
  },
  {
    header: 'Dead letters',
    kind: 'number',
    isOptional: true,
    cell: ({ totals }) => <Count value={totals.deadLetters} tone="bad" />,
  },
];

/** A card with the groups. */
export function QueueGroups({ queue }: { readonly queue: string }): ReactNode {
  return (
    <Card title="Consumer groups">
      <Loaded query={useGroups(queue)}>
        {(groups) =>
          groups.length === 0 ? (
            <NoGroups queue={queue} />
          ) : (
            <Table
              label="Consumer groups"
              columns={COLUMNS}
              rows={groups}
              rowKey={({ name }) => name}
            />
          )
        }
      </Loaded>
    </Card>
  );
}

/** The empty state that shows how to consume `queue`. */
export function NoGroups({ queue }: { readonly queue: string }): ReactNode {
  const code = `const workers = queen.queue(${literal(queue)}).group('workers');
await workers.each().consume(async (message) => console.log(message.data));`;
  return (
    <Empty title="No consumer group yet" code={code}>
      A group appears with its first pop.
    </Empty>
  );
}
