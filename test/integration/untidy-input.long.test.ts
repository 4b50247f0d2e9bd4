// Input as people really send it, through the real routes and engine of a node in memory.

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { brotliCompressSync, gzipSync } from 'node:zlib';
import { readConfig } from '@queen-ts/server';
import { createTestBroker } from '@queen-ts/server/test-broker';
import type { TestBroker } from '@queen-ts/server/test-broker';
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest';

const START_MS = Date.parse('2026-03-04T07:00:00Z');
const HOUR_MS = 3_600_000;
const STRICT = { 'Queen-Strict': 'true' };
const GROUP = '/consumer-groups/g/queues/q';

let broker: TestBroker;
let log: string[];

async function start(env = {}) {
  log = [];
  const settings = { QUEEN_MAX_BODY_BYTES: 100_000, RETENTION_INTERVAL: HOUR_MS, ...env };
  broker = await createTestBroker({ now: START_MS, env: settings, log: (it) => log.push(it) });
}

beforeEach(() => start());
afterEach(() => broker.close());

/** `request` is a method and a path below /api/v1. A string or bytes are sent as they are. */
async function send(request: string, body?: unknown, headers = {}) {
  const [method, path] = request.split(' ');
  const isRaw = body === undefined || typeof body === 'string' || body instanceof Uint8Array;
  const init = { method, headers, body: isRaw ? body : JSON.stringify(body) } as RequestInit;
  const response = await broker.fetch(`/api/v1${path}`, init);
  const text = await response.text();
  const json = /^[[{]/.test(text) ? JSON.parse(text) : undefined;
  return { status: response.status, text, json, warning: response.headers.get('queen-warning') };
}

const items = (...fields: object[]) => ({
  items: fields.map((it, i) => ({ queue: 'q', payload: i + 1, ...it })),
});
const push = (...fields: object[]) => send('POST /push', items(...fields));
const pop = async (query = '') =>
  (await send(`GET /pop/queue/q?batch=10&${query}`)).json?.messages ?? [];
const payloads = async (query = '') => (await pop(query)).map(({ data }) => data);
const queueNames = async () =>
  (await send('GET /resources/queues')).json.queues.map((it) => it.name);

async function leasedAck(mode = 'ordered') {
  await push({ transactionId: '42' });
  await send(`PUT ${GROUP}/mode`, { mode });
  const [{ transactionId, partitionId, leaseId, receipt }] = await pop('consumerGroup=g');
  return { transactionId, partitionId, leaseId: receipt ?? leaseId };
}

/** Gives a message back: it comes again unless it was completed. */
async function isRedelivered(ack: object) {
  await send('POST /ack', { ...ack, consumerGroup: 'g', status: 'retry', delayMs: 0 });
  return (await pop('consumerGroup=g')).length === 1;
}

describe('an empty transaction id is absent', () => {
  const twice = items({ transactionId: '' }, { transactionId: '' });
  test.each([
    ['POST /push', twice],
    ['POST /transaction', { operations: [{ type: 'push', ...twice }] }],
  ])('%s stores both messages', async (request, body) => {
    await send(request, body);
    expect(await payloads()).toEqual([1, 2]);
  });
});

describe('a destructive route refuses a near miss of a filter', () => {
  const snapshot = async () => [
    (await send('GET /dlq')).json.total,
    (await send('GET /consumer-groups/g')).text,
    (await send(`GET ${GROUP}/mode`)).text,
    (await send('GET /ephemeral/queues/e/depth')).text,
  ];

  beforeEach(async () => {
    await send('POST /ack', { ...(await leasedAck()), consumerGroup: 'g', status: 'dlq' });
    await push({});
    await send('POST /ephemeral/push', { queue: 'e', messages: [{ payload: 1 }] });
  });

  test.each([
    ['DELETE /dlq?queue=q&group=other', undefined, 'did you mean "consumerGroup"'],
    ['DELETE /dlq?queue=q&consumer_group=other', undefined, 'consumerGroup'],
    ['DELETE /dlq?queue=q&partition=p', undefined, 'no such filter'],
    ['DELETE /dlq?queue=q&consumerGroup=', undefined, 'consumerGroup is empty'],
    [`POST ${GROUP}/seek`, undefined, 'no seek target'],
    ['DELETE /dlq?queue=q&group=', undefined, 'consumerGroup'],
    ['DELETE /dlq?queue=q&partition=', undefined, 'no such filter'],
    ['DELETE /dlq?queue=q&dry_run=1', undefined, 'dry_run'],
    ['DELETE /dlq?queue=q', { consumerGroup: 'other' }, 'belongs in the query'],
    ['DELETE /dlq?queue=q', 'consumerGroup=other', 'belongs in the query'],
    ['DELETE /dlq?queue=q&dryRun', undefined, 'dryRun'],
    ['DELETE /dlq?queue=q&error=timeout', undefined, 'error'],
    ['DELETE /dlq?queue=q&signature=timeout', undefined, 'signature'],
    ['DELETE /dlq?queue=q&max_age=7', undefined, 'max_age'],
    ['DELETE /dlq?queue=q&consumerGroup=&consumerGroup=other', undefined, 'repeated'],
    ['DELETE /dlq?queue=q&partition=&partition=p', undefined, 'partition'],
    ['DELETE /dlq?queue=q', ['42'], 'takes no body'],
    ['DELETE /dlq?queue=q', '{partition:p}', 'takes no body'],
    ['DELETE /dlq?queue=q', { ids: [] }, 'ids'],
    ['DELETE /dlq?queue=q', { params: { partition: 'p' } }, 'params'],
    ['DELETE /resources/queues/q?if-empty=true', undefined, 'if-empty'],
    ['DELETE /resources/queues/q?tenant=other', undefined, 'tenant'],
    [
      'DELETE /resources/tenant?tenant=aaaaaaaa-0000-4000-8000-000000000001',
      { queue: 'q' },
      'queue',
    ],
    ['DELETE /kv/n/k', { version: 7 }, 'version'],
    ['POST /dead-letters/purge?partition=p', { queue: 'q' }, 'belongs in the JSON body'],
    ['POST /dead-letters/redrive?dryRun=true', { queue: 'q' }, 'dryRun'],
    ['POST /resources/queues/q/purge', { onlyCompleted: true }, 'onlyCompleted'],
    ['POST /resources/queues/q/purge', '{"dryRun":true,"dryRun":false}', 'repeated'],
    ['POST /resources/queues/q/purge', ['p'], 'object'],
    ['DELETE /consumer-groups/g?queue=other', undefined, 'queue'],
    ['DELETE /consumer-groups/g?deleteMetadata=flase', undefined, 'deleteMetadata'],
    ['DELETE /resources/queues/q?partition=p', undefined, 'partition'],
    ['DELETE /ephemeral/queue/e?partition=p', undefined, 'partition'],
    ['POST /ephemeral/reset', { queue: 'e', partition: 'p' }, 'partition'],
    [`POST ${GROUP}/seek`, { toEnd: true, partition: 'p' }, 'partition'],
    [`POST ${GROUP}/seek?ts=1772611200`, undefined, 'timestamp'],
    [`POST ${GROUP}/seek?timestamp=`, undefined, 'timestamp'],
    [`POST ${GROUP}/seek?timestamp=1772611200`, { toEnd: true }, 'conflicts'],
    [`POST ${GROUP}/inflight/release?worker=w`, undefined, 'workerId'],
    [`PUT ${GROUP}/mode`, { mode: 'pop', dry_run: true }, 'dryRun'],
    [`PUT ${GROUP}/mode?dryRun=true`, { mode: 'pop' }, 'belongs in the JSON body'],
  ])('%s %j changes nothing', async (request, body, named) => {
    const before = await snapshot();
    const { status, json, text } = await send(request, body);
    expect([status, json?.error ?? text]).toEqual([400, expect.stringContaining(named)]);
    expect(await snapshot()).toEqual(before);
  });

  test.each([
    'DELETE /dlq?queue=q&_=17&requestId=1',
    'DELETE /resources/queues/q?api-version=2&name=q&reason=cleanup',
    'DELETE /resources/queues/q?force=true&queue=q&dryRun=false',
  ])('%s still deletes', async (request) => {
    expect((await send(request)).status).toBe(200);
    expect((await send('GET /dlq')).json.total).toBe(0);
  });

  test('a conditional header does not delete a key unconditionally', async () => {
    await send('PUT /kv/n/k', { value: 1, forever: true });
    const { json } = await send('DELETE /kv/n/k', undefined, { 'If-Match': '"99"' });
    expect(json.error).toContain('"expect"');
    expect((await send('GET /kv/n/k')).json.found).toBe(true);
  });
});

describe('an ack that reports a failure outside status', () => {
  const failures = [
    { Status: 'failed' },
    { success: false },
    { stauts: 'dlq' },
    { result: 'nack' },
  ];
  const cases = ['ordered', 'pop'].flatMap((mode) => failures.map((it) => [mode, it] as const));

  test.each(cases)('completes nothing in %s mode: %j', async (mode, failure) => {
    const ack = await leasedAck(mode);
    const group = { consumerGroup: 'g' };
    for (const body of [
      { ...ack, ...failure, ...group },
      { acknowledgments: [{ ...ack, ...failure }], ...group },
      { acknowledgments: [ack], ...failure, ...group },
      { ...ack, error: 'boom', ...group },
      { acknowledgments: [{ ...ack, error: 'boom' }], ...group },
      { acknowledgments: [ack], status: 'failed', ...group },
    ]) {
      const { json } = await send('POST /ack', body);
      expect(json).toMatchObject([{ success: false, error: expect.stringContaining('status') }]);
    }
    const operations = [{ type: 'ack', ...ack, ...failure, ...group }];
    expect((await send('POST /transaction', { operations })).json.success).toBe(false);
    expect(await isRedelivered(ack)).toBe(true);
  });

  test('an error without a status completes nothing in a transaction or an ephemeral queue', async () => {
    const ack = await leasedAck();
    const operations = [{ type: 'ack', ...ack, error: 'boom', consumerGroup: 'g' }];
    expect((await send('POST /transaction', { operations })).json.success).toBe(false);
    expect(await isRedelivered(ack)).toBe(true);
    const acks = [{ id: 'x', error: 'boom' }];
    expect((await send('POST /ephemeral/ack', { queue: 'e', acks })).status).toBe(400);
  });

  test.each(failures)('is refused on an ephemeral queue: %j', async (failure) => {
    for (const body of [{ acks: [{ id: 'x', ...failure }] }, { acks: [{ id: 'x' }], ...failure }]) {
      const { status, json } = await send('POST /ephemeral/ack', { queue: 'e', ...body });
      expect([status, json.error]).toEqual([400, expect.stringContaining('"status"')]);
    }
  });

  test.each([{ Status: 'completed' }, { success: true }, { result: 'sent' }, { retry: 1 }])(
    '%j is no failure',
    async (extra) => {
      const ack = await leasedAck();
      await send('POST /ack', { ...ack, consumerGroup: 'g', ...extra });
      expect(await isRedelivered(ack)).toBe(false);
    },
  );
});

describe.each(['ordered', 'pop'])('in %s mode', (mode) => {
  test.each(['"900"', '900.5', '9e2'])('an extension by %s is 900 seconds', async (seconds) => {
    const { leaseId } = await leasedAck(mode);
    const { json, warning } = await send(`POST /lease/${leaseId}/extend`, `{"seconds":${seconds}}`);
    expect(Date.parse(json.newExpiresAt) - broker.clock.now()).toBe(900_000);
    expect(warning).toBeNull();
  });

  test('an ack finds a message by a transaction id that is a number', async () => {
    const ack = { ...(await leasedAck(mode)), transactionId: 42, consumerGroup: 'g' };
    expect((await send('POST /ack', ack)).json).toMatchObject([
      { success: true, transactionId: '42' },
    ]);
  });
});

describe('one reader of times serves all routes', () => {
  beforeEach(async () => {
    await push({ payload: 'early' });
    await broker.clock.advance(2 * HOUR_MS);
    await push({ payload: 'late' });
  });

  test.each(['2026-03-04T10:00:00+02:00', '1772611200', '1772611200000'])('%s', async (time) => {
    const timestamp = /^\d+$/.test(time) ? Number(time) : time;
    expect(await payloads(`consumerGroup=new&subscriptionFrom=${time}`)).toEqual(['late']);
    await send(`POST ${GROUP}/seek?timestamp=${time}`);
    expect(await payloads('consumerGroup=g')).toEqual(['late']);
    await send('POST /consumer-groups/h/queues/q/seek', { timestamp });
    expect(await payloads('consumerGroup=h')).toEqual(['late']);
    expect((await send(`GET /messages?from=${time}`)).json.messages).toHaveLength(1);
    const { json } = await send('POST /fetch/offsets', { entries: [{ queue: 'q', timestamp }] });
    expect(json.entries[0].offset).toBe(1);
  });

  test('an ambiguous date is a warning on a pop and a 400 elsewhere', async () => {
    const timestamp = '03/04/2026';
    const popped = await send(`GET /pop/queue/q?consumerGroup=g&subscriptionFrom=${timestamp}`);
    expect([popped.status, popped.warning]).toEqual([200, expect.stringContaining(timestamp)]);
    expect((await send(`POST ${GROUP}/seek`, { timestamp })).status).toBe(400);
    expect((await send(`GET /messages?from=${timestamp}`)).status).toBe(400);
  });
});

const configure = (options: object) => ({ queue: 'q', options });
const ephemeral = (message: object, more = {}) => ({
  queue: 'e',
  messages: [{ payload: 1, ...message }],
  ...more,
});
const transaction = (fields: object) => ({ operations: [{ type: 'push', ...items(fields) }] });

const REFUSED: [request: string, body: unknown, error: string][] = [
  ['GET /pop/queue/q?group=billing', undefined, '"group": did you mean "consumerGroup"?'],
  ['GET /ephemeral/pop?queue=e&consumerGroup=g', undefined, 'did you mean "group"?'],
  ['GET /resources/queues?Namespace=n', undefined, 'did you mean "namespace"?'],
  ['POST /push', items({}, { transaction_id: 't' }), 'items[1]: did you mean "transactionId"?'],
  ['POST /push', { ...items({}), partition: 'p' }, 'unknown field "partition"'],
  ['POST /transaction', transaction({ transaction_id: 't' }), 'operations[0].items[0]'],
  ['POST /ephemeral/push', ephemeral({ partition: 'p' }), '"partition" in messages[0]'],
  ['POST /configure', configure({ lease_time: 5 }), 'did you mean "leaseTime"?'],
  ['POST /configure', { ...configure({}), leaseTime: 5 }, 'move it into "options"'],
  ['POST /ack', { transactionId: 't', partitionId: '1', group: 'g' }, '"consumerGroup"?'],
  ['POST /lease/x/extend?seconds=900', undefined, 'seconds belongs in the JSON body'],
  ['POST /fetch', { entries: [], max_wait_ms: 5 }, 'did you mean "maxWaitMs"?'],
  ['POST /push', items({ partition: 'a', partitionKey: 'a' }, { partitionKey: 'b' }), 'items[1]'],
  ['POST /push', items({ priority: 10 }), 'from 0 to 9'],
  ['POST /transaction', transaction({ priority: 'high' }), 'from 0 to 9'],
  ['POST /jobs', { jobs: items({ priority: -1 }).items }, 'from 0 to 9'],
  ['POST /ack/batch', { acknowledgments: [], error: 'boom' }, 'send it in each item'],
  ['PUT /schedules/s', { queue: 'q', payload: 1, cron: '0 0 9 ? * 2' }, 'write their names'],
];

describe('what was plainly meant is refused', () => {
  test.each(REFUSED)('%s %j', async (request, body, error) => {
    const refused = await send(request, body);
    expect([refused.status, refused.json.error]).toEqual([400, expect.stringContaining(error)]);
    expect(await queueNames()).toEqual([]);
    expect((await send('GET /ephemeral/queues')).json.count).toBe(0);
  });

  test.each(['ordered', 'pop'])('an ack may repeat a whole message in %s mode', async (mode) => {
    await push({ headers: { a: 'b' } }, {}, { transactionId: 't' });
    await send(`PUT ${GROUP}/mode`, { mode });
    const [first, second, third] = await pop('consumerGroup=g');
    expect((await send('POST /ack', first)).json).toMatchObject([{ success: true }]);
    const batch = { acknowledgments: [second], consumerGroup: 'g' };
    expect((await send('POST /ack/batch', batch)).json).toMatchObject([{ success: true }]);
    const operations = [{ type: 'ack', ...third }];
    expect((await send('POST /transaction', { operations })).json).toMatchObject({ success: true });
  });
});

const WARNED: [request: string, body: unknown, warning: string][] = [
  ['GET /pop/queue/q?consumerGroup=g&group=g', undefined, '"group"'],
  ['POST /push', items({ partitionId: '7', partition: 'p' }), '"partitionId"'],
  ['POST /push', items({ transaction_id: null }), '"transaction_id"'],
  ['GET /pop/queue/q?consumerGroup=g&subscriptionMode=latest', undefined, '"latest"'],
  ['GET /pop/queue/q?subscriptionMode=new', undefined, 'without a consumerGroup'],
  ['GET /pop/queue/q?batch=1&batch=5', undefined, 'batch is repeated'],
  [
    'POST /push',
    '{"items":[{"queue":"q","payload":1,"payload":2}]}',
    'payload in items[0] is repeated',
  ],
  ['POST /push', items({ partition: '..' }), 'partition ".." cannot be used in a URL path'],
  ['POST /push', items({ queue: '.' }), 'queue "." cannot be used in a URL path'],
  ['POST /transaction', transaction({ partition: '..' }), 'URL path'],
  ['POST /ephemeral/push', ephemeral({}, { partition: '..' }), 'URL path'],
  ['POST /configure', configure({ retryDelay: 2000 }), 'retryDelay has no effect: use backoffMs'],
  ['POST /configure', { queue: 'q', priority: 3 }, 'priority has no effect'],
  ['POST /configure', configure({ ttl: 60 }), 'ttl has no effect'],
  ['POST /configure', configure({ maxSize: 9 }), 'maxSize has no effect'],
  ['POST /lease/x/extend', { seconds: '15m' }, 'seconds "15m" is not a number'],
];

describe('what is ignored is reported', () => {
  test.each(WARNED)('%s %j', async (request, body, warning) => {
    const refused = await send(request, body, STRICT);
    expect([refused.status, refused.json.error]).toEqual([400, expect.stringContaining(warning)]);
    expect(await queueNames()).toEqual([]);
    expect((await send('GET /ephemeral/queues')).json.count).toBe(0);
    const served = await send(request, body);
    expect(served.status).toBeLessThan(300);
    expect(served.warning).toContain(warning);
  });

  test.each(['q ', '\tq', 'cafe\u0301', 'q\u200b'])(
    'the name %j is only a warning, also in strict mode',
    async (queue) => {
      const pushed = await send('POST /push', items({ queue }), STRICT);
      const popped = await send(`GET /pop/queue/${encodeURIComponent(queue)}`, undefined, STRICT);
      const warning = expect.stringContaining('looks the same');
      expect([pushed, popped]).toMatchObject([
        { status: 201, warning },
        { status: 200, warning },
      ]);
    },
  );

  test('QUEEN_STRICT makes every request strict, but leaves probes alone', async () => {
    await broker.close();
    await start({ QUEEN_STRICT: true });
    expect((await send('GET /dlq?x=1', undefined, { 'Queen-Strict': 'false' })).status).toBe(400);
    expect((await broker.fetch('/health?x=1')).status).toBe(200);
  });

  test('every request is warned and counted, and one is logged', async () => {
    for (let i = 0; i < 3; i++) expect((await send('GET /dlq?x=1')).warning).toContain('"x"');
    const metrics = await (await broker.fetch('/metrics/prometheus')).text();
    expect(metrics).toContain('queen_http_input_warnings_total{kind="unknown_parameter"} 3');
    expect(log.filter((line) => line.includes('unknown_parameter'))).toHaveLength(1);
  });

  test('the header is short ASCII whatever the client sent', async () => {
    const names = Array.from({ length: 100 }, (_, i) => `${i}\r\n"é😀\u001b`.repeat(20));
    const { warning } = await push(Object.fromEntries(names.map((name) => [name, 1])));
    expect(warning).toMatch(/^[ -~]{1,600}; and more$/);
  });
});

describe('a feature that is not implemented is refused', () => {
  const headers = { trace: 'x' };
  test.each([
    ['POST /push', { ...items({}), headers }, {}],
    ['POST /ephemeral/push', ephemeral({ headers }), {}],
    ['GET /ephemeral/pop?queue=q&where=data.n%3E1', undefined, {}],
  ])('%s %j %j', async (request, body, sent) => {
    const { status, json } = await send(request, body, sent);
    expect([status, json.code ?? json.reason]).toEqual([400, 'not_supported']);
    expect(await queueNames()).toEqual([]);
  });
});

describe('ordinary requests pass in strict mode without a warning', () => {
  test.each([
    ['POST /push', items({ headers: {} }, { headers: null, traceId: 'x', partition: 'café' })],
    ['POST /push/', items({ payload: { headers: { a: 1 }, queue: '..' } })],
    [
      'GET /pop/queue/q/?wait=False&batch=2.0&where=&frames=true&autopilot=true&namespace=n',
      undefined,
    ],
    ['GET /pop/queue/q?wait=True&autoAck=1', undefined],
    [
      'POST /configure',
      configure({ from: null, where: [], priority: 0, maxSize: 0, retryDelay: 1000 }),
    ],
    ['POST /transaction', { operations: [{ type: 'PUSH', ...items({}) }] }],
    ['POST /ack/batch', { acknowledgments: [], consumerGroup: null }],
    ['POST /transaction', { ...transaction({}), requiredLeases: [], kv: [] }],
    ['POST /fetch', { entries: [{ queue: 'q', offset: '0' }], maxBytes: 8_388_608 }],
    ['POST /ephemeral/push', ephemeral({}, { partition: 42 })],
    ['POST /system/maintenance', { enabled: 'False' }],
    ['DELETE /resources/queues/q?force=false', undefined],
  ])('%s %j', async (request, body) => {
    await push({});
    const { status, warning } = await send(request, body, STRICT);
    expect([Math.floor(status / 100), warning]).toEqual([2, null]);
  });

  test('a number is a name or an id as it is written', async () => {
    const id = '12345678901234567890';
    await send(
      'POST /push',
      `{"items":[{"queue":"q","partition":42,"transactionId":${id},"payload":1}]}`,
    );
    expect(await pop()).toMatchObject([{ partition: '42', transactionId: id }]);
  });

  test.each(['"30"', '30.0', '3e1'])('%s is 30 in the options of every kind', async (n) => {
    const durable = await send('POST /configure', `{"queue":"q","options":{"leaseTime":${n}}}`);
    const memory = await send(
      'POST /ephemeral/configure',
      `{"queue":"e","options":{"retryLimit":${n}}}`,
    );
    const mode = await send(`PUT ${GROUP}/mode`, `{"mode":"pop","options":{"backoffMs":[${n}]}}`);
    expect([durable, memory, mode].map(({ json }) => json.options)).toMatchObject([
      { leaseTime: 30 },
      { retryLimit: 30 },
      { backoffMs: [30] },
    ]);
  });
});

describe('encodings', () => {
  const GZIP = { 'Content-Encoding': 'gzip' };
  const utf16 = (text: string) => Buffer.from(text, 'utf16le');
  const body = JSON.stringify(items({ payload: 'é😀' }));

  test.each([
    ['a UTF-8 BOM', (text: string) => Buffer.from(`\ufeff${text}`), {}],
    ['UTF-16 as PowerShell writes it', (text: string) => utf16(`\ufeff${text}\r\n`), {}],
    [
      'declared UTF-16 without a BOM',
      utf16,
      { 'Content-Type': 'application/json; charset=UTF-16LE' },
    ],
    ['big-endian UTF-16', (text: string) => utf16(`\ufeff${text}`).swap16(), {}],
    ['gzip', (text: string) => gzipSync(text), GZIP],
    ['gzip around a BOM', (text: string) => gzipSync(`\ufeff${text}`), GZIP],
    [
      'a character set as Content-Encoding',
      (text: string) => text,
      { 'Content-Encoding': 'UTF-8' },
    ],
  ])('%s is read', async (_name, encode, headers) => {
    const configured = await send(
      'POST /configure',
      encode('{"queue":"q","leaseTime":7}'),
      headers,
    );
    expect(configured.json.options.leaseTime).toBe(7);
    await send('POST /push', encode(body), { ...headers, ...STRICT });
    expect(await payloads()).toEqual(['é😀']);
  });

  test.each([
    ['inflates beyond the limit', gzipSync(body + ' '.repeat(100_000)), GZIP, 413, 'larger than'],
    ['is cut short', gzipSync(body).subarray(0, 20), GZIP, 400, 'gzip'],
    ['is brotli', brotliCompressSync(body), { 'Content-Encoding': 'br' }, 415, '"br"'],
    ['is UTF-32', Buffer.from([0xff, 0xfe, 0, 0, 0x7b, 0, 0, 0]), {}, 400, 'is it UTF-8?'],
    ['is undeclared UTF-16 without a BOM', utf16(body), {}, 400, 'is it UTF-8?'],
    ['is undeclared gzip', gzipSync(body), {}, 400, 'is it UTF-8?'],
    ['is not the gzip that it declares', body, GZIP, 400, 'Content-Encoding'],
    ['is broken UTF-16', utf16(`\ufeff${body}`).subarray(0, 11), {}, 400, 'UTF-16'],
  ])('a body that %s is refused', async (_name, sent, headers, status, named) => {
    const response = await send('POST /push', sent, headers);
    expect([response.status, response.json.error]).toEqual([
      status,
      expect.stringContaining(named),
    ]);
  });
});

describe('variables as env files pass them', () => {
  test.each([
    [{ QUEEN_RAFT_DIR: '"store"' }, { dataDirectory: resolve('store') }],
    [{ QUEEN_RAFT_DIR: "'~/store'\r", HOME: '/srv/u' }, { dataDirectory: '/srv/u/store' }],
    [
      { '\ufeffPORT': ' "7000"\r', 'QUEEN_STRICT ': ' True' },
      { port: 7000, isStrict: true },
    ],
    [{ QUEEN_RAFT_DIR: '"store #2"  # moved' }, { dataDirectory: resolve('store #2') }],
    [{ PORT: '""' }, { port: 6632 }],
  ])('%j', (environment, config) => {
    expect(readConfig(environment)).toMatchObject(config);
  });

  test('a literal directory that holds data stays in use', () => {
    const home = mkdtempSync(join(tmpdir(), 'queen-input-'));
    onTestFinished(() => rmSync(home, { recursive: true }));
    // Without changing the working directory, a literal name can still lead into the temporary one.
    const environment = {
      HOME: '/srv/u/a/b/c/d/e/f/g/h/i/j/k/l',
      QUEEN_RAFT_DIR: `~${'/..'.repeat(12)}${home}/data`,
    };
    expect(readConfig(environment).dataDirectory).toBe(`/srv/u${home}/data`);
    mkdirSync(join(home, 'data'));
    writeFileSync(join(home, 'data/identity.json'), '{}');
    expect(readConfig(environment).dataDirectory).toBe(join(home, 'data'));
  });

  test('the cluster token keeps its quotes, as members of earlier releases do', () => {
    const peers = {
      QUEEN_BIND_ADDR: '127.0.0.1',
      QUEEN_RAFT_REPLICATOR: 'raft',
      QUEEN_RAFT_PEERS: '"1=a:1/a:2"',
    };
    const { cluster } = readConfig({ ...peers, QUEEN_RAFT_TOKEN: '"0123456789abcdef"\r' });
    expect(cluster?.token).toBe('"0123456789abcdef"');
  });
});
