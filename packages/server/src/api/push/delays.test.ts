// Delayed items of a push. The clock starts at 2030-01-01T00:00:00Z.

import { TestMembers } from '@queen-ts/cluster/testing';
import { EngineDriver, pushCommand } from '@queen-ts/engine/testing';
import { describe, expect, test } from 'vitest';
import { memberSender } from '../../testing/callers.ts';
import { dueWorkNode } from '../../testing/due-work.ts';

const ACME = { tenant: 'acme' };
const LATER = { delayMs: 60_000 };

function start(options) {
  const node = dueWorkNode(options);
  const itemsOf = (items) => items.map((item) => ({ queue: 'q', payload: 1, ...item }));
  const pushAs =
    (caller) =>
    (...items) =>
      node.as(caller)('POST', '/push', { items: itemsOf(items) });
  const push = pushAs({});
  return {
    ...node,
    push,
    pushAs,
    statuses: async (...items) => (await push(...items)).map(({ status }) => status),
    payloads: async (caller) => (await node.take('q', caller)).map(({ data }) => data),
    configure: (options) => node.ask('POST', '/configure', { queue: 'q', options }),
  };
}

test('a delayed message blocks nothing, and enters its partition when it is due', async () => {
  const { push, pass, take, payloads, expectRestorable } = start();
  const results = await push(
    { payload: 'dated', deliverAt: '2030-01-01T01:02:00+01:00', headers: { h: 'v' } },
    { payload: 'now', delayMs: 0, deliverAt: null },
    { payload: 'delayed', delayMs: '60000', transactionId: 't' },
    { payload: 'now too' },
  );
  expect(results).toMatchObject([
    { status: 'scheduled', deliverAt: '2030-01-01T00:02:00.000Z', queueName: 'q' },
    { status: 'queued', offset: 0 },
    { status: 'scheduled', transaction_id: 't', timerKey: `delayed/${results[2].message_id}` },
    { status: 'queued', offset: 1 },
  ]);
  expect(results[0]).not.toHaveProperty('offset');
  expect(new Set(results.map((it) => it.message_id)).size).toBe(4);
  expectRestorable();
  pass(59);
  expect(await payloads()).toEqual(['now', 'now too']);
  pass(61);
  expect(await take('q')).toMatchObject([
    { data: 'delayed', id: results[2].message_id, transactionId: 't', offset: 2 },
    { data: 'dated', transactionId: results[0].transaction_id, headers: { h: 'v' } },
  ]);
});

test('messages that are due together keep the order of their pushes, and a past date is due at once', async () => {
  const { push, pass, payloads } = start();
  const items = Array.from({ length: 40 }, (_, payload) => {
    return { payload, transactionId: `t${payload}`, deliverAt: '2030-01-01T00:01:00Z' };
  });
  await push(...items.slice(0, 20));
  await push(...items.slice(20), { payload: 'past', deliverAt: 1_700_000_000 });
  pass(0);
  expect(await payloads()).toEqual(['past']);
  pass(60);
  expect(await payloads()).toEqual(items.map(({ payload }) => payload));
});

describe('deduplication', () => {
  const ID = { transactionId: 't' };

  test('holds against a pending message, for longer than the window, and then against the stored one', async () => {
    const { push, statuses, configure, pass, payloads, ask } = start();
    await configure({ dedupWindowSeconds: 10 });
    const [first, repeat] = await push({ ...ID, ...LATER }, { ...ID, payload: 2 });
    expect(repeat).toEqual({ ...first, index: 1, status: 'duplicate' });
    pass(30);
    for (const delay of [{}, { delayMs: 5 }]) {
      expect(await push({ ...ID, ...delay })).toEqual([{ ...first, status: 'duplicate' }]);
    }
    const operations = [{ type: 'push', queue: 'q', payload: 3, ...ID }];
    expect((await ask('POST', '/transaction', { operations })).error).toContain(
      'a delayed message',
    );
    expect(await statuses({ ...ID, queue: 'r' }, { ...ID, partition: 'p', payload: 4 })).toEqual([
      'queued',
      'queued',
    ]);
    pass(31);
    expect(await push({ ...ID, ...LATER })).toMatchObject([
      { status: 'duplicate', offset: 0, message_id: first.message_id },
    ]);
    pass(60);
    expect((await payloads()).toSorted((a, b) => a - b)).toEqual([1, 4]);
  });

  test('ends with a cancel, and is off in a queue without a window', async () => {
    const { push, statuses, configure, ask, pass, payloads, expectRestorable } = start();
    const [{ timerKey }] = await push({ ...ID, ...LATER });
    expect(await ask('DELETE', `/timers/q/${timerKey}`)).toMatchObject({
      status: 'cancelled',
      txn: 't',
    });
    expectRestorable();
    expect(await statuses({ ...ID, ...LATER })).toEqual(['scheduled']);
    await configure({ dedupWindowSeconds: 0 });
    expect(await statuses({ ...ID, ...LATER })).toEqual(['scheduled']);
    pass(61);
    expect(await payloads()).toEqual([1, 1]);
  });

  test('outlasts failed attempts to fire, and does not cross tenants', async () => {
    const { pushAs, as, driver, pass, statuses } = start();
    await pushAs(ACME)({ ...ID, ...LATER, payload: 'x'.repeat(2000) });
    driver.limits.entryBytesMax = 1000;
    pass(65);
    expect((await as(ACME)('GET', '/timers/q')).rows).toMatchObject([{ lastError: 'too_large' }]);
    expect(await pushAs(ACME)(ID)).toMatchObject([{ status: 'duplicate' }]);
    expect(await statuses(ID)).toEqual(['queued']);
  });
});

