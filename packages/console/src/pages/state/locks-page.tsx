// The locks and semaphore permits that are held now.

import type { LockHolder } from '@queen-ts/client';
import { keepPreviousData, useQuery } from '@tanstack/react-query';
import type { ReactNode } from 'react';
import { useAccess } from '../../app/access.ts';
import { useAddress } from '../../app/location.ts';
import { queen } from '../../broker/client.ts';
import { plural } from '../../text/format.ts';
import { Action, Confirm, Subject } from '../../ui/action.tsx';
import { Search } from '../../ui/fields.tsx';
import { Card, Page } from '../../ui/page.tsx';
import { Empty, Loaded } from '../../ui/states.tsx';
import { CursorPager, PAGE_SIZE, Table } from '../../ui/table.tsx';
import type { Column } from '../../ui/table.tsx';
import { None, RelativeTime, Text } from '../../ui/values.tsx';
import { SwitchNotice } from './switch-notice.tsx';

const CODE = `await queen.locks.acquire('nightly-report', { owner: 'worker-1', ttlSeconds: 60 });`;

type Holder = LockHolder & { readonly name: string };

const COLUMNS: readonly Column<Holder>[] = [
  { header: 'Lock', kind: 'name', cell: ({ name }) => <Text>{name}</Text> },
  { header: 'Owner', kind: 'name', cell: ({ owner }) => (owner ? <Text>{owner}</Text> : <None />) },
  { header: 'Slot', kind: 'number', isOptional: true, cell: ({ slot }) => slot },
  { header: 'Fencing token', kind: 'number', isOptional: true, cell: ({ token }) => token },
  {
    header: 'Acquired',
    kind: 'number',
    isOptional: true,
    cell: (row) => <RelativeTime value={row.since} />,
  },
  {
    header: 'Renewed',
    kind: 'number',
    isOptional: true,
    cell: (row) => <RelativeTime value={row.renewedAt} />,
  },
  { header: 'Expires', kind: 'number', cell: (row) => <RelativeTime value={row.expiresAt} /> },
];

const ACTIONS: Column<Holder> = {
  header: 'Actions',
  kind: 'actions',
  cell: (holder) => (
    <Action label="Release" needs="write" look="small">
      <ReleaseDialog holder={holder} />
    </Action>
  ),
};

/** The page. */
export function LocksPage(): ReactNode {
  const { prefix, after } = useAddress().params;
  const columns = [...COLUMNS, useAccess().can('write') && ACTIONS];
  const list = useQuery({
    queryKey: ['locks', prefix, after],
    queryFn: () => queen.locks.list({ prefix, after, limit: PAGE_SIZE }),
    placeholderData: keepPreviousData,
  });
  return (
    <Page title="Locks" subtitle="A semaphore has one row for each permit that is held.">
      <SwitchNotice of="kvEnabled" />
      <Card title="Held now" tools={<Search label="Name starts with" param="prefix" />}>
        <Loaded query={list}>
          {({ holders, nextAfter }) => (
            <>
              {holders.length > 0 && (
                <Table
                  label="Locks"
                  columns={columns}
                  rows={holders}
                  rowKey={({ name, slot }) => `${slot} ${name}`}
                />
              )}
              {holders.length === 0 &&
                (prefix || after ? (
                  <Empty title="No lock matches" />
                ) : (
                  <Empty title="No lock is held" code={CODE} />
                ))}
              <CursorPager summary={plural(holders.length, 'holder')} next={nextAfter} />
            </>
          )}
        </Loaded>
      </Card>
    </Page>
  );
}

function ReleaseDialog({ holder }: { readonly holder: Holder }): ReactNode {
  const { name, slot, owner, since } = holder;
  const run = async (): Promise<string> => {
    // Each renewal changes the token, so the listed one may be out of date.
    const { holders } = await queen.locks.get(name);
    const current = holders.find(
      (it) => it.slot === slot && it.owner === owner && it.since === since,
    );
    if (current === undefined)
      throw new Error('Nothing was released: this holder no longer has the lock.');
    const { released } = await queen.locks.release(name, current);
    if (!released) throw new Error('Nothing was released: the lock has just changed. Try again.');
    return `Released the lock ${name}.`;
  };
  return (
    <Confirm title="Release lock" verb="Release" isDestructive run={run}>
      <p>
        This takes <Subject>{name}</Subject> from{' '}
        {owner ? <Subject>{owner}</Subject> : 'its holder'}, and another process can acquire it at
        once.
      </p>
      <p>
        A holder that is still running goes on until its next renewal or guarded transaction fails.
      </p>
    </Confirm>
  );
}
