// The options of a submit, and the lists and counts.

import { expect, test } from 'vitest';
import { ackOf, itemOf, start } from './over-http.ts';

test('an id, a transaction id and a key each return the earlier job', async () => {
  const { submit, pop, ack, post } = await start({ dedupWindowSeconds: 0 });
  const repeats = [
    'a',
    { transactionId: 't' },
    { key: 'k', partition: 'other', transactionId: 'u' },
  ];
  const same = repeats.map(() => ({ id: 'a', created: false }));
  expect((await submit({ id: 'a', transactionId: 't', key: 'k' }, ...repeats)).jobs).toEqual([
    { id: 'a', created: true },
    ...same,
  ]);
  // The ack frees the key for the job of its own transaction.
  const { results } = await post('/transaction', {
    operations: [ackOf((await pop())[0], { type: 'ack' })],
    jobs: [itemOf({ id: 'b', key: 'k' })],
  });
  expect(results[1]).toMatchObject({ type: 'job', id: 'b', created: true });
  await ack((await pop())[0]);
  expect([(await submit(...repeats)).jobs, await pop()]).toEqual([same, []]);
});

test('a job waits for its delay and its dependencies, whose results stay for it', async () => {
  const { submit, pop, ack, get, job, clock } = await start();
  await submit({ id: 'a', keepSeconds: 1 }, 'b', {
    id: 'c',
    queue: 'next',
    dependsOn: ['b', 'a'],
    delayMs: 3000,
  });
  expect(await job('c?payload=true')).toMatchObject({
    state: 'waiting',
    waitingFor: 'dependencies',
    payload: 'c',
  });
  for (const message of await pop()) await ack(message, { result: message.data });
  await clock.advance(2000);
  expect([(await job('c')).waitingFor, await pop('', 'next')]).toEqual(['delay', []]);
  await clock.advance(1100);
  const [message] = await pop('', 'next');
  expect(message.headers).toEqual({ 'queen-job-dependencies': '2' });
  expect((await get('/jobs/c/results')).results).toEqual(['b', 'a']);
  await ack(message);
  await clock.advance(61_000);
  expect((await job('a')).code).toBe('job_not_found');
});

test('a dependency that does not complete fails the jobs behind it', async () => {
  const { submit, post, job, clock } = await start();
  await submit('a', { id: 'b', dependsOn: ['a'] }, { id: 'c', dependsOn: ['b'] });
  await post('/jobs/a/cancel');
  await clock.advance(10);
  await submit({ id: 'd', dependsOn: ['c'] });
  expect(await Promise.all(['b', 'c', 'd'].map(async (id) => (await job(id)).error))).toEqual([
    'its dependency a has ended as cancelled',
    'its dependency b has ended as failed',
    'its dependency c has ended as failed',
  ]);
});

test('bad input names its cause, and stores nothing', async () => {
  const { submit, post, get } = await start();
  const bad = {
    id: 'a b',
    queue: '',
    payload: undefined,
    delayMs: 'soon',
    dependsOn: 'a',
    ttlSeconds: 0,
    key: 'k'.repeat(513),
    headers: [],
  };
  for (const [name, value] of Object.entries(bad))
    expect(await submit('good', { [name]: value })).toMatchObject({
      status: 400,
      error: expect.stringContaining(`jobs[1].${name}`),
    });
  const jobs = ['good', { dependsOn: ['nobody'] }];
  expect(await post('/transaction', { jobs: jobs.map(itemOf) })).toMatchObject({
    status: 404,
    code: 'job_not_found',
  });
  expect((await get('/jobs')).jobs).toEqual([]);
  expect((await submit(...jobs)).jobs).toMatchObject([
    { created: true },
    { code: 'job_not_found' },
  ]);
  for (const query of ['state=done', 'after=x'])
    expect((await get(`/jobs?${query}`)).status).toBe(400);
});

test('lists are newest first under every filter', async () => {
  const { submit, post, get } = await start();
  await submit(
    'a',
    { id: 'b', partition: 'p' },
    { id: 'd', queue: 'x', partition: 'p' },
    { id: 'e', partition: 'p' },
  );
  await post('/jobs/b/cancel');
  const all = async (query: string, after = ''): Promise<string> => {
    const { jobs, next } = await get(`/jobs?limit=1&after=${after}&${query}`);
    return (jobs[0]?.id ?? '') + (next ? await all(query, next) : '');
  };
  const pages = {
    '': 'edba',
    'queue=q': 'eba',
    'partition=p': 'edb',
    'state=waiting': 'eda',
    'queue=q&partition=p&state=waiting': 'e',
    'queue=none': '',
  };
  for (const [query, ids] of Object.entries(pages)) expect(await all(query), query).toBe(ids);
  expect((await get('/jobs/counts?queue=q')).counts).toMatchObject({
    waiting: 2,
    cancelled: 1,
    failed: 0,
  });
});

test('KV shows no job, and refuses a write to their namespace', async () => {
  const { submit, get, post, send, states } = await start();
  await submit('a');
  const value = { state: 'waiting', queue: 'q', partition: 'p', ttlSeconds: 60, keepSeconds: 60 };
  const row = { ns: 'queen-jobs', key: 'b', ttlSeconds: 60 };
  const refused = [
    await send('PUT', '/kv/queen-jobs/a', { value, ttlSeconds: 60 }),
    await send('PUT', '/kv/queen-jobs/b', { value: 'no job', ttlSeconds: 60 }),
    await post('/transaction', { kv: [{ op: 'put', ...row, value }] }),
    await post('/transaction', { kv: [{ op: 'incr', ...row, delta: 1 }] }),
  ];
  for (const { text } of refused) expect(text).toContain('queen-jobs is reserved');
  expect(await get('/kv/queen-jobs/a')).toMatchObject({ found: false });
  expect((await post('/resources/kv/list', { namespace: 'queen-jobs' })).rows).toEqual([]);
  await send('DELETE', '/kv/queen-jobs/a');
  expect(await states('a')).toBe('waiting');
});

test('a tenant with many queues lists each job once', async () => {
  const { submit, get } = await start();
  const ids = Array.from({ length: 80 }, (_, i) => `j${i}`);
  await submit(...ids.map((id, i) => ({ id, queue: `q${i % 40}` })));
  expect((await get('/jobs')).jobs.map(({ id }) => id)).toEqual(ids.toReversed());
});
