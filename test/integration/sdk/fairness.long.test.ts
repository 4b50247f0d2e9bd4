// Workers that take partitions in turn, on the test broker's clock.

import { PauseGroupError } from '@queen-ts/client';
import { expect, test } from 'vitest';
import { numbered } from './fixture.ts';
import { scene } from './on-test-broker.ts';

test('busy entities keep another one waiting for at most two handler calls', async () => {
  const { queue, clock } = await scene();
  await queue().push(numbered(1200, (n) => `busy${n % 4}`));
  const startedAt = new Map<string, number>();
  const worker = queue()
    .concurrency(4)
    .each()
    .consume(({ partition }) => (startedAt.set(partition, clock.now()), clock.sleep(1000)));
  await clock.advance(3500);
  const sentAt = clock.now();
  await queue().send(0, { partition: 'quiet' });
  await clock.advance(3000);
  expect(startedAt.get('quiet')! - sentAt).toBeLessThanOrEqual(2000);
  await Promise.all([worker.close(), clock.advance(1000)]);
});

test.each([false, true])(
  'a handler that turns slow gives the rest back without an attempt (own acks: %s)',
  async (acksItself) => {
    const { queen, queue, clock, errors, explain } = await scene(20);
    const seen: number[][] = [];
    const worker = queue()
      .each()
      .consume(async (message) => {
        seen.push([message.data, message.deliveryAttempt]);
        if (message.data >= 10) await clock.sleep(600);
        if (acksItself) await queen.ack(message);
      });
    await clock.advance(2000);
    expect((await explain()).inFlight).toBeLessThan(7);
    await clock.advance(5000);
    await worker.close();
    expect(seen).toEqual(Array.from({ length: 20 }, (_, n) => [n, 1]));
    expect(errors).toEqual([]);
  },
);

test.each([
  ['a pause', ({ queen }) => queen.admin.pauseQueue('q')],
  ['a purge', ({ queen }) => queen.admin.purgeQueue('q')],
  ['an erasure', ({ queen }) => queen.admin.erasePartition('q', 'Default')],
  ['a pause of the partition', ({ queen }) => queen.admin.pausePartition('q', 'g', 'Default')],
  ['a seek', ({ queen }) => queen.admin.seekConsumerGroup('g', 'q', { toEnd: true })],
  [
    "another worker's PauseGroupError",
    async ({ queue }) => {
      await queue().send(0, { partition: 'other' });
      const fail = () => Promise.reject(new PauseGroupError('1h'));
      await queue().limit(1).each().consume(fail);
    },
  ],
])('no handler starts later than a second after %s', async (_, stop) => {
  const it = await scene(300);
  let lastStartMs = 0;
  const worker = it
    .queue()
    .each()
    .consume(async ({ data }) => {
      lastStartMs = it.clock.now();
      if (data >= 10) await it.clock.sleep(300);
    });
  await it.clock.advance(100);
  await stop(it);
  const stoppedMs = it.clock.now();
  await it.clock.advance(5000);
  expect(Math.abs(lastStartMs - stoppedMs)).toBeLessThanOrEqual(1000);
  await worker.close();
});

test('the messages behind a failure cost no tokens', async () => {
  const { queen, queue, clock } = await scene(100, { backoffMs: [0, 60_000] });
  await queen.admin.setLimits('q', 'g', { rate: { count: 100, perMs: 3_600_000 } });
  let calls = 0;
  const worker = queue()
    .each()
    .consume(({ partition }) => {
      calls += 1;
      if (partition === 'Default') throw new Error('down');
    });
  await clock.advance(100);
  await queue().push(numbered(200));
  await clock.advance(1000);
  expect(calls).toBe(100);
  await worker.close();
});

test.each(['rate', 'partitionRate'])('what is given back costs nothing of a %s', async (limit) => {
  const { queen, queue, clock } = await scene(30);
  await queen.admin.setLimits('q', 'g', { [limit]: { count: 10, perMs: 3_600_000 } });
  let calls = 0;
  const worker = queue()
    .each()
    .consume(() => (calls++ === 0 ? undefined : clock.sleep(600)));
  await clock.advance(10_000);
  expect(calls).toBe(10);
  await worker.close();
});
