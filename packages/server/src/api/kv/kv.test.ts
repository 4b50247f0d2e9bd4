// The KV routes over an engine: bad input, the path routes, limits, the budget, the switch, grants and repeats.
// What the operations mean is tested against a model in test/model/kv-model.test.ts.

import { readKvRows } from '@queen-ts/engine';
import { EngineDriver } from '@queen-ts/engine/testing';
import { BrokerError, DEFAULT_TENANT, growsDisk } from '@queen-ts/protocol';
import type { Command } from '@queen-ts/protocol';
import { describe, expect, it } from 'vitest';
import { senderOf } from '../../testing/callers.ts';
import type { Call, Caller } from '../../testing/callers.ts';
import { engineEdge } from '../../testing/engine-edge.ts';

const put = (key: string, value: unknown = 1, rest: object = { forever: true }) => {
  return { op: 'put', ns: 'n', key, value, ...rest };
};
const get = (key: string) => ({ op: 'get', ns: 'n', key });
const many = <T>(length: number, make: (key: string) => T) =>
  Array.from({ length }, (_, i) => make(`k${i}`));
const LARGE = 'x'.repeat(65_534);
const ACQUIRE = { op: 'acquire', name: 'job', ttlSeconds: 9, owner: 'me' };

function start(limits = {}) {
  const node = engineEdge({}, new EngineDriver(limits));
  node.driver.checksRows = false;
  const sender = senderOf(node.edge);
  const as = async (caller: Caller, ...call: Call) => {
    const { status, text } = await sender(caller, call);
    return { status, ...JSON.parse(text) };
  };
  const ask = (...call: Call) => as({}, ...call);
  return { ...node, as, ask, kv: (...ops: object[]) => ask('POST', '/kv', ops) };
}

describe('a bad call', () => {
  const node = start();
  it.each<[string, unknown, number?]>([
    ['kv_bad_body', 7],
    ['kv_bad_body', { ...put('k'), value: undefined }],
    ['kv_bad_body', { ...get('k'), ttlSeconds: 5 }],
    ['kv_bad_body', { op: 'incr', ns: 'n', key: 'k', delta: 0.5, forever: true }],
    ['kv_unknown_op', { ...get('k'), op: 'toString' }],
    ['kv_bad_namespace', { ...get('k'), ns: 'Upper' }],
    ['kv_bad_key', get('')],
    ['kv_bad_key', get('a\0b')],
    ['kv_bad_key', get('\uD800')],
    ['kv_key_too_large', get('é'.repeat(257)), 413],
    ['kv_value_too_large', put('k', `${LARGE}x`), 413],
    ['kv_expiry_not_specified', put('k', 1, {})],
    ['kv_expiry_not_specified', put('k', 1, { forever: true, ttlSeconds: 1 })],
    ['kv_bad_ttl', put('k', 1, { ttlSeconds: 0 })],
    ['kv_bad_ttl', put('k', 1, { ttlSeconds: 1e15 })],
    ['kv_bad_expect', { ...put('k'), expect: null }],
    ['kv_bad_expect', { ...put('k'), op: 'putIfAbsent', expect: 3 }],
    ['kv_bad_expect', { ...get('k'), op: 'check' }],
    ['kv_prefix_required', { op: 'getPrefix', ns: 'n', prefix: '' }],
    ['kv_too_many_ops', many(256, get)],
    ['kv_too_many_keys', { op: 'getMany', ns: 'n', keys: many(1024, String) }],
    ['kv_duplicate_key_in_call', { ...get('first'), op: 'delete' }],
    ['kv_tenant_not_an_input', { ...get('k'), tenant: 'other' }],
  ])('is refused as a whole with %s (%#)', async (reason, ops, status = 400) => {
    const code = status === 400 ? 'kv_bad_request' : 'payload_too_large';
    const response = await node.kv(put('first'), ...([ops].flat() as object[]));
    expect(response).toEqual({ status, error: code, code, reason, detail: expect.any(String) });
    expect((await node.kv(get('first'))).results[0].found).toBe(false);
  });

  it('is refused when a misspelt field would drop a condition', async () => {
    const { status, error } = await node.kv({ ...put('k'), expct: 5 });
    expect([status, error]).toEqual([400, expect.stringContaining('did you mean "expect"')]);
  });
});

