// A worker's acks while the broker is unreachable for longer than one request is retried.

import { Queen } from '@queen-ts/client';
import { createTestFollower } from '@queen-ts/server/testing';
import { expect, onTestFinished, test } from 'vitest';
import { numbered, refusal } from './fixture.ts';

/** Starts a worker on a batch of three messages. Its acks fail until `outage.isOver`. */
async function workerInOutage(headers: Record<string, string> = {}) {
  const broker = await createTestFollower();
  const outage = { isOver: false, attemptTimes: [] as number[], keys: new Set<unknown>() };
  const queen = new Queen({
    url: 'http://broker.invalid',
    handleSignals: false,
    timers: {
      now: () => broker.clock.now(),
      schedule(delayMs, callback) {
        let isCancelled = false;
        void broker.clock.sleep(Math.ceil(delayMs)).then(() => isCancelled || callback());
        return () => (isCancelled = true);
      },
    },
    fetch(url, init) {
      const { pathname, search } = new URL(url);
      if (pathname.endsWith('/ack/batch')) {
        outage.attemptTimes.push(broker.clock.now());
        outage.keys.add(init.headers['idempotency-key']);
        if (!outage.isOver) return refusal(503, 'no_leader', headers);
      }
      return broker.fetch(pathname + search, init);
    },
  });
  onTestFinished(async () => {
    outage.isOver = true;
    await Promise.all([queen.close(), broker.clock.advance(10_000)]);
    await broker.close();
  });
  await queen.queue('q').push(numbered(3));
  const handled: number[] = [];
  const failed: string[] = [];
  const worker = queen
    .queue<number>('q')
    .batch(3)
    .each()
    .consume(({ data }) => {
      handled.push(data);
      if (handled.length === 3) throw new Error('once');
    })
    .onAckError(({ data }, { code }) => failed.push(`${data} ${code}`));
  return { clock: broker.clock, outage, worker, handled, failed };
}

test('acks outlast a restart, so nothing that succeeded runs again or waits for the lease', async () => {
  const { clock, outage, handled, failed } = await workerInOutage();
  await clock.advance(20_000);
  outage.isOver = true;
  expect(outage.keys.size).toBe(1);
  await clock.advance(5000);
  expect([handled, failed]).toEqual([[0, 1, 2, 2], []]);
});

test('every pause is as long as Retry-After says', async () => {
  const { clock, outage } = await workerInOutage({ 'retry-after': '5' });
  await clock.advance(40_000);
  const pauses = outage.attemptTimes.slice(1).map((time, i) => time - outage.attemptTimes[i]!);
  expect(pauses.length).toBeGreaterThan(3);
  expect(Math.min(...pauses)).toBeGreaterThanOrEqual(5000);
});

test('acks are reported as failed after a minute', async () => {
  const { clock, failed } = await workerInOutage();
  await clock.advance(59_000);
  expect(failed).toEqual([]);
  await clock.advance(12_000);
  expect(failed).toEqual(['0 no_leader', '1 no_leader', '2 no_leader']);
});

test('a worker that is closed does not wait for that minute', async () => {
  const { clock, worker, failed } = await workerInOutage();
  await clock.advance(10_000);
  const closed = worker.close();
  await clock.advance(10_000);
  expect(failed).toHaveLength(3);
  await closed;
});
