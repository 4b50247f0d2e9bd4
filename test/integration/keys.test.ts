// Keys and client tokens: what they reach, and how they end.

import type { Grant } from '@queen-ts/client';
import { buildDocument } from '@queen-ts/server';
import { createTestBroker } from '@queen-ts/server/test-broker';
import { JWT_ENV, sign } from '@queen-ts/server/testing';
import { describe, expect, onTestFinished, test } from 'vitest';
import { startCli } from './cli/fixture.ts';

const GRANTS: Grant[] = [
  { queue: 'inbox', partition: '{sub}', group: 'app', ops: ['produce', 'consume', 'read'] },
  { kv: 'drafts', key: '{sub}/*', ops: ['read', 'write'] },
  { timers: 'inbox', key: '{sub}:*', partition: '{sub}', ops: ['read', 'write'] },
];

/** Written out apart from the route records, so that opening another route is a decision. */
const OPEN =
  `push pushDelayed pushConditional popQueue popPartition ack ackBatch ackLeases extendLease renewReceipts
  transaction transactionConditional watch kvCall kvGet kvPut kvDelete writeTimers listTimers peekTimer cancelTimer
  submitJobs listJobs countJobs readJobs getJob getJobResults cancelJob declareTask reportJobProgress completeJob
  watchJob writeJobSteps getJobHistory sendJobEvent unblockJobs pausePoolKey pauseKeyOfPartition`.split(
    /\s+/,
  );