describe('the path routes', () => {
  it('take the rest of the path as the key, and keep the text of a value', async () => {
    const { send, app, kv } = start();
    const value = '{"n":12345678901234567890,"s":"a \\" b"}';
    const body = '{"forever":true,"value": { "n" : 12345678901234567890,\n"s":"a \\" b" } }';
    await send('PUT', '/api/v1/kv/n/a/b%20c%2Fd/', body);
    expect((await kv(get('a/b c/d/'))).results[0].found).toBe(true);
    const response = await app.request('/api/v1/kv/n/a%2Fb%20c/d/');
    expect(response.headers.get('etag')).toBe('"1"');
    expect(await response.text()).toContain(`"value":${value},`);
    expect((await send('POST', '/api/v1/kv/n/a/b')).status).toBe(405);
  });

  it('delete under a condition, with any of the three bodies', async () => {
    const { send, ask, kv } = start();
    await kv(put('a'), put('b'), put('c'));
    const lost = { ok: false, reason: 'kv_precondition', failedIndex: 0, kvReason: 'version' };
    expect(await ask('DELETE', '/kv/n/a', { expect: 9, required: true })).toMatchObject(lost);
    for (const [key, body] of Object.entries({ a: '{"expect":1}', b: 'null', c: undefined })) {
      const response = await send('DELETE', `/api/v1/kv/n/${key}`, body);
      expect(response.body).toMatchObject({ applied: true, key, value: 1 });
    }
  });

  it.each<[string, ...Call]>([
    ['kv_no_query_string', 'DELETE', '/kv/n/a?expect=3'],
    ['kv_no_query_string', 'GET', '/resources/kv/namespaces?x'],
    ['kv_field_in_path', 'PUT', '/kv/n/a', { value: 1, forever: true, namespace: 'n' }],
    ['kv_bad_body', 'PUT', '/kv/n/a'],
  ])('refuse with %s: %s %s', async (reason, ...call) => {
    expect(await start().ask(...call)).toMatchObject({ status: 400, reason });
  });
});

describe('reads', () => {
  it('stop at 4 MiB and say where to go on @slow', async () => {
    const { kv } = start();
    for (const op of many(70, (key) => put(key, LARGE))) await kv(op);
    const [some] = (await kv({ op: 'getMany', ns: 'n', keys: ['none', ...many(80, String)] }))
      .results;
    expect([some.rows.length, some.missing, some.truncated]).toEqual([64, ['none'], true]);
    const scan = { op: 'getPrefix', ns: 'n', prefix: 'k' };
    const [first] = (await kv(scan)).results;
    const [second] = (await kv({ ...scan, after: first.nextAfter })).results;
    expect([first.rows.length, second.rows.length, second.truncated]).toEqual([64, 6, false]);
  });

  it('pass over a bounded number of expired rows @slow', async () => {
    const { kv, driver } = start();
    for (let i = 0; i < 17; i += 1)
      await kv(...many(256, (key) => put(`${key}/${i}`, 1, { ttlSeconds: 1 })));
    await kv(put('kz'));
    driver.wait(1);
    const scan = { op: 'getPrefix', ns: 'n', prefix: 'k' };
    const [first] = (await kv(scan)).results;
    expect(first).toMatchObject({ rows: [], truncated: true });
    expect((await kv({ ...scan, after: first.nextAfter })).results[0].rows).toMatchObject([
      { key: 'kz' },
    ]);
  });

  it('make an expiry that they see part of the log', async () => {
    const { kv, ask, driver } = start();
    await kv(put('a', 1, { ttlSeconds: 1 }), { ...put('b'), ns: 'n.2' });
    driver.wait(1);
    const list = () => ask('POST', '/resources/kv/list', { namespace: 'n', includeExpired: true });
    expect((await list()).rows).toMatchObject([{ key: 'a', expired: true }]);
    expect((await kv(get('a'))).results[0].found).toBe(false);
    expect(driver.replica.nowUs).toBe(driver.engine.nowUs);
    expect((await ask('GET', '/resources/kv/namespaces')).namespaces).toEqual([
      { namespace: 'n.2', keys: 1 },
    ]);
  });
});

it('refuses growth beyond the memory budget, and nothing else', async () => {
  const { kv, ask } = start({ stateBytesMax: 1000 });
  const [{ token }] = (await ask('POST', '/locks', [ACQUIRE])).results;
  await kv(put('a', 'x'.repeat(890)));
  const full = {
    status: 507,
    code: 'state_full',
    error: expect.stringContaining('QUEEN_STATE_MAX_BYTES'),
  };
  expect(await kv(put('b'))).toEqual(full);
  expect(await ask('POST', '/locks', [{ ...ACQUIRE, name: 'other' }])).toEqual(full);
  const operations = [{ type: 'push', queue: 'q', payload: 1 }];
  expect(await ask('POST', '/transaction', { operations, kv: [put('b')] })).toEqual(full);
  expect((await ask('GET', '/resources/queues')).queues).toEqual([]);
  const renewed = await ask('POST', '/locks', [{ ...ACQUIRE, op: 'renew', token }]);
  expect(renewed.results[0].renewed).toBe(true);
  expect((await kv(get('a'), put('a', 'y'.repeat(890)))).status).toBe(200);
  expect((await kv({ ...get('a'), op: 'delete' }, put('b'))).status).toBe(200);
});

