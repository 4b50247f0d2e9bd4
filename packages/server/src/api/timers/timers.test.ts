// Timers through the HTTP API of a test broker, whose clock drives them.

import * as zlib from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { ACME, encryptQueue, tenantBroker } from '../../testing/tenant-broker.ts';

const KEY = { QUEEN_ENCRYPTION_KEY: '07'.repeat(32) };
const HEADERS = { schema: 'é' };

const base64 = (text) => Buffer.from(text).toString('base64');
const schedule = (timerKey, fields = {}) => {
  const payload = base64(JSON.stringify(timerKey));
  return { op: 'schedule', queue: 'q', timerKey, delayMs: 1000, payload, ...fields };
};
const cancel = (timerKey) => ({ op: 'cancel', queue: 'q', timerKey });
const write = (send, ...operations) => send('POST', '/timers', { operations });
const statuses = ({ body }) => body.results.map(({ status }) => status);
const refusal = ({ status, body }) => [status, body.code];
const count = async (send, prefix = '') =>
  (await send('GET', `/timers/q?mode=count&prefix=${prefix}`)).body.count;

/** What was appended, read without a consumer. */
async function fired(send, queue = 'q') {
  const entries = [{ queue, partition: 'Default', offset: 0 }];
  const { body } = await send('POST', '/fetch', { entries, maxWaitMs: 0 });
  return body.entries[0].records.map(({ payload }) => payload);
}

test('timers fire in the order of their times, not early, once, and with nobody waiting', async () => {
  const { acme, other, advance, metrics } = await tenantBroker();
  await write(
    acme,
    schedule('late', { delayMs: 86_400_000 }),
    schedule('soon'),
    schedule('now', { delayMs: -5 }),
  );
  expect(await fired(acme)).toEqual(['now']);
  await advance(999);
  expect(await fired(acme)).toEqual(['now']);
  await advance(1);
  expect(await fired(acme)).toEqual(['now', 'soon']);
  expect(await metrics()).toMatch(/^queen_timers_pending 1$/m);
  await advance(2 * 86_400_000);
  expect([await fired(acme), await fired(other), await count(acme)]).toEqual([
    ['now', 'soon', 'late'],
    [],
    0,
  ]);
  expect(await metrics()).toContain('queen_timers_fired_total{result="appended"} 3');
});

test('a reschedule replaces time and message, a cancel removes both, and a repeat gets the first result', async () => {
  const { operator: send, advance } = await tenantBroker();
  await write(send, schedule('a'), schedule('b', { txn: 'tb' }), schedule('c'));
  const { createdAt } = (await send('GET', '/timers/q/a')).body;
  await advance(500);
  const operations = [
    schedule('a', { payload: base64('2') }),
    cancel('x'),
    cancel('b'),
    schedule('c', { delayMs: 0 }),
  ];
  const once = () => send('POST', '/timers', operations, { 'idempotency-key': 'k' });
  const first = await once();
  expect(statuses(first)).toEqual(['rescheduled', 'absent', 'cancelled', 'rescheduled']);
  expect(first.body.results[2].txn).toBe('tb');
  await advance(999);
  expect((await once()).body).toEqual(first.body);
  const { messageId, deliverAt } = first.body.results[0];
  expect((await send('GET', '/timers/q/a')).body).toMatchObject({
    createdAt,
    messageId,
    deliverAt,
    txn: messageId,
  });
  expect(await fired(send)).toEqual(['c']);
  await advance(1);
  expect(await fired(send)).toEqual(['c', 2]);
});

test('a timer whose transaction id the queue remembers is removed without a message', async () => {
  const { operator: send, advance, metrics } = await tenantBroker();
  await write(send, schedule('a', { txn: 't' }), schedule('b', { txn: 't' }));
  await advance(1000);
  expect([await fired(send), await count(send)]).toEqual([['a'], 0]);
  expect(await metrics()).toContain('queen_timers_fired_total{result="duplicate"} 1');
});

