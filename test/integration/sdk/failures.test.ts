// How a worker ends a message that fails: timeouts, the error classes, batches, what is kept, and its events.

import { NonRetryableError, RetryLaterError } from '@queen-ts/client';
import { once } from 'node:events';
import { describe, expect, test } from 'vitest';
import { scene } from './on-test-broker.ts';

const HOUR_MS = 3_600_000;
const FOUR_TRIES = { retryLimit: 3 };
const upTo = (count) => [...Array(count).keys()];

/** Runs a batch handler that throws `errorFor(n)`, until nothing is pending. Returns its calls. */
async function runBatches({ queue, clock, explain }, errorFor, builder = queue()) {
  const calls: number[][] = [];
  const worker = builder.consume((messages) => {
    calls.push(messages.map(({ data }) => data));
    const error = messages.map(({ data }) => errorFor(data)).find(Boolean);
    if (error) throw error;
  });
  await clock.advance(HOUR_MS);
  await worker.close();
  expect(await explain()).toMatchObject({ pending: 0 });
  return calls;
}

test('an error shows with its causes and stack in the log, in explain and in its dead letter', async () => {
  const { queue, clock, errors, explain, letters } = await scene(1, {
    retryLimit: 1,
    backoffMs: [HOUR_MS],
  });
  const refused = new AggregateError([
    new Error('ECONNREFUSED ::1'),
    new Error('ECONNREFUSED 127.0.0.1'),
  ]);
  refused.cause = refused;
  const worker = queue()
    .each()
    .consume(function charge() {
      throw new TypeError('fetch failed', { cause: refused });
    });
  await clock.advance(1000);
  const text = 'fetch failed: AggregateError: ECONNREFUSED ::1: ECONNREFUSED 127.0.0.1';
  const stack = expect.stringMatching(/at .*charge[^]*Caused by: /);
  expect(errors).toEqual([expect.stringContaining(text)]);
  expect((await explain()).failures).toMatchObject({ lastError: text, lastErrorStack: stack });
  await clock.advance(HOUR_MS);
  expect(await letters()).toMatchObject([{ errorMessage: text, errorStack: stack }]);
  await worker.close();
});

test('timeout() aborts a handler that waits for its signal; until then explain shows who has had it for how long', async () => {
  const { queue, clock, explain, letters } = await scene(2, { retryLimit: 0, leaseTime: 10 });
  const signals: AbortSignal[] = [];
  const worker = queue()
    .each()
    .timeout('5m')
    .consume(({ data }, { signal }) => signals.push(signal) && data === 0 && once(signal, 'abort'));
  await clock.advance(299_000);
  const worked = { worker: expect.stringContaining(`:${process.pid}:`), ageSeconds: 299 };
  expect(await explain()).toMatchObject({ holder: worked });
  expect(signals[0].aborted).toBe(false);
  await clock.advance(HOUR_MS);
  expect(signals.map(({ reason }) => reason?.code)).toEqual(['handler_timeout', undefined]);
  expect(await letters()).toMatchObject([{ errorMessage: expect.stringContaining('300000 ms') }]);
  await worker.close();
  expect(() => queue().timeout(5).messages()).toThrow('use consume()');
});

describe.each(['ordered', 'pop'] as const)('in %s mode', (mode) => {
  const inMode = async (count, config = {}) => {
    const it = await scene(count, { ...FOUR_TRIES, ...config });
    await it.queue().setMode(mode, mode === 'pop' ? { retryLimit: 3, backoffMs: [0] } : {});
    return it;
  };

  test('NonRetryableError makes a dead letter at once, also of one message in a batch', async () => {
    const it = await inMode(5);
    const calls = await runBatches(it, (n) => n === 2 && new NonRetryableError('no such product'));
    expect(await it.letters()).toMatchObject([{ data: 2, errorMessage: 'no such product' }]);
    expect(calls.filter((call) => call.includes(2))).toEqual([upTo(5), [2]]);
  });

  test('RetryLaterError waits, and never uses up the retries', async () => {
    const { queue, clock, explain, letters, errors } = await inMode(1);
    const times: number[] = [];
    const worker = queue().consume(() => {
      if (times.push(clock.now()) < 7) throw new RetryLaterError('1m', 'rate limited');
    });
    await clock.advance(59_000);
    expect(await explain()).toMatchObject({ failures: { failed: 0, lastError: 'rate limited' } });
    await clock.advance(HOUR_MS);
    expect(times.map((time) => Math.floor((time - times[0]) / 60_000))).toEqual(upTo(7));
    expect([await letters(), errors]).toEqual([[], []]);
    await worker.close();
  });

  test.each([[[0]], [[7]], [[3, 4, 19]], [upTo(20)]])(
    'of a batch that has used up its retries, only %j become dead letters @slow',
    async (bad) => {
      const it = await inMode(20);
      const calls = await runBatches(it, (n) => bad.includes(n) && new Error(`bad ${n}`));
      expect(await it.letters()).toMatchObject(
        bad.map((data) => ({ data, errorMessage: `bad ${data}` })),
      );
      expect(calls).toEqual([...Array(4).fill(upTo(20)), ...upTo(20).map((n) => [n])]);
    },
  );
});

