// Where a child goes that names no partition.

import { createTestFollower } from '@queen-ts/server/testing';
import { expect, test } from 'vitest';
import { callsOf } from '../jobs/over-http.ts';
import { callOf } from './http-scene.ts';

const KEY = { QUEEN_ENCRYPTION_KEY: 'ab'.repeat(32) };

const pop = (broker, queue) => broker.client.queue(queue).batch(1).wait(false).pop();

/** Calls children from the next job of a queue, and returns their partitions. */
async function call(broker, queue, children) {
  const [{ jobId, leaseId, receipt }] = await pop(broker, queue);
  const { get, post } = callsOf((path, init) => broker.fetch(path, init));
  const { length: from } = await get(`/jobs/${jobId}/history`);
  const item = { id: jobId, leaseId, receipt, from, entries: children.map(callOf), suspend: true };
  const { jobs } = await post('/jobs/steps', { jobs: [item] });
  expect(jobs).toMatchObject([{ status: 'suspended' }]);
  const { rows } = await broker.client.listJobs({ parent: jobId });
  return rows.map((it) => it.partition).toReversed();
}

test.each([
  ['their own partitions', (order) => ({ partition: order }), false],
  ['encrypted children', (order) => ({ partition: order }), true],
  ['pop mode without partitions', () => ({}), false],
])("a failing child holds up no other order's, with %s", async (name, optionsOf, isEncrypted) => {
  await using broker = await createTestFollower({ env: KEY });
  const { client } = broker;
  const config = { backoffMs: [3_600_000], encryptionEnabled: isEncrypted };
  await client.queue('charges').config(config).create();
  await client.queue('orders').create();
  if (name.startsWith('pop')) await client.queue('orders').setMode('pop');
  const charged = [];
  for (const order of ['bad', 'good']) {
    await client.queue('orders').submit(order, optionsOf(order));
    await call(broker, 'orders', [{ queue: 'charges', payload: order }]);
    for (const message of await pop(broker, 'charges')) {
      charged.push(message.data);
      await client.ack(message, order === 'good');
    }
  }
  expect(charged).toEqual(['bad', 'good']);
});

test('a child may use the queue of its ancestors', async () => {
  await using broker = await createTestFollower();
  await broker.client.queue('q').submit(0, { partition: 'acme/7' });
  const child = { queue: 'q', payload: 0 };
  expect(await call(broker, 'q', [child])).toEqual(['acme/7/children']);
  expect(await call(broker, 'q', [child])).toEqual(['acme/7/children/children']);
});

test('a child that others share, or whose own name would be too long, stays in Default', async () => {
  await using broker = await createTestFollower();
  await broker.client.queue('q').submit(0, { partition: 'p'.repeat(300) });
  const child = { queue: 'c', payload: 0 };
  const children = [
    { ...child, partition: 'Default' },
    { ...child, key: 'k', followUp: true },
    { ...child, queue: 'c'.repeat(300) },
  ];
  expect(await call(broker, 'q', children)).toEqual(children.map(() => 'Default'));
});

test('a child in pop mode with an inherited priority goes to the partition of that priority', async () => {
  await using broker = await createTestFollower();
  await broker.client.queue('c').submit('plain');
  await broker.client.queue('c').setMode('pop');
  await broker.client.queue('q').submit(0, { partition: 'p', priority: 5 });
  const children = [{ queue: 'c', payload: 'urgent' }];
  expect(await call(broker, 'q', children)).toEqual(['Default.priority-5']);
  expect(await pop(broker, 'c')).toMatchObject([{ data: 'urgent' }]);
});

test('a child in pop mode keeps the key of its parent for a pool', async () => {
  await using broker = await createTestFollower();
  const children = broker.client.queue('c').group('g');
  await children.create();
  await children.setMode('pop');
  await broker.client.admin.setPool('p', { key: '{key}/*', groups: [{ queue: 'c', group: 'g' }] });
  await broker.client.queue('q').submit(0, { partition: 'acme/1' });
  expect(await call(broker, 'q', [{ queue: 'c', payload: 1 }])).toEqual(['acme/1/children']);
});

test('parents in pop mode use a partition again once its children have ended', async () => {
  await using broker = await createTestFollower();
  await broker.client.queue('q').create();
  await broker.client.queue('q').setMode('pop');
  for (let i = 0; i < 3; i += 1) await broker.client.queue('q').submit(i);
  const next = () => call(broker, 'q', [{ queue: 'c', payload: 0 }]);
  expect([await next(), await next()]).toEqual([['Default/children-0'], ['Default/children-1']]);
  await broker.client.ack(await pop(broker, 'c'));
  expect((await next()).at(-1)).toBe('Default/children-0');
});

test('a call needs no room for a partition that it has not named', async () => {
  await using broker = await createTestFollower({ env: { QUEEN_MAX_PARTITIONS: '2' } });
  await broker.client.queue('c').send(0);
  await broker.client.queue('q').submit(0, { partition: 'p', priority: 5 });
  expect(await call(broker, 'q', [{ queue: 'c', payload: 0 }])).toEqual(['Default']);
});

test('parents share a child by its transaction id, also with a plain submit', async () => {
  await using broker = await createTestFollower();
  const children = [{ queue: 'c', payload: 0, transactionId: 't' }];
  for (const partition of ['a', 'b']) await broker.client.queue('q').submit(0, { partition });
  expect(await call(broker, 'q', children)).toEqual(['a/children']);
  await call(broker, 'q', children);
  await broker.client.queue('c').submit(0, { transactionId: 't' });
  expect((await broker.client.listJobs({ queue: 'c' })).rows).toHaveLength(1);
});
