// Fan-outs as jobs.

import { NonRetryableError } from '@queen-ts/client';
import { expect, test } from 'vitest';
import { counted, endOf, untilAborted } from './job-scene.ts';
import { scene } from './on-test-broker.ts';

test('a fan-out is a job that names its dead children', async () => {
  const { queen, queue, clock } = await scene();
  const { id: jobId } = await queue().submitFanOut([0, 1, 2], { id: 'a' });
  expect((await queue().submitFanOut([3], { id: 'a' })).id).toBe(jobId);
  void queue()
    .concurrency(3)
    .consumeChildren(async ({ data }) => {
      if (data === 1) throw new NonRetryableError('no');
      if (data === 2) await clock.sleep(2000);
    });
  const result = queen.job(jobId).result();
  await clock.advance(1000);
  const progress = { id: 'a', total: 3, completed: 1, dead: 1, deadChildren: [1] };
  expect(await queen.job(jobId).status()).toMatchObject({ state: 'running', progress });
  await clock.advance(2000);
  expect(await result).toEqual({ ...progress, completed: 2 });
  expect(await queen.listJobs({ fanOuts: true })).toMatchObject({
    rows: [{ id: jobId, state: 'completed' }],
  });
});

test('a plain fan-out is no job: its children read no record, and it leaves none', async () => {
  const parts = await scene();
  const { queen, queue, clock } = parts;
  const { client, count } = counted(parts);
  await queue().fanOut([0, 1], { id: 'a', doneQueue: 'done' });
  expect((await queen.listJobs({ fanOuts: true })).rows).toEqual([]);
  await expect(queue().submitFanOut([1], { id: 'a' })).rejects.toThrow('choose another id');
  void client
    .queue('q')
    .group('g')
    .consumeChildren(() => clock.sleep(1500));
  await clock.advance(5000);
  expect(await queen.queue('done').pop()).toMatchObject([{ data: { completed: 2 } }]);
  expect(count('ENDED')).toBe(0);
  expect((await queen.kv.list('queen-fan-out')).rows).toMatchObject([{ value: true }]);
});

test('the wait for a fan-out without workers ends only once its children are purged', async () => {
  const { queen, queue, clock } = await scene();
  const job = await queue().submitFanOut([0, 1]);
  const result = endOf(job);
  await clock.advance(25_000);
  expect((await job.status()).state).toBe('running');
  await queen.admin.purgeQueue('q');
  await clock.advance(25_000);
  expect(await result).toBe('job_removed');
  expect((await job.status()).progress).toMatchObject({ dead: 2, deadChildren: [0, 1] });
});

test('an empty fan-out is a completed job', async () => {
  const { queue } = await scene();
  expect(await (await queue().submitFanOut([])).result()).toMatchObject({ total: 0 });
});

test('a cancelled fan-out aborts and skips its children, and sends its final message', async () => {
  const { queen, queue, clock, errors, explain } = await scene();
  const { id: jobId } = await queue()
    .partition('Default')
    .submitFanOut([0, 1, 2], { id: 'a', doneQueue: 'done' });
  const seen: number[] = [];
  void queue().consumeChildren(
    ({ data }, { signal }) => seen.push(data) > 1 && untilAborted(signal),
  );
  await clock.advance(1000);
  expect(await queen.job(jobId).cancel()).toBe(true);
  await clock.advance(1000);
  expect([seen, (await explain()).pending, errors]).toEqual([[0, 1], 0, []]);
  await expect(queen.job(jobId).result()).rejects.toMatchObject({
    code: 'job_cancelled',
    body: { progress: { deadChildren: [1, 2] } },
  });
  expect(await queen.queue('done').batch(9).pop()).toMatchObject([
    { data: { completed: 1, dead: 2 } },
  ]);
});
