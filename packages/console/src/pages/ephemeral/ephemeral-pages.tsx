// Ephemeral queues: the list, and one queue.

import type { ResponseOf } from '@queen-ts/client';
import { useQuery } from '@tanstack/react-query';
import type { UseQueryResult } from '@tanstack/react-query';
import type { ReactNode } from 'react';
import { links } from '../../app/links.ts';
import { navigate, useAddress } from '../../app/location.ts';
import { queen } from '../../broker/client.ts';
import { groupLabel } from '../../broker/group-names.ts';
import { formatBytes, formatCount, formatDuration, literal, plural } from '../../text/format.ts';
import { Action, Confirm, Subject } from '../../ui/action.tsx';
import { Search } from '../../ui/fields.tsx';
import { Card, Facts, Page, Stat, Stats } from '../../ui/page.tsx';
import { Empty, Loaded } from '../../ui/states.tsx';
import { PagedTable, Table } from '../../ui/table.tsx';
import type { Column } from '../../ui/table.tsx';
import { Count, NameLink, Text } from '../../ui/values.tsx';
import { PushAction } from '../queues/push-action.tsx';

type EphemeralDepth = ResponseOf<'GET /api/v1/ephemeral/queues/:queue/depth'>;
type EphemeralQueueList = ResponseOf<'GET /api/v1/ephemeral/queues'>;

type EphemeralRow = EphemeralQueueList['queues'][number];

const SCOPE = 'In memory only. The figures and actions cover all nodes.';
const ALL = { allNodes: true };

const COLUMNS: readonly Column<EphemeralRow>[] = [
  {
    header: 'Queue',
    kind: 'name',
    cell: ({ queue }) => <NameLink href={links.ephemeralQueue(queue)}>{queue}</NameLink>,
  },
  {
    header: 'Kind',
    isOptional: true,
    cell: ({ tier }) => (tier === 'declared' ? 'Declared' : 'Implicit'),
  },
  { header: 'Messages', kind: 'number', cell: (row) => <Count value={row.depth} /> },
  { header: 'Size', kind: 'number', isOptional: true, cell: (row) => formatBytes(row.bytes) },
  {
    header: 'Partitions',
    kind: 'number',
    isOptional: true,
    cell: (row) => <Count value={row.partitions} />,
  },
  {
    header: 'Groups',
    kind: 'number',
    isOptional: true,
    cell: (row) => <Count value={row.groups} />,
  },
  {
    header: 'Dropped',
    kind: 'number',
    cell: ({ drops }) => <Count value={drops.bounds + drops.ttl + drops.retry} tone="warning" />,
  },
];

const PARTITION_COLUMNS: readonly Column<EphemeralDepth['partitions'][number]>[] = [
  { header: 'Partition', kind: 'name', cell: ({ partition }) => <Text>{partition}</Text> },
  { header: 'Pending', kind: 'number', cell: ({ pending }) => <Count value={pending} /> },
  { header: 'Size', kind: 'number', cell: ({ bytes }) => formatBytes(bytes) },
];

const GROUP_COLUMNS: readonly Column<EphemeralDepth['groups'][number]>[] = [
  { header: 'Group', kind: 'name', cell: ({ group }) => <Text>{groupLabel(group)}</Text> },
  { header: 'Pending', kind: 'number', cell: ({ pending }) => <Count value={pending} /> },
  {
    header: 'Missed',
    kind: 'number',
    cell: ({ skipped }) => <Count value={skipped} tone="warning" />,
  },
];

/** The list. */
export function EphemeralQueuesPage(): ReactNode {
  const search = useAddress().params['search']?.toLowerCase() ?? '';
  return (
    <Page title="Ephemeral queues" subtitle={SCOPE} actions={<PushAction isEphemeral />}>
      <Card title="Queues" tools={<Search label="Search queues" />}>
        <Loaded query={useEphemeralQueues()}>
          {({ queues }) => {
            if (queues.length === 0)
              return (
                <Empty title="No ephemeral queues" code={pushCode('presence')}>
                  The first push creates one.
                </Empty>
              );
            const rows = queues.filter(({ queue }) => queue.toLowerCase().includes(search));
            if (rows.length === 0) return <Empty title="No queue matches" />;
            return (
              <PagedTable
                label="Ephemeral queues"
                columns={COLUMNS}
                rows={rows}
                rowKey={({ queue }) => queue}
              />
            );
          }}
        </Loaded>
      </Card>
    </Page>
  );
}

