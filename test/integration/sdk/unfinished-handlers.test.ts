// Handlers that outlast their timeout or their client.

import { once } from 'node:events';
import { describe, expect, test, vi } from 'vitest';
import { intercepted, scene } from './on-test-broker.ts';

const TIMED_OUT = { code: 'close_timeout' };

describe.each(['ordered', 'pop', 'priorities'])('%s', (kind) => {
  async function start(config: object) {
    const parts = await scene(1, config);
    if (kind === 'pop') await parts.queue().setMode('pop', { retryLimit: 0 });
    const newWorker = () => {
      const client = intercepted(parts, (_, forward) => forward(), { closeTimeoutMillis: 1 });
      const builder = kind === 'priorities' ? client.queues(['q']) : client.queue('q');
      return { client, builder: builder.group('g').each() };
    };
    return { ...parts, newWorker };
  }

  test('five deploys in a row give a long job back at once, and count nothing against it', async () => {
    const { newWorker, clock, letters } = await start({ preset: 'jobs', retryLimit: 0 });
    const suspected: boolean[] = [];
    for (let deploy = 0; deploy < 5; deploy += 1) {
      const { client, builder } = newWorker();
      // Returning after the abort must not complete the message.
      void builder.consume(({ isSuspect = false }, { signal }) => {
        suspected.push(isSuspect);
        return deploy % 2 === 0 ? once(signal, 'abort') : new Promise(() => {});
      });
      await clock.advance(100);
      await expect(client.close()).rejects.toMatchObject(TIMED_OUT);
    }
    expect([suspected, await letters()]).toEqual([Array(5).fill(false), []]);
  });

  test.each(['returns', 'throws'])(
    'an aborted handler that %s can clean up before its job goes to another worker',
    async (end) => {
      const { newWorker, queen, queue, clock, letters, errors } = await start({ retryLimit: 0 });
      const job = await queue().submit('long');
      const { client, builder } = newWorker();
      void builder.consume(async ({ data }, { signal, progress }) => {
        if (data !== 'long') return;
        await once(signal, 'abort');
        await client.kv.put('positions', 'long', 7, { forever: true });
        await progress(7);
        if (end === 'throws') throw signal.reason;
      });
      await clock.advance(100);
      await expect(client.close({ timeoutMillis: 300 })).rejects.toMatchObject(TIMED_OUT);
      expect(await queen.kv.get('positions', 'long')).toMatchObject({ value: 7 });
      expect(await job.status()).toMatchObject({ state: 'waiting', progress: 7 });
      expect([await letters(), errors]).toEqual([[], []]);
    },
  );

  test.each(['returns', 'throws', 'hangs'])(
    'a handler that ignores its timeout and later %s fails, and its partition goes on',
    async (end) => {
      const { newWorker, queue, clock, letters, errors } = await start({ retryLimit: 0 });
      const seen: unknown[] = [];
      const { client, builder } = newWorker();
      void builder.timeout('1s').consume(async ({ data }) => {
        if (seen.push(data) > 1) return;
        await (end === 'hangs' ? new Promise(() => {}) : clock.sleep(20_000));
        if (end === 'throws') throw new Error('late');
      });
      await clock.advance(100);
      await queue().send(1);
      await clock.advance(1700);
      expect([seen, await letters()]).toEqual([[0], []]);
      await clock.advance(1500);
      const failed = [{ errorMessage: expect.stringContaining('1000 ms') }];
      expect([seen, await letters()]).toMatchObject([[0, 1], failed]);
      await clock.advance(20_000);
      expect([seen, await letters()]).toMatchObject([[0, 1], failed]);
      expect(errors).toEqual([
        expect.stringContaining('ignores its signal'),
        expect.stringContaining('a handler failed'),
      ]);
      await client.close({ timeoutMillis: 5000 });
    },
  );
});

test('a handler that has timed out can no longer commit', async () => {
  const { queen, queue, clock, explain } = await scene(1, { backoffMs: [60_000] });
  let committed;
  void queue()
    .each()
    .timeout('1s')
    .consume(async (message) => {
      await clock.sleep(5000);
      const transaction = queen.transaction().ack(message).queue('out').send(1);
      committed = await transaction.commit().catch(({ code }) => code);
    });
  await clock.advance(10_000);
  expect([committed, (await explain()).pending]).toEqual(['rejected_ack', 1]);
});

test('a job whose handler blocks beyond its timeout fails, and its result is dropped', async () => {
  const parts = await scene(0, { retryLimit: 0 });
  let blockedMs = 0;
  const timers = { now: () => parts.clock.now() + blockedMs, schedule: () => () => {} };
  const client = intercepted(parts, (_, forward) => forward(), { timers });
  const job = await parts.queue().submit(1);
  await client
    .queue('q')
    .group('g')
    .each()
    .limit(1)
    .timeout('100ms')
    .consume(() => (blockedMs += 300));
  expect(await job.status()).toMatchObject({
    state: 'failed',
    error: expect.stringContaining('within 100 ms'),
  });
});

test('a loop that only computes sees its cancellation if it awaits progress() @slow', async () => {
  const { clock, queue } = await scene(0, { retryLimit: 0 });
  const job = await queue().submit(1);
  let reason;
  void queue()
    .each()
    .consume(async (_, { progress, signal }) => {
      // Without a turn of the event loop, this test could neither cancel the job nor end.
      for (const endMs = Date.now() + 20_000; !signal.aborted && Date.now() < endMs;)
        await progress(1);
      ({ reason } = signal);
    });
  while ((await job.status()).progress === undefined) await clock.advance(500);
  await job.cancel();
  await clock.advance(500);
  await vi.waitFor(() => expect(reason).toMatchObject({ code: 'job_cancelled' }), 20_000);
});

test.each(['ack', 'transaction'])(
  'a job that fails beside a later one, whose %s has passed it, becomes a dead letter',
  async (kind) => {
    const { queen, queue, letters } = await scene(0);
    const jobs = await Promise.all([0, 1, 2].map((it) => queue().submit(it)));
    await queue()
      .batch(3)
      .limit(3)
      .consume(async ([, second, third]) => {
        await (kind === 'ack' ? queen.ack(third) : queen.transaction().ack(third).commit());
        await queen.ack(second);
        throw new Error('the first has failed');
      });
    expect(await letters()).toMatchObject([
      { data: 0, errorMessage: expect.stringContaining('first') },
    ]);
    expect((await jobs[0].status()).state).toBe('failed');
  },
);