test('a repeated Idempotency-Key gets the first response, also for a push in several parts', async () => {
  const { ask, driver, pass, take } = start();
  driver.checksRows = false;
  const items = Array.from({ length: 1100 }, (_, i) => {
    return { queue: 'q', partition: `p${i}`, payload: i, delayMs: i % 100 === 99 ? 1000 : 0 };
  });
  const send = () => ask('POST', '/push/delayed', { items }, { 'idempotency-key': 'k' });
  const first = await send();
  expect(first.map(({ status }) => status === 'scheduled')).toEqual(
    items.map((it) => it.delayMs > 0),
  );
  expect(await send()).toEqual(first);
  pass(2);
  expect(new Set((await take('q')).map(({ id }) => id))).toEqual(
    new Set(first.map((it) => it.message_id)),
  );
});

test.each([
  [{ delayMs: '15m' }, 400, 'items[1].delayMs must be a number'],
  [{ delayMs: {} }, 400, 'must be a number'],
  [{ deliverAt: 'tomorrow' }, 400, 'items[1].deliverAt must be an ISO 8601 time'],
  [{ ...LATER, deliverAt: '2030-01-02' }, 400, 'send one of them'],
  [{ delayMs: 1e300 }, 403, 'QUEEN_TIMERS_MAX_HORIZON_S'],
  [{ deliverAt: '2031-01-01' }, 403, 'QUEEN_TIMERS_MAX_HORIZON_S'],
])('%o is refused with its cause, and nothing is stored', async (item, http, cause) => {
  const { push, driver } = start();
  expect(await push({}, item)).toMatchObject({ http, error: expect.stringContaining(cause) });
  expect(driver.entries).toHaveLength(1);
});

test('a purge removes delayed messages in steps, and leaves other timers', async () => {
  const { push, ask, driver, pass, payloads } = start({
    driver: new EngineDriver({ stepRowsMax: 2 }),
  });
  await push(LATER, LATER, LATER, LATER, LATER, { ...LATER, queue: 'r' });
  await ask('POST', '/timers', [
    { op: 'schedule', queue: 'q', timerKey: 'k', payload: 'Mg==', ...LATER },
  ]);
  const purge = { kind: 'purgeQueue', queue: 'q', withDeadLetters: false };
  expect(driver.plan({ ...purge, isDryRun: true }).messages).toBe(5);
  let previous = driver.plan(purge);
  await push({ ...LATER, payload: 3 });
  while (previous.next !== undefined) previous = driver.plan({ ...purge, previous });
  expect(previous.messages).toBe(5);
  pass(61);
  expect(await payloads()).toEqual([2, 3]);
});

test('a transaction refuses a delay', async () => {
  const { ask, driver } = start();
  const item = { queue: 'q', payload: 1, ...LATER };
  for (const operation of [item, { items: [item] }]) {
    const refusal = await ask('POST', '/transaction', {
      operations: [{ type: 'push', ...operation }],
    });
    expect(refusal).toMatchObject({ http: 400, error: expect.stringContaining('"timers"') });
  }
  expect(driver.entries).toHaveLength(1);
});