it('needs a disk with room only to store', async () => {
  const { broker, kv, ask } = start();
  const commands: Command[] = [];
  const { onSubmit } = broker;
  broker.onSubmit = (command, options) => (commands.push(command), onSubmit(command, options));
  for (const op of [put('a'), get('a'), { ...get('a'), op: 'delete' }]) {
    await kv(op);
    await ask('POST', '/transaction', { kv: [op] });
  }
  await ask('POST', '/locks', [ACQUIRE]);
  await ask('POST', '/locks', [{ ...ACQUIRE, op: 'renew', token: 1 }]);
  expect(commands.map(growsDisk).map(Number)).toEqual([1, 1, 0, 0, 0, 0, 1, 0]);
});

it('can be switched off, apart from browsing', async () => {
  const { kv, ask } = start();
  await kv(put('a'));
  expect((await ask('POST', '/system/kv-timers', {})).status).toBe(400);
  await ask('POST', '/system/kv-timers', { kv: false });
  expect(await ask('GET', '/system/kv-timers')).toMatchObject({
    kvEnabled: false,
    timersFireEnabled: true,
  });
  const off = { status: 503, code: 'kv_disabled' };
  expect(await kv(get('a'))).toMatchObject({ ...off, error: 'kv_disabled' });
  expect(await ask('POST', '/locks', [ACQUIRE])).toMatchObject(off);
  expect(await ask('POST', '/transaction', { kv: [put('b')] })).toMatchObject(off);
  expect((await ask('POST', '/resources/kv/list', { namespace: 'n' })).rows).toHaveLength(1);
  await ask('POST', '/system/kv-timers', { kv: true });
  expect((await kv(get('a'))).status).toBe(200);
});

it.each<[object, number]>([
  [{ op: 'get', key: 'job#0' }, 200],
  [{ op: 'delete', key: 'jobs#0' }, 403],
  [{ op: 'getMany', keys: ['job#0', 'other#0'] }, 403],
  [{ op: 'getPrefix', prefix: 'job#' }, 200],
  [{ op: 'getPrefix', prefix: 'job' }, 403],
  [{ op: 'getPrefix', prefix: 'qu' }, 200],
])('applies grants to the lock behind a permit: %j', async (op, status) => {
  const response = await start().as({ queues: ['job', 'q*'] }, 'POST', '/kv', [
    { ns: 'queen-locks', ...op },
  ]);
  expect(response.status).toBe(status);
});

it.each([1, 2, 100])('lists the locks that grants cover, in pages of %i', async (limit) => {
  const { as, ask } = start();
  const names = ['a', 'job', 'jobs', 'q1', 'q2', 'qq', 'x', 'y', 'z'];
  await ask(
    'POST',
    '/locks',
    names.map((name) => ({ ...ACQUIRE, name })),
  );
  const queues = ['z', 'qq', 'job', 'y*', 'q*', 'a#*'];
  const list = async (prefix: string, after?: string): Promise<string[]> => {
    const body = { namespace: 'queen-locks', prefix, after, limit };
    const { status, rows, nextAfter } = await as({ queues }, 'POST', '/resources/kv/list', body);
    expect([status, rows?.length <= limit]).toEqual([200, true]);
    const rest = nextAfter === null ? [] : await list(prefix, nextAfter);
    return [...rows.map(({ key }) => key.slice(0, -2)), ...rest];
  };
  expect(await list('')).toEqual(['job', 'q1', 'q2', 'qq', 'y', 'z']);
  expect([await list('j'), await list('q2'), await list('x')]).toEqual([['job'], ['q2'], []]);
});

it('names the place of an unknown field in a body that is an array', async () => {
  const call: Call = ['POST', '/locks', [{ ...ACQUIRE, limt: 2 }], { 'queen-strict': 'true' }];
  expect((await start().ask(...call)).error).toContain('"limt" in [0]: did you mean');
});

