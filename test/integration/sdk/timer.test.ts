// The SDK's timers, on a test broker whose clock drives them.

import { Queen } from '@queen-ts/client';
import { createTestFollower } from '@queen-ts/server/testing';
import { expect, onTestFinished, test } from 'vitest';

test('a timer is scheduled, shown, and reaches a waiting worker when its delay is over', async () => {
  await using broker = await createTestFollower();
  const { client, clock } = broker;
  const timers = () => client.timer('reminders');
  const data = { text: 'é😀'.repeat(5000) };
  const { messageId } = await timers()
    .key('order/7')
    .partition(7)
    .delay('1h30m')
    .payload(data)
    .headers({ a: 'b' })
    .txn('t')
    .schedule();
  await timers().key('other').delayMs(1).payload(new TextEncoder().encode('[1]')).schedule();
  expect(await timers().key('order/7').peek()).toMatchObject({ found: true, data, txn: 't' });
  expect(await timers().list({ limit: 1 })).toMatchObject({
    rows: [{ timerKey: 'order/7' }],
    truncated: true,
  });
  expect([await timers().count(), await timers().count('ot')]).toEqual([2, 1]);
  expect((await client.admin.timerQueues()).queues).toEqual([{ queue: 'reminders', count: 2 }]);
  expect(await timers().key('other').cancel()).toMatchObject({ ok: true, status: 'cancelled' });

  const received: unknown[] = [];
  void client
    .queue('reminders')
    .each()
    .consume((message) => received.push(message));
  await clock.advance(90 * 60_000 - 1);
  expect(received).toEqual([]);
  await clock.advance(1);
  expect(received).toMatchObject([{ id: messageId, partition: '7', data, headers: { a: 'b' } }]);
  expect(await timers().key('order/7').peek()).toEqual({ found: false });
});

test('a transaction acks, schedules and cancels in one step', async () => {
  await using broker = await createTestFollower();
  const { client, clock } = broker;
  await client.timer('q').key('timeout').delay('1s').payload('timeout').schedule();
  await client.queue('q').push({ data: 'paid' });
  const { results } = await client
    .transaction()
    .ack(await client.queue('q').pop())
    .timer('q')
    .key('timeout')
    .cancel()
    .timer('q')
    .key('ship')
    .delay('2s')
    .payload('ship')
    .schedule()
    .commit();
  expect(results).toMatchObject([
    { type: 'ack' },
    { status: 'cancelled' },
    { status: 'scheduled' },
  ]);
  await clock.advance(2000);
  expect(await client.queue('q').pop()).toMatchObject([{ data: 'ship' }]);
});

test('mistakes are named', async () => {
  await using broker = await createTestFollower();
  const timer = () => broker.client.timer('q');
  for (const delay of [5000, '5', '', '5 minutes', '-1s']) {
    expect(() => timer().delay(delay as string)).toThrow('with a unit');
  }
  await expect(timer().cancel()).rejects.toThrow('no key');
  await expect(timer().key('k').payload(1).schedule()).rejects.toThrow('no delay');
  await expect(timer().key('k').delay('1s').schedule()).rejects.toThrow('no payload');
  await expect(timer().key('k').delay('91d').payload(1).schedule()).rejects.toMatchObject({
    code: 'timer_horizon_exceeded',
    message: expect.stringContaining('QUEEN_TIMERS_MAX_HORIZON_S'),
  });
});

test('a timer whose key no URL can hold is cancelled', async () => {
  await using broker = await createTestFollower();
  const timer = broker.client.timer('q').key('..');
  await timer.delay('1s').payload(1).schedule();
  expect((await timer.cancel()).status).toBe('cancelled');
});

test('the retry of a schedule does not revive a cancelled timer, also on a busy queue', async () => {
  await using broker = await createTestFollower();
  const timer = (client) => client.timer('q').key('k');
  const cancels = [];
  const queen = new Queen({
    url: 'http://broker',
    handleSignals: false,
    retryDelayMillis: 1,
    async fetch(url, init) {
      const response = await broker.fetch(url, init);
      if (!String(url).endsWith('/timers') || cancels.length > 0) return response;
      cancels.push((await timer(broker.client).cancel()).status);
      throw new Error('the response is lost');
    },
  });
  onTestFinished(() => queen.close());
  // After so many messages the client looks up that the queue deduplicates.
  await queen.queue('q').push({ data: 0 });
  await queen.queue('q').push(Array.from({ length: 2001 }, (_, data) => ({ data })));
  await broker.clock.advance();
  await timer(queen).delay('1h').payload(1).schedule();
  expect([cancels, await timer(queen).peek()]).toEqual([['cancelled'], { found: false }]);
});
