// Jobs whose circumstances change after the submit: time passes, a lease ends, or their message moves.

import { expect, test } from 'vitest';
import { start } from './over-http.ts';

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
  await pop();
  await ack((await pop('consumerGroup=other'))[0], { status: 'failed' });
  expect((await post('/jobs/a/complete', { result: 1 })).state).toBe('completed');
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
