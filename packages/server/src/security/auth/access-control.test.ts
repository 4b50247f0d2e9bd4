import { PUSH_PART } from '@queen-ts/protocol';
import { describe, expect, onTestFinished, test } from 'vitest';
import { ROUTES } from '../../api/index.ts';
import { readConfig } from '../../config/config.ts';
import { createTestBroker } from '../../test-broker.ts';
import { serveApp, testEdge } from '../../testing/test-edge.ts';
import { bearer, JWT_ENV, sign } from '../../testing/tokens.ts';

const ANA = await bearer({ sub: 'ana', role: 'admin' });
const BOB = await bearer({ sub: 'bob', role: 'read-write' });

async function start(env = {}) {
  const lines: string[] = [];
  const broker = await createTestBroker({
    env: { ...JWT_ENV, LOG_LEVEL: 'trace', QUEEN_LOG_JSON: true, ...env },
    log: (line) => void lines.push(line),
  });
  onTestFinished(broker.close);
  /** `request` is `METHOD /path`; a path without a leading slash lies under /api/v1. */
  const call = async (headers, request, body?) => {
    const [method, path] = request.split(' ');
    const url = path.startsWith('/') ? path : `/api/v1/${path}`;
    const response = await broker.fetch(url, { method, headers, body: JSON.stringify(body) });
    const text = await response.text();
    const json = /^[[{]/.test(text) ? JSON.parse(text) : undefined;
    return { status: response.status, headers: response.headers, text, json };
  };
  const pop = async (query = '') =>
    (await call(BOB, `GET pop/queue/q?batch=10000&partitions=0${query}`)).json?.messages ?? [];
  return { broker, lines, call, pop };
}

async function connect(env = {}) {
  const node = testEdge({ config: { jwt: readConfig({ ...JWT_ENV, ...env }).jwt } });
  const served = await serveApp(node.app);
  onTestFinished(served.close);
  return { ...node, client: await served.connect() };
}

describe('producerSub', () => {
  const forged = { queue: 'q', payload: 1, producerSub: 'bob' };
  const many = Array.from({ length: PUSH_PART.GROUPS_MAX + 1 }, (_, i) => ({
    ...forged,
    partition: `p${i}`,
  }));

  describe.each([false, true])('with encryption %s', (encryptionEnabled) => {
    test.each([
      ['a push', 'POST push', { items: [forged], producerSub: 'bob' }, 1],
      ['a push in parts', 'POST push', { items: many }, many.length],
      ['a transaction', 'POST transaction', { operations: [{ type: 'push', items: [forged] }] }, 1],
    ])('of %s is the subject of the token', async (_name, request, body, count) => {
      const { call, pop } = await start({ QUEEN_ENCRYPTION_KEY: 'ab'.repeat(32) });
      await call(ANA, 'POST configure', { queue: 'q', options: { encryptionEnabled } });
      await call(ANA, request, body);
      expect((await pop()).map((it) => it.producerSub)).toEqual(Array(count).fill('ana'));
    });
  });

  test('stays with its message when callers push at once', async () => {
    const { call, pop } = await start();
    const callers = [ANA, BOB, await bearer({ role: 'write-only' })];
    const subjects = ['ana', 'bob', null];
    const push = (i) => call(callers[i], 'POST push', { items: [{ queue: 'q', payload: i }] });
    await Promise.all([0, 1, 2, 0, 1, 2].map(push));
    const messages = await pop();
    expect(messages).toHaveLength(6);
    for (const { data, producerSub } of messages) expect(producerSub).toBe(subjects[data]);
  });

  test('is kept by a dead letter, and absent from its replayed copy', async () => {
    const { call, pop } = await start();
    await call(ANA, 'POST push', { items: [forged] });
    const [{ transactionId, partitionId, leaseId }] = await pop();
    await call(BOB, 'POST ack', { transactionId, partitionId, leaseId, status: 'dlq' });
    const [letter] = (await call(BOB, 'GET dlq?queue=q')).json.messages;
    const stored = await call(BOB, `GET messages/${partitionId}/${transactionId}`);
    expect(stored.json).toMatchObject({ status: 'dead_letter', producerSub: 'ana' });
    await call(BOB, `POST dlq/${letter.id}/replay`, {});
    expect(await pop()).toMatchObject([{ data: 1, producerSub: null }]);
  });
});

test('an Idempotency-Key repeats for its subject, also with a new token, and for no other', async () => {
  const { call, pop } = await start();
  const push = async (token) => {
    const headers = { ...token, 'idempotency-key': 'k' };
    return (await call(headers, 'POST push', { items: [{ queue: 'q', payload: 1 }] })).text;
  };
  const first = await push(ANA);
  expect(await push(await bearer({ sub: 'ana', role: 'admin', jti: 'renewed' }))).toBe(first);
  expect(await push(BOB)).not.toBe(first);
  expect((await pop()).map((it) => it.producerSub)).toEqual(['ana', 'bob']);
});

test('/auth/me describes the token, and no header changes its tenant', async () => {
  const { call } = await start({ QUEEN_TENANCY_HEADER: true, QUEEN_KV_TRUSTED_PROXY: true });
  const claims = { sub: 'ana', role: 'admin', tenant: 'acme', queues: ['a*'], exp: 2 ** 33 };
  const token = await bearer(claims);
  expect((await call(token, 'GET /auth/me')).json).toEqual({
    pushLimits: expect.any(Object),
    authEnabled: true,
    subject: 'ana',
    roles: ['admin'],
    tenant: 'acme',
    grants: ['a*'],
    clusterAccess: false,
    expiresAt: 2 ** 33,
  });
  const headers = { ...token, 'x-queen-tenant': '00000000-0000-0000-0000-000000000001' };
  expect((await call(headers, 'GET /auth/me')).status).toBe(403);
  expect((await call(headers, 'GET resources/queues')).status).toBe(403);
});

test('without authentication, a token is ignored and every caller is admin', async () => {
  const { call } = await start({ JWT_ENABLED: false });
  const { json } = await call({ authorization: 'Bearer junk' }, 'GET /auth/me');
  expect(json).toMatchObject({ authEnabled: false, subject: null, roles: ['admin'] });
});

test('the SDK sends its token, and reports a refusal by its code', async () => {
  const { broker } = await start();
  const queue = broker.connect({ bearerToken: await sign({ role: 'write-only' }) }).queue('q');
  await queue.push({ data: 1 });
  await expect(queue.wait(false).pop()).rejects.toMatchObject({ code: 'forbidden' });
  await expect(broker.client.queue('q').push({ data: 2 })).rejects.toMatchObject({
    code: 'unauthorized',
    retryable: false,
  });
});

test('every admin route logs its caller and its result, also a refusal', async () => {
  const { call, lines } = await start();
  for (const { id, method, path } of ROUTES.filter(({ role }) => role === 'admin')) {
    for (const [subject, token] of Object.entries({ ana: ANA, bob: BOB })) {
      lines.length = 0;
      const target = path.replaceAll(/:\w+/g, '1');
      const { status } = await call(token, `${method} ${target}`);
      const logged = lines.map((line) => JSON.parse(line)).filter((it) => 'action' in it);
      expect(logged).toMatchObject([{ msg: 'admin action', action: id, status, subject }]);
    }
  }
  await call(ANA, 'DELETE dlq?queue=q');
  expect(JSON.parse(lines.at(-1)!)).toMatchObject({ path: '/api/v1/dlq', query: { queue: 'q' } });
});

test('the log of a quota change names the tenant that it applies to', async () => {
  const { call, lines } = await start();
  await call(ANA, 'POST resources/quota', { tenant: 'acme', enabled: false });
  const logged = lines.filter((line) => line.includes('admin action'));
  expect(logged.map((line) => JSON.parse(line))).toMatchObject([
    { subject: 'ana', change: { tenant: 'acme', enabled: false } },
  ]);
});

test('refusals are counted, and no token or key is in a log, a response or a metric', async () => {
  const { call, lines } = await start();
  const expired = await bearer({ exp: 1 });
  const forged = await bearer({ role: 'admin' }, { alg: 'HS256' }, Buffer.alloc(32));
  const tokens = [ANA, BOB, expired, forged, { authorization: `x${ANA.authorization}` }];
  const seen: string[] = [];
  for (const token of tokens) {
    const misplaced = `access_token=${token.authorization.split(' ')[1]}`;
    const { text, headers } = await call(token, `DELETE resources/queues/q?${misplaced}`);
    seen.push(text, ...headers.values());
  }
  const { text: metrics } = await call(ANA, 'GET /metrics/prometheus');
  expect(metrics.match(/^queen_auth_refused_total.*/gm)).toEqual(
    ['role', 'expired', 'signature', 'malformed'].map(
      (reason) => `queen_auth_refused_total{reason="${reason}"} 1`,
    ),
  );
  const everything = [...seen, ...lines, metrics].join('\n');
  const parts = tokens.flatMap(({ authorization }) => authorization.split(/[ .]/).slice(1));
  for (const part of [...parts, JWT_ENV.JWT_SECRET]) {
    expect(everything).not.toContain(part.slice(0, 12));
  }
});

describe('on a socket', () => {
  test('a refusal comes before the body is requested, and before any warning', async () => {
    const { client } = await connect();
    await client.send(
      'POST /api/v1/push?typo=1 HTTP/1.1\r\nHost: test\r\nQueen-Strict: true\r\n' +
        'Expect: 100-continue\r\nContent-Length: 999999999\r\n\r\n',
    );
    const { status, headers, json } = await client.response();
    expect(status).toBe(401);
    expect(json).toMatchObject({ error: 'Authentication required', code: 'unauthorized' });
    expect(headers.get('www-authenticate')).toBe('Bearer');
    expect(headers.has('queen-warning')).toBe(false);
  });

  test.each([
    ['/open', 404],
    ['/open?x=/api/v1/push', 404],
    ['/below/a/b', 404],
    ['/opener', 401],
    ['/open/x', 401],
    ['/OPEN', 401],
    ['/%6Fpen', 401],
    ['/below', 401],
    ['/below/../api/v1/resources/queues', 401],
    ['/below/%2e%2E/api/v1/resources/queues', 400],
    ['/below/..%2Fapi/v1/resources/queues', 401],
    ['/below/..\\api/v1/resources/queues', 400],
    ['/below/..;/api/v1/resources/queues', 401],
    ['/below//api/v1/resources/queues', 401],
    ['http://test/below/../api/v1/resources/queues', 401],
    ['/api/v1/resources/queues?/below/', 401],
    ['/api/v1/resources/queues#/below/', 401],
  ])('with JWT_SKIP_PATHS, GET %s responds %i', async (target, status) => {
    const { client } = await connect({ JWT_SKIP_PATHS: '/, /open, /below/' });
    await client.get(target);
    expect((await client.response()).status).toBe(status);
  });
});

test('a skipped route needs no token and no role, but a token that is sent counts', async () => {
  const { call, pop } = await start({ JWT_SKIP_PATHS: '/api/v1/push' });
  const push = async (token) =>
    (await call(token, 'POST push', { items: [{ queue: 'q', payload: 1 }] })).status;
  expect(await push({})).toBe(201);
  expect(await push(await bearer({ sub: 'eve' }))).toBe(201);
  expect(await push(await bearer({ sub: 'eve', exp: 1 }))).toBe(401);
  expect((await pop()).map((it) => it.producerSub)).toEqual([null, 'eve']);
});

describe('the Prometheus metrics', () => {
  const SCRAPE = 'GET /metrics/prometheus';

  test('need a token for the whole cluster', async () => {
    const { call } = await start();
    const statusOf = async (claims) => (await call(await bearer(claims), SCRAPE)).status;
    expect((await call({}, SCRAPE)).status).toBe(401);
    expect(await statusOf({ role: 'admin', tenant: 'acme' })).toBe(403);
    expect(await statusOf({ role: 'admin', queues: ['q'] })).toBe(403);
    expect(await statusOf({ role: 'read-only' })).toBe(200);
  });

  test('take QUEEN_METRICS_TOKEN, which opens nothing else', async () => {
    const { call } = await start({ QUEEN_METRICS_TOKEN: 'scraper' });
    expect((await call({ authorization: 'Bearer scraper' }, SCRAPE)).status).toBe(200);
    expect((await call({ authorization: 'Bearer scrape' }, SCRAPE)).status).toBe(401);
    expect((await call({}, SCRAPE)).status).toBe(401);
    expect((await call(BOB, SCRAPE)).status).toBe(200);
    expect((await call({ authorization: 'Bearer scraper' }, 'GET dlq')).status).toBe(401);
  });

  test('are open if JWT_SKIP_PATHS names them', async () => {
    const { call } = await start({ JWT_SKIP_PATHS: '/metrics/prometheus' });
    expect((await call({}, SCRAPE)).status).toBe(200);
  });
});
