// Jobs whose circumstances change after the submit: time passes, a lease ends, or their message moves.

import { expect, test } from 'vitest';
import { GROUP, itemOf, start } from './over-http.ts';

test('an open job outlasts its ttl, with its key and its dependents', async () => {
  const { submit, pop, ack, get, clock, states } = await start();
  await submit({ id: 'a', key: 'k', ttlSeconds: 1 }, { id: 'b', dependsOn: ['a'], ttlSeconds: 1 });
  await clock.advance(3000);
  const [message] = await pop();
  await clock.advance(3000);
  expect((await submit({ key: 'k' })).jobs).toEqual([{ id: 'a', created: false }]);
  await ack(message, { result: 7 });
  await clock.advance(3000);
  expect(await states('a b')).toBe('completed waiting');
  expect((await get('/jobs/b/results')).results).toEqual([7]);
});

test.each(['where=data = "b"', 'subscriptionMode=new'])(
  'a job that every group leaves out ends after its ttl: %s',
  async (query) => {
    const { submit, pop, clock, states } = await start();
    await submit({ id: 'a', group: null, ttlSeconds: 4 });
    await pop(query);
    await clock.advance(6000);
    expect(await states('a')).toBe('removed');
    await clock.advance(6000);
    expect(await states('a')).toBe('');
  },
);

test.each(['ordered', 'pop'])('a job that nobody holds cannot be completed: %s', async (mode) => {
  const { submit, pop, ack, post } = await start({}, mode);
  await submit({ id: 'a', group: null });
  await ack((await pop())[0], { status: 'failed' });
  expect((await post('/jobs/a/complete', { result: 1 })).code).toBe('job_not_held');
  const [{ leaseId }] = await pop();
  await ack((await pop('consumerGroup=other'))[0], { status: 'failed' });
  expect((await post('/jobs/a/complete', { leaseId, result: 1 })).state).toBe('completed');
});

test.each(['ordered', 'pop'])(
  'an ack without a result ends the waits, and a later result is kept: %s',
  async (mode) => {
    const { submit, pop, ack, post, job } = await start({}, mode);
    await submit({ id: 'a' });
    const [message] = await pop();
    await ack(message);
    const { state, waitingFor } = await job('a');
    expect([state, waitingFor]).toEqual(['completed', undefined]);
    await post('/jobs/a/complete', { leaseId: message.leaseId, result: 1 });
    expect((await job('a')).result).toBe(1);
  },
);

test('an overtaken job that has announced a result can take that back', async () => {
  const { submit, pop, ack, job } = await start();
  await submit({ id: 'a' }, { id: 'b' });
  const [a, b] = await pop();
  await ack(b);
  await ack(a, { resultFollows: true });
  expect(await job('a')).toMatchObject({ state: 'completed', waitingFor: 'result' });
  await ack(a, { resultFollows: false });
  expect((await job('a')).waitingFor).toBeUndefined();
});

test('a forced cancellation keeps that the deadline has passed', async () => {
  const { submit, pop, post, job, clock } = await start();
  await post('/configure', { queue: 'q', options: { durableSteps: true, jobDeadlineSeconds: 2 } });
  await submit({ id: 'a' });
  await pop();
  await clock.advance(3000);
  expect(await job('a')).toMatchObject({ state: 'running', cancelRequested: true });
  await post('/jobs/a/cancel?force=true');
  expect(await job('a')).toMatchObject({ state: 'cancelled', deadlinePassed: true });
});

test.each(['q', 'other'])(
  'a job that is replayed to a partition of %s is erased with it',
  async (queue) => {
    const { submit, pop, ack, get, post, send, job } = await start();
    await submit({ id: 'a', key: 'k' });
    await ack((await pop())[0], { status: 'dlq' });
    const [letter] = (await get('/dlq')).messages;
    await post(`/dlq/${letter.id}/replay`, { queue, partition: 'ada' });
    await ack((await pop('batch=1', queue))[0], { result: 'secret' });
    expect((await job('a')).result).toBe('secret');
    await send('DELETE', `/resources/queues/${queue}/partitions/ada`);
    expect((await job('a')).text).not.toContain('secret');
    expect((await get(`/jobs/counts?queue=${queue}`)).counts).toMatchObject({
      erased: 1,
      failed: 0,
    });
  },
);

