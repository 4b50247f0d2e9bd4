// Messages whose producer has given them the transaction id of a job.

import { describe, expect, test } from 'vitest';
import { counted, endOf, start } from './job-scene.ts';

const forged = (id: string, options = {}) => ({
  transactionId: `queen-job:${id}`,
  partition: 'mallory',
  ...options,
});

describe.each(['ordered', 'pop'] as const)('in %s mode, a forged message', (mode) => {
  test('writes neither the progress nor the result of a job that the same pop has brought', async () => {
    const { broker, queen, queue, clock, errors, pending } = await start(mode);
    await queue().send(666, forged('real'));
    const body = JSON.stringify({
      jobs: [{ id: 'real', queue: 'q', partition: 'alice', payload: 1 }],
    });
    await broker.fetch('/api/v1/jobs', { method: 'POST', body });
    void queue()
      .concurrency(2)
      .each()
      .consume(async ({ data }, { progress }) => {
        if (data === 666) progress(data);
        await clock.sleep(data === 666 ? 700 : 2000);
        return data;
      })
      .onSuccess((message) => queen.ack(message));
    await clock.advance(5000);
    const { result, progress } = await queen.job('real').status();
    expect([result, progress, await pending(), errors]).toEqual([1, undefined, 0, []]);
  });

  test.each([
    ['a delayed job', 'q', { delay: '1h' }, 'mallory'],
    ['a job in another queue', 'other', { partition: 'mallory' }, 'mallory'],
    ['a job in another queue and partition', 'other', {}, 'mallory'],
  ])('that names %s runs once', async (_, name, options, partition) => {
    const { queen, queue, clock, errors, pending } = await start(mode);
    const job = await queen.queue(name).submit(1, options);
    await queue().send(666, forged(job.id, { partition }));
    let calls = 0;
    void queue()
      .each()
      .consume(() => (calls += 1))
      .onSuccess((message) => queen.ack(message));
    await clock.advance(3000);
    const { state } = await job.status();
    expect([calls, state, await pending(), errors]).toEqual([1, 'waiting', 0, []]);
  });

  test('does not share the cancellation of a job, and its handler may return anything', async () => {
    const { queue, clock, letters } = await start(mode);
    const job = await queue().submit(1, { delay: '1h' });
    await queue().send(2, forged(job.id));
    await queue().send(3, forged('unknown'));
    const seen: unknown[] = [];
    void queue()
      .each()
      .consume(async ({ data }, { signal }) => {
        await clock.sleep(2000);
        seen.push([data, signal.aborted]);
        return new Set([1]);
      });
    await clock.advance(1000);
    await job.cancel();
    await clock.advance(5000);
    expect([seen, await letters()]).toEqual([[2, 3].map((data) => [data, false]), []]);
  });

  test.each(['cancelled', 'running'])(
    'in the partition of a %s job of another queue runs as a plain message, without a request',
    async (state) => {
      const parts = await start(mode);
      const { queen, queue, clock } = parts;
      const job = await queen.queue('other').submit(1, { partition: 'mallory' });
      await (state === 'cancelled' ? job.cancel() : queen.queue('other').pop());
      await queue().send(666, forged(job.id));
      const { client, count } = counted(parts);
      const seen: unknown[] = [];
      void client
        .queue('q')
        .group('g')
        .each()
        .consume(async ({ jobId }, { signal, progress }) => {
          progress(1);
          await clock.sleep(2000);
          seen.push([jobId, signal.aborted]);
          return 'x'.repeat(100_000);
        });
      await clock.advance(5000);
      expect([seen, count('/jobs'), await parts.pending()]).toEqual([[[undefined, false]], 0, 0]);
      expect(await job.status()).toMatchObject({ state });
    },
  );

  test('has no mark in a reading queue with other partitions, where the job has one', async () => {
    const { queen, queue } = await start(mode);
    const reader = () => queen.queue('r').group('g');
    await reader().config({ from: 'q', partitionBy: 'data.region' }).create();
    if (mode === 'pop') await reader().setMode(mode);
    const { id } = await queen.queue('q').submit({ region: 'eu' });
    await queue().send({ region: 'eu' } as never, forged(`${id}:g`));
    await expect.poll(async () => (await queen.admin.getQueueDepth('r', 'g')).pending).toBe(2);
    const marks = (await reader().batch(2).pop()).map((it) => [it.transactionId, it.jobId]);
    expect(Object.fromEntries(marks)).toEqual({ [`queen-job:${id}`]: id });
  });

  test('is not confused with the copy of a job in a reading queue with other partitions', async () => {
    const { queen, clock, errors } = await start(mode);
    const reader = () => queen.queue('r').group('g');
    await reader().config({ from: 'q', partitionBy: 'data.region' }).create();
    if (mode === 'pop') await reader().setMode(mode);
    const first = await queen.queue('q').submit({ region: 'eu' });
    const second = await queen.queue('q').submit({ region: 'us' }, { dependsOn: [first] });
    void reader()
      .each()
      .consume((_, { results }) => [results])
      .onSuccess((message) => queen.ack(message));
    await clock.advance(3000);
    expect([await endOf(second), errors]).toEqual([[[[[]]]], []]);
  });
});

test('a later group gets the results of dependencies, and a link to the job runs without them', async () => {
  const { broker, queen, clock, errors } = await start('ordered');
  const first = await queen.queue('first').submit(0);
  const job = await queen.queue('q').submit(1, { dependsOn: [first] });
  await queen.ack(await queen.queue('first').pop(), true, { result: 'secret' });
  await clock.advance(1000);
  const [{ transactionId, partitionId, leaseId, offset }] = await queen.queue('q').group('g').pop();
  const operations = [
    { type: 'ack', transactionId, partitionId, leaseId, consumerGroup: 'g' },
    {
      type: 'link',
      queue: 'copies',
      from: { partitionId, offset, transactionId, consumerGroup: 'g' },
    },
  ];
  const init = { method: 'POST', body: JSON.stringify({ operations }) };
  expect(await (await broker.fetch('/api/v1/transaction', init)).json()).toMatchObject({
    success: true,
  });
  const seen = {};
  for (const name of ['q', 'copies'])
    void queen
      .queue(name)
      .group('late')
      .each()
      .consume(({ jobId }, { results }) => void (seen[name] = [jobId, results]));
  await clock.advance(5000);
  expect([seen, errors]).toEqual([{ q: [undefined, ['secret']], copies: [undefined, []] }, []]);
  expect(await job.status()).toMatchObject({ state: 'completed', attempts: 1 });
});

test("a later group runs a completed job whose dependency's record has expired", async () => {
  const { queen, clock } = await start('ordered');
  const first = await queen.queue('first').submit(0, { keep: '1s' });
  await queen.queue('q').submit(1, { dependsOn: [first] });
  await queen.ack(await queen.queue('first').pop(), true, { result: 0 });
  await clock.advance(1000);
  await queen.ack(await queen.queue('q').group('g').pop(), true, { result: 1 });
  await clock.advance(600_000);
  const seen: unknown[] = [];
  void queen
    .queue('q')
    .group('late')
    .each()
    .consume(({ data }) => seen.push(data));
  await clock.advance(1000);
  expect(seen).toEqual([1]);
});
