// The progress and results of jobs, with automatic acks and with a handler's own.

import { describe, expect, test } from 'vitest';
import { endOf, start, times } from './job-scene.ts';
import { start as overHttp } from '../jobs/over-http.ts';
import { intercepted, scene } from './on-test-broker.ts';

describe.each(['ordered', 'pop'] as const)('in %s mode', (mode) => {
  test('another client sees the progress and the result', async () => {
    const { broker, queue, clock, errors, pending } = await start(mode);
    const job = broker.connect().job((await queue().submit(20)).id);
    expect(await job.status()).toMatchObject({ state: 'waiting', queue: 'q', group: 'g' });
    const completed: unknown[] = [];
    void queue()
      .each()
      .consume(async ({ data }, { progress }) => {
        progress({ done: 1 });
        await clock.sleep(3000);
        progress({ done: 2 });
        return data + 1;
      })
      .on('completed', ({ data }) => completed.push(data));
    const result = job.result();
    await clock.advance(1000);
    expect(await job.status()).toMatchObject({ state: 'running', progress: { done: 1 } });
    await clock.advance(3000);
    expect(await result).toBe(21);
    expect(await job.cancel()).toBe(false);
    expect(await job.status()).toMatchObject({ state: 'completed', progress: { done: 2 } });
    expect([await pending(), completed, errors]).toEqual([0, [20], []]);
  });

  test('a handler may go on for minutes after its own ack', async () => {
    const { queen, queue, clock, errors } = await start(mode);
    const job = await queue().submit(1);
    const result = job.result();
    void queue()
      .each()
      .consume(async (message, { progress }) => {
        await queen.ack(message);
        await clock.sleep(70_000);
        progress(0.5);
        await clock.sleep(70_000);
        return 7;
      });
    await clock.advance(72_000);
    expect(await job.status()).toMatchObject({ state: 'running', progress: 0.5 });
    await clock.advance(70_000);
    expect([await result, errors]).toEqual([7, []]);
  });

  test('a worker that has lost its lease stores no result, and fails no other job', async () => {
    const { queen, queue, clock, errors } = await start(mode);
    const jobs = await Promise.all(times(4, (n) => queue().submit(n, { partition: n })));
    const gate = Promise.withResolvers<void>();
    const worker = queue()
      .concurrency(4)
      .each()
      .consume(() => gate.promise.then(() => 'first'));
    await clock.advance(10);
    void worker.close();
    const position = { queue: 'q', consumerGroup: 'g', partition: 1, offset: 0 };
    await queen.transaction().position(position).commit();
    await queen.job(jobs[2]!.id).cancel();
    void queue()
      .each()
      .consume(() => clock.sleep(200).then(() => 'second'));
    await clock.advance(10);
    gate.resolve();
    await clock.advance(1000);
    expect(await Promise.all(jobs.map((job) => endOf(job)))).toEqual([
      'first',
      'second',
      'job_cancelled',
      'first',
    ]);
    expect(errors).toEqual([]);
  });
});

test.each(['ordered', 'pop'] as const)(
  'in %s mode, a result may be as large as a message, and a larger one fails only its job',
  async (mode) => {
    const env = { QUEEN_MAX_BODY_BYTES: 2 ** 21, QUEEN_RAFT_ENTRY_MAX_BYTES: 2 ** 20 };
    const { broker, clock } = await overHttp({}, mode, env);
    const queue = () =>
      broker
        .connect({ logger: { info() {}, warn() {}, error() {} } })
        .queue<number>('q')
        .group('g');
    const sizes = [1, 3e6, 1e6, 1.5e6, 1e6, 1e6, 1];
    const jobs = await Promise.all(sizes.map((size) => queue().submit(size)));
    let calls = 0;
    void queue()
      .batch(10)
      .each()
      .consume(({ data }) => ((calls += 1), 'x'.repeat(data)));
    await clock.advance(5000);
    const ends = await Promise.all(
      jobs.map((job) =>
        job.result().then(
          (it) => it.length,
          ({ message }) => message,
        ),
      ),
    );
    const refusal = expect.stringMatching(/result is too large.*QUEEN_/s);
    expect([calls, ends]).toEqual([7, sizes.map((size) => (size > 1e6 ? refusal : size))]);
  },
);

test('a result that is not JSON fails its job without a retry', async () => {
  const parts = await scene();
  const { clock, letters, queue } = parts;
  const jobs = await Promise.all(times(3, (n) => queue().submit(n)));
  const results = ['€'.repeat(20_000), new Set([1]), 'x'.repeat(57_000)];
  void queue()
    .each()
    .consume(({ data }) => results[data]);
  await clock.advance(1000);
  await expect(jobs[1]!.result()).rejects.toThrow('Set');
  expect(await jobs[2]!.result()).toBe(results[2]);
  expect(await letters()).toMatchObject([{ retryCount: 0 }]);
});

test('a worker that does its own acks stores results and skips cancelled jobs', async () => {
  const { queen, queue, clock, errors, explain } = await scene();
  const jobs = await Promise.all(times(2, (n) => queue().submit(n)));
  await jobs[0]!.cancel();
  void queue()
    .autoAck(false)
    .each()
    .consume(async (message) => (await queen.ack(message)).success);
  await clock.advance(100);
  expect([await jobs[1]!.result(), (await explain()).pending, errors]).toEqual([true, 0, []]);
});

test.each(['before', 'after'])(
  'a result is kept if the application acks %s the handler returns',
  async (when) => {
    const { queen, queue, clock, errors, explain } = await scene();
    const result = (await queue().submit(1)).result();
    const ack = (message) => queen.transaction().ack(message).commit();
    void queue()
      .each()
      .consume(async (message) => {
        if (when === 'before') await ack(message);
        await clock.sleep(1000);
        return 'done';
      })
      .onSuccess((message) => when === 'after' && ack(message));
    await clock.advance(2000);
    expect([await result, (await explain()).pending, errors]).toEqual(['done', 0, []]);
  },
);

test('a job whose handler acks and then throws is completed without a result', async () => {
  const { queen, queue, clock } = await scene();
  const job = await queue().submit(1);
  void queue()
    .each()
    .consume((message) => queen.ack(message).then(() => Promise.reject(new Error('late'))));
  await clock.advance(100);
  expect((await job.status()).state).toBe('completed');
});

test("a handler's own ack does not overtake the result of the job before", async () => {
  const parts = await scene();
  const results = Promise.all(times(2, async (n) => (await parts.queue().submit(n)).result()));
  await parts.clock.advance(10);
  const client = intercepted(parts, (path, forward) =>
    path.endsWith('/ack/batch') ? parts.clock.sleep(100).then(forward) : forward(),
  );
  void client
    .queue('q')
    .group('g')
    .batch(2)
    .each()
    .consume(async (message) => {
      if (message.data === 1) await client.transaction().ack(message).commit();
      return message.data;
    });
  await parts.clock.advance(1000);
  expect(await results).toEqual([0, 1]);
});
