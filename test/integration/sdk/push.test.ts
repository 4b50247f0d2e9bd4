// Pushes against a real broker: batching, isolation of bad items, retries, failover and buffers.

import { reservePort } from '@queen-ts/base/testing';
import { Queen, QueenError } from '@queen-ts/client';
import type { PushedItem, StandardSchema } from '@queen-ts/client';
import { describe, expect, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { COUNTED, ManualTimers, numbered, refusal, useSdk } from './fixture.ts';
import type { Intercept } from './fixture.ts';

const { broker, connect, tapped, queueName } = useSdk();

async function stored(queue: string, partition = 'p'): Promise<unknown[]> {
  const fetched = await connect().queue(queue).fetch(partition);
  return fetched.get(partition)!.records.map(({ payload }) => payload);
}

/** Lets the broker apply a request, and then loses the response. */
const loseResponse = async (forward: () => Promise<Response>): Promise<never> => {
  await (await forward()).text();
  throw new Error('connection reset');
};

function losingFirst(path: string): Intercept {
  let count = 0;
  return ({ url }, forward) =>
    url.pathname.endsWith(path) && (count += 1) === 1 ? loseResponse(forward) : undefined;
}

describe('batching', () => {
  test('needs no timer, and calls made during a request share the next one', async () => {
    const respond = Promise.withResolvers<undefined>();
    const { queen, sent } = tapped(() => respond.promise, { timers: new ManualTimers() });
    const queue = queen.queue(queueName());
    const [first, ...rest] = numbered(50);
    const pushes = [queue.push(first!)];
    await eventually('the first is sent', () => sent('/push').length === 1);
    for (const item of rest) {
      pushes.push(queue.push(item));
      await new Promise((resolve) => setImmediate(resolve));
    }
    respond.resolve(undefined);
    expect(await Promise.all(pushes)).toMatchObject(
      pushes.map((_, offset) => [{ index: 0, offset }]),
    );
    expect(sent('/push').map(({ headers }) => headers['queen-strict'])).toEqual(['true', 'true']);
  });

  test('acks share a request too, and a bad one fails alone', async () => {
    const { queen, sent } = tapped();
    const queue = queen.queue(queueName());
    await queue.push(numbered(3, String));
    const [a, b, c] = await queue.partitions(3).pop();
    const results = await Promise.all(
      [a!, { ...b!, partitionId: '999999' }, c!].map((it) => queen.ack(it)),
    );
    expect(results.map(({ success }) => success)).toEqual([true, false, true]);
    expect(sent('/ack')).toHaveLength(1);
  });

  test('a bad item fails only its caller, also when the broker refuses the whole request', async () => {
    const queue = connect().queue(queueName()).partition('p');
    const bad = [
      { data: 'x', partition: 'x'.repeat(500) },
      { data: new Set([1]) },
      { data: undefined },
    ];
    const items = [{ data: 0 }, bad[0]!, { data: 1 }, bad[1]!, bad[2]!, { data: 2 }];
    const results = await Promise.allSettled(items.map((item) => queue.push(item)));
    expect(results.map((it) => (it.status === 'rejected' ? it.reason.code : 'ok'))).toEqual([
      'ok',
      'name_too_long',
      'ok',
      'invalid_payload',
      'invalid_payload',
      'ok',
    ]);
    expect(await stored(queue.name!)).toEqual([0, 1, 2]);
  });

  test('refuses pushes beyond its memory budget until earlier ones are confirmed', async () => {
    const queue = connect({ maxPendingBytes: 1000 }).queue(queueName());
    const item = { data: 'x'.repeat(600) };
    const first = queue.push(item);
    await expect(queue.push(item)).rejects.toMatchObject({ code: 'backpressure', retryable: true });
    await first;
    expect(await queue.push(item)).toMatchObject([{ offset: 1 }]);
  });

  test('close() waits for pushes that nobody awaited, and refuses later ones', async () => {
    const queen = connect();
    const queue = queen.queue(queueName());
    for (const item of numbered(3)) void queue.push(item);
    await queen.close();
    expect(await stored(queue.name!)).toEqual([0, 1, 2]);
    await expect(queue.buffer().push({ data: 3 })).rejects.toMatchObject({ code: 'closed' });
  });
});

describe('items', () => {
  test('are read as envelopes or bare payloads, and serialized during the call', async () => {
    const queue = connect().queue(queueName()).partition('p');
    const bare = { partition: 'ignored', transactionId: 7 };
    const push = queue.push([{ data: null }, { payload: 'a' }, bare]);
    bare.partition = 'changed';
    expect((await push)[2]).toMatchObject({ transaction_id: '7' });
    expect(await stored(queue.name!)).toEqual([
      null,
      'a',
      { partition: 'ignored', transactionId: 7 },
    ]);
    expect(() => queue.push(5 as never)).toThrow(QueenError);
    expect(() => queue.push({ data: 1, headers: { A: 'b' } })).toThrow(/headers/);
  });

  test('reach the callbacks by their result', async () => {
    const queue = connect().queue(queueName());
    await queue.push({ data: 1, transactionId: 'a' });
    const calls: unknown[] = [];
    const record = (kind: string) => (items: PushedItem[]) =>
      calls.push([kind, ...items.map((it) => it.payload)]);
    await queue
      .push([{ data: 2, transactionId: 'a' }, { data: 3 }])
      .onSuccess(record('success'))
      .onDuplicate(record('duplicate'));
    expect(await queue.push({ data: Infinity }).onError(record('error'))).toBeNull();
    expect(calls).toEqual([
      ['duplicate', 2],
      ['success', 3],
      ['error', Infinity],
    ]);
  });

  test('are validated before they are sent, and a slow validator keeps their order', async () => {
    const slow = Promise.withResolvers<void>();
    const { validate } = COUNTED['~standard'];
    const schema: StandardSchema<{ n: unknown }> = {
      '~standard': {
        version: 1,
        vendor: 'test',
        validate: (it) =>
          (it as { n: unknown }).n === 1 ? slow.promise.then(() => validate(it)) : validate(it),
      },
    };
    const queue = connect().queue(queueName(), { schema }).partition('p');
    const pushes = [queue.push({ n: 1 }), queue.push({ n: 2 })];
    await expect(queue.push({ n: 'x' })).rejects.toMatchObject({ code: 'invalid_payload' });
    slow.resolve();
    await Promise.all(pushes);
    expect(await stored(queue.name!)).toEqual([{ n: 1 }, { n: 2 }]);
  });
});

describe('retries', () => {
  test.each([3600, 0])(
    'store once and in order (dedup window: %i s)',
    async (dedupWindowSeconds) => {
      const { queen, sent } = tapped(losingFirst('/push'));
      const queue = queen.queue(queueName()).partition('p');
      await queue.config({ dedupWindowSeconds }).create();
      const first = queue.push({ data: 0 });
      await eventually('the first is sent', () => sent('/push').length > 0);
      await queue.push({ data: 1 });
      expect(await first).toMatchObject([{ status: 'queued', offset: 0 }]);
      expect(await stored(queue.name!)).toEqual([0, 1]);
    },
  );

  test('to a busy queue rely on ids alone, unless the queue does not deduplicate', async () => {
    let lose: Intercept | undefined;
    const { queen, sent } = tapped((...args) => lose?.(...args));
    const [busy, plain] = [queen.queue(queueName()), queen.queue(queueName())];
    await plain.config({ dedupWindowSeconds: 0 }).create();
    const hasKey = () => 'idempotency-key' in sent('/push').at(-1)!.headers;
    for (const queue of [plain, busy])
      await queue.push([{ data: 0 }]).then(() => queue.push(numbered(2001, () => 'q')));
    await eventually('keys stop', () => busy.push({ data: 0 }).then(() => !hasKey()));
    lose = losingFirst('/push');
    expect(await busy.partition('p').push({ data: 1 })).toMatchObject([{ status: 'queued' }]);
    expect(await stored(busy.name!)).toEqual([1]);
    await plain.push({ data: 0 });
    expect(hasKey()).toBe(true);
  });

  test('commit a transaction once, and fail a message once', async () => {
    const [commit, ack] = [losingFirst('/transaction'), losingFirst('/ack/batch')];
    const { queen } = tapped((...args) => commit(...args) ?? ack(...args));
    const name = queueName();
    await queen.transaction().queue(name).push(numbered(1)).commit();
    expect(await stored(name)).toEqual([0]);
    expect(await queen.ack(await queen.queue(name).pop(), false)).toMatchObject({ success: true });
  });

  test('do not repeat an ephemeral push that may have been stored', async () => {
    const { queen, sent } = tapped(losingFirst('/push'));
    await expect(queen.ephemeral.push(queueName(), 1)).rejects.toMatchObject({
      code: 'network',
      outcomeKnown: false,
    });
    expect(sent('/push')).toHaveLength(1);
  });

  test('try every node at once, then back off exponentially or as the broker asks', async () => {
    const timers = new ManualTimers();
    const responses = [
      ...Array.from({ length: 4 }, () => refusal(503, 'no_leader')),
      refusal(429, 'overloaded', { 'retry-after': '7' }),
    ];
    const urls = ['http://127.0.0.1/a', 'http://127.0.0.1/b'];
    const { queen, sent } = tapped(() => responses.shift() ?? Response.json({ ok: 1 }), {
      urls,
      timers,
      retryDelayMillis: 1000,
    });
    const health = queen.admin.health();
    for (const [min, max] of [
      [800, 1200],
      [1600, 2400],
      [7000, 8400],
    ] as const) {
      const pauseMs = await eventually('it pauses', () => timers.pending[0]);
      expect(pauseMs).toBeGreaterThanOrEqual(min);
      expect(pauseMs).toBeLessThanOrEqual(max);
      timers.advance(max);
    }
    expect(await health).toEqual({ ok: 1 });
    expect(
      sent('/')
        .map(({ url }) => url.pathname[1])
        .join(''),
    ).toBe('ababaa');
  });

  test('say whether the outcome is known, over all attempts', async () => {
    const outcome = (codes: string[]) =>
      tapped(() => refusal(503, codes.shift()!), { retryAttempts: 2 })
        .queen.queue('q')
        .push({ data: 1 });
    const error = { name: 'QueenError', code: 'no_leader', status: 503, retryable: true };
    await expect(outcome(['no_leader', 'no_leader'])).rejects.toMatchObject({
      ...error,
      outcomeKnown: true,
    });
    await expect(outcome(['timeout', 'no_leader'])).rejects.toMatchObject({
      ...error,
      outcomeKnown: false,
    });
  });

  test('end an attempt that gets no response', async () => {
    const { queen } = tapped(() => new Promise(() => {}), { timeoutMillis: 1, retryAttempts: 1 });
    await expect(queen.admin.health()).rejects.toMatchObject({
      code: 'timeout',
      outcomeKnown: false,
    });
  });

  test('move past a node that refuses connections', async () => {
    const dead = `http://127.0.0.1:${await reservePort()}`;
    const queue = connect({ urls: [dead, broker.process.url] }).queue(queueName());
    expect(await queue.push({ data: 1 })).toMatchObject([{ status: 'queued' }]);
    await using alone = new Queen({ url: dead, retryAttempts: 1, handleSignals: false });
    await expect(alone.queue('q').pop()).rejects.toMatchObject({
      code: 'network',
      outcomeKnown: true,
    });
  });

  test('ask for the token before each attempt', async () => {
    const [tokens, responses] = [['a', 'b'], [refusal(503, 'no_leader')]];
    const { queen, sent } = tapped(() => responses.shift(), {
      bearerToken: async () => tokens.shift()!,
    });
    await queen.admin.health();
    expect(sent('/').map(({ headers }) => headers['authorization'])).toEqual([
      'Bearer a',
      'Bearer b',
    ]);
  });
});

describe('a buffer', () => {
  test('is sent when it is full or old enough', async () => {
    const timers = new ManualTimers();
    const queen = connect({ timers });
    const queue = queen.queue(queueName()).buffer({ messageCount: 3, timeMillis: 500 });
    expect(await queue.push(numbered(2))).toEqual({ buffered: true, count: 2 });
    timers.advance(499);
    expect(queen.getBufferStats()).toMatchObject({
      totalBufferedMessages: 2,
      oldestBufferAge: 499,
    });
    timers.advance(1);
    await eventually('it is empty', () => queen.getBufferStats().activeBuffers === 0);
    await queue.push(numbered(3));
    await eventually('it is sent again', () => queen.getBufferStats().flushesPerformed === 2);
    expect(await stored(queue.name!)).toEqual([0, 1, 0, 1, 2]);
  });

  test('makes pushes wait during an outage, and keeps their order', async () => {
    let isDown = true;
    const { queen, sent } = tapped(() => (isDown ? refusal(503, 'no_leader') : undefined));
    const queue = queen
      .queue(queueName())
      .buffer({ messageCount: 2, maxSize: 4, retryDelayMillis: 1 });
    let accepted = 0;
    for (const item of numbered(9)) void queue.push(item).then(() => (accepted += 1));
    await eventually('it has retried', () => sent('/push').length > 6);
    expect(accepted).toBe(4);
    isDown = false;
    await queue.flushBuffer();
    expect(await stored(queue.name!)).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8]);
  });

  test('is sent when another needs the space', async () => {
    const queen = connect({ timers: new ManualTimers(), bufferMaxMessages: 2 });
    const [a, b] = [queueName(), queueName()];
    await queen.queue(a).buffer().push(numbered(2));
    await queen.queue(b).buffer().push(numbered(1));
    expect(await stored(a)).toEqual([0, 1]);
  });

  test('reports what the broker refuses and goes on', async () => {
    const dropped: unknown[] = [];
    const queen = connect({
      onBufferError: ([item], { code }) => dropped.push(item!.payload, code),
    });
    const queue = queen.queue(queueName()).buffer({ timeMillis: 600_000 });
    for (const item of numbered(3, (n) => (n === 1 ? 'x'.repeat(500) : 'p')))
      await queue.push(item);
    await expect(queen.flushAllBuffers()).rejects.toMatchObject({ code: 'name_too_long' });
    expect([dropped, await stored(queue.name!)]).toEqual([
      [1, 'name_too_long'],
      [0, 2],
    ]);
  });

  test('reports what close() could not send', async () => {
    const dropped: unknown[] = [];
    const onBufferError = (items: PushedItem[]) => dropped.push(...items.map((it) => it.payload));
    const { queen } = tapped(() => refusal(503, 'no_leader'), { onBufferError });
    await queen.queue('q').buffer().push(numbered(2));
    await expect(queen.close({ timeoutMillis: 5 })).rejects.toMatchObject({
      code: 'close_timeout',
    });
    expect(dropped).toEqual([0, 1]);
  });
});
