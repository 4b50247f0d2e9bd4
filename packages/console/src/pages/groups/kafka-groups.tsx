// The consumer groups of the Kafka port: a card that appears once there is one, and a drawer with its partitions.

import type { KafkaGroupDetail, KafkaGroupRow } from '@queen-ts/client';
import { keepPreviousData, useQuery } from '@tanstack/react-query';
import type { ReactNode } from 'react';
import { links } from '../../app/links.ts';
import { hrefWith, replaceParams, useAddress } from '../../app/location.ts';
import { orMissing, queen } from '../../broker/client.ts';
import { formatCount, plural } from '../../text/format.ts';
import { Dialog } from '../../ui/dialog.tsx';
import { Card, Facts } from '../../ui/page.tsx';
import { Empty, Loaded } from '../../ui/states.tsx';
import { CursorPager, PAGE_SIZE, Table } from '../../ui/table.tsx';
import type { Column } from '../../ui/table.tsx';
import { Badge, Count, Id, NameLink, Text } from '../../ui/values.tsx';

type Partition = KafkaGroupDetail['partitions'][number];
type Member = KafkaGroupDetail['members'][number];

/** The drawer shows this many members, and this many partitions with the largest lag. */
const ROWS_MAX = 100;

const COLUMNS: readonly Column<KafkaGroupRow>[] = [
  {
    header: 'Group',
    kind: 'name',
    cell: ({ group }) => <NameLink href={hrefWith({ kafkaGroup: group })}>{group}</NameLink>,
  },
  { header: 'Topics', kind: 'name', isOptional: true, cell: (row) => <Topics group={row} /> },
  { header: 'Type', isOptional: true, cell: (row) => row.type },
  { header: 'State', cell: (row) => <State group={row} /> },
  {
    header: 'Members',
    kind: 'number',
    isOptional: true,
    cell: (row) => <Count value={row.memberCount} />,
  },
  { header: 'Lag in messages', kind: 'number', cell: (row) => <Count value={row.lag} /> },
];

const PARTITION_COLUMNS: readonly Column<Partition>[] = [
  {
    header: 'Topic',
    kind: 'name',
    cell: ({ queue }) => <NameLink href={links.queue(queue)}>{queue}</NameLink>,
  },
  { header: 'Partition', kind: 'number', cell: (row) => row.partition },
  {
    header: 'Commit',
    kind: 'number',
    isOptional: true,
    cell: (row) => <Count value={row.offset} />,
  },
  {
    header: 'End',
    kind: 'number',
    isOptional: true,
    cell: (row) => <Count value={row.endOffset} />,
  },
  { header: 'Lag', kind: 'number', cell: (row) => <Count value={row.lag} /> },
];

const MEMBER_COLUMNS: readonly Column<Member & { readonly partitions: number }>[] = [
  { header: 'Client', kind: 'name', cell: (row) => <Text>{row.instanceId ?? row.clientId}</Text> },
  { header: 'Host', kind: 'name', cell: (row) => <Text>{row.clientHost.replace(/^\//, '')}</Text> },
  { header: 'Partitions', kind: 'number', cell: (row) => <Count value={row.partitions} /> },
];

/** The groups of the tenant, or those of one topic. */
export function KafkaGroups({ queue }: { readonly queue?: string }): ReactNode {
  const { after, kafkaGroup } = useAddress().params;
  const list = useQuery({
    queryKey: ['kafkaGroups', queue, after],
    queryFn: () => queen.admin.listKafkaGroups({ queue, after, limit: PAGE_SIZE }),
    placeholderData: keepPreviousData,
  });
  const { groups = [], nextAfter = null } = list.data ?? {};
  return (
    <>
      {(groups.length > 0 || after !== undefined) && (
        <Card title="Kafka groups">
          <Table label="Kafka groups" columns={COLUMNS} rows={groups} rowKey={(row) => row.group} />
          <CursorPager summary={plural(groups.length, 'group')} next={nextAfter} />
        </Card>
      )}
      {kafkaGroup && <GroupDrawer name={kafkaGroup} />}
    </>
  );
}

function Topics({ group }: { readonly group: KafkaGroupRow }): ReactNode {
  const [first, second] = group.topics;
  if (first === undefined || second !== undefined) return plural(group.topics.length, 'topic');
  return <NameLink href={links.queue(first.queue)}>{first.queue}</NameLink>;
}

function State({ group: { state, lag } }: { readonly group: KafkaGroupRow }): ReactNode {
  if (state === 'Stable') return <Badge tone="good">Stable</Badge>;
  if (state === 'Empty') return <Badge tone={lag > 0 ? 'bad' : 'info'}>No consumer</Badge>;
  return <Badge tone="warning">Rebalancing</Badge>;
}

function GroupDrawer({ name }: { readonly name: string }): ReactNode {
  const query = useQuery({
    queryKey: ['kafkaGroup', name],
    queryFn: () => orMissing(queen.admin.getKafkaGroup(name)),
  });
  return (
    <Dialog title="Kafka group" isDrawer onClose={() => replaceParams({ kafkaGroup: undefined })}>
      <Loaded query={query}>
        {(group) =>
          group === null ? <Empty title="This group does not exist" /> : <Detail group={group} />
        }
      </Loaded>
    </Dialog>
  );
}

function Detail({ group }: { readonly group: KafkaGroupDetail }): ReactNode {
  const partitions = group.partitions.toSorted((a, b) => (b.lag ?? -1) - (a.lag ?? -1));
  const members = group.members.slice(0, ROWS_MAX).map((member) => ({
    ...member,
    partitions: partitions.filter(({ memberId }) => memberId === member.memberId).length,
  }));
  return (
    <div className="stack">
      <Facts
        of={{
          Name: <Id>{group.group}</Id>,
          Type: group.type,
          State: <State group={group} />,
          Generation: formatCount(group.generation),
          Assignor: group.protocol !== '' && <Text>{group.protocol}</Text>,
          Members: formatCount(group.memberCount),
          'Lag in messages': formatCount(group.lag),
        }}
      />
      {members.length > 0 && (
        <Table
          label="Members"
          columns={MEMBER_COLUMNS}
          rows={members}
          rowKey={(row) => row.memberId}
        />
      )}
      <h3>Partitions, largest lag first</h3>
      <Table
        label="Partitions"
        columns={PARTITION_COLUMNS}
        rows={partitions.slice(0, ROWS_MAX)}
        rowKey={({ queue, partition }) => `${partition} ${queue}`}
      />
    </div>
  );
}