test('lists page by key, counts take a prefix, and keys may contain slashes', async () => {
  const { acme: send, advance } = await tenantBroker();
  const keys = Array.from({ length: 1200 }, (_, i) => `${i % 2 === 0 ? 'a' : 'é'}/${1000 + i}`);
  for (let i = 0; i < keys.length; i += 200)
    await write(send, ...keys.slice(i, i + 200).map((key) => schedule(key)));
  await write(send, schedule('k', { queue: 'q2' }));
  const first = (await send('GET', '/timers/q?limit=5000')).body;
  const rest = (await send('GET', `/timers/q?limit=200&after=${first.nextAfter}`)).body;
  expect([...first.rows, ...rest.rows].map(({ timerKey }) => timerKey)).toEqual(keys.toSorted());
  expect([first.truncated, rest.truncated, rest.nextAfter]).toEqual([true, false, null]);
  expect((await send('GET', '/timers/q?prefix=é/100')).body.rows).toHaveLength(5);
  expect([await count(send), await count(send, 'é'), await count(send, 'b')]).toEqual([
    1200, 600, 0,
  ]);
  expect((await send('GET', '/timers?limit=1')).body).toEqual({
    queues: [{ queue: 'q', count: 1200 }],
    truncated: true,
    nextAfter: 'q',
  });
  expect((await send('GET', '/resources/queues')).body.timerRows).toBe(1201);
  expect((await send('DELETE', '/timers/q/a/1000')).body.status).toBe('cancelled');
  await advance(1000);
  expect([await count(send), (await send('GET', '/timers')).body.queues]).toEqual([0, []]);
});

describe.each([
  ['/timers', (operation) => [operation]],
  ['/transaction', (operation) => ({ timers: [operation] })],
])('on an encrypted queue, through %s', (path, bodyOf) => {
  const configure = (send) => encryptQueue(send, 'q');

  test('the payload is sealed, and peek and pop open it', async () => {
    const { acme: send, advance } = await tenantBroker(KEY);
    await configure(send);
    await send('POST', path, bodyOf(schedule('secret', { partition: 'p', headers: HEADERS })));
    expect((await send('GET', '/timers/q/secret')).body).toMatchObject({
      encrypted: true,
      payload: base64('"secret"'),
      headers: HEADERS,
    });
    await advance(1000);
    const message = { data: 'secret', partition: 'p', headers: HEADERS };
    expect((await send('GET', '/messages')).body.messages).toMatchObject([
      { ...message, isEncrypted: true },
    ]);
    expect((await send('GET', '/pop/queue/q')).body.messages).toMatchObject([message]);
  });

  test('a node without a key refuses it', async () => {
    const { acme: send } = await tenantBroker();
    await configure(send);
    expect(refusal(await send('POST', path, bodyOf(schedule('a'))))).toEqual([
      400,
      'encryption_key_missing',
    ]);
  });
});

test('a transaction that is rolled back neither schedules nor cancels', async () => {
  const { operator: send } = await tenantBroker();
  await write(send, schedule('old'));
  const timers = [cancel('old'), schedule('new')];
  const kv = [{ op: 'putIfAbsent', ns: 'n', key: 'k', value: 1, forever: true, required: true }];
  const keys = async () =>
    (await send('GET', '/timers/q')).body.rows.map(({ timerKey }) => timerKey);
  await send('POST', '/transaction', { kv });
  expect((await send('POST', '/transaction', { kv, timers })).body.reason).toBe('kv_precondition');
  const invalid = await send('POST', '/transaction', {
    timers: [...timers, schedule('far', { delayMs: 1e12 })],
  });
  expect([invalid.status, invalid.body.reason, await keys()]).toEqual([
    400,
    'timer_horizon_exceeded',
    ['old'],
  ]);
  expect(statuses(await send('POST', '/transaction', { timers }))).toEqual([
    'cancelled',
    'scheduled',
  ]);
  expect(await keys()).toEqual(['new']);
});

