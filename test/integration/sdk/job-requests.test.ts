// The requests of jobs and of their waits: sharing, refusals, lost responses and outages.

import { describe, expect, test } from 'vitest';
import { counted, endOf, start, times } from './job-scene.ts';
import { intercepted, scene } from './on-test-broker.ts';

describe.each(['ordered', 'pop'] as const)('in %s mode', (mode) => {
  test('a lost response to a submit or a completion repeats nothing', async () => {
    const parts = await start(mode);
    const lost = new Set<string>();
    const fetch = async (path, forward) => {
      const response = await forward();
      const kind =
        /\/(jobs|ack\/batch)$/.test(path) && (calls.length === 0 ? 'submit' : 'completion');
      if (!kind || lost.has(kind)) return response;
      lost.add(kind);
      throw new Error('the leader has died');
    };
    const calls: number[] = [];
    const client = intercepted(parts, fetch);
    const queue = () => client.queue<number>('q').group('g');
    const submits = Promise.all(times(3, (n) => queue().submit(n, { partition: n })));
    await parts.clock.advance(2000);
    const jobs = await submits;
    void queue()
      .concurrency(3)
      .each()
      .consume(({ data }) => (calls.push(data), data));
    await parts.clock.advance(5000);
    expect(await Promise.all(jobs.map((job) => job.result()))).toEqual([0, 1, 2]);
    expect([lost.size, calls.length, await parts.pending(), parts.errors]).toEqual([2, 3, 0, []]);
  });

  test.each([
    ['an automatic ack', 100, false],
    ['an automatic ack', 2000, false],
    ['onSuccess()', 100, true],
  ])('%s after %i ms is retried for as long as the lease may hold', async (_, ms, acksItself) => {
    const parts = await start(mode, { leaseTime: 300 });
    if (mode === 'pop') await parts.queue().setMode(mode, { invisibleMs: 300_000 });
    const job = await parts.queue().submit(1);
    let [calls, upAtMs] = [0, 0];
    const client = intercepted(parts, (__, forward) =>
      parts.clock.now() < upAtMs ? Promise.reject(new Error('down')) : forward(),
    );
    const worker = client
      .queue('q')
      .group('g')
      .each()
      .consume(async () => {
        calls += 1;
        await parts.clock.sleep(ms);
        upAtMs ||= parts.clock.now() + 100_000;
        return 'done';
      });
    if (acksItself) void worker.onSuccess((message) => client.ack(message));
    await parts.clock.advance(120_000);
    expect([(await job.status()).result, calls, await parts.pending()]).toEqual(['done', 1, 0]);
  });
});

test('concurrent jobs share their requests, and plain messages cause none @slow', async () => {
  const parts = await scene(5);
  const { client, count } = counted(parts);
  const queue = () => client.queue<number>('q').group('g');
  await queue().setMode('pop');
  await queue().send(5);
  const seen: number[] = [];
  void queue()
    .concurrency(200)
    .each()
    .consume(({ data }, { progress }) => (progress(1), seen.push(data), data));
  await parts.clock.advance(1000);
  expect([seen.length, count('/jobs'), count('/capabilities')]).toEqual([6, 0, 0]);
  const results = Promise.all(times(200, async (n) => (await queue().submit(n)).result()));
  await parts.clock.advance(200);
  expect(await results).toEqual(times(200, (n) => n));
  expect(count('/jobs') + count('/ack')).toBeLessThan(15);
});

test('a refused submit fails alone, and the others keep their order', async () => {
  const { queen, queue } = await scene();
  const submits = times(5, (n) => queue().submit(n, n === 2 ? { partition: 'p'.repeat(500) } : {}));
  const statuses = (await Promise.allSettled(submits)).map(({ status }) => status);
  expect(statuses).toEqual(times(5, (n) => (n === 2 ? 'rejected' : 'fulfilled')));
  expect((await queue().batch(9).pop()).map(({ data }) => data)).toEqual([0, 1, 3, 4]);
  expect((await queen.listJobs()).rows).toHaveLength(4);
});

