// The partitions of a queue. A whole name is found at once; a part of one by scanning the names.

import type { PartitionPage } from '@queen-ts/client';
import { useQuery } from '@tanstack/react-query';
import type { ReactNode } from 'react';
import { links } from '../../app/links.ts';
import { useAddress } from '../../app/location.ts';
import { queen } from '../../broker/client.ts';
import { formatBytes, literal, plural } from '../../text/format.ts';
import { Search } from '../../ui/fields.tsx';
import { Card } from '../../ui/page.tsx';
import { Empty, Loaded } from '../../ui/states.tsx';
import { CursorPager, PAGE_SIZE, Table } from '../../ui/table.tsx';
import type { Column } from '../../ui/table.tsx';
import { Count, NameLink, RelativeTime } from '../../ui/values.tsx';

/** After this many requests the person decides whether the scan goes on. */
const SCAN_REQUESTS_MAX = 50;

type Row = PartitionPage['partitions'][number];

/** A card with a search box and the partitions. */
export function PartitionList({ queue }: { readonly queue: string }): ReactNode {
  const { search, after } = useAddress().params;
  const exact = useQuery({
    queryKey: ['partition', queue, search],
    queryFn: () => queen.admin.listPartitions(queue, { name: search }),
    enabled: Boolean(search) && after === undefined,
  });
  const scan = useQuery({
    queryKey: ['partitions', queue, search, after],
    queryFn: ({ signal }) => scanPartitions({ queue, search, after }, signal),
    // The previous page stays, so that the pager keeps the focus. The rows of another search do not.
    placeholderData: (previous, query) => (query?.queryKey[2] === search ? previous : undefined),
    // A search can read millions of names, so it is not repeated.
    ...(search && { refetchInterval: false, refetchOnWindowFocus: false }),
  });
  const found = (exact.isEnabled && exact.data?.partitions) || [];
  const table = (rows: readonly Row[]): ReactNode => (
    <Table label="Partitions" columns={columnsOf(queue)} rows={rows} rowKey={({ id }) => id} />
  );
  return (
    <Card title="Partitions" tools={<Search label="Find a partition" />}>
      {scan.isPending && found.length > 0 && table(found)}
      <Loaded query={scan}>
        {({ partitions, next }) => {
          const rows = [...found, ...partitions.filter(({ name }) => name !== search)];
          return (
            <>
              {rows.length > 0 ? (
                table(rows)
              ) : (
                <NoPartitions queue={queue} isPartial={next !== null} />
              )}
              <CursorPager summary={plural(rows.length, 'partition')} next={next} />
            </>
          );
        }}
      </Loaded>
    </Card>
  );
}

function NoPartitions({ queue, isPartial }: { queue: string; isPartial: boolean }): ReactNode {
  const { search, after } = useAddress().params;
  if (isPartial) return <Empty title="No match so far">Choose Next to search more names.</Empty>;
  if (search || after) return <Empty title="No partition matches" />;
  const code = `await queen.queue(${literal(queue)}).send({ total: 99 }, { partition: 'customer-42' });`;
  return (
    <Empty title="No partitions yet" code={code}>
      The first push to a partition creates it.
    </Empty>
  );
}

async function scanPartitions(
  request: { queue: string; search: string | undefined; after: string | undefined },
  signal: AbortSignal,
): Promise<Pick<PartitionPage, 'partitions' | 'next'>> {
  const { queue, search } = request;
  const partitions: Row[] = [];
  let next = request.after ?? null;
  for (let count = 0; count < SCAN_REQUESTS_MAX; count += 1) {
    signal.throwIfAborted();
    const limit = PAGE_SIZE - partitions.length;
    const page = await queen.admin.listPartitions(queue, { search, after: next, limit });
    partitions.push(...page.partitions);
    next = page.next;
    if (next === null || partitions.length >= PAGE_SIZE) break;
  }
  return { partitions, next };
}

function columnsOf(queue: string): Column<Row>[] {
  const optional = { kind: 'number', isOptional: true } as const;
  return [
    {
      header: 'Partition',
      kind: 'name',
      cell: ({ name }) => <NameLink href={links.partition(queue, name)}>{name}</NameLink>,
    },
    { header: 'Pending', kind: 'number', cell: (row) => <Count value={row.messages.pending} /> },
    { ...optional, header: 'In flight', cell: (row) => <Count value={row.messages.processing} /> },
    {
      ...optional,
      header: 'Dead letters',
      cell: (row) => <Count value={row.messages.deadLetter} tone="bad" />,
    },
    { header: 'Retained', kind: 'number', cell: (row) => <Count value={row.messages.total} /> },
    { ...optional, header: 'Size', cell: (row) => formatBytes(row.retainedBytes) },
    { ...optional, header: 'Last push', cell: (row) => <RelativeTime value={row.newestMessage} /> },
  ];
}