test.each([
  [{ maxBytes: 3000 }, { payload: 'x'.repeat(3000) }, 'storage_quota_exceeded'],
  [{ maxQueues: 1 }, { queue: 'r' }, 'quota_exceeded'],
  [{ enabled: false }, {}, 'feature_gated'],
  [{ kind: 'kv', maxTimers: 1 }, {}, 'quota_exceeded'],
  [{ kind: 'kv', maxTimerHorizonSeconds: 59 }, {}, 'timer_horizon_exceeded'],
])('the quota %o refuses a delayed item, and lets a duplicate pass', async (quota, item, code) => {
  const { pushAs, ask, driver } = start();
  const first = { ...LATER, transactionId: 't' };
  await pushAs(ACME)(first);
  await ask('POST', '/resources/quota', { ...ACME, ...quota });
  const entryCount = driver.entries.length;
  expect(await pushAs(ACME)({ ...LATER, ...item })).toMatchObject({ code });
  expect(await pushAs(ACME)(first)).toMatchObject([{ status: 'duplicate' }]);
  expect(driver.entries).toHaveLength(entryCount);
});

test('the switch of timers and the memory budget refuse delayed items only', async () => {
  const { push, statuses, ask } = start({ driver: new EngineDriver({ stateBytesMax: 200 }) });
  expect(await push(LATER, LATER, LATER, {})).toMatchObject({ code: 'state_full' });
  await ask('POST', '/system/kv-timers', { timersSchedule: false });
  expect(await push(LATER)).toMatchObject({ code: 'timers_disabled' });
  expect(await statuses({})).toEqual(['queued']);
});

test('a delayed payload for an encrypted queue is sealed, or fails without a key', async () => {
  const { push, configure, pass, payloads, driver } = start();
  await configure({ encryptionEnabled: true });
  const secret = { payload: 'secret', headers: { h: 'v' } };
  await push({ ...secret, ...LATER }, secret, { ...secret, ...LATER, transactionId: 't' });
  pass(61);
  expect(await payloads()).toEqual(['secret', 'secret', 'secret']);
  expect(driver.entries.some(({ payload }) => Buffer.from(payload).includes('secret'))).toBe(false);
  expect(await start({ driver, config: {} }).push(LATER)).toMatchObject([
    { status: 'error', code: 'encryption_key_missing' },
  ]);
});

test('a schedule runs beside a stored message with its id for a queue with NUL', async () => {
  const { ask, driver, pass, take, expectRestorable } = start();
  const id = 'schedule:s@2030-01-01T00:01:00.000Z';
  const push = pushCommand([{ queue: 'q\0', id }], {
    idBase: driver.mintId(),
    hashKey: driver.hashKey,
  });
  driver.plan({ ...push, delays: Float64Array.of(600e6) });
  await ask('PUT', '/schedules/s', { queue: 'q', cron: '* * * * *', payload: 1 });
  expectRestorable();
  pass(61);
  expect(await take('q')).toMatchObject([{ transactionId: id, data: 1 }]);
});

describe('in a cluster', () => {
  const PUSH = [
    'POST',
    '/push',
    { items: [{ queue: 'q', payload: 1, transactionId: 't', delayMs: 20_000 }] },
  ];

  test('a pending message deduplicates and fires once after its leader has restarted @slow', async () => {
    const cluster = await TestMembers.start();
    const ask = async (...call) =>
      JSON.parse((await memberSender(cluster, cluster.followers[0])({}, call)).text);
    const [first] = await ask(...PUSH);
    await cluster.restart(cluster.leader.broker.status().nodeId);
    await cluster.time.pass(5_000_000);
    expect(await ask(...PUSH)).toEqual([{ ...first, status: 'duplicate' }]);
    await cluster.time.pass(20_000_000);
    expect((await ask('GET', '/pop/queue/q?batch=9&wait=false')).messages).toMatchObject([
      { id: first.message_id },
    ]);
  });

  test('a delay for a queue with NUL in its name is refused', async () => {
    const cluster = await TestMembers.start();
    const push = (item) => {
      const items = [{ payload: 1, transactionId: 't', ...item }];
      return memberSender(cluster, cluster.followers[0])({}, ['POST', '/push', { items }]);
    };
    const refusal = { status: 400, text: expect.stringContaining('NUL') };
    expect(await push({ queue: 's\0', ...LATER })).toMatchObject(refusal);
    for (const queue of ['s', 's\0']) expect((await push({ queue })).text).toContain('"queued"');
  });
});
