// A priority on a message that names no partition.

import { createTestFollower } from '@queen-ts/server/testing';
import { expect, test } from 'vitest';

const PRIORITY = { priority: 5 };

async function post(broker, path, body) {
  const response = await broker.fetch(`http://localhost/api/v1/${path}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  });
  expect(response.ok, await response.text()).toBe(true);
}

const item = { queue: 'q', payload: 'urgent', ...PRIORITY };

const WAYS = {
  send: ({ client }) => client.queue('q').send('urgent', PRIORITY),
  push: ({ client }) => client.queue('q').push([{ data: 'urgent', ...PRIORITY }]),
  submit: ({ client }) => client.queue('q').submit('urgent', PRIORITY),
  'a push over HTTP': (broker) => {
    const plain = { queue: 'q', payload: 'plain' };
    return post(broker, 'push', { items: [plain, plain, item, plain, plain] });
  },
  'a job over HTTP': (broker) => post(broker, 'jobs', { jobs: [item] }),
  'a timer': async ({ client }) => {
    await client.timer('q').key('k').delayMs(0).priority(5).payload('urgent').schedule();
    const depth = () => client.admin.getQueueDepth('q');
    await expect.poll(async () => (await depth()).pending).toBe(4);
  },
};

test.each(Object.keys(WAYS))('%s goes before the backlog of Default', async (way) => {
  await using broker = await createTestFollower();
  const group = (name) => broker.client.queue('q').group(name);
  await broker.client.queue('q').push([1, 2, 3].map(() => ({ data: 'plain' })));
  await group('shared').setMode('pop');
  await WAYS[way](broker);
  for (const name of ['shared', 'ordered']) {
    const popped = await group(name).batch(1).wait(false).pop();
    expect(popped).toMatchObject([{ data: 'urgent', partition: 'Default.priority-5' }]);
    const rest = await group(name).batch(20).wait(false).pop();
    expect(new Set(rest.map(({ data, partition }) => `${String(data)} ${partition}`))).toEqual(
      new Set(['plain Default']),
    );
  }
});

test('a named partition and a conditional append stay where they are', async () => {
  await using broker = await createTestFollower();
  const queue = () => broker.client.queue('q');
  await queue().send(0, { ...PRIORITY, expectedOffset: 0 });
  await queue().send(1, { ...PRIORITY, partition: 'Default' });
  await queue().partition('Default').send(2, PRIORITY);
  await post(broker, 'push', { items: [{ ...item, payload: 3, expectedOffset: 3 }] });
  await post(broker, 'push', { items: [{ ...item, payload: 4, partition: 'Default' }] });
  await post(broker, 'push', { items: [{ ...item, payload: 5, priority: 0 }] });
  const popped = await queue().partition('Default').batch(9).wait(false).pop();
  expect(popped.map(({ data }) => data)).toEqual([0, 1, 2, 3, 4, 5]);
});

test.each([false, true])(
  'follow-ups with other priorities merge (encrypted: %s)',
  async (encryptionEnabled) => {
    await using broker = await createTestFollower({
      env: { QUEEN_ENCRYPTION_KEY: 'ab'.repeat(32) },
    });
    const queue = () => broker.client.queue('q');
    await queue().config({ encryptionEnabled }).create();
    for (const [n, priority] of [0, 0, 9, 0, 5].entries())
      await queue().submit(n, { key: 'k', followUp: true, priority });
    const runs = [];
    for (let i = 0; i < 3; i += 1)
      for (const message of await queue().batch(1).wait(false).pop()) {
        runs.push(message.data);
        await broker.client.ack(message);
        await broker.clock.advance(10_000);
      }
    expect(runs).toEqual([0, 4]);
  },
);
