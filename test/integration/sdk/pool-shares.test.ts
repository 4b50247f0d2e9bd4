// The shares of a pool's keys in the time of a worker whose requests take a while.

import { expect, test } from 'vitest';
import { intercepted, scene } from './on-test-broker.ts';

test('a slow key keeps to its share, although pops are quicker than acks', async () => {
  const it = await scene();
  const { queen, queue, clock, broker } = it;
  await queen.admin.setPool('p', { key: '{key}/*', groups: [{ queue: 'q', group: 'g' }] });
  await queen.admin.setPoolKey('p', 'c', { weight: 2 });
  const mode = { method: 'PUT', body: '{"mode":"pop"}' };
  await broker.fetch('/api/v1/consumer-groups/g/queues/q/mode', mode);
  for (const key of 'abc')
    await queue().push(
      Array.from({ length: 80 }, (_, i) => ({ data: i, partition: `${key}/${i}` })),
    );
  const slowAcks = intercepted(it, async (path, forward) => {
    if (path.includes('/ack')) await clock.sleep(5);
    return forward();
  });
  let slowCount = 0;
  const worker = slowAcks
    .queue('q')
    .group('g')
    .concurrency(20)
    .each()
    .consume(({ partition }) => {
      slowCount += Number(partition.startsWith('a'));
      return clock.sleep(partition.startsWith('a') ? 1000 : 100);
    });
  await clock.advance(550);
  expect(slowCount).toBe(5);
  await Promise.all([worker.close(), clock.advance(2000)]);
});