describe('the last try of a batch', () => {
  const failsAtSeven = (n) => n === 7 && new Error('bad');

  test('leaves messages that joined it later their own retries', async () => {
    const { queue, clock, letters } = await scene(2, { retryLimit: 1, backoffMs: [60_000] });
    const worker = queue().consume(() => Promise.reject(new Error('the database is down')));
    await clock.advance(1000);
    await queue().push(upTo(10).map((n) => ({ data: 2 + n })));
    await clock.advance(60_000);
    expect(await letters()).toMatchObject([{ data: 0 }, { data: 1 }]);
    await worker.close();
  });

  test('does not come early after deliveries that were no failures', async () => {
    const it = await scene(20, FOUR_TRIES);
    for (let i = 0; i < 5; i += 1) await it.queen.ack(await it.queue().pop(), 'retry');
    const calls = await runBatches(it, failsAtSeven);
    expect(calls.findIndex((call) => call.length === 1)).toBe(4);
  });

  test('finds the message also for a pop by label, and drops it where dead letters are off @slow', async () => {
    const labelled = await scene(20, { ...FOUR_TRIES, namespace: 'n' });
    await runBatches(labelled, failsAtSeven, labelled.queen.queue().namespace('n').group('g'));
    expect(await labelled.letters()).toMatchObject([{ data: 7 }]);
    const dropping = await scene(20, {
      ...FOUR_TRIES,
      deadLetterQueue: false,
      dlqAfterMaxRetries: false,
    });
    const calls = await runBatches(dropping, failsAtSeven);
    expect(calls.filter((call) => !call.includes(7)).flat()).toEqual(
      upTo(20).filter((n) => n !== 7),
    );
    expect(await dropping.letters()).toEqual([]);
  });

  test('keeps the dead letter when the handler acks in a transaction', async () => {
    const { queen, queue, clock, letters } = await scene(5, FOUR_TRIES);
    const worker = queue().consume((messages) => {
      if (messages.some(({ data }) => data === 1)) throw new Error('bad');
      return queen.transaction().ack(messages).commit();
    });
    await clock.advance(HOUR_MS);
    expect(await letters()).toMatchObject([{ data: 1 }]);
    await worker.close();
  });
});

describe('events', () => {
  test('tell what happened and change nothing, even when a listener throws', async () => {
    const { queen, queue, clock, explain, errors } = await scene(3, {
      retryLimit: 0,
      leaseTime: 30,
    });
    const seen: string[] = [];
    const worker = queue()
      .each()
      .consume(async ({ data }) => {
        if (data === 1) throw new Error('bad');
        if (data === 0) return;
        await queen.admin.seekConsumerGroup('g', 'q', { toEnd: true });
        await clock.sleep(20_000);
      })
      .onAckError(() => {})
      .on('failed', () => Promise.reject(new Error('a broken listener')));
    for (const event of ['completed', 'failed', 'leaseLost'] as const) {
      void worker.on(event, ({ data }, error?) =>
        seen.push(`${event} ${data} ${error?.name ?? ''}`),
      );
    }
    void worker.on('stopped', (error) => seen.push(`stopped ${error}`));
    await clock.advance(60_000);
    await worker.close();
    await worker;
    expect(seen.sort()).toEqual([
      'completed 0 ',
      'failed 1 Error',
      'leaseLost 2 QueenError',
      'stopped undefined',
    ]);
    expect(errors).toEqual([expect.stringContaining('a broken listener')]);
    expect(await explain()).toMatchObject({ pending: 0, failures: { deadLetters: 1 } });
    expect(() => worker.on('error', () => {})).toThrow('it has completed, failed');
  });

  test.each(['onSuccess', 'onError'])(
    '%s that leaves messages without an ack is reported once',
    async (name) => {
      const { queue, errors } = await scene(3);
      await queue()
        .batch(3)
        .each()
        .limit(3)
        .consume(() => {})
        [name](() => {});
      expect(errors).toEqual([expect.stringContaining('turn automatic acks off')]);
    },
  );

  test('callbacks that ack are not reported', async () => {
    const { queen, queue, errors } = await scene(3);
    await queue()
      .batch(3)
      .each()
      .limit(3)
      .consume(() => {})
      .onSuccess((message) => void queen.ack(message));
    expect(errors).toEqual([]);
  });
});
