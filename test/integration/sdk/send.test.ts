// `send()`, and the refusal of input that a call would ignore.

import { Queen } from '@queen-ts/client';
import { describe, expect, test } from 'vitest';
import { COUNTED } from './fixture.ts';
import { scene } from './on-test-broker.ts';

const EVENT = { id: 'e1', type: 'invoice.paid', data: { n: 1 }, transactionId: 'not an option' };
const PAYLOADS = [EVENT, { payload: 1 }, [1, 2], [], 'text', 0, null, false];

const all = (queen, name = 'q') => queen.queue(name).partitions(9).wait(false).pop();

describe('send()', () => {
  test('stores any value as it is: alone, in a transaction, delayed and in an ephemeral queue', async () => {
    const { queen, clock, errors } = await scene();
    const transaction = queen.transaction();
    for (const payload of PAYLOADS) {
      await queen.queue('q').send(payload);
      transaction.queue('t').send(payload);
      await queen.queue('d').send(payload, { delayMs: 1 });
      await clock.advance(1);
      await queen.ephemeral.send('e', payload);
    }
    await transaction.commit();
    for (const name of ['q', 't', 'd']) {
      expect((await all(queen, name)).map(({ data }) => data)).toEqual(PAYLOADS);
    }
    const { messages } = await queen.ephemeral.pop('e', { batch: 20 });
    expect(messages.map(({ payload }) => payload)).toEqual(PAYLOADS);
    expect(errors).toEqual([]);
  });

  test('takes its options, and says what became of the message', async () => {
    const { queen } = await scene();
    const options = { partition: 7, transactionId: 'o-1', headers: { schema: 'v2' } };
    const first = await queen.queue('q').partition('other').send(1, options);
    expect(first).toMatchObject({ status: 'queued', transactionId: 'o-1', offset: 0 });
    expect(await queen.queue('q').send(2, options)).toEqual({ ...first, status: 'duplicate' });
    expect(await all(queen)).toMatchObject([{ ...options, partition: '7', data: 1 }]);
    expect(await queen.queue('q').buffer().send(3)).toMatchObject({ status: 'buffered' });
  });

  test('a delayed message keeps its options, waits, and can be cancelled', async () => {
    const { queen, clock } = await scene();
    const options = { partition: 'p', headers: { schema: 'v2' }, delay: '15m' };
    await queen.queue('q').send(1, { ...options, transactionId: 'a' });
    await queen
      .transaction()
      .queue('q')
      .send(2, { ...options, delay: '16m' })
      .commit();
    const { status, timerKey } = await queen.queue('q').send(3, options);
    expect(status).toBe('scheduled');
    await queen.timer('q').key(timerKey).cancel();
    await clock.advance(899_000);
    expect(await all(queen)).toEqual([]);
    await clock.advance(61_000);
    expect(await all(queen)).toMatchObject([
      { data: 1, partition: 'p', transactionId: 'a', headers: options.headers },
      { data: 2, partition: 'p', headers: options.headers },
    ]);
  });

  test('a delayed message is deduplicated from the send on, also as an item of push()', async () => {
    const { queen, clock } = await scene();
    const deliverAt = new Date(clock.now() + 60_000);
    const first = await queen.queue('q').buffer().send(1, { transactionId: 'a', deliverAt });
    expect(first).toMatchObject({ status: 'scheduled', deliverAt: deliverAt.toJSON() });
    const repeat = await queen.queue('q').send(2, { transactionId: 'a' });
    expect(repeat).toEqual({ ...first, status: 'duplicate' });
    const items = [
      { data: 3, transactionId: 'a', delayMs: 1 },
      { data: 4, delayMs: 1000 },
      { data: 5 },
    ];
    const results = await queen.queue('q').push(items);
    expect(results.map(({ status }) => status)).toEqual(['duplicate', 'scheduled', 'queued']);
    await clock.advance(60_000);
    expect((await all(queen)).map(({ data }) => data)).toEqual([5, 4, 1]);
  });

  test('push() in a transaction delays an item as send() does', async () => {
    const { queen, clock, errors } = await scene();
    const inTransaction = (items) => queen.transaction().queue('q').push(items);
    await inTransaction([{ data: 1 }, { data: 2, delayMs: 1000 }, { data: 3 }]).commit();
    expect((await queen.queue('q').group('early').batch(9).pop()).length).toBe(2);
    await clock.advance(1000);
    expect((await all(queen)).map(({ data }) => data)).toEqual([1, 3, 2]);
    expect(() => inTransaction({ data: 4, deliverAt: new Date() })).toThrow('not deliverAt');
    expect(errors).toEqual([]);
  });

  test('a call that the broker has no route for says that the broker may be too old', async () => {
    const { broker } = await scene();
    // For the released brokers, `/timers/fire` is the listing of a queue named "fire".
    const old = (url) => url.replace('/schedules', '/unknown').replace('/fire', '/other');
    const fetch = (url, init) => broker.fetch(old(url), init);
    await using queen = new Queen({ url: 'http://old.invalid', fetch, handleSignals: false });
    const message = expect.stringContaining('upgrade the broker');
    await expect(queen.schedules.list()).rejects.toMatchObject({ code: 'no_such_route', message });
    const fired = queen.timer('q').key('k').fire();
    await expect(fired).rejects.toMatchObject({ code: 'method_not_allowed', message });
  });

  test('so does a call with a field that the broker does not know', async () => {
    const { broker } = await scene();
    // Release 0.6.0 has the route of a wait for a result, but no subscriptions.
    const fetch = (url, init) =>
      broker.fetch(url, { ...init, body: init.body.replace('"subscription"', '"newer"') });
    await using queen = new Queen({ url: 'http://old.invalid', fetch, handleSignals: false });
    const job = await queen.queue('q').submit(1);
    await expect(job.result()).rejects.toThrow(/unknown field "newer".*upgrade the broker/);
  });

  test('refuses what it cannot honour, and stores nothing', async () => {
    const { queen } = await scene();
    const counted = () => queen.queue('q', { schema: COUNTED });
    for (const [call, text] of [
      [() => queen.queue('q').send(1, { partitionKey: 'p' }), 'no option "partitionKey"'],
      [() => queen.queue('q').send(1, 'p'), 'must be an object'],
      [() => queen.queue('q').send(1, { delay: 5 }), 'a duration with a unit'],
      [() => queen.queue('q').send(1, { delay: '1s', delayMs: 1 }), 'not both'],
      [() => queen.queue('q').send(1, { delayMs: NaN }), 'must be a number'],
      [() => queen.queue('q').send(1, { deliverAt: new Date(NaN) }), 'a valid Date'],
      [() => queen.queue('q').send(1, { delay: '1s', deliverAt: new Date() }), 'not both'],
      [
        async () => queen.transaction().queue('q').send(1, { deliverAt: new Date() }),
        'not deliverAt',
      ],
      [() => queen.queue('q').send(undefined), 'cannot be sent as JSON'],
      [() => counted().send({ n: 'x' }), 'expected a number'],
      [() => counted().send({ n: 'x' }, { delay: '1s' }), 'expected a number'],
      [() => queen.ephemeral.send('q', 1, { delay: '1s' }), 'no option "delay"'],
    ]) {
      await expect(call()).rejects.toThrow(text);
    }
    expect([await all(queen), await queen.timer('q').count()]).toEqual([[], 0]);
  });
});

