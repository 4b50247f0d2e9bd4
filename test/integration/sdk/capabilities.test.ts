// The list of capabilities, and the routes that the SDK of 0.6.0 calls without it.

import { CLUSTER_VERSION_MAX } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { scene } from './on-test-broker.ts';

test('the broker lists its capabilities', async () => {
  const { broker, queen } = await scene();
  expect(await (await broker.fetch('/api/v1/capabilities')).json()).toEqual({
    clusterVersion: CLUSTER_VERSION_MAX,
    capabilities: expect.arrayContaining(['delayedPushes', 'jobs']),
  });
  expect(await queen.admin.hasCapability('presets')).toBe(true);
  expect(await queen.admin.hasCapability('unknown')).toBe(false);
});

test('the aliases of a push and a transaction honour delays and conditions', async () => {
  const { broker } = await scene();
  const post = async (path: string, body: object) =>
    (await broker.fetch(`/api/v1${path}`, { method: 'POST', body: JSON.stringify(body) })).json();
  const item = { queue: 'aliased', payload: 1 };
  const items = [{ ...item, expectedOffset: 0 }];
  expect([
    await post('/push/delayed', { items: [{ ...item, delayMs: 60_000 }] }),
    await post('/push/conditional', { items }),
    await post('/transaction/conditional', { operations: [{ type: 'push', items }] }),
  ]).toMatchObject([[{ status: 'scheduled' }], [{ offset: 0 }], { reason: 'conflict' }]);
});