test('push maintenance holds timers back and refuses schedules, but no cancel', async () => {
  const { operator: send, advance, metrics } = await tenantBroker();
  await write(send, schedule('a'), schedule('b'));
  await send('POST', '/system/maintenance', { enabled: true });
  await advance(4000);
  const mixed = await write(send, cancel('a'), schedule('c'));
  expect(refusal(mixed)).toEqual([503, 'maintenance']);
  expect(mixed.headers.get('x-queen-timers-hint')).toContain('cancels');
  expect(statuses(await write(send, cancel('b')))).toEqual(['cancelled']);
  expect(await metrics()).toMatch(/^queen_timers_oldest_late_seconds (2\.99|3)/m);
  await send('POST', '/system/maintenance', { enabled: false });
  await advance(1);
  expect(await fired(send)).toEqual(['a']);
});

describe('quotas', () => {
  const setQuota = (send, quota) => send('POST', '/resources/quota', { tenant: ACME, ...quota });

  test('pending timers count as stored bytes, and go with their tenant', async () => {
    const { operator, acme, other } = await tenantBroker();
    await setQuota(operator, { maxBytes: 1000 });
    const payload = base64(JSON.stringify('x'.repeat(600)));
    await write(other, schedule('a'));
    await write(acme, schedule('a', { payload }));
    expect(statuses(await write(acme, schedule('a', { payload })))).toEqual(['rescheduled']);
    const items = [{ queue: 'q', payload }];
    for (const reply of [
      await write(acme, schedule('b', { payload })),
      await acme('POST', '/push', { items }),
    ]) {
      expect(refusal(reply)).toEqual([403, 'storage_quota_exceeded']);
    }
    await operator('DELETE', `/resources/tenant?tenant=${ACME}`);
    expect([await count(acme), await count(other)]).toEqual([0, 1]);
  });

  test('the rate counts a timer when it is scheduled, and not when it fires', async () => {
    const { operator, acme, advance } = await tenantBroker();
    await setQuota(operator, { maxMessagesPerSecond: 2 });
    await write(acme, ...['a', 'b', 'c'].map((key) => schedule(key, { delayMs: 5000 })));
    expect(refusal(await write(acme, schedule('d')))).toEqual([429, 'rate_limited']);
    await advance(5000);
    expect(statuses(await write(acme, schedule('d')))).toEqual(['scheduled']);
  });

  test('a timer whose queue cannot be created is retried with backoff, and holds up no other', async () => {
    const { operator, acme, other, advance } = await tenantBroker();
    await write(acme, schedule('a'));
    await write(other, schedule('b'));
    await setQuota(operator, { enabled: false });
    expect(refusal(await write(acme, schedule('c')))).toEqual([403, 'feature_gated']);
    await advance(8100);
    expect(await fired(other)).toEqual(['b']);
    expect((await acme('GET', '/timers/q/a')).body).toMatchObject({
      attempts: 4,
      lastError: 'feature_gated',
    });
    await setQuota(operator, {});
    await advance(8000);
    expect([await fired(acme), await count(acme)]).toEqual([['a'], 0]);
  });
});

test('ordinary spellings are read', async () => {
  const { operator: send } = await tenantBroker();
  const url = Buffer.from(' "?>?>~"\n').toString('base64url');
  const zstd = base64(zlib.zstdCompressSync('{"z":1}'));
  const operations = [
    schedule(7, { op: 'Reschedule', delayMs: '0', txn: 8, partition: null, headers: null }),
    schedule('url', { delayMs: 0, payload: `${url.slice(0, 4)}\n${url.slice(4)}` }),
    schedule('zstd', { delayMs: 0, payload: zstd, payloadZstd: true, encrypted: false }),
  ];
  await send('POST', '/timers', operations, { 'queen-strict': 'true' });
  expect(await fired(send)).toEqual([7, '?>?>~', { z: 1 }]);
});

