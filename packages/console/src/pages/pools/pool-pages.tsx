// The pools, and one pool with its busiest keys.

import type { Pool, PoolKey } from '@queen-ts/client';
import { keepPreviousData, useQuery } from '@tanstack/react-query';
import type { ReactNode } from 'react';
import { useAccess } from '../../app/access.ts';
import { links } from '../../app/links.ts';
import { hrefWith, useAddress } from '../../app/location.ts';
import { queen } from '../../broker/client.ts';
import { groupLabel, QUEUE_MODE } from '../../broker/group-names.ts';
import { formatCount, formatDuration, plural } from '../../text/format.ts';
import { Search } from '../../ui/fields.tsx';
import { Card, Facts, Page, Stat, Stats, Switcher } from '../../ui/page.tsx';
import { Empty, Loaded, Notice } from '../../ui/states.tsx';
import { CursorPager, PAGE_SIZE, Table } from '../../ui/table.tsx';
import type { Column } from '../../ui/table.tsx';
import { Badge, Count, Id, NameLink, None, RelativeTime, Text } from '../../ui/values.tsx';
import { rateText } from '../flow-control/limits.tsx';
import { KeyActions } from './key-actions.tsx';

const CODE = `await queen.admin.setPool('llm', { key: '{key}/*', groups: [{ queue: 'pages', group: 'workers' }] });`;

const HELD_BY: Readonly<Record<NonNullable<PoolKey['heldBy']>, string>> = {
  paused: 'Paused',
  concurrency: 'Its concurrency',
  rate: 'Its rate',
  totalConcurrency: 'Total concurrency',
  totalRate: 'Total rate',
  groupPause: 'Group paused',
  groupConcurrency: 'Group’s concurrency',
  groupRate: 'Group’s rate',
};

const POOL_COLUMNS: readonly Column<Pool>[] = [
  {
    header: 'Pool',
    kind: 'name',
    cell: ({ name }) => <NameLink href={links.pool(name)}>{name}</NameLink>,
  },
  { header: 'Key', kind: 'name', cell: ({ key }) => <Id>{key}</Id> },
  { header: 'Groups', kind: 'number', cell: ({ groups }) => groups.length },
  {
    header: 'Slots of a key',
    kind: 'number',
    isOptional: true,
    cell: (row) => <Count value={row.perKey.concurrency} />,
  },
  {
    header: 'Slots in all',
    kind: 'number',
    isOptional: true,
    cell: (row) => <Count value={row.total.concurrency} />,
  },
];

const KEY_COLUMNS: readonly Column<PoolKey>[] = [
  {
    header: 'Key',
    kind: 'name',
    cell: ({ key }) =>
      key === '' ? <span className="muted">Names that do not match</span> : <Text>{key}</Text>,
  },
  { header: 'Slots', kind: 'number', cell: (row) => slotsText(row.slots, row.concurrency) },
  { header: 'Ready', kind: 'number', cell: ({ ready }) => <Count value={ready} /> },
  {
    header: 'Without a delivery for',
    kind: 'number',
    cell: (row) => (row.ready > 0 ? formatDuration(row.waitMs / 1000) : <None />),
  },
  {
    header: 'Rate',
    isOptional: true,
    cell: ({ rate }) => (rate ? `${formatCount(rate.count)} in ${rate.perMs / 1000} s` : <None />),
  },
  { header: 'Weight', kind: 'number', isOptional: true, cell: ({ weight }) => weight },
  { header: 'Held back by', cell: (use) => <HeldBy use={use} /> },
];

const GROUP_COLUMNS: readonly Column<Pool['groups'][number]>[] = [
  {
    header: 'Queue',
    kind: 'name',
    cell: ({ queue }) => <NameLink href={links.queue(queue)}>{queue}</NameLink>,
  },
  {
    header: 'Group',
    kind: 'name',
    cell: ({ group }) => (group === null ? <None /> : <Text>{group}</Text>),
  },
  {
    header: 'Own key',
    kind: 'name',
    cell: ({ key }) => (key === null ? <None /> : <Id>{key}</Id>),
  },
];

/** The list of pools. */
export function PoolsPage(): ReactNode {
  const { after } = useAddress().params;
  const list = useQuery({
    queryKey: ['pools', after],
    queryFn: () => queen.admin.listPools({ after, limit: PAGE_SIZE }),
    placeholderData: keepPreviousData,
  });
  return (
    <Page
      title="Pools"
      subtitle="A pool shares workers fairly by key, and limits each key across queues."
    >
      <Card>
        <Loaded query={list}>
          {({ pools, next }) => (
            <>
              {pools.length > 0 ? (
                <Table
                  label="Pools"
                  columns={POOL_COLUMNS}
                  rows={pools}
                  rowKey={({ name }) => name}
                />
              ) : (
                <Empty title="No pools" code={CODE} />
              )}
              <CursorPager summary={plural(pools.length, 'pool')} next={next ?? null} />
            </>
          )}
        </Loaded>
      </Card>
    </Page>
  );
}

