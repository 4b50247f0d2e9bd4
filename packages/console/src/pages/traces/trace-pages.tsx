// Traces by name: the list of names, and the events of one across messages and queues.

import type { TraceNamePage } from '@queen-ts/client';
import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import type { ReactNode } from 'react';
import { links } from '../../app/links.ts';
import { hrefWith, navigate, useAddress, wholeNumber } from '../../app/location.ts';
import { queen } from '../../broker/client.ts';
import { formatCount, literal, plural } from '../../text/format.ts';
import { VERBATIM } from '../../ui/fields.tsx';
import { Icon } from '../../ui/icon.tsx';
import { Card, Page } from '../../ui/page.tsx';
import { Empty, Loaded } from '../../ui/states.tsx';
import { PAGE_SIZE, Pager, Steps, Table, usePaging } from '../../ui/table.tsx';
import type { Column } from '../../ui/table.tsx';
import { Count, NameLink, RelativeTime } from '../../ui/values.tsx';
import { Timeline } from './timeline.tsx';

const COLUMNS: readonly Column<TraceNamePage['trace_names'][number]>[] = [
  {
    header: 'Name',
    kind: 'name',
    cell: ({ trace_name: name }) => <NameLink href={links.trace(name)}>{name}</NameLink>,
  },
  { header: 'Events', kind: 'number', cell: (row) => <Count value={row.trace_count} /> },
  {
    header: 'Messages',
    kind: 'number',
    isOptional: true,
    cell: (row) => <Count value={row.message_count} />,
  },
  { header: 'Last event', kind: 'number', cell: (row) => <RelativeTime value={row.last_seen} /> },
];

/** The list of names. */
export function TraceNamesPage(): ReactNode {
  const paging = usePaging();
  const list = useQuery({
    queryKey: ['trace-names', paging],
    queryFn: () => queen.admin.getTraceNames(paging),
    placeholderData: keepPreviousData,
  });
  return (
    <Page
      title="Traces"
      subtitle="Events that consumers record about messages, by the names that they give them."
    >
      <Card
        title={list.data?.total ? plural(list.data.total, 'name') : 'Names'}
        tools={<OpenByName />}
      >
        <Loaded query={list}>
          {({ trace_names: rows, total }) =>
            total === 0 ? (
              <NoEvents title="No traces yet" name="order-17" />
            ) : (
              <>
                <Table
                  label="Traces"
                  columns={COLUMNS}
                  rows={rows}
                  rowKey={(row) => row.trace_name}
                />
                <Pager shown={rows.length} total={total} />
              </>
            )
          }
        </Loaded>
      </Card>
    </Page>
  );
}

/** The events of one name. A page of large events ends early, so the address has an offset. */
export function TracePage({ name }: { readonly name: string }): ReactNode {
  const offset = wholeNumber(useAddress().params['offset']) ?? 0;
  const trace = useQuery({
    queryKey: ['trace', name, offset],
    queryFn: () => queen.admin.getTracesByName(name, { limit: PAGE_SIZE, offset }),
  });
  return (
    <Page title={name} crumbs={[{ label: 'Traces', href: links.traceNames() }]}>
      <Card title="Events">
        <Loaded query={trace}>
          {({ traces, total }) =>
            total === 0 ? (
              <NoEvents title="No event has this name" name={name} />
            ) : (
              <>
                <div className="card-body">
                  <Timeline events={traces} namesMessages />
                </div>
                {traces.length < total && (
                  <Steps
                    summary={`${formatCount(traces.length)} of ${plural(total, 'event')}`}
                    steps={{
                      Older:
                        offset + traces.length < total &&
                        hrefWith({ offset: offset + traces.length }),
                      Newest: offset > 0 && links.trace(name),
                    }}
                  />
                )}
              </>
            )
          }
        </Loaded>
      </Card>
    </Page>
  );
}

/** The broker finds a trace only by its whole name. */
function OpenByName(): ReactNode {
  const [name, setName] = useState('');
  return (
    <form
      className="search"
      onSubmit={(event) => {
        event.preventDefault();
        navigate(links.trace(name));
      }}
    >
      <Icon name="search" />
      <input
        {...VERBATIM}
        required
        type="search"
        className="input"
        aria-label="Open by name"
        placeholder="Whole name, then Enter"
        value={name}
        onChange={(event) => setName(event.target.value)}
      />
    </form>
  );
}

function NoEvents({ title, name }: { readonly title: string; readonly name: string }): ReactNode {
  const code = `await queen.queue('orders').group('billing').each().consume(async (message) => {
  await message.trace({ traceName: ${literal(name)}, data: { step: 'charged' } });
});`;
  return <Empty title={title} code={code} />;
}
