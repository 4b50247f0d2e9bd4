// A job's record follows its message, and names the cause of its end.

import { describe, expect, test } from 'vitest';
import { ackOf, GROUP, start } from './over-http.ts';

const dataOf = (messages) => messages.map(({ data }) => data);

describe.each(['ordered', 'pop'])('in %s mode', (mode) => {
  test('a pop starts a job, and its ack completes it and ends the waits', async () => {
    const { submit, pop, post, get, job } = await start({}, mode, {
      QUEEN_RAFT_ENTRY_MAX_BYTES: 1024 * 1024,
    });
    const [{ id }] = (await submit({ headers: { a: 'b' } }, 'other')).jobs;
    const waits = [
      get(`/jobs/${id}?wait=true&payload=true`),
      post('/jobs/read', { ids: [id, 'other'], wait: true }),
    ];
    const [message] = await pop('batch=1');
    const report = { progress: 0.5, leaseId: message.leaseId };
    expect((await post(`/jobs/${id}/progress`, report)).state).toBe('running');
    expect((await post('/jobs/other/progress', report)).code).toBe('job_not_held');
    expect((await post('/ack', ackOf(message, { result: 'x'.repeat(1024 * 1024) }))).status).toBe(
      413,
    );
    expect(await job(id)).toMatchObject({ state: 'running', attempts: 1, progress: 0.5 });
    await post(
      '/ack',
      JSON.stringify(ackOf(message, { result: 'N' })).replace('"N"', '12345678901234567890'),
    );
    const [one, many] = await Promise.all(waits);
    expect(one).toMatchObject({ state: 'completed', payload: 1, headers: { a: 'b' } });
    expect(one.text).toContain('"result":12345678901234567890');
    expect(many).toMatchObject({ jobs: [{ id }], missing: [] });
  });

  test('a job fails with its dead letter, and a retry runs it again', async () => {
    const { submit, pop, ack, post, job } = await start({ retryLimit: 1 }, mode);
    await submit('a');
    const failure = { status: 'failed', error: 'no paper\n--- stack ---\nat print', progress: 2 };
    await ack((await pop())[0], failure);
    expect(await job('a')).toMatchObject({
      state: 'waiting',
      error: 'no paper',
      errorStack: 'at print',
      progress: 2,
    });
    expect((await post('/jobs/a/retry')).retried).toBe(false);
    await ack((await pop())[0], failure);
    expect(await job('a')).toMatchObject({ state: 'failed', attempts: 2, error: 'no paper' });
    expect(await post('/jobs/a/retry')).toMatchObject({ retried: true, job: { state: 'waiting' } });
    await post('/transaction', {
      operations: [ackOf((await pop())[0], { type: 'ack', status: 'completed', result: 'failed' })],
    });
    expect(await job('a')).toMatchObject({ state: 'completed', attempts: 3, result: 'failed' });
  });

  test('a cancelled job is not delivered, also after its ttl and after an expired lease', async () => {
    const { submit, pop, ack, post, clock, states } = await start({}, mode);
    await submit('a', { id: 'b', ttlSeconds: 1 }, 'c', 'd');
    await post('/jobs/b/cancel');
    expect(dataOf(await pop('batch=1&leaseSeconds=1'))).toEqual(['a']);
    expect((await post('/jobs/a/cancel')).cancelled).toBe(true);
    await clock.advance(3000);
    const messages = await pop();
    expect(dataOf(messages)).toEqual(['c', 'd']);
    await post('/jobs/d/cancel');
    for (const message of messages) await ack(message, { result: 1 });
    expect([await states('a c d'), await states('b')]).toEqual([
      'cancelled completed cancelled',
      '',
    ]);
    expect(dataOf(await pop('batch=9&consumerGroup=audit'))).toEqual(['a', 'b', 'c', 'd']);
  });

  test('a cancelled job that its worker fails leaves no dead letter', async () => {
    const { submit, pop, ack, post, get } = await start({ retryLimit: 0 }, mode);
    await submit('a');
    const [message] = await pop();
    await post('/jobs/a/cancel');
    await ack(message, { status: 'failed' });
    expect([(await get('/dlq')).messages, await pop()]).toEqual([[], []]);
  });

  const repair =
    (action) =>
    ({ post }) =>
      post(`${GROUP}/partitions/Default/repair`, { action });
  test.each([
    ['purged', 'purged', ({ post }) => post('/resources/queues/q/purge', {})],
    ['erased', 'erased', ({ send }) => send('DELETE', '/resources/queues/q/partitions/Default')],
    ['removed', 'queue was deleted', ({ send }) => send('DELETE', '/resources/queues/q')],
    ['removed', 'group was deleted', ({ send }) => send('DELETE', GROUP)],
    ['removed', 'skipped', ({ post }) => post(`${GROUP}/seek`, { toEnd: true })],
    ['removed', 'was skipped', repair('skip')],
    ['failed', 'operator', repair('dlq')],
    ['expired', 'retention', ({ clock }) => clock.advance(10_000)],
  ])('a running job ends as %s: %s', async (state, cause, act) => {
    const parts = await start({ maxWaitTimeSeconds: 1 }, mode);
    await parts.submit('a');
    await parts.pop();
    await act(parts);
    expect(await parts.job('a')).toMatchObject({ state, error: expect.stringContaining(cause) });
  });

  test('a skipped job runs when a seek brings it back, and autoAck completes it', async () => {
    const { submit, pop, post, job } = await start({}, mode);
    await submit('a');
    await post(`${GROUP}/seek`, { toEnd: true });
    expect((await job('a')).state).toBe('removed');
    await post(`${GROUP}/seek`, { timestamp: '2000-01-01T00:00:00Z' });
    await pop('autoAck=true');
    expect(await job('a')).toMatchObject({ state: 'completed', attempts: 1 });
  });
});

