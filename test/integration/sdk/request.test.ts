// Request and reply, on the test broker.

import { RetryLaterError } from '@queen-ts/client';
import type { QueueBuilder } from '@queen-ts/client';
import { createTestBroker } from '@queen-ts/server/test-broker';
import { expect, test } from 'vitest';
import { startCli } from '../cli/fixture.ts';
import { COUNTED, refusal } from './fixture.ts';
import { intercepted, scene } from './on-test-broker.ts';
import type { Intercept } from './on-test-broker.ts';

async function start() {
  // One node, because a node lists only the replies that it holds.
  const parts = await scene(0, {}, createTestBroker);
  const { queen } = parts;
  const through = (intercept: Intercept) => intercepted(parts, intercept).queue('q').group('g');
  /** Resolves with the result or the error. */
  const ask = (payload: unknown, options = {}, queue: QueueBuilder = queen.queue('q')) =>
    queue.request(payload, options).catch((error) => error);
  const leftovers = async () => ({
    pending: (await queen.admin.getQueueDepth('q', 'g')).pending,
    letters: (await parts.letters()).length,
    replies: ((await queen.ephemeral.queues())['queues'] as { depth: number }[]).reduce(
      (sum, it) => sum + it.depth,
      0,
    ),
  });
  return { ...parts, through, ask, leftovers };
}

const NOTHING = { pending: 0, letters: 0, replies: 0 };

test('concurrent callers get their own results, and no poll outlasts them', async () => {
  const { clock, queue, through, ask, leftovers } = await start();
  let polls = 0;
  const caller = through(async (path, forward) => {
    polls += Number(path.includes('/ephemeral/pop'));
    return forward();
  });
  const results = [3, null, undefined, { error: 'not one' }];
  void queue()
    .concurrency(4)
    .respond(async ({ data }) => {
      await clock.sleep(40 - 10 * data);
      return results[data];
    });
  const asked = results.map((_, n) => ask(n, { partition: n }, n === 3 ? queue() : caller));
  await clock.advance(40);
  expect(await Promise.all(asked)).toEqual(results);
  await clock.advance(120_000);
  expect([polls, await leftovers()]).toEqual([3, NOTHING]);
});

test('an error reaches the caller with its name and code, and the request is not tried again', async () => {
  const { clock, queue, ask, leftovers } = await start();
  let calls = 0;
  void queue().respond(() => {
    calls += 1;
    throw Object.assign(new RangeError('out of stock'), { code: 'E_STOCK' });
  });
  expect(await ask(1)).toMatchObject({
    code: 'handler_failed',
    message: 'out of stock',
    cause: { name: 'RangeError', code: 'E_STOCK' },
  });
  await clock.advance(60_000);
  expect([calls, await leftovers()]).toEqual([1, NOTHING]);
});

test('an invalid payload and a result that is no JSON are errors for the caller', async () => {
  const { queen, ask } = await start();
  void queen
    .queue('q', { schema: COUNTED })
    .respond(({ data }) => (data.n > 0 ? data.doubled : new Set([1])));
  expect(await ask({ n: 2 })).toBe(4);
  expect(await ask('two')).toMatchObject({ cause: { code: 'invalid_payload' } });
  expect((await ask({ n: 0 })).message).toContain('cannot be sent as JSON');
});

test('a request that has timed out is skipped, whatever the wall clock of the worker says', async () => {
  const { clock, queue, ask, leftovers } = await start();
  await clock.advance(365 * 86_400_000);
  const [late, patient] = [ask(1, { timeout: '1s' }), ask(2, { timeout: '2s' })];
  await clock.advance(1500);
  expect(await late).toMatchObject({ code: 'reply_timeout', outcomeKnown: false });
  const handled: number[] = [];
  void queue().respond(({ data }) => handled.push(data));
  expect(await patient).toBe(1);
  await clock.advance();
  expect([handled, await leftovers()]).toEqual([[2], NOTHING]);
});

test('at the timeout the signal of the handler aborts, and no reply is sent', async () => {
  const { clock, queue, ask, leftovers } = await start();
  let reason;
  void queue().respond(async (_, { signal }) => {
    await clock.sleep(2000);
    reason = signal.reason;
  });
  const asked = ask(1, { timeout: 1000 });
  await clock.advance(2000);
  expect([await asked, reason]).toMatchObject([
    { code: 'reply_timeout' },
    { code: 'reply_timeout' },
  ]);
  expect(await leftovers()).toEqual(NOTHING);
});

test('the reply to a caller that has gone expires', async () => {
  const { broker, clock, queue, ask, leftovers } = await start();
  const [caller, abort] = [broker.connect(), new AbortController()];
  const asked = [ask(1, {}, caller.queue('q')), ask(2, { signal: abort.signal })];
  await clock.advance();
  await caller.close();
  abort.abort();
  expect(await Promise.all(asked)).toMatchObject([{ code: 'closed' }, { code: 'aborted' }]);
  void queue().respond(() => 'unheard');
  await clock.advance(1000);
  expect(await leftovers()).toEqual({ ...NOTHING, replies: 2 });
  await clock.advance(60_000);
  expect(await leftovers()).toEqual(NOTHING);
});

