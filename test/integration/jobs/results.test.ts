// Results that come apart from their ack: before it, after it, from the wrong worker, or never.

import { describe, expect, test } from 'vitest';
import { start } from './over-http.ts';

describe.each(['ordered', 'pop'])('in %s mode', (mode) => {
  test('a job that is completed before its ack neither runs again nor fails', async () => {
    const env = { QUEEN_ENCRYPTION_KEY: 'ab'.repeat(32) };
    const { submit, pop, ack, get, post, clock } = await start(
      { encryptionEnabled: true },
      mode,
      env,
    );
    await submit('a', { id: 'b', keepSeconds: 1 });
    const messages = await pop('batch=1');
    await post('/jobs/a/complete', { leaseId: messages[0].leaseId, result: 1 });
    await ack(messages[0], { status: 'dlq', error: 'secret' });
    const [{ leaseId }] = await pop('leaseSeconds=1');
    await post('/jobs/b/complete', { leaseId, result: 1 });
    await clock.advance(3000);
    expect([await pop(), (await get('/dlq')).messages]).toEqual([[], []]);
  });

  test('a stale worker completes nothing, before or after the ack of the next', async () => {
    const { submit, pop, ack, post, clock } = await start({}, mode);
    await submit('a');
    const [stale] = await pop('leaseSeconds=1');
    await clock.advance(3000);
    const [holder] = await pop();
    const complete = async ({ leaseId }) =>
      (await post('/jobs/a/complete', { leaseId, result: 1 })).status;
    expect([await complete({}), await complete(stale)]).toEqual([409, 409]);
    await ack(holder, { resultFollows: true });
    expect([await complete(stale), await complete(holder)]).toEqual([409, 200]);
  });
});

test.each(['batch=3', 'batch=4'])(
  'the waits for overtaken jobs last until their own acks: %s',
  async (query) => {
    const { submit, pop, ack, job, clock } = await start();
    await submit('a', 'b', 'c', 'd');
    const wait = job('a?wait=true');
    const [a, b, c] = await pop(query);
    await ack(c);
    await clock.advance(5000);
    await ack(a, { result: 7 });
    await ack(b);
    await clock.advance(2500);
    expect([(await wait).result, (await job('b')).waitingFor]).toEqual([7, undefined]);
  },
);

test('an overtaken job that fails becomes a dead letter, and can be retried', async () => {
  const { submit, pop, ack, job, get, post, clock } = await start();
  await submit('a', 'b', { id: 'c', dependsOn: ['a'] });
  const wait = job('a?wait=true');
  const [a, b] = await pop('batch=2');
  await ack(b);
  await clock.advance(5000);
  await ack(a, { status: 'failed', error: 'boom' });
  await clock.advance(1000);
  expect(await wait).toMatchObject({ state: 'failed', error: 'boom' });
  expect([(await get('/dlq')).total, await pop()]).toEqual([1, []]);
  await post('/jobs/a/retry', {});
  const [again] = await pop();
  await ack(again, { result: 7 });
  expect(await job('a')).toMatchObject({ state: 'completed', result: 7 });
});

test('the SDK fails a job whose successor it has acked', async () => {
  const { broker, submit, job, get } = await start();
  await submit('a', 'b');
  const queen = broker.connect();
  const [a, b] = await queen.queue('q').group('g').batch(2).wait(false).pop();
  await queen.ack(b);
  await queen.ack(a, false, { error: 'boom' });
  expect([(await job('a')).state, (await get('/dlq')).total]).toEqual(['failed', 1]);
});

test('waits and dependents learn that an announced result has not come', async () => {
  const { broker, submit, pop, ack, get, post, clock } = await start();
  await submit('a', { id: 'b', dependsOn: ['a'] });
  const [message] = await pop();
  await ack(message, { resultFollows: true });
  await clock.advance(61_000);
  const job = broker.connect().job('a');
  await expect(job.result()).rejects.toMatchObject({ code: 'job_result_lost' });
  expect((await get('/jobs/b/results')).code).toBe('job_not_found');
  await post('/jobs/a/complete', { leaseId: message.leaseId, result: 7 });
  expect(await job.result()).toBe(7);
});

test.each(['ack', 'transaction', 'batch handler'])(
  "the SDK's %s without a result ends the waits at once",
  async (way) => {
    const { broker, submit, job, clock } = await start({}, 'pop');
    await submit('a');
    const queen = broker.connect();
    const queue = queen.queue('q').group('g');
    if (way === 'ack') await queen.ack(await queue.pop());
    else if (way === 'transaction')
      await queen
        .transaction()
        .ack(await queue.pop())
        .commit();
    else void queue.consume(() => {});
    await clock.advance(100);
    const { state, waitingFor } = await job('a');
    expect([state, waitingFor]).toEqual(['completed', undefined]);
  },
);

test('a wait gets the result of a handler that acks through another client', async () => {
  const { broker, submit, clock } = await start();
  await submit('a');
  const other = broker.connect();
  const result = other.job('a').result();
  void broker
    .connect()
    .queue('q')
    .group('g')
    .autoAck(false)
    .each()
    .consume(async (message) => {
      await other.ack(message);
      await clock.sleep(5000);
      return 7;
    });
  await clock.advance(6000);
  expect(await result).toBe(7);
});

test('acks that are not awaited keep their order, and close() sends them', async () => {
  const { broker, submit, states } = await start();
  await submit('a');
  const queen = broker.connect();
  await queen.queue('q').send(1);
  const [ofJob, plain] = await queen.queue('q').group('g').batch(2).pop();
  const acks = [queen.ack(ofJob, 'dlq'), queen.ack(plain)];
  await queen.close();
  await Promise.all(acks);
  expect(await states('a')).toBe('failed');
});