test('an ack by lease completes its jobs, and a result may come later', async () => {
  const { submit, pop, ack, post, job, states, clock } = await start();
  await submit('a', 'b', 'c', 'd');
  const [a, b, c, { leaseId }] = await pop();
  await ack(b, { resultFollows: true });
  await ack(c, { resultFollows: true });
  await ack(a, { result: 'late' });
  await post('/ack/leases', { leases: [{ leaseId }] });
  expect(await states('a b c d')).toBe('completed running running completed');
  await post('/jobs/b/complete', { leaseId, result: 'follows' });
  await clock.advance(61_000);
  expect([(await job('a')).result, (await job('b')).result, await states('c')]).toEqual([
    'late',
    'follows',
    'completed',
  ]);
});

test.each([
  ['conflation', 'conflation=true', 'completed'],
  ['subscription', 'subscriptionMode=new', 'removed'],
  ['filter', 'where=data = "b"', 'completed'],
  ['subscription', 'where=data = "b"&subscriptionMode=new', 'removed'],
])('a job that its group never gets names the %s: %s', async (cause, query, second) => {
  const { submit, pop, ack, job } = await start();
  await submit('a', 'b');
  for (const message of await pop(query)) await ack(message);
  expect(await job('a')).toMatchObject({ state: 'removed', error: expect.stringContaining(cause) });
  expect((await job('b')).state).toBe(second);
});

test('a reading queue runs a job on its copy, which outlasts the original', async () => {
  const { submit, pop, ack, post, job } = await start();
  await post('/configure', { queue: 'r', options: { from: 'q', partitionBy: 'data.to' } });
  await submit({ id: 'a', payload: { to: 'x' } }, { id: 'b', payload: { to: 'y' } });
  await post('/jobs/b/cancel');
  await post('/resources/queues/q/purge', {});
  const messages = await pop('batch=9&partitions=0', 'r');
  expect(dataOf(messages)).toEqual([{ to: 'x' }]);
  await ack(messages[0], { result: 7 });
  expect(await job('a')).toMatchObject({ state: 'completed', result: 7 });
});

test("a message that only has a job's transaction id does not change that job", async () => {
  const { submit, pop, ack, post, get, states } = await start();
  await submit('a');
  await ack((await pop())[0], { status: 'dlq' });
  await post('/push', { items: [{ queue: 'x', transactionId: 'queen-job:a:g', payload: 1 }] });
  await ack((await pop('', 'x'))[0], { status: 'dlq' });
  await post(`/dlq/${(await get('/dlq?queue=x')).messages[0].id}/replay`);
  await ack((await pop('', 'x'))[0], { result: 1 });
  expect(await states('a')).toBe('failed');
});
