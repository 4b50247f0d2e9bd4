// Cancelling jobs that wait, run or hold back their partition.

import { describe, expect, test } from 'vitest';
import { endOf, start, times, untilAborted } from './job-scene.ts';
import { scene } from './on-test-broker.ts';

describe.each(['ordered', 'pop'] as const)('in %s mode', (mode) => {
  test('a cancelled job does not start, and a running one is aborted alone', async () => {
    const { queue, clock, errors, pending, letters } = await start(mode);
    const jobs = await Promise.all(times(3, (n) => queue().submit(n)));
    expect([await jobs[0]!.cancel(), await jobs[0]!.cancel()]).toEqual([true, true]);
    const seen: unknown[] = [];
    void queue()
      .batch(3)
      .each()
      .consume(async ({ data }, { signal }) => {
        seen.push(data);
        if (data === 1) await untilAborted(signal).catch(({ code }) => seen.push(code));
        signal.throwIfAborted();
        return data;
      });
    await clock.advance(5000);
    await jobs[1]!.cancel();
    await clock.advance(1000);
    expect(seen).toEqual([1, 'job_cancelled', 2]);
    expect(await Promise.all(jobs.map((job) => endOf(job)))).toEqual([
      'job_cancelled',
      'job_cancelled',
      2,
    ]);
    expect([await pending(), await letters(), errors]).toEqual([0, [], []]);
  });

  test.each([0, 3000])(
    'a cancelled handler that never returns frees its slot once, with the timeout %s',
    async (timeoutMs) => {
      const { queue, clock, errors } = await start(mode);
      const stuck = await queue().submit(0, { partition: 'a' });
      let [running, most] = [0, 0];
      let release!: () => void;
      void queue()
        .timeout(timeoutMs || Infinity)
        .each()
        .consume(async ({ data }) => {
          if (data === 0) return new Promise<void>((resolve) => (release = resolve));
          most = Math.max(most, (running += 1));
          await clock.sleep(1000);
          running -= 1;
          return data;
        });
      await clock.advance(1000);
      await stuck.cancel();
      const jobs = await Promise.all(times(6, (n) => queue().submit(n + 1, { partition: n })));
      await clock.advance(10_000);
      const states = await Promise.all(jobs.map(async (job) => (await job.status()).state));
      release();
      expect([states, most]).toEqual([times(6, () => 'completed'), 1]);
      expect(errors).toEqual([
        expect.stringMatching(/cancelled.*ignores its signal.*slot is free/),
        ...(timeoutMs ? [expect.stringMatching(/within 3000 ms.*ignores its signal/)] : []),
      ]);
    },
  );

  test('a job that is cancelled while it waits in a worker does not start', async () => {
    const { queue, clock, errors, pending } = await start(mode);
    const jobs = await Promise.all(times(3, (n) => queue().submit(n)));
    const seen: number[] = [];
    void queue()
      .batch(3)
      .each()
      .consume(({ data }) => (seen.push(data), clock.sleep(400)));
    await clock.advance(100);
    await jobs[1]!.cancel();
    await clock.advance(2000);
    expect([seen, await endOf(jobs[1]), await pending(), errors]).toEqual([
      [0, 2],
      'job_cancelled',
      0,
      [],
    ]);
  });

  test.each([{ backoffMs: [60_000] }, { retryLimit: 0 }])(
    'a job that throws before its worker learns of the cancellation leaves nothing, with %j',
    async (config) => {
      const { queue, clock, pending, letters } = await start(mode, config);
      const job = await queue().submit(1);
      void queue()
        .each()
        .consume(() => job.cancel().then(() => Promise.reject(new Error('down'))));
      await clock.advance(3000);
      expect([await endOf(job), await pending(), await letters()]).toEqual([
        'job_cancelled',
        0,
        [],
      ]);
    },
  );
});

test.each([
  ['backoff', 'ordered', 'g', { preset: 'jobs', backoffMs: [600_000] }],
  ['backoff', 'ordered', undefined, { preset: 'jobs', backoffMs: [600_000] }],
  ['pause', 'ordered', 'g', { preset: 'events', retryLimit: 0 }],
  ['pause', 'pop', 'g', { preset: 'events', retryLimit: 0 }],
])('cancelling a job ends its %s (%s, submitted for %s)', async (_, mode, group, config) => {
  const { queen, queue, clock } = await scene(0, config);
  if (mode === 'pop') await queue().setMode(mode);
  const target = () => (group === undefined ? queen.queue('q') : queue());
  const failing = await target().submit(0);
  const calls: number[] = [];
  void queue()
    .each()
    .consume(({ data }) => {
      if (calls.push(data) === 1) throw new Error('down');
    });
  await clock.advance(1000);
  const next = await target().submit(1);
  await clock.advance(1000);
  expect(calls).toEqual([0]);
  expect(await failing.cancel()).toBe(true);
  await clock.advance(1000);
  expect([calls, (await next.status()).state]).toEqual([[0, 1], 'completed']);
});

test('a cancelled handler that never returns holds its partition only as long as its lease', async () => {
  const { queen, queue, clock } = await start('ordered');
  const [stuck, next] = [await queue().submit(0), await queue().submit(1)];
  const { promise, resolve } = Promise.withResolvers<void>();
  let held;
  void queue()
    .batch(1)
    .each()
    .consume((message) => (message.data === 0 ? ((held = message), promise) : 1));
  await clock.advance(1000);
  await stuck.cancel();
  await clock.advance(3000);
  expect((await next.status()).state).toBe('waiting');
  await queen.ack({ ...held, leaseId: undefined });
  await clock.advance(3000);
  const { state } = await next.status();
  resolve();
  expect(state).toBe('completed');
});
