// A step that waits for a job of its own worker.

import { task } from '@queen-ts/client';
import { expect, test } from 'vitest';
import { start } from './sdk-scene.ts';

async function resultsOf(clock, jobs) {
  let results;
  void Promise.all(jobs.map((job) => job.result())).then((all) => (results = all));
  for (let i = 0; i < 30 && results === undefined; i += 1) await clock.advance(1000);
  return results;
}

test('jobs that fill all slots, and wait for children of the same worker, end', async () => {
  const { queen, clock } = await start();
  const child = task('child', { run: (n: number) => n + 1 });
  const parent = task('parent', {
    run: (n: number, { step }) => step.run('wait', () => queen.run(child, n)),
  });
  const jobs = await Promise.all([1, 2, 3, 4].map((n) => queen.submit(parent, n)));
  void queen.work([parent, child], { concurrency: 2 });
  expect(await resultsOf(clock, jobs)).toEqual([2, 3, 4, 5]);
});

test('a task can wait for its own jobs through another client', async () => {
  const { queen, clock, connect } = await start();
  const other = connect();
  const down = task('down', {
    run: (n: number, { step }) =>
      step.run('wait', async () => n && 1 + (await (await other.submit(down, n - 1)).result())),
  });
  void queen.work(down, { concurrency: 1 });
  expect(await resultsOf(clock, [await queen.submit(down, 3)])).toEqual([3]);
});

test("a wait for another worker's job keeps its slot", async () => {
  const { queen, clock } = await start();
  let startedCount = 0;
  const elsewhere = task('elsewhere');
  const parent = task('parent', {
    run: (_, { step }) =>
      step.run('wait', ({ signal }) => ((startedCount += 1), queen.run(elsewhere, 1, { signal }))),
  });
  const jobs = [await queen.submit(parent), await queen.submit(parent)];
  void queen.work(parent, { concurrency: 1 });
  for (let i = 0; i < 5; i += 1) await clock.advance(1000);
  expect(startedCount).toBe(1);
  for (const job of jobs.toReversed()) await job.cancel();
  await clock.advance(1000);
});
