// Workers that ack by lease: what they send, how they fall back, and how far they prefetch.

import { describe, expect, onTestFinished, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { TamperingProxy } from '../../support/tampering-proxy.ts';
import { ManualTimers, numbered, refusal, useSdk } from './fixture.ts';

const { broker, connect, tapped, queueName } = useSdk();
const gate = () => Promise.withResolvers<void>();
const isByLease = ({ url }) => url.pathname.endsWith('/ack/leases');
const QUIET = { info() {}, warn() {}, error() {} };

/** A queue of its own with one message in each of `count` partitions, or with `items`. */
async function filled(queen, count, { config = {}, items = numbered(count, (n) => `p${n}`) } = {}) {
  const name = queueName();
  await queen.queue(name).config(config).create();
  await connect().queue(name).push(items);
  const depth = () => connect().admin.getQueueDepth(name, 'g');
  return { name, depth, queue: () => queen.queue(name).group('g') };
}

/** Runs a worker until `count` messages are confirmed as completed, and returns their payloads. */
async function complete(worker, count) {
  const [completed, problems] = [[], []];
  worker.on('completed', ({ data }) => completed.push(data));
  worker.on('leaseLost', (_, error) => problems.push(error));
  worker.onAckError((_, error) => problems.push(error));
  await eventually('all are completed', () => completed.length >= count);
  await worker.close();
  expect(problems).toEqual([]);
  return completed.toSorted((a, b) => a - b);
}

describe('acks by lease', () => {
  test('name no message, and travel with the next pop', async () => {
    const { queen, sent } = tapped();
    const { queue, depth, name } = await filled(queen, 12);
    await complete(
      queue()
        .partitions(4)
        .each()
        .consume(() => {}),
      12,
    );
    expect(await depth()).toMatchObject({ pending: 0 });
    expect(
      sent('/ack').map(({ body, url }) => [JSON.parse(body), url.searchParams.get('queue')]),
    ).toEqual(Array(3).fill([{ leases: [{ leaseId: expect.any(String) }] }, name]));
  });

  test('leave out a message whose failure has not reached the broker yet', async () => {
    const failure = gate();
    const { queen } = tapped(
      ({ url }) => (url.pathname.endsWith('/ack/batch') ? failure.promise : undefined),
      { logger: QUIET },
    );
    const { queue, depth } = await filled(queen, 5, { config: { retryLimit: 0 } });
    const worker = queue()
      .concurrency(5)
      .each()
      .consume(({ data }) => {
        if (data === 2) throw new Error('bad');
      });
    await eventually('the others are completed', async () => (await depth()).pending === 1);
    failure.resolve();
    await worker.close();
    expect((await queue().dlq().get()).messages).toMatchObject([{ data: 2 }]);
  });

  test('do not let the failure of a later message overtake them', async () => {
    const [inFlight, held] = [gate(), gate()];
    const { queen } = tapped((request) =>
      isByLease(request) ? (inFlight.resolve(), held.promise) : undefined,
    );
    const { queue } = await filled(queen, 0, { items: numbered(2) });
    const worker = queue()
      .batch(2)
      .each()
      .consume(async (message) => {
        if (message.data === 0) return;
        await inFlight.promise;
        await queen.ack(message, 'retry');
        void worker.close();
        held.resolve();
      });
    await worker;
    expect(await queue().wait(false).pop()).toMatchObject([{ data: 1 }]);
  });

  test('complete the start of a partition while its later messages run', async () => {
    const { queen, sent } = tapped();
    const { queue, depth } = await filled(queen, 0, { items: numbered(3) });
    await queue()
      .each()
      .limit(3)
      .batch(3)
      .consume(({ data }) =>
        eventually('the earlier ones are acked', async () => (await depth()).pending === 3 - data),
      );
    expect(sent('/ack/batch')).toEqual([]);
  });

  test('report each message once when a response is lost', async () => {
    const { queen } = tapped(async (request, forward) => {
      if (!isByLease(request)) return undefined;
      await forward();
      throw new Error('connection reset');
    });
    const { queue } = await filled(queen, 3);
    expect(
      await complete(
        queue()
          .concurrency(3)
          .each()
          .consume(() => {}),
        3,
      ),
    ).toEqual([0, 1, 2]);
  });

  test.each([
    ['an older release', () => refusal(404, 'not_found')],
    ['a cluster in an upgrade', () => refusal(503, 'cluster_version')],
    ['a proxy that allows only known paths', () => new Response('<h1>No</h1>', { status: 403 })],
    ['a proxy that responds by itself', () => Response.json({ ok: true })],
  ])('fall back on %s, and are tried again later', async (_, respond) => {
    const timers = new ManualTimers();
    let isRefused = true;
    const { queen, sent } = tapped((it) => (isRefused && isByLease(it) ? respond() : undefined), {
      timers,
    });
    const { queue, depth } = await filled(queen, 6);
    await queue()
      .each()
      .limit(3)
      .consume(() => {});
    expect([sent('/ack/leases').length, (await depth()).pending]).toEqual([1, 3]);
    isRefused = false;
    timers.advance(1000);
    await queue()
      .each()
      .limit(3)
      .consume(() => {});
    expect([sent('/ack/leases').length, (await depth()).pending]).toEqual([4, 0]);
  });

  test('do not get around minPopWaitTime', async () => {
    const { name } = await filled(connect(), 2, { config: { minPopWaitTime: 60_000 } });
    const [{ leaseId }] = await connect().queue(name).wait(false).pop();
    const body = JSON.stringify({ leases: [{ leaseId }] });
    const { text } = await broker.client.request(
      'POST',
      `/api/v1/ack/leases?queue=${name}&wait=true`,
      { body },
    );
    expect(JSON.parse(text)).toMatchObject({ leases: [{ completed: 1 }], popReason: 'empty' });
  });
});

test('a worker goes back to JSON behind a proxy that damages binary responses', async () => {
  const framed = [];
  const proxy = await TamperingProxy.start(broker.process.url, (path, text) => {
    if (text.startsWith('QPF1')) framed.push(path);
    return text;
  });
  onTestFinished(() => proxy.close());
  const queen = connect({ url: proxy.url, logger: QUIET });
  const { queue } = await filled(connect(), 0, { items: numbered(1400), config: { leaseTime: 1 } });
  const worker = queen
    .queue(queue().name)
    .group('g')
    .each()
    .consume(() => {});
  expect(await complete(worker, 1400)).toHaveLength(1400);
  expect(framed).toHaveLength(1);
});

describe('prefetching', () => {
  /** A client on whose clock a pop with an ack takes 10 ms. */
  function slowNetwork() {
    const timers = new ManualTimers();
    const client = tapped(
      (it) => {
        if (isByLease(it)) timers.advance(10);
      },
      { timers },
    );
    const widest = () =>
      Math.max(...client.sent('/').map(({ url }) => Number(url.searchParams.get('partitions'))));
    return { ...client, timers, widest };
  }

  test('fast handlers get more partitions than slots, and no more run at once', async () => {
    const { queen, sent, widest } = slowNetwork();
    const { queue } = await filled(queen, 400);
    let [running, most] = [0, 0];
    const worker = queue()
      .concurrency(2)
      .each()
      .consume(async () => {
        most = Math.max(most, (running += 1));
        await Promise.resolve();
        running -= 1;
      });
    expect(await complete(worker, 400)).toHaveLength(400);
    expect(most).toBe(2);
    expect(widest()).toBeGreaterThan(50);
    expect(sent('/ack').length).toBeLessThan(20);
  });

  test('slow handlers get no more partitions than slots', async () => {
    const { queen, timers, widest } = slowNetwork();
    const { queue } = await filled(queen, 20);
    await complete(
      queue()
        .concurrency(2)
        .each()
        .consume(() => timers.advance(100)),
      20,
    );
    expect(widest()).toBe(2);
  });

  test.each(['the handlers get stuck', 'the worker stops'])(
    'when %s, the partitions that wait go to others as first deliveries',
    async (event) => {
      const { queen, timers } = slowNetwork();
      const { queue, depth } = await filled(queen, 100);
      const stuck = gate();
      let startedCount = 0;
      const worker = queue()
        .concurrency(2)
        .each()
        .consume(() => ((startedCount += 1) > 40 ? stuck.promise : undefined));
      await eventually('both are stuck', () => startedCount === 42);
      expect((await depth()).processing).toBeGreaterThan(2);
      if (event === 'the worker stops') void worker.close();
      await eventually('the rest is free', async () => {
        if (event === 'the handlers get stuck') timers.advance(250);
        return (await depth()).processing === 2;
      });
      const rest = await queue().partitions(100).wait(false).pop();
      expect(rest.map(({ deliveryAttempt }) => deliveryAttempt)).toEqual(Array(58).fill(1));
      stuck.resolve();
      await worker.close();
    },
  );

  test('a batch handler gets no longer lists than without it', async () => {
    const { queen } = slowNetwork();
    const { queue } = await filled(queen, 0, { items: numbered(3000) });
    const lengths = [];
    await complete(
      queue()
        .concurrency(2)
        .consume(({ length }) => lengths.push(length)),
      3000,
    );
    expect(Math.max(...lengths)).toBe(200);
  });
});
