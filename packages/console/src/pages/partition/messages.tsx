// The messages of a partition, newest first. Without the parameter `to`, the list follows the tail.

import type { Explanation } from '@queen-ts/client';
import { useQuery } from '@tanstack/react-query';
import type { UseQueryResult } from '@tanstack/react-query';
import { useRef } from 'react';
import type { ReactNode } from 'react';
import { hrefWith, navigate, useAddress, wholeNumber } from '../../app/location.ts';
import { formatCount, literal } from '../../text/format.ts';
import { JsonPreview } from '../../ui/code.tsx';
import { Search } from '../../ui/fields.tsx';
import { Card } from '../../ui/page.tsx';
import { Empty, Loaded } from '../../ui/states.tsx';
import { Steps, Table } from '../../ui/table.tsx';
import type { Column } from '../../ui/table.tsx';
import { Badge, Time } from '../../ui/values.tsx';
import { Passed } from '../passed.tsx';
import { MessageDrawer } from './message-drawer.tsx';
import { readRecords } from './records.ts';
import type { MessageRecord, RecordRange } from './records.ts';

const SHOWN = 25;

/** A card with the messages, marked by their state for the explained group. */
export function Messages({ explanation }: { readonly explanation: Explanation }): ReactNode {
  const { queue, partition, group, partitionId, logStart, pending } = explanation;
  const newest = explanation.tail - 1;
  const { params } = useAddress();
  const [to, opened] = [wholeNumber(params['to']), wholeNumber(params['message'])];
  const last = Math.min(Math.max(to ?? newest, logStart), newest);
  const first = Math.max(last - SHOWN + 1, logStart);
  const records = useRecords(partitionId, { queue, partition, group, first, last });
  const next = Math.max(positionOf(explanation), logStart);
  const tools = (
    <>
      <Search label="Up to offset" param="to" />
      {pending > 0 && (
        <a
          className="button"
          href={hrefWith({ to: Math.min(next + Math.floor(SHOWN / 2), newest) })}
        >
          Go to cursor
        </a>
      )}
      <button
        type="button"
        className="button"
        aria-pressed={to === undefined}
        onClick={() =>
          navigate(hrefWith({ to: to === undefined ? Math.max(newest, 0) : undefined }))
        }
      >
        Live tail
      </button>
    </>
  );
  const code = `await queen.queue(${literal(queue)}).send({}, { partition: ${literal(partition)} });`;
  return (
    <Card title="Messages" tools={tools}>
      {newest < logStart ? (
        <Empty title="No messages are retained" code={code} />
      ) : (
        <Loaded query={records}>
          {(rows) => (
            <>
              <Table
                label="Messages"
                columns={columnsOf(explanation)}
                rows={rows.toReversed()}
                rowKey={({ offset }) => offset}
              />
              <Steps
                summary={`Offsets ${formatCount(logStart)} to ${formatCount(newest)} are retained`}
                steps={{
                  Newer: last < newest && hrefWith({ to: Math.min(last + SHOWN, newest) }),
                  Older: first > logStart && hrefWith({ to: first - 1 }),
                }}
              />
            </>
          )}
        </Loaded>
      )}
      {opened !== undefined && <MessageDrawer key={opened} place={explanation} offset={opened} />}
    </Card>
  );
}

function useRecords(partitionId: string, range: RecordRange): UseQueryResult<MessageRecord[]> {
  // By id, because a partition that is created again has other messages at the same offsets.
  const known = useRef({ partitionId, records: [] as MessageRecord[] });
  return useQuery({
    queryKey: ['records', partitionId, range],
    async queryFn() {
      const reusable = known.current.partitionId === partitionId ? known.current.records : [];
      const records = await readRecords(range, reusable);
      known.current = { partitionId, records };
      return records;
    },
    placeholderData: (rows, query) => (query?.queryKey[1] === partitionId ? rows : undefined),
    structuralSharing: false,
    gcTime: 0,
  });
}

function columnsOf(explanation: Explanation): Column<MessageRecord>[] {
  return [
    {
      header: 'Offset',
      cell: ({ offset }) => <a href={hrefWith({ message: offset })}>{offset}</a>,
    },
    { header: 'State', cell: ({ offset }) => stateOf(offset, explanation) },
    { header: 'Pushed', isOptional: true, cell: ({ ts }) => <Time value={ts} /> },
    {
      header: 'Payload',
      kind: 'fill',
      cell: ({ payload, lost }) =>
        lost ? <span className="muted">Lost</span> : <JsonPreview value={payload} />,
    },
  ];
}

/** The first offset that the group has not settled. Without a cursor, its subscription decides. */
function positionOf({ cursor, tail, pending }: Explanation): number {
  return cursor ?? tail - pending;
}

function stateOf(offset: number, explanation: Explanation): ReactNode {
  const { cursor, lease, mode, failures } = explanation;
  if (offset < positionOf(explanation) || mode === 'pop') {
    if (failures.deadLetterOffsets?.includes(offset)) return <Badge tone="bad">Dead letter</Badge>;
    if (failures.skippedOffsets?.includes(offset)) return <Badge tone="warning">Skipped</Badge>;
  }
  if (offset < positionOf(explanation)) {
    return cursor === null ? <span className="muted">Skipped</span> : <Passed />;
  }
  if (lease !== null && !lease.expired && offset >= lease.fromOffset && offset <= lease.toOffset) {
    return <Badge tone="info">Leased</Badge>;
  }
  if (mode !== 'pop' && offset === positionOf(explanation))
    return <Badge tone="warning">Next</Badge>;
  // In pop mode, messages beyond the cursor are settled one by one.
  return <Badge tone="neutral">{mode === 'pop' ? 'After cursor' : 'Pending'}</Badge>;
}
