// The reads of KV's sizes are exact, and let other requests run between their slices.

import { DEFAULT_TENANT } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { completed } from '../../state/view.ts';
import { tableKey } from '../../tables/table-keys.ts';
import { EngineDriver } from '../../testing.ts';
import { readKvNamespaces } from '../kv/queries.ts';
import { KvState } from '../kv/state.ts';
import { readBudgetHolders } from './budget-queries.ts';

/** Two such values do not fit in one page. */
const PAGE_VALUE = 8200;

test.each([1, 10])('both lists yield within 5,000 pages of %i namespaces', (count) => {
  const { kv, view, put, holders } = start();
  for (let i = 0; i < 5000; i += 1) put(`n${i % count}`, `${10_000 + i}`, PAGE_VALUE);
  const [namespaces, budget] = [readKvNamespaces(view()), holders()];
  for (const read of [namespaces, budget, namespaces, budget]) expect(read.next().done).toBe(false);
  const each = (value: number) => Array.from({ length: count }, () => value);
  expect(completed(namespaces).namespaces.map((it) => it.keys)).toEqual(each(5000 / count));
  expect(completed(budget).holders.map((it) => it.bytes)).toEqual(each(kv.table.usedBytes / count));
});

test('a namespace that grows during the read keeps its size, and hides no later one', () => {
  const { put, holders } = start();
  for (let i = 100; i < 200; i += 1) put(`n${i}`, 'k', i === 199 ? 20_000 : 5);
  const read = holders();
  expect(read.next().done).toBe(false);
  put('n180', 'k', 30_000);
  const largest = completed(read).holders.slice(0, 2);
  expect(largest.map((it) => it.name)).toEqual(['n180', 'n199']);
  expect(largest).toEqual(completed(holders()).holders.slice(0, 2));
});

test('bytes that move to a later namespace during the read hide no other holder', () => {
  const { put, holders } = start();
  const sizes: Record<number, number> = { 100: 30_000, 199: 20_000 };
  for (let i = 100; i < 200; i += 1) put(`n${i}`, 'k', sizes[i] ?? 5);
  const read = holders();
  expect(read.next().done).toBe(false);
  put('n100', 'k', 5);
  put('n180', 'k', 30_000);
  expect(completed(read).holders.map((it) => it.name)).toContain('n199');
});

test('a pool is a holder, with its pauses', () => {
  const driver = new EngineDriver();
  const definition = { key: '{key}', groups: [{ queue: 'q', group: 'g' }], perKey: {}, total: {} };
  driver.plan({ kind: 'setPool', pool: 'p', definition });
  driver.plan({ kind: 'pausePoolKey', target: { pool: 'p', key: 'k'.repeat(1000) }, pause: {} });
  const { holders, usedBytes } = completed(readBudgetHolders(driver.replica.view(0), 1e6));
  expect(holders).toEqual([{ tenant: DEFAULT_TENANT, kind: 'pools', name: 'p', bytes: usedBytes }]);
});

function start() {
  const view = () => engine.view(0);
  const driver = new EngineDriver();
  // From here on only the replica changes.
  driver.compareRows();
  const engine = driver.replica;
  const kv = engine.state.feature(KvState);
  let version = 0;
  return {
    kv,
    view,
    holders: () => readBudgetHolders(view(), 2 ** 29),
    put: (namespace: string, name: string, size: number): void => {
      version += 1;
      const key = tableKey(DEFAULT_TENANT, namespace, name);
      kv.put({ key, value: new Uint8Array(size), version, updatedUs: 1, expiresUs: Infinity });
    },
  };
}