test('an error stays out of the dead letter if encryption began after the submit', async () => {
  const env = { QUEEN_ENCRYPTION_KEY: 'ab'.repeat(32) };
  const { submit, pop, ack, get, post, job } = await start({}, 'ordered', env);
  await submit('a');
  await post('/configure', { queue: 'q', options: { encryptionEnabled: true } });
  await ack((await pop())[0], { status: 'dlq', error: 'secret' });
  expect((await get('/dlq')).text).not.toContain('secret');
  expect(await job('a')).toMatchObject({ state: 'failed', error: 'secret' });
});

test('a cancelled job without a group is kept from a group that comes after its ttl', async () => {
  const { submit, pop, post, clock } = await start();
  await submit({ id: 'a', group: null, ttlSeconds: 1 });
  await post('/jobs/a/cancel');
  await pop();
  await clock.advance(3000);
  expect(await pop('consumerGroup=new')).toEqual([]);
});

test('in maintenance mode, due jobs hold up no other record, and keep their order', async () => {
  const { submit, pop, post, clock, states } = await start();
  await submit({ id: 'a', delayMs: 900 }, { id: 'b', delayMs: 500 }, { id: 'c', keepSeconds: 2 });
  await pop('autoAck=true');
  await post('/system/maintenance', { enabled: true });
  await clock.advance(4000);
  expect([await states('a b c'), await pop()]).toEqual(['waiting waiting', []]);
  await post('/system/maintenance', { enabled: false });
  await clock.advance(1000);
  expect(await pop()).toMatchObject([{ data: 'b' }, { data: 'a' }]);
});

test('no retry, replay or seek opens a second job with a key', async () => {
  const { submit, pop, ack, get, post } = await start();
  await submit({ id: 'a', key: 'k' });
  await ack((await pop())[0], { status: 'dlq' });
  await submit({ id: 'b', key: 'k' });
  await post(`${GROUP}/seek`, { toEnd: true });
  await submit({ id: 'c', key: 'k' });
  expect(await post('/jobs/a/retry')).toMatchObject({ retried: false, job: { state: 'failed' } });
  await post(`/dlq/${(await get('/dlq')).messages[0].id}/replay`);
  await post(`${GROUP}/seek`, { timestamp: '2000-01-01T00:00:00Z' });
  await pop();
  expect((await get('/jobs?state=running')).jobs.map(({ key }) => key)).toEqual([
    'k',
    undefined,
    undefined,
  ]);
});

test('an id that only deduplication remembers is refused', async () => {
  const { submit, pop, get, post, clock } = await start();
  await submit({ id: 'a', keepSeconds: 1 });
  await pop('autoAck=true');
  await clock.advance(3000);
  const refusal = { code: 'bad_request', error: expect.stringContaining('deduplication window') };
  for (const delayMs of [0, 1000])
    expect((await submit({ id: 'a', delayMs })).jobs).toEqual([refusal]);
  expect(await post('/transaction', { jobs: ['b', 'a'].map(itemOf) })).toMatchObject(refusal);
  expect((await get('/jobs')).jobs).toEqual([]);
});

test('conflation delivers the newest job that is not cancelled', async () => {
  const { submit, pop, ack, post, states } = await start();
  await submit('a', 'b', 'c', 'd');
  for (const id of ['b', 'd']) await post(`/jobs/${id}/cancel`);
  await ack((await pop('conflation=true'))[0]);
  expect([await states('a b c d'), await pop('conflation=true')]).toEqual([
    'removed cancelled completed cancelled',
    [],
  ]);
});

test.each(['kept', 'deleted'])(
  "erasing a copy takes its worker's result, with its queue %s",
  async (queue) => {
    const { submit, pop, ack, post, send, job, states } = await start();
    await post('/configure', { queue: 'r', options: { from: 'q', partitionBy: 'data.to' } });
    await submit(...['a', 'b'].map((id) => ({ id, payload: { to: id } })));
    for (const message of await pop('batch=9&partitions=0', 'r'))
      await ack(message, { result: 'secret' });
    if (queue === 'deleted') await send('DELETE', '/resources/queues/r');
    await send('DELETE', '/resources/queues/r/partitions/a');
    expect([await states('a b'), (await job('a')).result]).toEqual(['erased completed', undefined]);
  },
);
