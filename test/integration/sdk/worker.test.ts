// Workers against a real broker: order, isolation of partitions, acks, leases, shutdown, pop mode.

import type { ConsumedMessage, Queen, QueenError } from '@queen-ts/client';
import { createTestFollower } from '@queen-ts/server/testing';
import { describe, expect, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { COUNTED, ManualTimers, numbered, refusal, useSdk } from './fixture.ts';

const { connect, tapped, queueName } = useSdk();
const gate = () => Promise.withResolvers<void>();
const turn = () => new Promise((resolve) => setImmediate(resolve));
const abortOf = (signal: AbortSignal) =>
  new Promise<QueenError>((resolve) =>
    signal.addEventListener('abort', () => resolve(signal.reason)),
  );

/** A queue of its own with `items` in it. Each call of the result is a new builder for group `g`. */
async function filled(queen: Queen, items: object[], config = {}) {
  const name = queueName();
  await queen.queue(name).config(config).create();
  await queen.queue(name).push(items);
  return Object.assign(() => queen.queue<number>(name).group('g'), { queue: name });
}

const left = async (queue: Awaited<ReturnType<typeof filled>>) =>
  (await queue().partitions(100).wait(false).pop()).map(({ data }) => data);

describe('order', () => {
  test('runs partitions in parallel up to its concurrency, and each in order', async () => {
    const queen = connect();
    const queue = await filled(
      queen,
      numbered(200, (n) => `p${n % 10}`),
    );
    const running = new Set<string>();
    const seen: number[] = [];
    let most = 0;
    const worker = queue()
      .concurrency(4)
      .each()
      .consume(async ({ partition, data }) => {
        expect(running.has(partition)).toBe(false);
        most = Math.max(most, running.add(partition).size);
        await turn();
        running.delete(partition);
        seen.push(data);
      });
    await eventually('all are handled', () => seen.length === 200);
    await worker.close();
    expect(most).toBeGreaterThan(1);
    expect(most).toBeLessThanOrEqual(4);
    const byPartition = (a: number, b: number) => (a % 10) - (b % 10);
    expect(seen.toSorted(byPartition)).toEqual([...Array(200).keys()].sort(byPartition));
    expect(await queen.admin.getQueueDepth(queue.queue, 'g')).toMatchObject({ pending: 0 });
  });

  test.each(['each', 'batch'])('a stuck partition holds up no other (%s handler)', async (kind) => {
    const queen = connect();
    const queue = await filled(
      queen,
      numbered(30, (n) => `p${n % 6}`),
    );
    const stuck = gate();
    const handler = async (input: ConsumedMessage | ConsumedMessage[]) => {
      if ([input].flat()[0]!.partition === 'p0') await stuck.promise;
    };
    const builder = queue().partitions(3);
    void (kind === 'each' ? builder.each().consume(handler) : builder.consume(handler));
    await eventually('only p0 is left', async () => {
      return (await queen.admin.getQueueDepth(queue.queue, 'g')).pending === 5;
    });
    stuck.resolve();
  });
});

describe('acks', () => {
  test('completes what came before a failure, and runs nothing behind it', async () => {
    const queue = await filled(connect(), numbered(4), { retryLimit: 1 });
    const seen: number[] = [];
    await queue()
      .batch(10)
      .each()
      .limit(5)
      .consume(({ data }) => {
        seen.push(data);
        if (data === 1) throw new Error('no such product');
      });
    expect(seen).toEqual([0, 1, 1, 2, 3]);
    expect(await queue().dlq().get()).toMatchObject({
      total: 1,
      messages: [{ data: 1, errorMessage: 'no such product' }],
    });
    expect(await left(queue)).toEqual([]);
  });

  test('stops a partition when the handler fails a message itself', async () => {
    const queen = connect();
    const queue = await filled(queen, numbered(3));
    const seen: number[] = [];
    await queue()
      .batch(10)
      .each()
      .limit(4)
      .consume((message) => {
        if (seen.push(message.data) === 1) void queen.ack(message, false);
      });
    expect(seen).toEqual([0, 0, 1, 2]);
  });

  test('does not repeat the ack of a transaction', async () => {
    const { queen, sent } = tapped();
    const queue = await filled(queen, numbered(3));
    const next = queueName();
    await queue()
      .each()
      .limit(3)
      .consume((message) =>
        queen.transaction().ack(message).queue(next).push({ data: message.data }).commit(),
      );
    expect(sent('/ack')).toEqual([]);
    expect(await queen.queue(next).pop()).toMatchObject([{ data: 0 }, { data: 1 }, { data: 2 }]);
  });

  test('runs a program in the style of Queen MQ', async () => {
    const queen = connect();
    const queue = await filled(queen, numbered(3));
    await queue()
      .consume(async (message: ConsumedMessage<number>) => {
        if (message.data === 1) throw new Error('bad');
      })
      .each()
      .limit(3)
      .onSuccess((message) => queen.ack(message, true, { group: 'g' }))
      .onError((message, error) => queen.ack(message, 'dlq', { error: error.message }));
    expect((await queue().dlq().get()).messages).toMatchObject([{ data: 1, errorMessage: 'bad' }]);
    expect(await left(queue)).toEqual([]);
  });

  test.each([true, false])('files an invalid payload with the reason (each: %s)', async (each) => {
    const queen = connect();
    const { queue } = await filled(queen, [{ n: 1 }, { n: 'x' }, { n: 3 }]);
    const builder = queen.queue(queue, { schema: COUNTED }).batch(10).limit(3);
    const seen: number[] = [];
    if (each) await builder.each().consume(({ data }) => seen.push(data.doubled));
    else await builder.consume((all) => seen.push(...all.map(({ data }) => data.doubled)));
    expect(seen).toEqual([2, 6]);
    expect((await builder.dlq().get()).messages).toMatchObject([
      { data: { n: 'x' }, errorMessage: 'invalid payload: n: expected a number' },
    ]);
  });
});

describe('leases', () => {
  test('are renewed for as long as the handler runs, by the length that the queue has @slow', async () => {
    const { queen, sent } = tapped();
    const queue = await filled(queen, numbered(1), { leaseTime: 3 });
    const failures: unknown[] = [];
    await queue()
      .each()
      .limit(1)
      .consume(() => eventually('the first lease is outlasted', () => sent('/extend').length > 3))
      .onAckError((_, error) => failures.push(error));
    expect(sent('/extend')[0]!.body).toBe('{"seconds":3}');
    expect([failures, await left(queue)]).toEqual([[], []]);
  });

  test('a lost lease aborts the signal, and the partition waits for the old handler', async () => {
    const timers = new ManualTimers();
    const queen = connect({ timers });
    const queue = await filled(queen, numbered(2));
    const events: string[] = [];
    const oldHandler = gate();
    const worker = queue()
      .concurrency(2)
      .leaseSeconds(60)
      .each()
      .consume(async ({ data }, { signal }) => {
        if (events.push(`start ${data}`) > 1) return;
        events.push((await abortOf(signal)).code);
        await oldHandler.promise;
        events.push('end');
        throw signal.reason;
      });
    await eventually('the handler runs', () => events.length === 1);
    await queen.admin.seekConsumerGroup('g', queue.queue, { timestamp: new Date(0) });
    timers.advance(20_000);
    await eventually('the partition is leased again', async () => {
      timers.advance(10);
      const { processing } = await queen.admin.getQueueDepth(queue.queue, 'g');
      return events.length > 1 && processing > 0;
    });
    oldHandler.resolve();
    await eventually('both are handled', () => events.length === 5);
    await worker.close();
    expect(events).toEqual(['start 0', 'lease_lost', 'end', 'start 0', 'start 1']);
  });

  test('a lease that cannot be renewed in time aborts the signal', async () => {
    const timers = new ManualTimers();
    const { queen } = tapped(
      ({ url }) => (url.pathname.endsWith('/extend') ? refusal(503, 'no_leader') : undefined),
      { timers, retryAttempts: 1 },
    );
    const queue = await filled(queen, numbered(1));
    let signal: AbortSignal | undefined;
    const worker = queue()
      .leaseSeconds(30)
      .limit(1)
      .consume((_, context) => abortOf((signal = context.signal)));
    await eventually('the handler runs', () => signal);
    timers.advance(29_999);
    expect(signal!.aborted).toBe(false);
    timers.advance(1);
    expect(signal!.reason).toMatchObject({ code: 'lease_lost' });
    await worker;
  });
});

describe('stopping', () => {
  test('close() lets the handler finish and gives the rest back without a failure', async () => {
    const queen = connect();
    const queue = await filled(queen, numbered(3), { retryLimit: 0 });
    const [started, finish] = [gate(), gate()];
    const worker = queue()
      .batch(10)
      .each()
      .consume(async () => {
        started.resolve();
        await finish.promise;
        await queen.queue(`${queue.queue}-next`).push({ data: 1 });
      });
    await started.promise;
    const closed = queen.close();
    finish.resolve();
    await Promise.all([closed, worker]);
    const other = connect().queue(queue.queue).group('g').wait(false);
    expect(await other.pop()).toMatchObject([{ data: 1 }, { data: 2 }]);
    expect((await other.dlq().get()).total).toBe(0);
  });

  test('close() gives up on a handler at its deadline', async () => {
    const queen = connect();
    const queue = await filled(queen, numbered(1));
    let signal: AbortSignal | undefined;
    const worker = queue().consume((_, context) => new Promise(() => (signal = context.signal)));
    await eventually('the handler runs', () => signal);
    await expect(queen.close({ timeoutMillis: 1 })).rejects.toMatchObject({
      code: 'close_timeout',
    });
    expect(signal!.aborted).toBe(true);
    await worker;
  });

  test('a signal, disposal and idleMillis each end a long poll', async () => {
    const { queen, sent } = tapped();
    const queue = () => queen.queue(queueName()).timeoutMillis(600_000);
    const controller = new AbortController();
    const aborted = queue().consume(() => {}, { signal: controller.signal });
    const disposed = queue().consume(() => {});
    await eventually('both poll', () => sent('/pop').length === 2);
    controller.abort();
    await disposed[Symbol.asyncDispose]();
    const idle = queue()
      .idleMillis(20)
      .consume(() => {});
    expect(await Promise.all([aborted, disposed, idle])).toEqual([undefined, undefined, undefined]);
  });

  test('polls on through an outage, and ends on an error that will not pass', async () => {
    const timers = new ManualTimers();
    const responses = [refusal(503, 'no_leader')];
    const errors: unknown[] = [];
    const logger = { info() {}, warn() {}, error: (text: string) => errors.push(text) };
    const { queen } = tapped(() => responses.shift() ?? refusal(401, 'unauthorized'), {
      timers,
      retryAttempts: 1,
      logger,
    });
    const worker = queen.queue('q').consume(() => {});
    await eventually('it backs off', () => timers.pending.length === 1);
    timers.advance(1200);
    await expect(worker).rejects.toMatchObject({ status: 401, retryable: false });
    expect(errors).toEqual([expect.stringContaining('no_leader')]);
  });
});

describe('messages()', () => {
  test('completes a message at the next turn, and gives back the one at a break', async () => {
    const queue = await filled(connect(), numbered(4), { retryLimit: 0 });
    for await (const message of queue().batch(10).messages()) {
      if (message.data === 1) await message.nack('bad');
      if (message.data === 3) break;
    }
    expect((await queue().dlq().get()).messages).toMatchObject([{ data: 1 }]);
    expect(await left(queue)).toEqual([3]);
  });

  test('ends at its signal, with the last message completed', async () => {
    const queue = await filled(connect(), numbered(3));
    const controller = new AbortController();
    for await (const message of queue().batch(10).messages({ signal: controller.signal })) {
      expect(message.signal.aborted).toBe(false);
      controller.abort();
    }
    expect(await left(queue)).toEqual([1, 2]);
  });

  test('throws what ends its worker', async () => {
    const { queen } = tapped(() => refusal(403, 'forbidden'));
    await expect(queen.queue('q').messages().next()).rejects.toMatchObject({ status: 403 });
  });
});

describe('pop mode', () => {
  test('runs messages of one partition at once and settles each alone', async () => {
    const queue = await filled(connect(), numbered(4));
    await queue().setMode('pop', { retryLimit: 0 });
    expect(await queue().getMode()).toMatchObject({ mode: 'pop', options: { retryLimit: 0 } });
    const all = gate();
    let count = 0;
    await queue()
      .concurrency(4)
      .limit(1)
      .each()
      .consume(async ({ data }) => {
        if ((count += 1) === 4) all.resolve();
        await all.promise;
        if (data === 1) throw new Error('bad');
      });
    expect((await queue().dlq().get()).messages).toMatchObject([{ data: 1 }]);
    expect((await queue().getMode()).inFlight).toMatchObject({ leased: 0, waiting: 0 });
  });

  test.each(['the worker', 'the handler'])(
    '%s acks with the receipt of a renewal in flight',
    async (who) => {
      const timers = new ManualTimers();
      const [renewed, respond] = [gate(), gate()];
      const { queen, sent } = tapped(
        async ({ url }, forward) => {
          if (!url.pathname.endsWith('/renew')) return undefined;
          const response = await forward();
          renewed.resolve();
          await respond.promise;
          return response;
        },
        { timers },
      );
      const queue = await filled(queen, numbered(1));
      await queue().setMode('pop', { invisibleMs: 60_000 });
      let first = '';
      await queue()
        .each()
        .limit(1)
        .consume(async (message) => {
          const copy = { ...message };
          first = message.receipt!;
          timers.advance(20_000);
          await renewed.promise;
          setImmediate(respond.resolve);
          if (who === 'the handler') await queen.ack(copy);
        });
      expect(sent('/ack').map(({ body }) => body.includes(first))).toEqual([false]);
      expect((await queue().getMode()).inFlight).toMatchObject({ leased: 0, waiting: 0 });
    },
  );

  test('reports every ack that the broker rejects', async () => {
    const queen = connect();
    const queue = await filled(queen, numbered(3));
    await queue().setMode('pop');
    const failed: unknown[] = [];
    await queue()
      .limit(3)
      .consume(() => queen.admin.seekConsumerGroup('g', queue.queue, { toEnd: true }))
      .onAckError(({ data }, { code }) => failed.push([data, code]));
    expect(failed).toEqual([0, 1, 2].map((n) => [n, 'receipt_revoked']));
  });
});

describe('on the test broker', () => {
  test('a lease outlives its length while the clock advances, and ends when renewal is off', async () => {
    await using broker = await createTestFollower();
    const aborted: boolean[] = [];
    for (const isRenewed of [true, false]) {
      const queue = broker.client.queue(`q-${isRenewed}`);
      await queue.push({ data: 1 });
      const worker = queue
        .renewLease(isRenewed)
        .limit(1)
        .consume(async (_, { signal }) => {
          await broker.clock.sleep(200_000);
          aborted.push(signal.aborted);
        })
        .onAckError(() => {});
      await broker.clock.advance(200_000);
      await worker;
    }
    expect(aborted).toEqual([false, true]);
  });

  test('pop mode: at maxInvisibleMs the signal aborts, and not before', async () => {
    await using broker = await createTestFollower();
    const queue = broker.client.queue('q').group('g');
    await queue.push({ data: 1 });
    await queue.setMode('pop', { invisibleMs: 30_000, maxInvisibleMs: 100_000 });
    let signal: AbortSignal | undefined;
    const worker = queue
      .each()
      .limit(1)
      .consume((_, context) => abortOf((signal = context.signal)))
      .onAckError(() => {});
    await broker.clock.advance(99_000);
    expect(signal!.aborted).toBe(false);
    await broker.clock.advance(1000);
    expect(signal!.aborted).toBe(true);
    await worker;
  });

  test('a renewal that is capped for one message does not cost another its lease', async () => {
    await using broker = await createTestFollower();
    const [short, long] = ['short', 'long'].map((name) =>
      broker.client.queue(`jobs.${name}`).group('g'),
    );
    for (const queue of [short!, long!]) await queue.push({ data: queue.name });
    await short!.setMode('pop', { invisibleMs: 30_000, maxInvisibleMs: 45_000 });
    await long!.setMode('pop', { invisibleMs: 30_000 });
    const aborted: Record<string, boolean> = {};
    const worker = broker.client
      .queue<string>()
      .namespace('jobs')
      .group('g')
      .concurrency(2)
      .limit(1)
      .each()
      .consume(async ({ data }, { signal }) => {
        await broker.clock.sleep(100_000);
        aborted[data] = signal.aborted;
      })
      .onAckError(() => {});
    await broker.clock.advance(100_000);
    await worker;
    expect(aborted).toEqual({ 'jobs.short': true, 'jobs.long': false });
  });
});