/** One pool. */
export function PoolPage({ name }: { readonly name: string }): ReactNode {
  const pool = useQuery({ queryKey: ['pool', name], queryFn: () => queen.admin.getPool(name) });
  return (
    <Page
      title={name}
      shows={{ names: { Pool: name } }}
      crumbs={[{ label: 'Pools', href: links.pools() }]}
    >
      <Loaded query={pool}>
        {(it) => (
          <>
            <Keys pool={it} />
            <Card title="Settings">
              <div className="card-body">
                <Facts
                  of={{
                    Key: <Id>{it.key}</Id>,
                    'Slots of each key': it.perKey.concurrency ?? 'No limit',
                    'Rate of each key': rateText(it.perKey.rate),
                    'Slots of all keys': it.total.concurrency ?? 'No limit',
                    'Rate of all keys': rateText(it.total.rate),
                  }}
                />
              </div>
            </Card>
            <Card title="Groups">
              <Table
                label="Groups"
                columns={GROUP_COLUMNS}
                rows={it.groups}
                rowKey={({ queue, group }) => JSON.stringify([queue, group])}
              />
            </Card>
          </>
        )}
      </Loaded>
    </Page>
  );
}

function Keys({ pool }: { readonly pool: Pool }): ReactNode {
  const { key: wanted, paused, after } = useAddress().params;
  const list = useQuery({
    queryKey: ['pool-keys', pool.name, wanted, paused, after],
    queryFn: async () => {
      const filter = paused && !wanted ? { paused: true, after } : {};
      const page = await queen.admin.listPoolKeys(pool.name, { ...filter, limit: PAGE_SIZE });
      return wanted ? { ...page, keys: [await queen.admin.getPoolKey(pool.name, wanted)] } : page;
    },
    placeholderData: keepPreviousData,
  });
  const actions: Column<PoolKey> = {
    header: 'Actions',
    kind: 'actions',
    cell: (use) => <KeyActions pool={pool} use={use} />,
  };
  const columns = [...KEY_COLUMNS, useAccess().can('write') && actions];
  return (
    <>
      {list.data && (
        <Stats>
          <Stat label="Slots in use">{slotsText(list.data.slots, pool.total.concurrency)}</Stat>
          <Stat label="Active keys">{formatCount(list.data.activeKeys)}</Stat>
        </Stats>
      )}
      {list.data?.complete === false && (
        <Notice tone="info" title="The counts are incomplete">
          The leader is still finding the ready partitions.
        </Notice>
      )}
      <Card title="Keys" tools={<KeyFilters pool={pool} />}>
        <Loaded query={list}>
          {({ keys, next = null }) =>
            wanted && keys[0]?.key === wanted && isUnused(keys[0]) ? (
              <UnusedKey pool={pool} use={keys[0]} />
            ) : (
              <>
                {keys.length > 0 ? (
                  <Table label="Keys" columns={columns} rows={keys} rowKey={({ key }) => key} />
                ) : (
                  <Empty title={paused ? 'No key is paused' : 'No key is active'} />
                )}
                <CursorPager summary={plural(keys.length, 'key')} next={next} />
              </>
            )
          }
        </Loaded>
      </Card>
    </>
  );
}

function KeyFilters({ pool }: { readonly pool: Pool }): ReactNode {
  const { paused } = useAddress().params;
  const choices = [
    { label: 'Busiest', href: links.pool(pool.name) },
    { label: 'Paused', href: hrefWith({ paused: 'true', key: undefined, after: undefined }) },
  ];
  return (
    <>
      <Switcher
        look="segments"
        label="Which keys"
        current={paused ? 'Paused' : 'Busiest'}
        choices={choices}
      />
      <Search label="Exact key" param="key" />
    </>
  );
}

function isUnused({ slots, ready, pause, hasOverride }: PoolKey): boolean {
  return slots + ready === 0 && pause === null && !hasOverride;
}

/** The broker knows no list of keys, so this may be a typing error or a customer who is yet to come. */
function UnusedKey({ pool, use }: { readonly pool: Pool; readonly use: PoolKey }): ReactNode {
  return (
    <Empty title="Nothing uses this key" actions={<KeyActions pool={pool} use={use} />}>
      It has no ready partition, slot, pause or limit of its own. Check its spelling before you set
      it up in advance.
    </Empty>
  );
}

function HeldBy({ use: { heldBy, heldIn, pause } }: { readonly use: PoolKey }): ReactNode {
  if (heldBy === null) return <None />;
  const group = heldIn?.group ?? QUEUE_MODE;
  return (
    <>
      <Badge tone={pause || heldBy === 'groupPause' ? 'warning' : 'info'}>{HELD_BY[heldBy]}</Badge>{' '}
      {heldIn && (
        <NameLink href={links.group(group, heldIn.queue)}>
          {`${groupLabel(group)} on ${heldIn.queue}`}
        </NameLink>
      )}
      {pause?.until && (
        <span className="muted">
          resumes <RelativeTime value={pause.until} />
        </span>
      )}
    </>
  );
}

function slotsText(slots: number, limit: number | null): string {
  return formatCount(slots) + (limit === null ? '' : ` of ${formatCount(limit)}`);
}