/** One queue. */
export function EphemeralQueuePage({ queue }: { readonly queue: string }): ReactNode {
  const list = useEphemeralQueues();
  const row = list.data?.queues.find((it) => it.queue === queue);
  const actions = row && (
    <>
      <Action label="Delete queue" needs="write" look="danger">
        <DeleteDialog queue={queue} />
      </Action>
      <Action label="Reset" needs="write" look="danger">
        <ResetDialog row={row} />
      </Action>
      <PushAction queue={queue} isEphemeral />
    </>
  );
  return (
    <Page
      title={queue}
      crumbs={[{ label: 'Ephemeral queues', href: links.ephemeralQueues() }]}
      subtitle={SCOPE}
      actions={actions}
    >
      <Loaded query={list}>
        {() =>
          row ? (
            <Queue row={row} />
          ) : (
            <Card>
              <Empty title="This queue does not exist" code={pushCode(queue)} />
            </Card>
          )
        }
      </Loaded>
    </Page>
  );
}

function Queue({ row }: { readonly row: EphemeralRow }): ReactNode {
  const { queue, drops, options } = row;
  const depth = useQuery({
    queryKey: ['ephemeral', queue],
    queryFn: () => queen.ephemeral.depth(queue, ALL),
  });
  return (
    <>
      <Stats>
        <Stat label="Messages" note={`Of at most ${formatCount(options.maxLength)}`}>
          {formatCount(row.depth)}
        </Stat>
        <Stat label="Size" note={`Of at most ${formatBytes(options.maxBytes)}`}>
          {formatBytes(row.bytes)}
        </Stat>
        <Stat label="Evicted" note="The queue was full">
          <Count value={drops.bounds} tone="warning" />
        </Stat>
        <Stat label="Expired" note="Past their time to live">
          <Count value={drops.ttl} tone="warning" />
        </Stat>
        <Stat label="Given up" note="Past the retry limit">
          <Count value={drops.retry} tone="warning" />
        </Stat>
      </Stats>
      <div className="columns">
        <Options row={row} />
        <Card title="Consumer groups">
          <Loaded query={depth}>
            {({ groups }) =>
              groups.length === 0 ? (
                <Empty title="No group has popped here" />
              ) : (
                <Table
                  label="Consumer groups"
                  columns={GROUP_COLUMNS}
                  rows={groups}
                  rowKey={({ group }) => group}
                />
              )
            }
          </Loaded>
        </Card>
      </div>
      <Card title="Partitions">
        <Loaded query={depth}>
          {({ partitions }) =>
            partitions.length === 0 ? (
              <Empty title="No partitions" code={pushCode(queue)} />
            ) : (
              <PagedTable
                label="Partitions"
                columns={PARTITION_COLUMNS}
                rows={partitions}
                rowKey={({ partition }) => partition}
              />
            )
          }
        </Loaded>
      </Card>
    </>
  );
}

function Options({ row }: { readonly row: EphemeralRow }): ReactNode {
  const { options } = row;
  return (
    <Card title="Options">
      <div className="card-body">
        <Facts
          of={{
            'When full': options.policy === 'reject' ? 'Refuse pushes' : 'Drop the oldest messages',
            'Time to live':
              options.ttlSeconds > 0 ? formatDuration(options.ttlSeconds) : 'Unlimited',
            Lease: formatDuration(options.leaseSeconds),
            'Retry limit': options.retryLimit,
            'After a restart': row.tier === 'declared' ? 'Empty, with these options' : 'Gone',
          }}
        />
      </div>
    </Card>
  );
}

function ResetDialog({ row: { queue, depth } }: { readonly row: EphemeralRow }): ReactNode {
  const run = async (): Promise<string> => {
    const { dropped } = await queen.ephemeral.reset(queue, ALL);
    return `Dropped ${plural(dropped, 'message')} of ${queue}.`;
  };
  return (
    <Confirm title="Reset queue" verb="Reset" isDestructive run={run}>
      <p>
        This drops the {plural(depth, 'message')} that <Subject>{queue}</Subject> has, on all nodes.
        It cannot be undone.
      </p>
    </Confirm>
  );
}

function DeleteDialog({ queue }: { readonly queue: string }): ReactNode {
  const run = async (): Promise<string> => {
    await queen.ephemeral.delete(queue);
    navigate(links.ephemeralQueues());
    return `Deleted the ephemeral queue ${queue}.`;
  };
  return (
    <Confirm title="Delete queue" verb="Delete" isDestructive typedName={queue} run={run}>
      <p>
        This deletes <Subject>{queue}</Subject> on all nodes, with its messages and options. It
        cannot be undone.
      </p>
    </Confirm>
  );
}

function useEphemeralQueues(): UseQueryResult<EphemeralQueueList> {
  return useQuery({
    queryKey: ['ephemeral'],
    queryFn: () => queen.ephemeral.queues(ALL),
  });
}

function pushCode(queue: string): string {
  return `await queen.ephemeral.push(${literal(queue)}, [{ user: 'u-17', online: true }]);`;
}
