// Key-value state: its namespaces, the keys of one, and one value in full.

import type { KvRow } from '@queen-ts/client';
import { keepPreviousData, useQuery } from '@tanstack/react-query';
import type { ReactNode } from 'react';
import { links } from '../../app/links.ts';
import { hrefWith, replaceParams, useAddress } from '../../app/location.ts';
import { queen } from '../../broker/client.ts';
import { literal, plural } from '../../text/format.ts';
import { Action, Confirm, Subject } from '../../ui/action.tsx';
import { Json, JsonPreview } from '../../ui/code.tsx';
import { Dialog } from '../../ui/dialog.tsx';
import { Search } from '../../ui/fields.tsx';
import { Card, Facts, Page } from '../../ui/page.tsx';
import { Empty, Loaded } from '../../ui/states.tsx';
import { CursorPager, PAGE_SIZE, PagedTable, Table } from '../../ui/table.tsx';
import type { Column } from '../../ui/table.tsx';
import { Count, Id, NameLink, RelativeTime, Time } from '../../ui/values.tsx';
import { PutAction } from './put-action.tsx';
import { SwitchNotice } from './switch-notice.tsx';

const LOCK_NAMESPACE = 'queen-locks';

const NAMESPACE_COLUMNS: readonly Column<{ namespace: string; keys: number }>[] = [
  {
    header: 'Namespace',
    kind: 'name',
    cell: ({ namespace }) => (
      <>
        <NameLink href={links.kvNamespace(namespace)}>{namespace}</NameLink>
        {namespace === LOCK_NAMESPACE && <span className="muted"> · the permits of locks</span>}
      </>
    ),
  },
  { header: 'Keys', kind: 'number', cell: ({ keys }) => <Count value={keys} /> },
];

const ROW_COLUMNS: readonly Column<KvRow>[] = [
  {
    header: 'Key',
    kind: 'name',
    cell: ({ key }) => <NameLink href={hrefWith({ key })}>{key}</NameLink>,
  },
  { header: 'Value', kind: 'fill', cell: ({ value }) => <JsonPreview value={value} /> },
  {
    header: 'Updated',
    kind: 'number',
    isOptional: true,
    cell: (row) => <RelativeTime value={row.updatedAt} />,
  },
  {
    header: 'Expires',
    kind: 'number',
    isOptional: true,
    cell: ({ expiresAt }) =>
      expiresAt === null ? (
        <span className="muted">Never</span>
      ) : (
        <RelativeTime value={expiresAt} />
      ),
  },
];

const close = (): void => replaceParams({ key: undefined });

/** The list of namespaces. */
export function KvNamespacesPage(): ReactNode {
  const list = useQuery({ queryKey: ['kv'], queryFn: () => queen.kv.namespaces() });
  return (
    <Page
      title="KV"
      actions={<PutAction />}
      subtitle="Replicated keys and values, which transactions can change together with messages."
    >
      <SwitchNotice of="kvEnabled" />
      <Card
        title="Namespaces"
        tools={list.data?.truncated && <small>There are more than these</small>}
      >
        <Loaded query={list}>
          {({ namespaces }) =>
            namespaces.length === 0 ? (
              <NoKeys namespace="sessions" />
            ) : (
              <PagedTable
                label="Namespaces"
                columns={NAMESPACE_COLUMNS}
                rows={namespaces}
                rowKey={({ namespace }) => namespace}
              />
            )
          }
        </Loaded>
      </Card>
    </Page>
  );
}

/** The keys of one namespace. */
export function KvNamespacePage({ namespace }: { readonly namespace: string }): ReactNode {
  const { prefix, after, key } = useAddress().params;
  const list = useQuery({
    queryKey: ['kv', namespace, prefix, after],
    queryFn: () => queen.kv.list(namespace, { prefix, after, limit: PAGE_SIZE }),
    placeholderData: keepPreviousData,
  });
  return (
    <Page
      title={namespace}
      actions={<PutAction namespace={namespace} />}
      shows={{ names: { Namespace: namespace } }}
      crumbs={[{ label: 'KV', href: links.kvNamespaces() }]}
    >
      <SwitchNotice of="kvEnabled" />
      <Card title="Keys" tools={<Search label="Key starts with" param="prefix" />}>
        <Loaded query={list}>
          {({ rows, nextAfter }) => (
            <>
              {rows.length > 0 && (
                <Table label="Keys" columns={ROW_COLUMNS} rows={rows} rowKey={(row) => row.key} />
              )}
              {rows.length === 0 &&
                (prefix || after ? (
                  <Empty title="No key matches" />
                ) : (
                  <NoKeys namespace={namespace} />
                ))}
              <CursorPager summary={plural(rows.length, 'key')} next={nextAfter} />
            </>
          )}
        </Loaded>
      </Card>
      {key && <ValueDrawer namespace={namespace} name={key} />}
    </Page>
  );
}

function NoKeys({ namespace }: { readonly namespace: string }): ReactNode {
  const code = `await queen.kv.put(${literal(namespace)}, 'user:42', { cart: 3 }, { ttlSeconds: 3600 });`;
  return <Empty title="No keys yet" code={code} />;
}

function ValueDrawer({ namespace, name }: { namespace: string; name: string }): ReactNode {
  // A key sorts before all longer ones that start with it. Unlike `get`, listing works while KV is switched off.
  const found = useQuery({
    queryKey: ['kv-value', namespace, name],
    structuralSharing: false,
    queryFn: () => queen.kv.list(namespace, { prefix: name, limit: 1 }),
  });
  return (
    <Dialog title="Key" isDrawer onClose={close}>
      <Loaded query={found}>
        {({ rows: [row] }) =>
          row?.key === name ? (
            <div className="stack">
              <Facts
                of={{
                  Key: <Id>{name}</Id>,
                  Version: row.version,
                  Updated: <Time value={row.updatedAt} />,
                  Expires: row.expiresAt === null ? 'Never' : <Time value={row.expiresAt} />,
                }}
              />
              <h3>Value</h3>
              <Json value={row.value} />
              <div className="dialog-actions">
                <Action label="Delete key" needs="write" look="danger">
                  <DeleteDialog namespace={namespace} row={row} />
                </Action>
                <PutAction namespace={namespace} row={row} />
              </div>
            </div>
          ) : (
            <Empty title="This key does not exist">It was deleted, or has expired.</Empty>
          )
        }
      </Loaded>
    </Dialog>
  );
}

function DeleteDialog({ namespace, row }: { namespace: string; row: KvRow }): ReactNode {
  const run = async (): Promise<string> => {
    const { applied } = await queen.kv.delete(namespace, row.key, { expect: row.version });
    if (!applied) throw new Error('Nothing was deleted: the key has changed since you saw it.');
    close();
    return `Deleted the key ${row.key}.`;
  };
  return (
    <Confirm title="Delete key" verb="Delete" isDestructive run={run}>
      <p>
        This deletes <Subject>{row.key}</Subject> from <Subject>{namespace}</Subject>, if it still
        has version {row.version}. It cannot be undone.
      </p>
    </Confirm>
  );
}