test('unknown fields and odd names get a warning', async () => {
  const { operator: send } = await tenantBroker();
  const warningOf = async (fields) =>
    (await write(send, schedule('plain'), schedule('a', fields))).headers.get('queen-warning');
  expect(await warningOf({})).toBeNull();
  expect(await warningOf({ colour: 'red' })).toContain('colour');
  expect(await warningOf({ queue: 'q ' })).toContain('white space');
  expect(await warningOf({ partition: '..' })).toContain('URL path');
});

test('invalid operations refuse the whole request and name the cause', async () => {
  const env = {
    QUEEN_TIMERS_MAX_HORIZON_S: 60,
    QUEEN_TIMERS_MAX_PAYLOAD_BYTES: 100,
    QUEEN_TIMERS_MAX_OPS_PER_CALL: 2,
  };
  const { operator: send } = await tenantBroker(env);
  const large = JSON.stringify('x'.repeat(99));
  for (const [fields, status, reason] of [
    [{ op: 'fire' }, 400, 'timers_bad_op'],
    [{ queue: '' }, 400, 'timers_queue_required'],
    [{ queue: 'q\0a' }, 400, 'timers_queue_required'],
    [{ timerKey: {} }, 400, 'timers_key_required'],
    [{ timerKey: 'k'.repeat(513) }, 400, 'timers_key_required'],
    [{ timerKey: '\ud800' }, 400, 'timers_key_required'],
    [{ timerKey: 'valid' }, 400, 'timers_duplicate_key'],
    [{ partition: 'p'.repeat(500) }, 413, 'name_too_long'],
    [{ delayMs: '5m' }, 400, 'timers_delay_required'],
    [{ delayMs: 60_001 }, 403, 'timer_horizon_exceeded'],
    [{ payload: null }, 400, 'timers_payload_required'],
    [{ payload: { a: 1 } }, 400, 'timers_payload_not_base64'],
    [{ payload: '{"a":1}' }, 400, 'timers_payload_not_base64'],
    [{ payload: base64('1},{"forged":1') }, 400, 'timers_payload_not_json'],
    [{ payload: base64([0x22, 0xff, 0x22]) }, 400, 'timers_payload_not_json'],
    [{ payload: base64(large) }, 413, 'timers_payload_too_large'],
    [
      { payload: base64(zlib.zstdCompressSync(large)), payloadZstd: true },
      413,
      'timers_payload_too_large',
    ],
    [{ payloadZstd: true }, 400, 'timers_bad_op'],
    [{ encrypted: true }, 400, 'timers_bad_op'],
    [{ headers: { A: 'b' } }, 400, 'timers_bad_op'],
    [{ deliverAt: '2030-01-01' }, 400, 'timers_server_owned_field'],
    [{ _x: 1 }, 400, 'timers_server_owned_field'],
  ]) {
    const reply = await write(send, schedule('valid', { delayMs: 60_000 }), schedule('a', fields));
    expect([fields, reply.status, reply.body.reason]).toEqual([fields, status, reason]);
    expect(reply.body.detail).toContain('operations[1]');
  }
  const reasonOf = async (method, path, body?) => (await send(method, path, body)).body.reason;
  expect(await reasonOf('POST', '/timers', ['a', 'b', 'c'].map(cancel))).toBe(
    'timers_too_many_ops',
  );
  expect(await reasonOf('POST', '/timers', {})).toBe('timers_bad_body');
  expect(await reasonOf('GET', '/timers/q?mode=sum')).toBe('timers_read_mode_unknown');
  expect(await reasonOf('GET', '/timers/q?mode=count&limit=1')).toBe('timers_count_paged');
  expect(await reasonOf('GET', '/timers/q%00a')).toBe('timers_queue_required');
  expect(await count(send)).toBe(0);
});