test('bad input is refused with its cause, and stores nothing', async () => {
  const { queen, queue } = await scene();
  const cases = {
    'no option "urgency"': () => queue().submit(1, { urgency: 1 } as never),
    'delay must be': () => queue().submit(1, { delay: Number.NaN }),
    'key must be': () => queue().submit(1, { key: '' }),
    'dependsOn must be a list': () => queue().submit(1, { dependsOn: 'a' as never }),
    'state must be one of': () => queen.listJobs({ state: 'done' as never }),
    'ttl must be a duration': () => queue().submit(1, { ttl: '5' }),
    'keep in seconds': () => queue().submit(1, { keep: '0s' }),
    'at most 100 years': () => queue().submit(1, { keep: '40000d' }),
    'no URL can hold': () => queue().submit(1, { partition: '..' }),
    'remove buffer()': () => queue().buffer().submit(1),
    'cannot be sent as JSON': () => queue().submit(undefined as never),
    'timeout must be': () => queen.job('a').result({ timeout: -1 }),
    'there is no job "a"': () => queen.job('a').result(),
  };
  for (const [cause, call] of Object.entries(cases)) await expect(call()).rejects.toThrow(cause);
  expect([(await queen.listJobs()).rows, await queue().wait(false).pop()]).toEqual([[], []]);
});

test('short jobs of one partition share one ack, and their worker makes no other request', async () => {
  const parts = await scene();
  const { client, count } = counted(parts);
  const jobs = await Promise.all(times(20, (n) => parts.queue().submit(n)));
  await client
    .queue('q')
    .group('g')
    .batch(20)
    .limit(20)
    .each()
    .consume(({ data }, { progress }) => (progress(data), data));
  expect(await Promise.all(jobs.map((job) => job.status()))).toMatchObject(
    times(20, (n) => ({ progress: n, result: n })),
  );
  expect([count('/jobs'), count('/ack')]).toEqual([0, 1]);
});

test('waits share a few long polls, which rest until a job ends and do not hold up close()', async () => {
  const parts = await scene();
  let [sent, open, most] = [0, 0, 0];
  const client = intercepted(parts, (_, forward) => {
    [sent, most] = [sent + 1, Math.max(most, ++open)];
    return forward().finally(() => (open -= 1));
  });
  const jobs = await Promise.all(times(2000, (n) => client.queue('q').submit(n)));
  const ends: Promise<unknown>[] = [];
  while (ends.length < jobs.length) {
    ends.push(...jobs.slice(ends.length, ends.length + 100).map((job) => endOf(job)));
    await parts.clock.advance(60);
  }
  sent = 0;
  const impatient = endOf(jobs[0], { timeout: '1s' });
  await parts.clock.advance(10_000);
  expect([sent, await impatient]).toEqual([0, 'job_timeout']);
  expect(most).toBeLessThanOrEqual(4);
  for (const n of [0, 1, 1000, 1999]) {
    await jobs[n]!.cancel();
    expect(await ends[n]).toBe('job_cancelled');
  }
  await client.close();
  expect(new Set(await Promise.all(ends))).toEqual(new Set(['job_cancelled', 'closed']));
});

test('a wait outlasts an outage', async () => {
  const parts = await scene();
  const job = await parts.queue().submit(1);
  const endMs = parts.clock.now() + 15_000;
  const client = intercepted(parts, (_, forward) =>
    parts.clock.now() < endMs ? Promise.reject(new Error('down')) : forward(),
  );
  const end = endOf(client.job(job.id));
  await job.cancel();
  await parts.clock.advance(25_000);
  expect(await end).toBe('job_cancelled');
});

test('a wait that begins after a retry does not get the end from before it', async () => {
  const parts = await scene(0, { retryLimit: 0 });
  const { queen, queue, clock } = parts;
  const { id } = await queue().submit(1);
  const client = intercepted(parts, async (path, forward) => {
    const response = await forward();
    if (path.endsWith('/jobs/read')) await clock.sleep(1000);
    return response;
  });
  const early = endOf(client.job(id));
  await queen.ack(await queue().pop(), false);
  await clock.advance(100);
  expect(await client.job(id).retry()).toBe(true);
  const late = endOf(client.job(id));
  await queen.ack(await queue().pop(), true, { result: 2 });
  await clock.advance(3000);
  expect([await early, await late]).toEqual(['job_failed', 2]);
});

test('a wait goes on if a job that one member cannot decrypt is open again when it is read alone', async () => {
  const parts = await scene();
  const { id } = await parts.queue().submit(1);
  let isFirst = true;
  const client = intercepted(parts, (path, forward) => {
    if (!path.endsWith('/jobs/read') || !isFirst) return forward();
    isFirst = false;
    return Response.json({ jobs: [{ id, state: 'failed', unreadable: true }], missing: [] });
  });
  const end = endOf(client.job(id));
  await parts.clock.advance(100);
  await parts.queen.ack(await parts.queue().pop(), true, { result: 2 });
  expect(await end).toBe(2);
});
