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
