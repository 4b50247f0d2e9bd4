// Workers with long jobs that are killed, crashed by a message, or replaced in a rolling deploy. All in virtual time.

import { describe, expect, test } from 'vitest';
import { intercepted, scene } from './on-test-broker.ts';

const JOB_MS = 8000;
const CULPRIT = -1;

test('suspects that wait for each other both run', async () => {
  const { clock, queue } = await scene(0, { preset: 'jobs', leaseTime: 5 });
  for (const partition of 'ab') await queue().send(0, { partition });
  for (let kill = 0; kill < 2; kill += 1) {
    expect(await queue().batch(2).partitions(2).wait(false).pop()).toHaveLength(2);
    await clock.advance(7000);
  }
  const started: unknown[] = [];
  const both = Promise.withResolvers<void>();
  void queue()
    .concurrency(2)
    .each()
    .consume(({ isSuspect }) => (started.push(isSuspect) === 2 ? both.resolve() : both.promise));
  await clock.advance(75_000);
  both.resolve();
  expect(started).toEqual([true, true]);
});

describe.each(['ordered', 'pop', 'priorities'])('%s', (kind) => {
  async function start(config: object, jobMs = JOB_MS) {
    const it = await scene(0, { preset: 'jobs', ...config });
    if (kind === 'pop') await it.queue().setMode('pop');
    const starts: { job: number; atMs: number }[] = [];
    const done: number[] = [];
    const send = (job: number) => it.queue().send(job, { partition: `p${job}` });
    const spawn = (options = {}) => {
      const never = new Promise<never>(() => {});
      const client = intercepted(it, (_, forward) => (worker.isDead ? never : forward()), options);
      const worker = { isDead: false, client };
      const builder = kind === 'priorities' ? client.queues(['q']) : client.queue('q');
      builder
        .group('g')
        .concurrency(64)
        .timeoutMillis(jobMs / 8)
        .each()
        .consume(async ({ data: job }) => {
          starts.push({ job, atMs: it.clock.now() });
          await it.clock.sleep(job === CULPRIT ? 1000 : jobMs);
          worker.isDead ||= job === CULPRIT;
          await (worker.isDead ? never : done.push(job));
        })
        .catch(() => {});
      return worker;
    };
    const sendAll = (count: number) =>
      Promise.all(Array.from({ length: count }, (_, job) => send(job)));
    return { ...it, starts, done, send, sendAll, spawn };
  }

  test.each([2, 5])(
    'after %i kills, new work starts at once, and the suspects end soon @slow',
    async (kills) => {
      const { queen, clock, starts, done, send, sendAll, spawn, letters } = await start({
        leaseTime: 5,
      });
      const why = () => queen.admin.explain('q', 'g', 'p11');
      await sendAll(12);
      for (let kill = 1; kill <= kills; kill += 1) {
        const worker = spawn();
        await clock.advance(1500);
        worker.isDead = true;
        await clock.advance(7000);
        expect((await why()).isSuspect).toBe(kill > 1 || undefined);
      }
      spawn();
      await clock.advance(3000);
      expect((await why()).explanation).toContain('suspect');
      await send(12);
      await clock.advance(100);
      expect(starts.at(-1)!.job).toBe(12);
      await clock.advance(3 * JOB_MS);
      expect([done.length, new Set(done).size, await letters()]).toEqual([13, 13, []]);
    },
  );

  test('a culprit among long jobs is the only dead letter', async () => {
    const { clock, done, send, sendAll, spawn, letters } = await start({
      leaseTime: 5,
      maxExpiries: 5,
    });
    await Promise.all([sendAll(6), send(CULPRIT)]);
    let worker = spawn();
    for (let i = 0; i < 50; i += 1) {
      await clock.advance(2000);
      if (worker.isDead) worker = spawn();
    }
    expect([new Set(done).size, (await letters()).map(({ data }) => data)]).toEqual([6, [CULPRIT]]);
  });

  test('five rolling deploys delay no job and repeat none', async () => {
    const { clock, starts, done, send, spawn, errors } = await start({}, 90_000);
    const options = { closeTimeoutMillis: 120_000 };
    const workers = [spawn(options), spawn(options)];
    const closed: Promise<void>[] = [];
    const sentAtMs: number[] = [];
    const sendNext = () => send(sentAtMs.push(clock.now()) - 1);
    for (let replaced = 0; replaced < 5 * 2; replaced += 1) {
      await sendNext();
      await clock.advance(10_000);
      workers.push(spawn(options));
      closed.push(workers.shift()!.client.close());
      await sendNext();
      await clock.advance(10_000);
    }
    await clock.advance(90_000);
    await Promise.all(closed);
    expect(Math.max(...starts.map(({ job, atMs }) => atMs - sentAtMs[job]!))).toBeLessThan(1000);
    expect([starts.length, done, errors]).toEqual([20, [...sentAtMs.keys()], []]);
  });
});