test('a full reply queue drops only replies that have waited for some seconds', async () => {
  const env = { QUEEN_EPHEMERAL_QUEUE_MAX_LENGTH: 2 };
  const parts = await scene(0, {}, () => createTestBroker({ env }));
  const { clock, queue } = parts;
  const busy = intercepted(parts, async (path, forward) => {
    if (path.includes('/ephemeral/pop')) await clock.sleep(1000);
    return forward();
  }).queue('q');
  const ask = (n) => busy.request(n, { partition: n }).catch(({ code }) => code);
  const gone = new AbortController();
  const abandoned = [0, 1].map((n) => queue().request(n, { partition: n, signal: gone.signal }));
  await clock.advance(1);
  gone.abort();
  await Promise.allSettled(abandoned);
  void queue()
    .concurrency(8)
    .respond(({ data }) => data);
  await clock.advance(1);
  const asked = [2, 3, 4, 5, 6].map((n) => ask(n));
  await clock.advance(30_000);
  expect(await Promise.all(asked)).toEqual([2, 3, 4, 5, 6]);
});

test('the caller waits through a crashed worker, a handler timeout and a RetryLaterError', async () => {
  const { clock, queue, ask, leftovers } = await start();
  const asked = ask(1);
  await queue().leaseSeconds(1).pop();
  const attempts = [
    () => clock.sleep(600),
    () => Promise.reject(new RetryLaterError('1s')),
    () => 'third',
  ];
  void queue()
    .timeout(500)
    .respond(() => attempts.shift()!());
  await clock.advance(5000);
  expect([await asked, await leftovers()]).toEqual(['third', NOTHING]);
});

test('lost responses and an outage on both sides cost time, and the handler runs once', async () => {
  const { clock, through, ask, leftovers } = await start();
  const flaky =
    (...faults: string[]): Intercept =>
    async (path, forward) => {
      if (!path.includes(faults[0] ?? '\0')) return forward();
      const count = faults.length;
      faults.shift();
      if (count % 2 === 0) return refusal(503, 'no_leader');
      await forward();
      throw new TypeError('fetch failed');
    };
  let calls = 0;
  void through(flaky('configure', ...Array(5).fill('ephemeral/push'))).respond(() => (calls += 1));
  const asked = ask(1, {}, through(flaky(...Array(5).fill('ephemeral/pop'))));
  await clock.advance(90_000);
  expect([await asked, calls, await leftovers()]).toEqual([1, 1, NOTHING]);
});

test('a push that fails is repeated until the timeout, and no longer', async () => {
  const { clock, queen, queue, through, ask } = await start();
  let [isDown, pushes] = [true, 0];
  const caller = through((path, forward) => {
    pushes += Number(path.endsWith('/push'));
    return isDown ? refusal(503, 'no_leader') : forward();
  });
  void queue().respond(({ data }) => data);
  const asked = [ask(1, { timeout: '5s' }, caller), ask(2, { timeout: '60s' }, caller)];
  await clock.advance(40_000);
  isDown = false;
  await clock.advance(15_000);
  expect(await Promise.all(asked)).toMatchObject([{ code: 'reply_timeout' }, 2]);
  const before = pushes;
  await clock.advance(60_000);
  expect([pushes, (await queen.find.newest('q')).map(({ data }) => data)]).toEqual([before, [2]]);
});

test('a reply that the broker refuses becomes an error for the caller', async () => {
  const { through, ask, errors } = await start();
  let isFirst = true;
  void through(async (path, forward) => {
    if (!path.includes('ephemeral/push') || !isFirst) return forward();
    isFirst = false;
    return refusal(413, 'body_too_large');
  }).respond(() => 'large');
  expect(await ask(1)).toMatchObject({ cause: { code: 'reply_failed' } });
  expect(errors).toHaveLength(1);
});

test('a message that is no request fails as in any worker', async () => {
  const { clock, queue, letters } = await start();
  await queue()
    .config({ retryLimit: 3, backoffMs: [0] })
    .create();
  await queue().send(1);
  void queue().respond(() => Promise.reject(new Error('bad')));
  await clock.advance(1000);
  expect(await letters()).toMatchObject([{ errorMessage: 'bad' }]);
});

test.each([
  [{ timeout: 0 }, 'at least 1'],
  [{ timeout: '2d' }, '24 hours'],
  [{ delay: '1s' }, 'no option "delay"'],
  [{ headers: { 'reply-to': 'x' } }, 'itself'],
])('%j is refused, and nothing is sent', async (options, cause) => {
  const { ask, leftovers } = await start();
  expect((await ask(1, options)).message).toContain(cause);
  expect(await leftovers()).toEqual(NOTHING);
});

test('the command prints the result, or the error of the handler', async () => {
  const { queen, run } = await startCli();
  await queen.queue('q').create();
  void queen
    .queue<number>('q')
    .respond(({ data, headers }) => ({ n: data.toFixed(1), h: headers!['h'] }));
  expect(await run('request q 2 -H h=v')).toEqual({
    code: 0,
    out: '{"n":"2.0","h":"v"}\n',
    error: '',
  });
  expect(await run('request q "x"')).toMatchObject({
    code: 1,
    error: expect.stringContaining('the handler failed'),
  });
});
