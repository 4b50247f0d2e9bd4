// The row of a group that has old messages only in partitions that it has not read.

import { expect, test } from 'vitest';
import { start } from './jobs/over-http.ts';

test('unread partitions show beside totalLag, and make a group lag', async () => {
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
    totalLag: 0,
    state: 'Lagging',
    totals: { pending: 1, lagSeconds: 400 },
  });
});