it("obeys a tenant's quota, and deletes its rows in steps", async () => {
  const { as, ask, driver } = start({ stepRowsMax: 4 });
  for (const tenant of ['a', 'ab'])
    await as(
      { tenant },
      'POST',
      '/kv',
      many(10, (key) => put(key)),
    );
  const { usage } = await ask('GET', '/resources/quota?tenant=a');
  expect(await as({ tenant: 'a' }, 'GET', '/resources/queues')).toMatchObject({
    kvRows: 10,
    kvBytes: usage.bytes,
  });
  await ask('POST', '/system/quota', { tenant: 'a', maxBytes: usage.bytes });
  expect((await as({ tenant: 'a' }, 'POST', '/kv', [put('k0', 2)])).status).toBe(200);
  expect((await as({ tenant: 'a' }, 'POST', '/kv', [put('k0', 10)])).code).toBe(
    'storage_quota_exceeded',
  );
  await ask('POST', '/system/quota', { tenant: 'a', enabled: false });
  expect((await as({ tenant: 'a' }, 'POST', '/kv', [put('x')])).code).toBe('feature_gated');
  expect((await as({ tenant: 'a' }, 'POST', '/locks', [ACQUIRE])).code).toBe('feature_gated');
  expect((await as({ tenant: 'a' }, 'DELETE', '/kv/n/k0')).applied).toBe(true);
  const steps = [1, 2, 3].map(() => driver.plan({ kind: 'deleteTenant', tenant: 'a' }));
  expect(steps.map((step) => 'next' in step && step.next !== undefined)).toEqual([
    true,
    true,
    false,
  ]);
  const namespaces = async (tenant: string) =>
    (await as({ tenant }, 'GET', '/resources/kv/namespaces')).namespaces;
  expect([await namespaces('a'), await namespaces('ab')]).toEqual([
    [],
    [{ namespace: 'n', keys: 10 }],
  ]);
});

it.each(['/kv', '/transaction'])(
  'repeats the results of %s, without large values',
  async (path) => {
    const { ask, kv } = start();
    await kv(put('large', LARGE));
    const ops = [get('large'), { op: 'incr', ns: 'n', key: 'c', forever: true }, put('p', LARGE)];
    const send = () =>
      ask('POST', path, path === '/kv' ? ops : { kv: ops }, { 'idempotency-key': 'k' });
    const [read, ...writes] = (await send()).results;
    expect(read.value).toBe(LARGE);
    expect((await send()).results).toEqual([
      { ...read, value: undefined, valueOmitted: true },
      ...writes,
    ]);
    expect((await kv(get('c'))).results[0].value).toBe(1);
  },
);

describe('a standby or a fenced source', () => {
  const refuseCommands = ({ broker }: ReturnType<typeof start>, code: 'standby' | 'no_leader') => {
    broker.onSubmit = () => {
      throw new BrokerError(code, 'refused');
    };
  };

  it('reads rows, and hides expired ones without removing them', async () => {
    const node = start();
    await node.kv(put('k0'), put('k1', 1, { ttlSeconds: 1 }));
    refuseCommands(node, 'standby');
    node.broker.view = () => node.driver.engine.view(node.driver.nowUs + 2_000_000);

    const prefix = { op: 'getPrefix', ns: 'n', prefix: 'k' };
    expect(await node.kv(get('k0'), get('k1'), prefix)).toMatchObject({
      results: [{ found: true, value: 1 }, { found: false }, { rows: [{ key: 'k0' }] }],
    });
    expect(await node.ask('GET', '/resources/kv/namespaces')).toMatchObject({
      namespaces: [{ keys: 2 }],
    });
  });

  it('applies grants and the switch', async () => {
    const node = start();
    await node.ask('POST', '/system/kv-timers', { kv: false });
    const whenOff = await node.kv(get('k'));
    refuseCommands(node, 'standby');

    expect(await node.kv(get('k'))).toEqual(whenOff);
    expect((await node.as({ queues: ['other'] }, 'GET', '/kv/n/k')).status).toBe(403);
  });

  it("applies a key's grants", () => {
    const { driver } = start();
    const access = { tenant: DEFAULT_TENANT, narrowing: { id: 'key', layers: [[]] } };
    const view = driver.engine.view(driver.nowUs).as(access);

    expect(readKvRows(view, [{ op: 'get', ns: 'n', key: 'k' }]).next().value).toMatchObject({
      code: 'scope_denied',
    });
  });

  it('refuses a check, and hides no other error', async () => {
    const node = start();
    refuseCommands(node, 'standby');
    expect(await node.kv({ ...get('k'), op: 'check', expect: 0 })).toMatchObject({
      code: 'standby',
    });
    refuseCommands(node, 'no_leader');
    expect(await node.kv(get('k'))).toMatchObject({ code: 'no_leader' });
  });
});
