// The ways in which the message of a cancelled job could come back.

import { describe, expect, test } from 'vitest';
import { GROUP, ackOf, start } from './over-http.ts';

const START = { timestamp: '2000-01-01T00:00:00Z' };

describe.each(['ordered', 'pop'])('in %s mode, a seek delivers no cancelled job', (mode) => {
  test.each(['expired', 'deleted'])('whose record is %s', async (how) => {
    const { submit, pop, post, send, clock, states } = await start({}, mode);
    await submit({ id: 'a', ttlSeconds: 1 }, 'b');
    await post('/jobs/a/cancel');
    await pop('autoAck=true');
    await (how === 'expired'
      ? clock.advance(3000)
      : send('DELETE', '/jobs?queue=q&state=cancelled'));
    await post(`${GROUP}/seek`, START);
    expect([await states('a'), await pop()]).toMatchObject(['', [{ data: 'b' }]]);
    expect(await pop('consumerGroup=audit&batch=9')).toHaveLength(2);
  });

  test.each([{ status: 'dlq' }, { resultFollows: true }])('after the ack %j', async (fields) => {
    const { submit, pop, ack, post } = await start({}, mode);
    await submit('a');
    await ack((await pop())[0], fields);
    await post('/jobs/a/retry');
    expect((await post('/jobs/a/cancel')).cancelled).toBe(true);
    await post(`${GROUP}/seek`, START);
    expect(await pop()).toEqual([]);
  });
});

test('a copy that is made after the record has expired is cancelled too', async () => {
  const { submit, pop, post, send, clock } = await start();
  await submit({ id: 'a', ttlSeconds: 1 }, 'b');
  await post('/jobs/a/cancel');
  await pop('autoAck=true');
  await clock.advance(3000);
  await send('DELETE', GROUP);
  const query = 'where=data != "c"&batch=9';
  const first = await pop(query);
  await clock.advance(1000);
  expect([...first, ...(await pop(query))]).toMatchObject([{ data: 'b' }]);
});

test('no replay runs a cancelled job after its record has expired', async () => {
  const { submit, pop, ack, get, post, clock } = await start();
  await submit({ id: 'a', ttlSeconds: 1 });
  await post('/jobs/a/cancel');
  await pop();
  await ack((await pop('consumerGroup=audit'))[0], { status: 'dlq' });
  await clock.advance(3000);
  await post(`/dlq/${(await get('/dlq')).messages[0].id}/replay`);
  expect([await pop(), await pop('consumerGroup=audit')]).toMatchObject([[], [{ data: 'a' }]]);
});

test.each(['before', 'after'])('a copy from %s a retry is cancelled with its job', async (when) => {
  const { submit, pop, ack, post, clock } = await start();
  await submit('a', 'b');
  await ack((await pop())[0], { status: 'dlq' });
  if (when === 'after') await post('/jobs/a/retry');
  await post('/configure', { queue: 'r', options: { from: 'q', start: 'all' } });
  await clock.advance(1000);
  await post('/jobs/a/retry');
  expect((await post('/jobs/a/cancel')).cancelled).toBe(true);
  expect(await pop('batch=9', 'r')).toMatchObject([{ data: 'b' }]);
});

test("the replay of a filtered group's copy does not run a cancelled job", async () => {
  const { submit, pop, ack, get, post } = await start();
  const audit = 'consumerGroup=audit&where=data != "z"';
  await pop(audit);
  await submit('a');
  await post('/jobs/a/cancel');
  await ack((await pop(audit))[0], { status: 'dlq' });
  await post(`/dlq/${(await get('/dlq')).messages[0].id}/replay`, { partition: 'p' });
  expect(await pop()).toEqual([]);
});

describe.each(['ordered', 'pop'])('in %s mode, the last lease of a cancelled job', (mode) => {
  test.each([true, false])('leaves nothing, with pauseOnFailure %s', async (pauseOnFailure) => {
    const options = { maxExpiries: 1, leaseTime: 1, pauseOnFailure };
    const { submit, pop, get, post, send, clock } = await start(options, mode);
    if (mode === 'pop') await send('PUT', `${GROUP}/mode`, { mode, options: { maxDeliveries: 1 } });
    await submit('a', 'b');
    await pop('batch=1');
    await post('/jobs/a/cancel');
    await clock.advance(5000);
    expect([await pop(), (await get('/dlq')).messages]).toMatchObject([[{ data: 'b' }], []]);
  });
});

