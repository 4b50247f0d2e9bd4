// Jobs while the state budget, a share or a quota is full, or the tenant is suspended.

import { task } from '@queen-ts/client';
import { createTestBroker } from '@queen-ts/server/test-broker';
import { describe, expect, test, vi } from 'vitest';
import { signedToken } from '../../support/signed-token.ts';
import { callsOf, startOn } from './over-http.ts';

const BUDGET = 1024 * 1024;
const JWT_SECRET = 'a-secret-that-is-long-enough-for-hs256';
const bearer = (token: string) => ({ authorization: `Bearer ${token}` });
const tokenOf = (claims: object): string =>
  signedToken(JWT_SECRET, { sub: 'tester', role: 'admin', ...claims });
const text = (length: number): string => 'x'.repeat(length);

async function small(tenant?: string, mode = 'ordered', more = {}) {
  const env = {
    ...more,
    JWT_ENABLED: true,
    JWT_SECRET,
    JWT_TENANT_CLAIM: 'tenant',
    JWT_TENANT_REQUIRED: 'false',
    QUEEN_STATE_MAX_BYTES: BUDGET,
  };
  const token = tokenOf({ tenant });
  // A follower would make the thousands of requests that fill the budget several times slower.
  const node = await startOn(createTestBroker, { mode, env, headers: bearer(token) });
  const queen = node.broker.connect({ bearerToken: token });
  const operator = callsOf(node.fetch, bearer(tokenOf({})));
  const producer = async () => {
    const admin = node.broker.connect({ bearerToken: tokenOf({}) });
    await admin.keys.create({
      name: 'app',
      cluster_id: tenant,
      grants: [{ queue: '*', ops: ['produce'] }],
    });
    const minted = await admin.tokens.mint({ key: 'app', sub: 'eve', ttlSeconds: 600 });
    return callsOf(node.fetch, bearer(minted.token));
  };
  const put = (namespace: string, length = 100) =>
    node.send('PUT', `/kv/${namespace}/k`, { value: text(length), forever: true });
  return { ...node, queen, operator, producer, put };
}

/** Submits until not even one small job is accepted. Returns the number of jobs, and the last refusal. */
async function fill({ submit }, itemOf: (i: number, length: number) => object, batch = 1) {
  let count = 0;
  let response;
  for (const length of [8000, 1]) {
    for (;;) {
      const size = length === 1 ? 1 : batch;
      response = await submit(...Array.from({ length: size }, (_, i) => itemOf(count + i, length)));
      if (response.status >= 400) break;
      count += size;
    }
  }
  expect(response).toMatchObject({ status: 507, code: 'state_full' });
  return { count, refusal: response };
}

const blocked = (queue: string, length: number) => ({
  queue,
  payload: text(length),
  dependsOn: ['open'],
});

test.each([
  ['the tenant is suspended', { enabled: false }],
  ['its bytes are used up', { maxBytes: 1 }],
  ['its rows are used up', { kind: 'kv', maxRows: 1 }],
  ['the budget is full', undefined],
])(
  'a task that calls children keeps its retries while %s, and goes on afterwards',
  async (_, quota) => {
    const node = await small('acme');
    const leaf = task('leaf', { run: () => 1 });
    const run = (_input, { step }) =>
      Promise.all(Array.from({ length: quota ? 2 : 500 }, () => step.call('leaf', leaf, null)));
    const flow = task('flow', { retries: 0, run });
    await node.queen.submit(leaf, null);
    await node.queen.submit(flow, null, { id: 'p' });
    const setQuota = (fields) =>
      node.operator.post('/resources/quota', { tenant: 'acme', ...fields });
    if (quota) await setQuota(quota);
    else await fill(node, () => ({ queue: 'backlog' }), 100);
    void node.queen.work(flow);
    await vi.waitUntil(async () => (await node.job('p')).error, 20_000);
    expect(await node.job('p')).toMatchObject({
      state: 'waiting',
      error: expect.stringContaining('not stored'),
    });
    if (quota) await setQuota({ kind: quota.kind });
    else {
      await node.send('DELETE', '/resources/queues/backlog');
      await node.clock.advance(1000);
      await node.send('DELETE', '/jobs?queue=backlog');
    }
    await vi.waitUntil(
      async () => (await node.clock.advance(10_000), (await node.job('p')).waitingFor === 'step'),
    );
  },
);

