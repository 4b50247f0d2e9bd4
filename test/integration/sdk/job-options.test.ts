// The options of `submit()`, jobs in transactions, and the listing.

import { NonRetryableError } from '@queen-ts/client';
import { expect, test } from 'vitest';
import { intercepted, scene } from './on-test-broker.ts';

test('a transaction id names its job also after the end, and a key only until then', async () => {
  const { queue, clock } = await scene();
  const submit = () =>
    Promise.all([queue().submit(1, { transactionId: 7 }), queue().submit(2, { key: 'k' })]);
  const [first, again] = await Promise.all([submit(), submit()]);
  expect(first).toMatchObject([{ created: true }, { created: true }]);
  expect(again).toMatchObject(first.map(({ id }) => ({ id, created: false })));
  const seen: number[] = [];
  void queue()
    .each()
    .consume(({ data }) => void seen.push(data));
  await clock.advance(100);
  expect(await submit()).toMatchObject([{ id: first[0].id, created: false }, { created: true }]);
  await clock.advance(100);
  expect([seen, await first[0].result()]).toEqual([[1, 2, 2], undefined]);
});

test('a delayed job runs when it is due, unless it is cancelled', async () => {
  const { queue, clock } = await scene();
  const [job, unwanted] = [
    await queue().submit(1, { delay: '3s' }),
    await queue().submit(2, { delay: 3000 }),
  ];
  const seen: number[] = [];
  void queue()
    .each()
    .consume(({ data }) => seen.push(data));
  await clock.advance(2900);
  expect(await job.status({ payload: true })).toMatchObject({
    state: 'waiting',
    waitingFor: 'delay',
    attempts: 0,
    payload: 1,
  });
  await unwanted.cancel();
  await clock.advance(1100);
  expect([seen, await job.result()]).toEqual([[1], 1]);
});

test('a job gets the results of its dependencies in their order, or fails with one', async () => {
  const { queen, queue, clock } = await scene();
  const [none, one, broken] = await Promise.all([0, 1, 2].map((n) => queue().submit(n)));
  const after = (...dependsOn) => queen.queue('joins').submit(null, { dependsOn });
  const [join, doomed] = [await after(one, none.id), await after(one, broken)];
  const [last, alsoDoomed] = [await after(join), await after(doomed)];
  await expect(after('unknown')).rejects.toThrow('unknown');
  void queen
    .queue('joins')
    .each()
    .consume((_, { results }) => results);
  await clock.advance(100);
  expect(await join.status()).toMatchObject({
    waitingFor: 'dependencies',
    dependsOn: [one.id, none.id],
  });
  void queue()
    .each()
    .consume(({ data }, { results }) => {
      if (data === 2) throw new NonRetryableError('no paper');
      return data === 0 ? undefined : { results };
    });
  expect(await last.result()).toEqual([[{ results: [] }, null]]);
  await expect(doomed.result()).rejects.toThrow(broken.id);
  await expect(alsoDoomed.result()).rejects.toThrow(doomed.id);
  expect(await doomed.retry()).toBe(false);
});

test('a transaction completes one job and submits the next, or does neither', async () => {
  const { queen, queue } = await scene();
  const first = await queue().submit(1);
  const [message] = await queue().pop();
  const step = (dependsOn) =>
    queen
      .transaction()
      .ack(message, true, { result: 'first' })
      .queue('q')
      .submit(2, { group: 'g', dependsOn })
      .commit();
  await expect(step(['unknown'])).rejects.toThrow('unknown');
  expect((await queen.listJobs()).rows).toMatchObject([{ state: 'running' }]);
  const { jobs } = await step([first]);
  await queen.ack(await queue().pop(), true, { result: null });
  expect(await first.result()).toBe('first');
  expect(await queen.job(jobs[0].id).status()).toMatchObject({
    state: 'completed',
    group: 'g',
    result: null,
  });
});

test('jobs are listed by queue, state and partition, and counted', async () => {
  const { queen, queue } = await scene();
  const jobs = await Promise.all([0, 1, 2, 3].map((n) => queue().submit(n, { partition: n % 2 })));
  jobs.push(await queen.queue('other').submit(4));
  await jobs[1].cancel();
  const listed = async (filter) =>
    (await queen.listJobs(filter)).rows.map((row) => jobs.findIndex(({ id }) => id === row.id));
  expect(await listed({ state: 'waiting' })).toEqual([4, 3, 2, 0]);
  expect(await listed({ queue: 'q', partition: 0 })).toEqual([2, 0]);
  expect(await listed({ queue: 'q', partition: 1, state: 'waiting' })).toEqual([3]);
  expect(await listed({ partition: 'Default' })).toEqual([4]);
  const { nextAfter: after } = await queen.listJobs({ queue: 'q', limit: 3 });
  expect(await listed({ queue: 'q', after })).toEqual([0]);
  expect(await queen.countJobs({ queue: 'q' })).toMatchObject({
    waiting: 3,
    cancelled: 1,
    failed: 0,
  });
  expect(await queen.countJobs()).toMatchObject({ waiting: 4 });
});

test('a refused result fails its attempt, and no later ack completes the job without it', async () => {
  const parts = await scene(0, { retryLimit: 0 });
  const jobs = await Promise.all([0, 1, 2].map((n) => parts.queue().submit(n)));
  const fetch = async (url, init) =>
    init.body?.includes('DROP TABLE')
      ? new Response('blocked', { status: 400 })
      : parts.broker.fetch(url, init);
  void intercepted(parts, (_, forward) => forward(), { fetch })
    .queue<number>('q')
    .group('g')
    .batch(3)
    .each()
    .consume(({ data }) => ['a', 'DROP TABLE', 'c'][data]);
  await parts.clock.advance(2000);
  expect(await Promise.all(jobs.map((job) => job.status()))).toMatchObject([
    { result: 'a' },
    { state: 'failed', error: expect.stringContaining('result was not stored') },
    { result: 'c' },
  ]);
});

test('submit() with followUp runs the newest payload after the running job', async () => {
  const s = await scene();
  const submit = (payload) => s.queue().submit(payload, { key: 'k', followUp: true });
  const later = [];
  void s
    .queue()
    .each()
    .consume(async ({ data }) => {
      if (data === 1) later.push(await submit(2), await submit(3));
      return data;
    });
  await (await submit(1)).result();
  expect(await Promise.all(later.map((it) => it.result()))).toEqual([3, 3]);
  await expect(s.queue().submit(1, { followUp: true })).rejects.toThrow('needs a key');
});