describe.each([
  ['backoff', { backoffMs: [3_600_000] }],
  ['pause', { pauseOnFailure: true, retryLimit: 0 }],
])('a cancellation ends the %s that its job has caused', (_, options) => {
  test.each(['conflation=true', 'batch=9'])('behind the head, with %s', async (query) => {
    const { submit, pop, ack, post } = await start(options);
    await submit('a', 'b');
    await ack((await pop(query)).at(-1), { status: 'failed' });
    await submit('c');
    await post('/jobs/c/cancel');
    expect(await pop(query)).toEqual([]);
    await post('/jobs/b/cancel');
    expect(await pop(query)).toMatchObject([{ data: 'a' }]);
  });

  test('at the place that it had before a retry', async () => {
    const { submit, pop, ack, post, clock } = await start(options);
    await submit('a', 'b');
    await ack((await pop('batch=1'))[0], { status: 'dlq' });
    await post('/jobs/a/retry');
    await post(`${GROUP}/seek`, START);
    await ack((await pop('batch=1'))[0], { status: 'failed' });
    await post('/jobs/a/cancel');
    await clock.advance(1000);
    expect(await pop()).toMatchObject([{ data: 'b' }]);
  });
});

test.each([
  ['b', 'completed dlq completed', 'completed cancelled completed', ''],
  ['b', 'completed failed completed', 'completed cancelled completed', ''],
  ['a', 'retry completed completed', 'cancelled completed completed', ''],
  ['a', 'dlq dlq dlq', 'cancelled failed failed', ''],
  ['a', 'dlq - completed', 'cancelled completed completed', ''],
  ['b', '- dlq completed', 'completed cancelled completed', ''],
  ['a', 'failed failed failed', 'cancelled waiting waiting', ''],
  ['a', 'failed completed -', 'cancelled completed waiting', 'c'],
  ['a', 'retry - completed', 'cancelled waiting waiting', 'bc'],
  ['b', '- failed completed', 'waiting cancelled waiting', 'ac'],
])('with %s cancelled, the ack "%s" counts for the other jobs', async (id, acks, ends, again) => {
  const { submit, pop, post, states } = await start({ backoffMs: [60_000] });
  await submit('a', 'b', 'c');
  const messages = await pop();
  await post(`/jobs/${id}/cancel`);
  const acknowledgments = acks
    .split(' ')
    .flatMap((status, i) =>
      status === '-' ? [] : ackOf(messages[i], { status, consumerGroup: undefined }),
    );
  expect((await post('/ack/batch', { consumerGroup: 'g', acknowledgments })).status).toBe(200);
  expect(await states('a b c')).toBe(ends);
  expect((await pop()).map(({ data }) => data).join('')).toBe(again);
});

test.each(['conflation=true', 'batch=9'])(
  'with %s, the delay in the ack of a cancelled job holds back no earlier message',
  async (query) => {
    const { submit, pop, ack, post } = await start();
    await submit('a', 'b');
    const messages = await pop(query);
    await post('/jobs/b/cancel');
    expect((await ack(messages.at(-1), { status: 'failed', delayMs: 60_000 })).status).toBe(200);
    expect(await pop(query)).toMatchObject([{ data: 'a' }]);
  },
);

test.each([
  ['batch=9', 'b', 'a'],
  ['batch=9', 'a', ''],
  ['conflation=true', 'b', 'a'],
  ['conflation=true', 'a', ''],
])('with %s, the delay of a retry of b follows b when %s is cancelled', async (query, id, next) => {
  const { submit, pop, ack, post, clock } = await start();
  const popped = async () => (await pop(query)).map(({ data }) => data).join('');
  await submit('a', 'b');
  await ack((await pop(query)).at(-1), { status: 'retry', delayMs: 60_000 });
  await post(`/jobs/${id}/cancel`);
  expect(await popped()).toBe(next);
  await clock.advance(61_000);
  expect(await popped()).toBe(id === 'a' ? 'b' : '');
});