describe.each([undefined, 'acme'])('in the tenant %s', (tenant) => {
  test('a worker with short results completes a backlog that fills the budget, each job once', async () => {
    const node = await small(tenant);
    const { count } = await fill(node, (i) => ({ id: `j${i}`, partition: `p${i % 8}` }), 100);
    const runs: string[] = [];
    await node.queen
      .queue<string>('q')
      .group('g')
      .limit(count)
      .each()
      .consume(({ data }, { progress }) => {
        if (runs.push(data) % 500 === 1) progress(0.5);
        return { url: `https://example.com/reports/2027/monthly/${data}.pdf` };
      });
    expect([runs.length, new Set(runs).size]).toEqual([count, count]);
    expect((await node.get('/jobs/counts')).counts.completed).toBe(count);
    expect((await node.queen.job(runs.at(-1)!).result()).url).toContain(runs.at(-1));
  }, 60_000);

  test.each([
    ['one queue', () => 'large'],
    ['many small queues', (i: number) => `small-${i}`],
  ])('a producer that fills the budget with %s stops nobody else @slow', async (_, queueOf) => {
    const node = await small(tenant);
    await node.submit({ id: 'open', queue: 'other' }, 'a');
    const { refusal } = await fill(await node.producer(), (i, n) => blocked(queueOf(i), n));
    expect(refusal.error).toMatch(/memory budget.*QUEEN_STATE_MAX_BYTES/);
    expect((await node.put('sessions', 2000)).status).toBe(200);
    expect((await node.submit('b')).jobs).toMatchObject([{ created: true }]);
    const locks = [{ op: 'acquire', name: 'l', ttlSeconds: 60 }];
    expect((await node.post('/locks', locks)).status).toBe(200);
    for (const message of await node.pop()) await node.ack(message, { result: text(20_000) });
    expect((await node.job('a')).result).toHaveLength(20_000);
    expect((await node.put('large', BUDGET / 100)).status).toBe(507);
  });
});

test('a producer without grants that invents queues stops neither KV writes nor results @slow', async () => {
  const node = await small();
  await node.submit({ id: 'open', queue: 'other' }, 'a');
  const producer = callsOf(node.fetch, bearer(tokenOf({ role: 'write-only' })));
  await fill(producer, (i, length) => blocked(`small-${i}`, length));
  expect((await node.put('sessions', 2000)).status).toBe(200);
  await node.ack((await node.pop())[0], { result: text(20_000) });
  expect((await node.job('a')).result).toHaveLength(20_000);
});

describe.each(['ordered', 'pop'])('in %s mode', (mode) => {
  test('results of three times the budget are kept, and every kind of read gets them @slow', async () => {
    const node = await small(undefined, mode);
    const ids = Array.from({ length: 80 }, (_, i) => `j${i}`);
    await node.submit({ id: 'open', queue: 'other' }, ...ids);
    await node.submit({ id: 'sum', queue: 'sums', dependsOn: ids.slice(-2) });
    await fill(node, (_, length) => blocked('large', length));
    const resultOf = (id: string) => id + text(40_000);
    for (const [i, id] of ids.entries()) {
      const [message] = await node.pop('batch=1');
      const [{ leaseId, receipt }, result] = [message, resultOf(id)];
      if (i % 2 === 0)
        await node.post(
          `/jobs/${id}/complete`,
          receipt ? { receipt, result } : { leaseId, result },
        );
      expect((await node.ack(message, i % 2 === 0 ? {} : { result })).status).toBe(200);
    }
    const all = ids.map((id) => ({ id, state: 'completed', attempts: 1, result: resultOf(id) }));
    expect((await node.post('/jobs/read', { ids })).jobs).toMatchObject(all);
    const listed = (await node.get('/jobs?queue=q&state=completed&limit=100')).jobs;
    expect(listed.map(({ id, result }) => result === resultOf(id))).toEqual(ids.map(() => true));
    expect(await node.queen.job('j79').result()).toBe(resultOf('j79'));
    const { text: results } = await node.get('/jobs/sum/results');
    for (const id of ids.slice(-2)) expect(results).toContain(resultOf(id));
    expect((await node.operator.get('/resources/state-budget')).usedRatio).toBeLessThan(1.1);
    expect((await node.put('sessions')).status).toBe(200);
  });
});

test('a transaction that acks may grow a large namespace, and one that does not is refused @slow', async () => {
  const node = await small();
  await node.submit({ id: 'open', queue: 'other' }, 'a');
  await node.put('totals', 20_000);
  await fill(node, (_, length) => blocked('large', length));
  const [message] = await node.pop();
  const write = () => node.queen.transaction().kv.put('totals', 'n', text(2000), { forever: true });
  await expect(write().commit()).rejects.toMatchObject({ code: 'state_full' });
  await write().ack(message).commit();
  expect((await node.job('a')).state).toBe('completed');
});

