// Counts of groups, queues and traffic that are easy to get too low.

import { createTestBroker } from '@queen-ts/server/test-broker';
import { expect, test } from 'vitest';
import { start, startOn } from './jobs/over-http.ts';

test('unread partitions count in totalLag, and make a group lag', async () => {
  const s = await start();
  const push = (partition: string) =>
    s.post('/push', { items: [{ queue: 'q', partition, payload: 1 }] });
  const row = async () => JSON.parse((await s.get('/consumer-groups')).text)[0];
  await push('read');
  await s.pop('autoAck=true');
  expect(await row()).not.toHaveProperty('totals');
  await push('unread');
  await s.clock.advance(400_000);
  expect(await row()).toMatchObject({
    totalLag: 1,
    maxTimeLag: 400,
    partitionsWithLag: 1,
    state: 'Lagging',
    totals: { pending: 1, lagSeconds: 400 },
  });
  expect(
    JSON.parse((await s.get('/consumer-groups/lagging?minLagSeconds=300')).text),
  ).toMatchObject([{ partition_name: 'unread', offset_lag: 1, time_lag_seconds: 400 }]);
});

test('a subscribed group without a cursor is listed with its backlog', async () => {
  const s = await start();
  await s.post('/configure', { queue: 'q', options: {} });
  await s.pop('');
  await s.post('/push', { items: [{ queue: 'q', partition: 'a', payload: 1 }] });
  expect(JSON.parse((await s.get('/consumer-groups')).text)).toMatchObject([
    { partitionCursors: 0, totalLag: 1 },
  ]);
});

test('dead letters whose messages are gone do not lower the completed ones', async () => {
  const s = await start({ retryLimit: 0 });
  const push = (count: number) =>
    s.post('/push', { items: Array.from({ length: count }, () => ({ queue: 'q', payload: 1 })) });
  await push(3);
  for (let i = 0; i < 3; i += 1) await s.ack((await s.pop('batch=1'))[0], { status: 'failed' });
  expect((await s.post('/resources/queues/q/purge', {})).status).toBe(200);
  await push(5);
  await s.pop('batch=5&autoAck=true');
  const counts = { total: 5, completed: 5, deadLetter: 3 };
  expect((await s.get('/resources/overview')).messages).toMatchObject(counts);
  expect((await s.get('/resources/queues')).queues[0].messages).toMatchObject(counts);
  expect(await s.get('/resources/queues/q')).toMatchObject({
    totals: counts,
    partitions: [{ messages: counts }],
  });
});

test('/metrics has the rates between the last two samples', async () => {
  // The test follower's worker does not report its counters.
  const s = await startOn(createTestBroker, {});
  await s.clock.advance(5000);
  await s.fetch('/metrics');
  await s.post('/push', { items: Array.from({ length: 10 }, () => ({ queue: 'q', payload: 1 })) });
  await s.clock.advance(5000);
  expect(await (await s.fetch('/metrics')).json()).toMatchObject({
    requests: { rate: expect.closeTo(0.2, 1) },
    messages: { rate: expect.closeTo(2, 1) },
  });
});
