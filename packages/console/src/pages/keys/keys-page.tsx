// The keys from which client tokens are minted, and their blocked subjects.

import type { Queen } from '@queen-ts/client';
import { useQuery } from '@tanstack/react-query';
import type { ReactNode } from 'react';
import { queen } from '../../broker/client.ts';
import { Action, Confirm, Subject } from '../../ui/action.tsx';
import { Card, Page } from '../../ui/page.tsx';
import { Empty, Loaded } from '../../ui/states.tsx';
import { Table } from '../../ui/table.tsx';
import type { Column } from '../../ui/table.tsx';
import { Id, None, RelativeTime, Text } from '../../ui/values.tsx';

const CODE = `const { secret } = await queen.keys.create({
  name: 'shop',
  grants: [{ queue: 'orders', partition: '{sub}', ops: ['read'] }],
});`;

/** The command line lists them all. */
const BLOCKS_SHOWN_MAX = 200;

type Key = Awaited<ReturnType<Queen['keys']['list']>>[number];
type Block = Awaited<ReturnType<Queen['keys']['blocks']>>[number] & { readonly name: string };

const KEY_COLUMNS: readonly Column<Key>[] = [
  { header: 'Key', kind: 'name', cell: ({ name }) => <Text>{name}</Text> },
  { header: 'Id', kind: 'name', cell: ({ id }) => <Id>{id}</Id> },
  { header: 'Tenant', kind: 'name', cell: (key) => <Id>{key.cluster_id}</Id> },
  { header: 'Grants', kind: 'name', cell: ({ grants }) => <Text>{JSON.stringify(grants)}</Text> },
  { header: 'Blocked', kind: 'number', isOptional: true, cell: ({ blocked }) => blocked },
  {
    header: 'Created',
    kind: 'number',
    isOptional: true,
    cell: (row) => <RelativeTime value={row.created_at} />,
  },
  {
    header: 'Actions',
    kind: 'actions',
    cell: ({ id, name, cluster_id: tenant }) => (
      <Action label="Revoke" needs="adminCluster" look="small" on={{ Id: id, Tenant: tenant }}>
        <Confirm
          title="Revoke key"
          verb="Revoke"
          isDestructive
          run={() => queen.keys.revoke(id).then(() => `Revoked the key ${name}.`)}
        >
          <p>
            This ends <Subject>{name}</Subject> and all its tokens. It cannot be undone.
          </p>
        </Confirm>
      </Action>
    ),
  },
];

const BLOCK_COLUMNS: readonly Column<Block>[] = [
  { header: 'Subject', kind: 'name', cell: ({ sub }) => <Text>{sub}</Text> },
  { header: 'Key', kind: 'name', cell: ({ name }) => <Text>{name}</Text> },
  { header: 'Id', kind: 'name', cell: ({ key }) => <Id>{key}</Id> },
  {
    header: 'Reason',
    kind: 'name',
    isOptional: true,
    cell: ({ reason }) => (reason ? <Text>{reason}</Text> : <None />),
  },
  {
    header: 'Since',
    kind: 'number',
    isOptional: true,
    cell: ({ at }) => <RelativeTime value={at} />,
  },
  {
    header: 'Actions',
    kind: 'actions',
    cell: ({ key, sub, name }) => (
      <Action label="Unblock" needs="adminCluster" look="small" on={{ Key: name, Id: key }}>
        <Confirm
          title="Unblock subject"
          verb="Unblock"
          run={() => queen.keys.unblock(key, sub).then(() => `Unblocked ${sub}.`)}
        >
          <p>
            The tokens of <Subject>{sub}</Subject> that have not expired will work again.
          </p>
        </Confirm>
      </Action>
    ),
  },
];

/** The page. */
export function KeysPage(): ReactNode {
  const list = useQuery({ queryKey: ['keys'], queryFn: load });
  return (
    <Page title="Keys" subtitle="A key mints client tokens, which reach only what its grants name.">
      <Card title="Keys">
        <Loaded query={list}>
          {({ keys }) =>
            keys.length === 0 ? (
              <Empty title="There is no key" code={CODE} />
            ) : (
              <Table label="Keys" columns={KEY_COLUMNS} rows={keys} rowKey={({ id }) => id} />
            )
          }
        </Loaded>
      </Card>
      {list.data !== undefined && list.data.blocks.length > 0 && (
        <Card title="Newest blocks">
          <Table
            label="Blocks"
            columns={BLOCK_COLUMNS}
            rows={list.data.blocks}
            rowKey={({ key, sub }) => `${key} ${sub}`}
          />
        </Card>
      )}
    </Page>
  );
}

async function load(): Promise<{ keys: readonly Key[]; blocks: readonly Block[] }> {
  const keys = await queen.keys.list();
  const names = new Map(keys.map(({ id, name }) => [id, name]));
  const tenants = new Set(keys.flatMap((key) => (key.blocked > 0 ? key.cluster_id : [])));
  const blocks = (await Promise.all([...tenants].map((it) => queen.keys.blocks(it)))).flat();
  const newest = blocks.toSorted((a, b) => b.at.localeCompare(a.at)).slice(0, BLOCKS_SHOWN_MAX);
  return { keys, blocks: newest.map((it) => ({ ...it, name: names.get(it.key) ?? it.key })) };
}