test.each([
  { enabled: false },
  { maxBytes: 1 },
  { kind: 'kv', enabled: false },
  { kind: 'kv', maxBytes: 1 },
  { kind: 'kv', maxRows: 1 },
])('under the quota %j, jobs report progress and complete with their results', async (quota) => {
  const node = await small('acme');
  await node.submit('a', 'b', 'c');
  await node.operator.post('/resources/quota', { tenant: 'acme', ...quota });
  const [a, b, c] = await node.pop();
  const { leaseId } = a;
  const responses = [
    await node.post('/jobs/a/progress', { leaseId, progress: text(500) }),
    await node.ack(a, { result: 1 }),
    await node.post('/jobs/b/complete', { leaseId, result: 1 }),
    await node.ack(b),
    await node.post('/jobs/c/complete', { leaseId, result: 1 }),
    await node.ack(c),
  ];
  expect(responses.map(({ status }) => status)).toEqual(Array(6).fill(200));
  for (const id of ['a', 'b', 'c'])
    expect(await node.job(id)).toMatchObject({ state: 'completed', attempts: 1, result: 1 });
});

test('results may pass a quota of bytes by a tenth, and a suspension limits none', async () => {
  const node = await small('acme');
  await node.submit('a', 'b', 'c');
  await node.put('filler', 60_000);
  const quota = (fields) => node.operator.post('/resources/quota', { tenant: 'acme', ...fields });
  await quota({ enabled: false });
  const [a, b, c] = await node.pop();
  await node.ack(a, { result: text(5000) });
  await quota({ kind: 'kv', maxBytes: 66_000 });
  for (const message of [b, c]) await node.ack(message, { result: text(5000) });
  expect((await node.post('/jobs/read', { ids: ['a', 'b', 'c'] })).jobs).toMatchObject([
    { result: text(5000) },
    { result: text(5000) },
    { resultLost: true, error: expect.stringContaining('quota') },
  ]);
});

test('an operator sees who holds the budget, and a tenant sees only itself', async () => {
  const node = await small('acme');
  await node.submit({ id: 'open', queue: 'other' });
  await node.put('sessions', 5000);
  await node.operator.send('PUT', '/kv/secret/k', { value: text(9000), forever: true });
  await fill(node, (_, length) => blocked('large', length));
  const near = (bytes: number) => expect.closeTo(bytes, -Math.log10(bytes / 10));
  const holders = [
    { tenant: 'acme', kind: 'jobs', name: 'large', bytes: near(0.73 * BUDGET) },
    { kind: 'kv', name: 'secret', bytes: near(9000) },
    { tenant: 'acme', kind: 'kv', name: 'sessions', bytes: near(5000) },
    { tenant: 'acme', kind: 'jobs', name: 'other' },
  ];
  const all = await node.operator.get('/resources/state-budget');
  expect(all).toMatchObject({ maxBytes: BUDGET, usedRatio: near(1), holders });
  expect(all.tenants).toMatchObject([{ tenant: 'acme', kinds: { kv: near(5000), other: 0 } }, {}]);
  expect(await node.queen.admin.getStateBudget()).toMatchObject({
    usedBytes: all.tenants[0].usedBytes,
    tenants: [{ tenant: 'acme' }],
    holders: holders.toSpliced(1, 1),
  });
  const granted = callsOf(node.fetch, bearer(tokenOf({ tenant: 'acme', queues: ['large'] })));
  expect((await granted.get('/resources/state-budget')).status).toBe(403);
  const metrics = await node.fetch('/metrics/prometheus', { headers: bearer(tokenOf({})) });
  expect(await metrics.text()).toContain(`queen_state_used_ratio ${all.usedRatio}`);
});

test('at a full budget, jobs are retried and a dead letter is replayed @slow', async () => {
  const node = await small();
  await node.submit({ id: 'open', queue: 'other' }, 'a', { id: 'b', queue: 'large' });
  await node.post('/push', { items: [{ queue: 'plain', payload: 1 }] });
  for (const queue of ['q', 'large', 'plain'])
    await node.ack((await node.pop('batch=1', queue))[0], { status: 'dlq' });
  await fill(node, (_, length) => blocked('large', length));
  // A small queue takes the last bytes of the budget.
  await node.submit('c', 'd', 'e');
  for (const id of ['a', 'b'])
    expect(await node.post(`/jobs/${id}/retry`)).toMatchObject({ status: 200, retried: true });
  const [{ id }] = (await node.get('/dlq?queue=plain')).messages;
  expect((await node.post(`/dlq/${id}/replay`, {})).status).toBe(200);
});

test('the ids of merged follow-ups count for their queue, and its deletion frees them', async () => {
  const node = await small();
  const budget = () => node.operator.get('/resources/state-budget');
  const items = Array.from({ length: 300 }, (_, i) => ({ id: `v${i}`, key: 'k', followUp: true }));
  await node.submit(...items);
  const { usedBytes, holders } = await budget();
  expect(holders[0]).toMatchObject({ kind: 'jobs', name: 'q' });
  expect(holders[0].bytes).toBeGreaterThan(0.8 * usedBytes);
  await node.send('DELETE', '/resources/queues/q');
  await node.clock.advance(1000);
  expect((await budget()).usedBytes).toBeLessThan(0.2 * usedBytes);
});
