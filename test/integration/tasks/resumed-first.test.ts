// Jobs that go on come before those that have not begun.

import { task } from '@queen-ts/client';
import { expect, test } from 'vitest';
import { start } from './sdk-scene.ts';

test.each([
  ['in the log', 0],
  ['in segments', 60_000],
])('with their messages %s, a full pop has one new job at most', async (_, ageMs) => {
  const { broker, queen, clock } = await start();
  const flow = task('flow', {
    partition: (n: number) => `p${n}`,
    run: (_n, { step }) => step.sleep('rest', '1s'),
  });
  const submit = (from) =>
    Promise.all(Array.from({ length: 50 }, (_it, i) => queen.submit(flow, from + i)));
  await submit(0);
  const worker = queen.work(flow, { concurrency: 50 });
  await clock.advance(100);
  await Promise.all([worker.close(), clock.advance(100)]);
  await submit(50);
  await clock.advance(1000 + ageMs);
  const newCounts = [];
  for (let i = 0; i < 2; i += 1) {
    const query = 'consumerGroup=tasks&partitions=20&batch=20&wait=false';
    const { messages } = await (await broker.fetch(`/api/v1/pop/queue/flow?${query}`)).json();
    expect(messages).toHaveLength(20);
    newCounts.push(messages.filter(({ data }) => data >= 50).length);
  }
  expect(newCounts).toEqual([0, 1]);
});