async function start(policy = {}, env = {}) {
  const broker = await createTestBroker({ env: { ...JWT_ENV, ...env } });
  onTestFinished(() => broker.close());
  const adminToken = await sign({ role: 'admin' });
  const admin = broker.connect({ bearerToken: adminToken });
  const key = await admin.keys.create({ name: 'app', grants: GRANTS, ...policy });
  const call = async (token, request: string, body?: unknown, headers = {}) => {
    const [method, path] = request.split(' ') as [string, string];
    const response = await broker.fetch(path.startsWith('/') ? path : `/api/v1/${path}`, {
      method,
      headers: { ...(token && { authorization: `Bearer ${token}` }), ...headers },
      body: JSON.stringify(body),
    });
    const text = await response.text();
    const json = /^[[{]/.test(text) ? JSON.parse(text) : {};
    return { status: response.status, code: json.code, json, text, headers: response.headers };
  };
  const mint = async (sub: string, more = {}) =>
    (await call(key.secret, 'POST tokens', { sub, ...more })).json.token;
  return { broker, admin, adminToken, key, call, mint };
}

const item = (partition: string, more = {}) => ({ queue: 'inbox', partition, payload: 1, ...more });
const push = (partition: string, more = {}) => ({ items: [item(partition, more)] });
const timer = (timerKey: string, partition: string) => [
  { op: 'schedule', queue: 'inbox', timerKey, partition, delayMs: 1e6, payload: 'MQ==' },
];
const popOf = (partition: string, group = 'app') =>
  `GET pop/queue/inbox/partition/${partition}?consumerGroup=${group}&wait=false`;

test('every route that is not listed is closed to a key, a token and a scope header, whatever their grants @slow', async () => {
  const grants = [
    { queue: '*', group: 'g', ops: ['produce', 'consume', 'read'] },
    { kv: '*', ops: ['read', 'write'] },
    { timers: '*', ops: ['read', 'write'] },
  ];
  const { call, key, mint, adminToken } = await start({ grants }, { LOG_LEVEL: 'error' });
  const token = await mint('ana');
  const scope = { 'x-queen-scope': '{"v":1,"layers":[]}' };
  const open = { key: [], token: [], scope: [] } as Record<string, string[]>;
  for (const [path, methods] of Object.entries(buildDocument().paths)) {
    for (const [method, { operationId, 'x-role': role }] of Object.entries(methods)) {
      if (role === 'public') continue;
      const request = `${method.toUpperCase()} ${path.replaceAll(/\{\w+\}/g, '1')}?wait=false`;
      const isClosed = async (bearer, headers?) =>
        (await call(bearer, request, undefined, headers)).text.includes('route is closed');
      if (!(await isClosed(key.secret))) open['key']!.push(operationId);
      if (!(await isClosed(token))) open['token']!.push(operationId);
      if (!(await isClosed(adminToken, scope))) open['scope']!.push(operationId);
    }
  }
  expect(new Set(open['token'])).toEqual(new Set(OPEN));
  expect(new Set(open['scope'])).toEqual(new Set(OPEN));
  expect(new Set(open['key'])).toEqual(new Set([...OPEN, 'mintToken']));
  expect((await call(token, 'GET nothing')).status).toBe(403);
  expect((await call(token, 'GET kv/queen-locks/a%230')).code).toBe('scope_denied');
});

describe('one subject', () => {
  test.each([
    [[], 'scope_denied'],
    [['prioritize'], 'ok'],
  ])('with the further operations %j, a priority is %s', async (ops, expected) => {
    const grants = [{ ...GRANTS[0], ops: ['produce', ...ops] }, GRANTS[2]];
    const { call, mint } = await start({ grants });
    const ana = await mint('ana');
    const urgent = item('ana', { priority: 9 });
    const requests = {
      'POST push': { items: [item('ana'), urgent] },
      'POST push/delayed': push('ana', { priority: 9, delayMs: 1e6 }),
      'POST transaction': { operations: [{ type: 'push', items: [urgent] }] },
      'POST jobs': { jobs: [urgent] },
      'POST timers': [{ ...timer('ana:1', 'ana')[0], priority: 9 }],
    };
    for (const [request, body] of Object.entries(requests)) {
      const { status, text } = await call(ana, request, body);
      const isDenied = text.includes('scope_denied') && text.includes('prioritize');
      expect(isDenied ? 'scope_denied' : status < 300 ? 'ok' : text, request).toBe(expected);
    }
    expect((await call(ana, 'POST push', push('ana', { priority: 0 }))).status).toBe(201);
  });

  test("neither sees nor changes another's timers and delayed messages @slow", async () => {
    const grants = [GRANTS[0], { timers: 'inbox', partition: '{sub}', ops: ['read', 'write'] }];
    const { call, mint } = await start({ grants });
    const [ana, bob] = [await mint('ana'), await mint('bob')];
    await call(ana, 'POST timers', timer('a', 'ana'));
    await call(bob, 'POST timers', timer('b', 'bob'));
    await call(bob, 'POST push', push('bob', { delayMs: 1e6 }));
    const listed = async (token) => (await call(token, 'GET timers/inbox?limit=2')).json;
    const before = await listed(bob);
    expect(before.rows).toHaveLength(2);
    expect(await listed(ana)).toMatchObject({ rows: [{ timerKey: 'a' }], truncated: false });
    expect((await call(ana, 'GET timers/inbox?limit=1')).json.nextAfter).toBeNull();
    expect((await call(ana, 'GET timers/inbox?mode=count')).json).toEqual({ count: 1 });
    for (const { timerKey } of before.rows) {
      for (const method of ['GET', 'DELETE'])
        expect((await call(ana, `${method} timers/inbox/${timerKey}`)).code).toBe('scope_denied');
    }
    expect((await call(ana, 'POST timers', timer('b', 'ana'))).code).toBe('scope_denied');
    expect((await call(ana, 'POST transaction', { timers: timer('b', 'ana') })).text).toContain(
      'scope_denied',
    );
    expect(await listed(bob)).toEqual(before);
    expect((await call(ana, 'DELETE timers/inbox/a')).status).toBe(200);
  });

  test("passes a bounded number of another's timers in one request, and learns none of their keys @slow", async () => {
    const grants = [GRANTS[0], { timers: 'inbox', partition: '{sub}', ops: ['read', 'write'] }];
    const { call, mint } = await start({ grants });
    const [ana, bob] = [await mint('ana'), await mint('bob')];
    for (let i = 0; i < 21; i += 1)
      await call(
        bob,
        'POST timers',
        Array.from({ length: 200 }, (_, n) => timer(`of bob ${i} ${n}`, 'bob')).flat(),
      );
    await call(ana, 'POST timers', [...timer('a', 'ana'), ...timer('z', 'ana')]);
    const list = (query: string) => call(ana, `GET timers/inbox?${query}`);
    const { json, text } = await list('');
    expect(json).toMatchObject({ rows: [{ timerKey: 'a' }], truncated: true });
    expect(text).not.toContain('of bob');
    expect((await list(`after=${json.nextAfter}`)).json).toMatchObject({
      rows: [{ timerKey: 'z' }],
      nextAfter: null,
    });
    expect((await list(`after=~${'a'.repeat(60)}`)).json.rows).toEqual([]);
    expect((await list('mode=count')).text).toContain('longer prefix');
    expect((await list('mode=count&prefix=z')).json).toEqual({ count: 1 });
  });

  test.each(['', '&subscriptionFrom=2099-01-01T00:00:00Z'])(
    'cannot make a shared group conflate%s',
    async (more) => {
      const { call, mint } = await start();
      const [ana, bob] = [await mint('ana'), await mint('bob')];
      await call(bob, 'POST push', { items: [item('bob'), item('bob'), item('bob')] });
      const { json } = await call(ana, `${popOf('ana')}&conflation=true${more}`);
      expect(json.conflationConflict).toBe(true);
      expect((await call(bob, `${popOf('bob')}&batch=9`)).json.messages).toHaveLength(3);
    },
  );

  test('can make its own group conflate', async () => {
    const { call, mint } = await start({ grants: [{ ...GRANTS[0], group: 'of-{sub}' }] });
    const ana = await mint('ana', {
      allow: [{ queue: 'inbox', partition: 'ana', ops: ['produce', 'consume'] }],
    });
    await call(ana, 'POST push', { items: [item('ana'), item('ana', { payload: 2 })] });
    const { json } = await call(ana, `${popOf('ana', 'of-ana')}&conflation=true&batch=9`);
    expect(json.messages).toMatchObject([{ data: 2 }]);
  });
});

describe('routing', () => {
  const scopeOf = (name: string, ops: string[]) => {
    const grant = { kind: 'queue', name: `=${name}`, partition: '*', group: '*', key: '*', ops };
    return { 'x-queen-scope': JSON.stringify({ v: 1, layers: [[grant]] }) };
  };

  test('a narrowed caller consumes a filtered group, but neither makes one nor gets around its filter', async () => {
    const grants = [{ queue: 'inbox', group: 'app', ops: ['produce', 'consume'] }];
    const { broker, call, key, mint, admin, adminToken } = await start({ grants });
    const ana = await mint('ana');
    const items = [1, 2].map((payload) => item('ana', { payload, transactionId: `t${payload}` }));
    await call(ana, 'POST push', { items });
    const pop = (where: string) => `${popOf('ana')}&where=${encodeURIComponent(where)}`;
    for (const [bearer, headers] of [
      [key.secret],
      [ana],
      [adminToken, scopeOf('inbox', ['consume'])],
    ])
      expect((await call(bearer, pop('data > 1'), undefined, headers)).code).toBe('scope_denied');
    expect((await call(adminToken, 'GET consumer-groups')).json).toEqual([]);

    await admin.admin.setFilter('inbox', 'app', 'data > 1', { start: 'all' });
    expect((await call(ana, pop('data > 0'))).code).toBe('where_mismatch');
    const { messages } = (await call(ana, pop('data > 1'))).json;
    expect(messages).toMatchObject([{ data: 2 }]);
    const link = async ({ partitionId, offset, transactionId }) => {
      const from = { partitionId, offset, transactionId, consumerGroup: 'app' };
      const operations = [{ type: 'link', queue: 'inbox', partition: 'saved', from }];
      return (await call(ana, 'POST transaction', { operations })).json;
    };
    const [unmatched] = (await call(adminToken, 'POST feed', { from: 0 })).json.entries;
    expect(JSON.stringify(await link(unmatched))).toContain('scope_denied');
    expect(await link(messages[0])).toMatchObject({ success: true });

    const waiting = call(ana, popOf('ana').replace('wait=false', 'wait=true&timeout=1000'));
    await broker.clock.advance();
    await admin.admin.deleteConsumerGroupForQueue('app', 'inbox');
    await broker.clock.advance(2000);
    expect((await waiting).json.messages ?? []).toEqual([]);
    expect((await call(key.secret, popOf('ana'))).code).toBe('scope_denied');
    expect(JSON.stringify(await link(unmatched))).toContain('scope_denied');
  });

  test('the feed and a watch show a reading queue only to those with a grant for it', async () => {
    const grants = [{ queue: 'copy', partition: '{sub}', ops: ['read'] }];
    const { call, mint, admin, adminToken } = await start({ grants });
    await call(adminToken, 'POST push', push('ana'));
    await admin.queue('copy').config({ from: 'inbox', start: 'all' }).create();
    const granted = await sign({ role: 'read-only', queues: ['copy'] });
    const watch = async (bearer, queue, headers?) => {
      const path = `GET watch/queue/${queue}/partition/ana?wait=false`;
      const { status, text } = await call(bearer, path, undefined, headers);
      return status === 200 ? text.includes('"payload":1') : status;
    };
    for (const [bearer, headers] of [
      [await mint('ana')],
      [granted],
      [adminToken, scopeOf('copy', ['read'])],
    ]) {
      await expect.poll(() => watch(bearer, 'copy', headers)).toBe(true);
      expect(await watch(bearer, 'inbox', headers)).toBe(403);
    }
    expect(await watch(await mint('bob'), 'copy')).toBe(403);
    const feed = async () => (await call(granted, 'POST feed', { from: 0 })).json;
    expect((await feed()).entries).toMatchObject([{ queue: 'copy' }]);
    await admin.admin.purgeQueue('inbox');
    expect((await feed()).removedThrough).toEqual({});
  });
});

describe('a token', () => {
  test('reaches its own names, and no others', async () => {
    const { call, mint } = await start();
    const ana = await mint('ana');
    const requestsOf = (sub: string): [string, unknown?][] => [
      ['POST push', { items: [item('ana'), item(sub)] }],
      ['POST push/delayed', push(sub, { delayMs: 1e6 })],
      [popOf(sub)],
      [`GET watch/queue/inbox/partition/${sub}?wait=false`],
      [`PUT kv/drafts/${sub}/1`, { value: 1, forever: true }],
      ['POST kv', [{ op: 'getMany', ns: 'drafts', keys: ['ana/1', `${sub}/1`] }]],
      ['POST kv', [{ op: 'getPrefix', ns: 'drafts', prefix: `${sub}/` }]],
      ['POST timers', timer(`${sub}:1`, 'ana')],
      ['POST timers', timer('ana:2', sub)],
      [`GET timers/inbox/${sub}:1`],
      [`GET timers/inbox?prefix=${sub}:`],
      [`DELETE timers/inbox/${sub}:1`],
      ['POST transaction', { operations: [{ type: 'push', ...item(sub) }] }],
      ['POST transaction', { kv: [{ op: 'delete', ns: 'drafts', key: `${sub}/1` }] }],
    ];
    const denied: [string, unknown?][] = [
      ...requestsOf('anabel'),
      [popOf('ana', 'other')],
      ['GET pop/queue/inbox?consumerGroup=app&wait=false'],
      ['GET timers/inbox'],
      ['POST kv', [{ op: 'getPrefix', ns: 'drafts', prefix: 'ana' }]],
      [
        'POST transaction',
        { positions: [{ queue: 'inbox', partition: 'ana', consumerGroup: 'app', offset: 0 }] },
      ],
    ];
    for (const [request, body] of denied) {
      expect(await call(ana, request, body), request).toMatchObject({
        status: 403,
        code: 'scope_denied',
      });
    }
    expect((await call(ana, popOf('ana'))).status).toBe(204);
    const responses = [];
    for (const [request, body] of requestsOf('ana')) responses.push(await call(ana, request, body));
    expect(responses.filter(({ status }) => status >= 300)).toEqual([]);
    expect(responses[2]!.json.messages[0].producerSub).toBe('ana');
  });

  test.each(['ordered', 'pop'])(
    'cannot settle, renew or link the message of another: %s mode',
    async (mode) => {
      const { call, mint, adminToken } = await start();
      const [ana, bob] = [await mint('ana'), await mint('bob')];
      await call(bob, 'POST push', push('bob'));
      await call(adminToken, 'PUT consumer-groups/app/queues/inbox/mode', { mode });
      const [{ transactionId, partitionId, leaseId, receipt }] = (await call(bob, popOf('bob')))
        .json.messages;
      const ack = {
        transactionId,
        partitionId,
        consumerGroup: 'app',
        status: 'completed',
        ...(receipt ? { receipt } : { leaseId }),
      };
      const requests: [string, unknown][] = [
        ['POST ack', ack],
        ['POST transaction', { operations: [{ type: 'ack', ...ack }] }],
        [`POST lease/${receipt ?? leaseId}/extend`, { seconds: 99 }],
        receipt
          ? ['POST receipt/renew', { items: [{ receipt, invisibleMs: 9000 }] }]
          : ['POST ack/leases', { leases: [{ leaseId }] }],
      ];
      for (const [request, body] of requests) {
        const refused = await call(ana, request, body);
        expect(refused, request).toMatchObject({ status: 403, code: 'scope_denied' });
        expect(refused.text).not.toContain('bob');
      }
      const from = { partitionId, offset: 0, transactionId, consumerGroup: 'app' };
      const linked = await call(ana, 'POST transaction', {
        operations: [{ type: 'link', queue: 'inbox', partition: 'ana', from }],
      });
      expect(linked.json).toMatchObject({ success: false, reason: 'scope_denied' });
      expect((await call(bob, 'POST ack', ack)).json).toMatchObject([{ success: true }]);
    },
  );

  test('needs a grant for timers to delay, and is narrowed by `allow` and by the scope header', async () => {
    const { call, mint, key } = await start();
    const narrow = await mint('ana', { allow: [{ queue: '*', ops: ['produce'] }] });
    const grant = {
      kind: 'queue',
      name: '=inbox',
      partition: '^b',
      group: '*',
      key: '*',
      ops: ['produce'],
    };
    const scope = { 'x-queen-scope': JSON.stringify({ v: 1, layers: [[grant]] }) };
    const statuses = [
      await call(narrow, 'POST push', push('ana')),
      await call(narrow, 'POST push', push('bob')),
      await call(narrow, 'POST push', push('ana', { delayMs: 5 })),
      await call(narrow, popOf('ana')),
      await call(await mint('ana', { allow: [] }), 'POST push', push('ana')),
      await call(key.secret, 'POST push', push('{sub}')),
      await call(await mint('bob'), 'POST push', push('bob'), scope),
      await call(narrow, 'POST push', push('ana'), scope),
      await call(narrow, 'POST push', push('bob'), scope),
      await call(narrow, 'POST push', push('ana'), { 'x-queen-scope': '{"v":2}' }),
    ].map(({ status, code }) => code ?? status);
    const no = 'scope_denied';
    expect(statuses).toEqual([201, no, no, no, no, no, 201, no, no, 'scope_invalid']);
  });

  test("cannot repeat another subject's request by its Idempotency-Key", async () => {
    const { call, mint } = await start();
    const send = async (sub) =>
      (await call(await mint(sub), 'POST push', push('ana'), { 'idempotency-key': 'k' })).status;
    expect([await send('ana'), await send('bob')]).toEqual([201, 403]);
  });

  test('ends with a block, a new policy, its expiry and a revocation, but not with a rotation', async () => {
    const { call, mint, admin, key, broker } = await start();
    const [ana, brief] = [await mint('ana'), await mint('ana', { ttlSeconds: 30 })];
    const use = async (token) => {
      const { status, code } = await call(token, 'POST push', push('ana'));
      return code ?? status;
    };
    const minting = async (secret) => (await call(secret, 'POST tokens', { sub: 'ana' })).status;
    expect([
      await use(brief),
      await use(`${ana.slice(0, -9)}AAAAAAAAA`),
      await use('qt_x'),
    ]).toEqual([201, 'unauthorized', 'unauthorized']);
    await admin.keys.block(key.id, 'ana', 'why');
    expect([await use(ana), await minting(key.secret)]).toEqual(['client_blocked', 403]);
    expect(await admin.keys.blocks()).toMatchObject([{ key: key.id, sub: 'ana', reason: 'why' }]);
    await admin.keys.unblock(key.id, 'ana');
    const { secret } = await admin.keys.rotate(key.id, { graceSeconds: 60 });
    expect([await minting(key.secret), await minting(secret)]).toEqual([201, 201]);
    await broker.clock.advance(61_000);
    expect([await minting(key.secret), await use(ana), await use(brief)]).toEqual([
      401,
      201,
      'unauthorized',
    ]);
    await admin.keys.setPolicy(key.id, { grants: GRANTS.slice(1) });
    expect(await use(ana)).toBe('scope_denied');
    await admin.keys.revoke(key.id);
    expect([await use(ana), await minting(secret), await admin.keys.list()]).toEqual([
      'unauthorized',
      401,
      [],
    ]);
  });

  test('loses its waiting pop and its watch when its key is revoked', async () => {
    const { broker, call, mint, admin, key } = await start();
    const ana = await mint('ana');
    const pop = call(ana, 'GET pop/queue/inbox/partition/ana?consumerGroup=app&wait=true');
    const watch = await broker.fetch('/api/v1/watch/queue/inbox/partition/ana', {
      headers: { authorization: `Bearer ${ana}` },
    });
    await broker.clock.advance();
    await admin.keys.revoke(key.id);
    expect([(await pop).status, await watch.text()]).toEqual([401, 'retry: 1000\nid: :0\n\n']);
  });

  test('is limited for its subject first, and then for its key', async () => {
    const { broker, call, admin } = await start({
      limits: { sub_rps: 1, sub_burst: 2, key_rps: 3 },
    });
    const [ana, bob] = await Promise.all(
      ['ana', 'bob'].map(async (sub) => (await admin.tokens.mint({ key: 'app', sub })).token),
    );
    const get = (token) => call(token, `GET kv/drafts/${token === ana ? 'ana' : 'bob'}/1`);
    const statuses = [];
    for (const token of [ana, ana, ana, ana, bob, bob]) statuses.push((await get(token)).status);
    expect(statuses).toEqual([200, 200, 429, 429, 200, 429]);
    const refused = await get(ana);
    expect([refused.code, refused.headers.get('retry-after')]).toEqual([
      'client_rate_limited',
      '1',
    ]);
    await broker.clock.advance(1000);
    expect((await get(ana)).status).toBe(200);
  });

  test('is kept by the SDK until 30 s before it expires, or until it is refused', async () => {
    const { broker, admin, key } = await start();
    let [count, id] = [0, key.id];
    const bearerToken = async () => (
      (count += 1),
      (await admin.tokens.mint({ key: id, sub: 'ana', ttlSeconds: 100 })).token
    );
    const inbox = broker.connect({ bearerToken }).queue('inbox').partition('ana');
    const counts = [];
    for (const ms of [0, 69_000, 2000]) {
      await broker.clock.advance(ms);
      await inbox.send(1);
      counts.push(count);
    }
    await admin.keys.revoke(id);
    ({ id } = await admin.keys.create({ name: 'next', grants: GRANTS }));
    await inbox.send(1);
    expect([...counts, count]).toEqual([1, 1, 2, 3]);
  });
});

test("a tenant's key reaches only that tenant, and goes with it", async () => {
  const { call, mint, adminToken, admin } = await start({ cluster_id: 'acme' });
  const ana = await mint('ana');
  await call(adminToken, 'POST push', push('ana'));
  expect((await call(ana, popOf('ana'))).status).toBe(204);
  await call(adminToken, 'DELETE resources/tenant?tenant=acme');
  expect(await admin.keys.list()).toEqual([]);
  expect((await call(ana, popOf('ana'))).status).toBe(401);
});

test('bad grants and requests are refused with their cause', async () => {
  const { call, key, admin, adminToken } = await start(
    { token_ttl_max_s: 60 },
    { QUEEN_PROXY_CP_TOKEN: 'cp' },
  );
  const create = (grant, token = 'cp') =>
    call(
      undefined,
      'POST /api/cp/keys',
      { name: 'app', key_hash: '5e'.repeat(32), grants: [grant] },
      { 'x-queen-cp-token': token },
    );
  const ops = ['read'];
  for (const grant of [
    ...['', 'a*b', '{other}', '{sub}{sub}', '{sub}*', '{sub}-*'].map((partition) => ({
      queue: 'q',
      partition,
      ops,
    })),
    { queue: 'q', kv: 'n', ops },
    { queue: 'q', key: 'k', ops },
    { queue: 'q', partiton: 'p', ops },
    { queue: 'q', ops: ['write'] },
  ]) {
    expect(await create(grant), JSON.stringify(grant)).toMatchObject({
      status: 400,
      text: expect.stringContaining('grants[0]'),
    });
  }
  const wide = { queue: 'q', ops: ['consume'] };
  expect((await create(wide, 'wrong')).status).toBe(401);
  const created = await create(wide);
  expect([created.status, created.json.warning]).toEqual([
    201,
    expect.stringContaining('retention'),
  ]);
  expect(await create(wide)).toMatchObject({
    status: 200,
    json: { id: created.json.id, existed: true },
  });
  const codeOf = async (token, body) =>
    (await call(token, 'POST tokens', { sub: 'ana', ...body })).code;
  expect([
    await codeOf(key.secret, { ttlSeconds: 61 }),
    await codeOf(key.secret, { sub: 'a*' }),
    await codeOf(key.secret, { alow: [] }),
    await codeOf(key.secret, { key: created.json.id }),
    await codeOf(adminToken, { key: 'app' }),
    await codeOf(adminToken, { key: 'none' }),
  ]).toEqual([
    'invalid_request',
    'invalid_request',
    'invalid_request',
    'forbidden',
    'key_ambiguous',
    'key_unknown',
  ]);
  await admin.keys.revoke(created.json.id);
  expect((await create(wide)).text).toContain('revoked');
});

test('the commands manage a key, and export and apply carry it without undoing a rotation @slow', async () => {
  const [first, second] = [await startCli(JWT_ENV), await startCli(JWT_ENV)];
  const host = { env: { QUEEN_TOKEN: await sign({ role: 'admin' }) } };
  const run = (line: string) => first.run(line, host);
  const grant = '--grant {"queue":"orders","partition":"{sub}","ops":["read"]}';
  const secret = (await run(`key create shop ${grant}`)).out.trim();
  await run(`key policy shop ${grant} --sub-rate 5 --max-ttl 10m`);
  await run('key block shop ana --reason why');
  expect((await run('key blocks shop')).out).toMatch(/ana .* why/);
  expect((await run('key mint shop ana')).error).toContain('blocked');
  await run('key unblock shop ana');
  const file = first.file((await run('export --keys')).out);
  expect(await second.json(`apply -f ${file}`, host)).toMatchObject([
    { key: 'shop', result: 'created' },
  ]);
  expect(await second.json('key mint shop ana', { env: { QUEEN_TOKEN: secret } })).toMatchObject({
    expiresIn: 600,
  });
  expect((await run('key rotate shop --grace 1h')).out).toMatch(/^qk_\w{64}\n$/);
  expect(await run(`apply --check -f ${file}`)).toMatchObject({
    code: 0,
    error: expect.stringContaining('keeps its secret'),
  });
  await run('key revoke shop --yes');
  expect(await first.json('key list', host)).toEqual([]);
});

describe('apply checks keys before its first change', () => {
  const key = { name: 'new', key_hash: 'a'.repeat(64), grants: GRANTS };
  const fileOf = (...keys: object[]) =>
    JSON.stringify([{ name: 'q' }, ...keys.map((it) => ({ kind: 'Key', ...key, ...it }))]);

  test('against the rules and the other keys @slow', async () => {
    const { run } = await startCli(JWT_ENV);
    const env = { QUEEN_TOKEN: await sign({ role: 'admin' }) };
    const old = { name: 'old', key_hash: 'b'.repeat(64) };
    const gone = { name: 'gone', key_hash: 'c'.repeat(64) };
    await run('apply -f -', { env, input: fileOf(old, gone) });
    await run('key revoke gone --yes', { env });
    await run('queue delete q --yes', { env });
    const before = await run('export --keys', { env });
    for (const [input, problem] of [
      [fileOf({ grants: [{ queue: 'q', ops: ['write'] }] }), 'grants[0]'],
      [fileOf({ ...old, grants: [{ ops: ['read'] }] }), 'grants[0]'],
      [fileOf({ limits: { sub_burst: 1 } }), 'a burst needs a rate'],
      [fileOf({ key_hash: 'x' }), '64 hex digits'],
      [fileOf(gone), 'revoked'],
      [fileOf({ key_hash: old.key_hash }), 'belongs to key "old"'],
      [fileOf({}, { name: 'twin', tenant: 'acme' }), 'belongs to key "new"'],
    ] as const) {
      for (const flag of [' --dry-run', ''])
        expect((await run(`apply -f -${flag}`, { env, input })).error).toContain(problem);
    }
    const input = fileOf({}, { name: 'old', key_hash: undefined, grants: [] });
    expect(await run('apply -f - --dry-run', { env, input })).toMatchObject({ code: 0 });
    expect(await run('export --keys', { env })).toEqual(before);
  });

  test('on a broker without authentication', async () => {
    const { run } = await startCli();
    const host = { input: fileOf({}) };
    expect((await run('apply -f - --dry-run', host)).error).toContain('JWT_ENABLED');
  });

  test('only for a caller who may manage keys', async () => {
    const { call } = await start();
    for (const claims of [{ role: 'read-write' }, { role: 'admin', queues: ['q'] }])
      expect((await call(await sign(claims), 'POST configure/check', { key })).status).toBe(403);
  });
});

test.each([
  ['a subscription', (i: number) => ({ subscription: `s${i}`, timeout: 0 })],
  ['long polls', () => ({ timeout: 60_000 })],
])("tokens that wait for jobs with %s leave room for others' waits", async (_, optionsOf) => {
  const { broker, admin, call, adminToken } = await start();
  const ids = Array.from({ length: 1000 }, (_id, i) => `j${i}`);
  const grants = [{ queue: 'inbox', ops: ['read'] }];
  const { secret } = await admin.keys.create({ name: 'readers', grants });
  await call(adminToken, 'POST jobs', { jobs: ids.map((id) => ({ id, ...item('p') })) });
  const tokenOf = async (sub: string) => (await call(secret, 'POST tokens', { sub })).json.token;
  const wait = (token, i) => call(token, 'POST jobs/read', { ids, wait: true, ...optionsOf(i) });
  /** Waits until it is refused. */
  const fill = async (token) => {
    let isRefused = false;
    for (let i = 0; !isRefused; i += 1) {
      void wait(token, i).then(({ status }) => (isRefused ||= status === 429));
      await call(token, 'GET jobs/j0');
    }
  };
  for (const sub of 'abcdef') await fill(await tokenOf(sub));
  const waits = [wait(adminToken, 0), wait(await tokenOf('z'), 0)];
  await call(adminToken, 'GET jobs/j0');
  await broker.clock.advance(60_000);
  expect((await Promise.all(waits)).map(({ status }) => status)).toEqual([200, 200]);
});