describe('values that JSON.parse and JSON.stringify would change', () => {
  const id = 9007199254740993n;

  test.each([false, true])('a large integer is a bigint, with framedPop %s', async (framedPop) => {
    const { broker } = await scene();
    const body = `{"items":[{"queue":"q","payload":{"id":${id}}}]}`;
    await broker.fetch('/api/v1/push', { method: 'POST', body });
    const queen = broker.connect({ framedPop });
    await queen
      .queue('q')
      .limit(1)
      .each()
      .consume(({ data }) => queen.queue('copy').send(data));
    expect(await all(queen, 'copy')).toMatchObject([{ data: { id } }]);
    const rounding = broker.connect({ framedPop, parseJson: JSON.parse });
    expect(await rounding.queue('q').group('g').pop()).toMatchObject([{ data: { id: 2 ** 53 } }]);
  });

  test('so it is in KV, in a timer and for a schema', async () => {
    const { queen } = await scene();
    await queen.kv.put('n', 'k', { id }, { forever: true });
    expect((await queen.kv.get('n', 'k')).value).toEqual({ id });
    const validate = (value) => (value === id ? { value } : { issues: [{ message: 'changed' }] });
    const schema = { '~standard': { version: 1, vendor: 'test', validate } };
    const { timerKey } = await queen.queue('q', { schema }).send(id, { delay: '1h' });
    expect((await queen.timer('q').key(timerKey).peek()).data).toBe(id);
  });

  test.each([new Set([1]), new Map([[1, 2]]), Number.NaN])('%o is refused', async (value) => {
    const { queen } = await scene();
    for (const call of [
      () => queen.queue('q').send({ value }),
      () => queen.queue('q').submit({ value }),
      () => queen.transaction().queue('q').send({ value }).commit(),
      () => queen.ephemeral.send('q', { value }),
    ]) {
      await expect(async () => call()).rejects.toMatchObject({
        code: 'invalid_payload',
        message: expect.stringContaining('"value" is'),
      });
    }
    await expect(queen.kv.put('n', 'k', value, { forever: true })).rejects.toThrow('plain data');
    expect(await all(queen)).toEqual([]);
  });
});

describe.each([
  ['"id", "type"', (queen) => queen.queue('q').push(EVENT)],
  ['"partitionKey"', (queen) => queen.queue('q').push([{ data: 1, partitionKey: 'p' }])],
  ['"payload"', (queen) => queen.queue('q').push({ data: 1, payload: 2 })],
  ['"traceId"', (queen) => queen.queue('q').push({ data: 1, traceId: 't' })],
  ['its second argument', (queen) => queen.queue('q').push({ n: 1 }, { partition: 'p' })],
  ['"delay"', (queen) => queen.transaction().queue('q').push({ data: 1, delay: 5 }).commit()],
  ['"partition"', (queen) => queen.transaction().queue('q', { partition: 'p' })],
  ['"partition"', (queen) => queen.ephemeral.push('q', { data: 1, partition: 'p' })],
  ['"ttl"', (queen) => queen.ephemeral.push('q', 1, { ttl: 5 })],
  ['"consumerGroup"', (queen) => queen.ephemeral.pop('q', { consumerGroup: 'g' })],
  ['"leaseTime"', (queen) => queen.queue('q').create({ leaseTime: 5 })],
  ['"batch"', (queen) => queen.queue('q').wait(false).pop({ batch: 5 })],
  ['"delay"', (queen) => queen.ack([], 'retry', { delay: 5 })],
])('a call that would ignore %s (%#)', (ignored, call) => {
  test('is refused, and stores nothing', async () => {
    const { queen } = await scene();
    await expect(async () => call(queen)).rejects.toMatchObject({
      code: 'invalid_argument',
      message: expect.stringContaining(`would ignore ${ignored}:`),
    });
    expect(await all(queen)).toEqual([]);
  });
});
