// Concurrent calls share requests, and each keeps its own result.

import { createTestFollower } from '@queen-ts/server/testing';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
// @boundaries-ignore the test compares two lists that no package exports
import {
  JOINED_PATHS,
  JoiningTransport,
} from '../../../packages/client/src/http/joining-transport.ts';
// @boundaries-ignore the test compares two lists that no package exports
import { ROUTES } from '../../../packages/server/src/api/index.ts';
import { signedToken } from '../../support/signed-token.ts';
import { useSdk } from './fixture.ts';

const { broker, connect, tapped, queueName } = useSdk();
const TYPE = 'application/x-queen-calls';
const FOREVER = { forever: true } as const;

const times = (count, make) => Array.from({ length: count }, (_, i) => make(i));
const isJoined = ({ headers }) => headers['content-type'] === TYPE;
const count = (queen, ns) => times(20, () => queen.kv.incr(ns, 'n', 1, FOREVER));
const countOf = async (ns) => (await connect().kv.get(ns, 'n')).value;

async function post(path, body, headers = {}) {
  const response = await fetch(broker.process.url + path, {
    method: 'POST',
    body,
    headers: { 'content-type': TYPE, ...headers },
  });
  return { status: response.status, text: await response.text() };
}

test('the SDK joins the calls of exactly the routes that take them', () => {
  const paths = ROUTES.filter((it) => it.takesJoinedCalls).map(({ path }) => path);
  expect(new Set(paths)).toEqual(JOINED_PATHS);
});

test('a call alone is a plain request', async () => {
  const { queen, sent } = tapped();
  for (const key of 'abc') await queen.kv.put(queueName(), key, 1, FOREVER);
  expect(sent('/kv').map(isJoined)).toEqual([false, false, false]);
});

test('each call gets its own result, in requests of bounded size', async () => {
  const [{ queen, sent }, ns] = [tapped(), queueName()];
  const value = (i) => `${i} é😀\n\u001E`.repeat(i % 50 === 0 ? 300 : 1);
  await Promise.all(times(600, (i) => queen.kv.put(ns, `k${i}`, value(i), FOREVER)));
  const deleted = await Promise.all(times(600, (i) => queen.kv.delete(ns, `k${i}`)));
  expect(deleted.map((it) => it.value)).toEqual(times(600, value));
  expect(sent('/kv').length).toBeLessThan(30);
});

test('large reads are sent again alone, so that no joined response is large', async () => {
  const [ns, keys] = [queueName(), times(10, String)];
  await Promise.all(keys.map((key) => connect().kv.put(ns, key, 'x'.repeat(60_000), FOREVER)));
  const sizes: number[] = [];
  const { queen } = tapped(async (it, forward) => {
    const response = await forward();
    if (isJoined(it)) sizes.push((await response.clone().text()).length);
    return response;
  });
  const read = (i) => queen.kv.getMany(ns, i % 2 === 0 ? keys : ['absent']);
  const results = await Promise.all(times(8, read));
  expect(results.map(({ rows }) => rows.length)).toEqual([10, 0, 10, 0, 10, 0, 10, 0]);
  expect(sizes).toHaveLength(1);
  expect(sizes[0]).toBeLessThan(10_000);
});

test('a bad transaction fails alone, and changes nothing', async () => {
  const [{ queen, sent }, name] = [tapped(), queueName()];
  await queen.kv.put(name, 'taken', 1, FOREVER);
  const commit = (i) => {
    const transaction = queen.transaction();
    transaction.kv.putIfAbsent(name, i === 3 ? 'taken' : `k${i}`, 1, FOREVER);
    transaction.queue(name).send(i);
    return transaction.commit().then(
      () => 'stored',
      ({ code }) => code,
    );
  };
  expect(await Promise.all(times(6, commit))).toEqual(
    times(6, (i) => (i === 3 ? 'kv_precondition' : 'stored')),
  );
  const messages = await queen.queue(name).batch(10).pop();
  expect(messages.map(({ data }) => data).toSorted((a, b) => a - b)).toEqual([0, 1, 2, 4, 5]);
  expect(sent('/transaction').map(isJoined)).toEqual([false, true]);
});

test('ephemeral messages arrive once, and an aborted one is not sent', async () => {
  const [queen, queue, stop] = [connect(), queueName(), new AbortController()];
  const send = (i) => queen.ephemeral.send(queue, i, i === 5 ? { signal: stop.signal } : {});
  const sends = Promise.allSettled(times(10, send));
  stop.abort();
  expect((await sends).findIndex(({ status }) => status === 'rejected')).toBe(5);
  const { messages } = await queen.ephemeral.pop(queue, { batch: 20 });
  expect(messages.map(({ payload }) => payload).toSorted((a, b) => a - b)).toEqual([
    0, 1, 2, 3, 4, 6, 7, 8, 9,
  ]);
});

test('ephemeral messages have no rate limit by default', async () => {
  const [queen, queue] = [connect({ retry429: { maxAttempts: 1 } }), queueName()];
  await queen.ephemeral.configure(queue, { policy: 'dropOldest' });
  expect(await queen.ephemeral.push(queue, times(20_000, Number))).toEqual({ pushed: 20_000 });
});

describe('each call is applied once', () => {
  const page = (status) => () => new Response('<html>', { status });
  test.each([
    ['the response is lost', (forward) => forward().then(() => Promise.reject(new Error('reset')))],
    ['a proxy times out', (forward) => forward().then(page(504))],
    ['a proxy refuses the form', page(415)],
    ['a firewall refuses the form', page(403)],
    ['a proxy fails on the form', page(500)],
    ['a proxy answers by itself', () => Response.json({ results: [] })],
  ])('if %s', async (_name, respond) => {
    const ns = queueName();
    const { queen, sent } = tapped((it, forward) => (isJoined(it) ? respond(forward) : undefined));
    const results = await Promise.all(count(queen, ns));
    expect(new Set(results.map(({ value }) => value)).size).toBe(20);
    expect(await countOf(ns)).toBe(20);
    expect(sent('/kv').filter(isJoined)).toHaveLength(1);
  });
});

test('calls whose joined request gets no response fail, and are not sent again', async () => {
  const send = vi.fn(() => ({ response: Promise.reject(new Error('reset')), cancel() {} }));
  const form = { isUsable: true, failed() {} };
  const transport = new JoiningTransport({ send }, { defer: setImmediate }, form);
  const request = { path: '/api/v1/ephemeral/push', headers: {}, body: '{}' };
  const sends = await Promise.allSettled(times(4, () => transport.send(request).response));
  expect(sends.map((it) => it.reason.message)).toEqual(times(4, () => 'reset'));
  expect(send).toHaveBeenCalledTimes(2);
});

test('a client whose own fetch parses each body as JSON keeps working', async () => {
  const name = queueName();
  const parsing = () => tapped(({ body }) => void JSON.parse(body || '0')).queen;
  const [sender, counter] = [parsing(), parsing()];
  await Promise.all([...times(10, (i) => sender.ephemeral.send(name, i)), ...count(counter, name)]);
  expect((await sender.ephemeral.pop(name, { batch: 20 })).messages).toHaveLength(10);
  expect(await countOf(name)).toBe(20);
});

test('each call of a key is held to its grants and its rate limit', async () => {
  const JWT_SECRET = 'a-secret-that-is-long-enough-for-hs256';
  const secured = await createTestFollower({ env: { JWT_ENABLED: true, JWT_SECRET } });
  onTestFinished(() => secured.close());
  const admin = secured.connect({ bearerToken: signedToken(JWT_SECRET, { role: 'admin' }) });
  const grants = [{ queue: 'mine', ops: ['produce'] }];
  const { secret } = await admin.keys.create({ name: 'k', grants, limits: { key_rps: 5 } });
  const queen = secured.connect({ bearerToken: secret, retry429: { maxAttempts: 1 } });
  const commit = (i) => {
    const transaction = queen.transaction();
    transaction.queue(i === 2 ? 'theirs' : 'mine').send(i);
    return transaction.commit().then(
      () => 200,
      ({ status }) => status,
    );
  };
  expect(await Promise.all(times(8, commit))).toEqual([200, 200, 403, 200, 200, 429, 429, 429]);
});

describe('over HTTP', () => {
  const incr = (ns, more = {}) =>
    JSON.stringify({ operations: [{ op: 'incr', ns, key: 'n', delta: 1, ...FOREVER, ...more }] });

  test('a call is checked as if it came alone, and its key counts', async () => {
    const ns = queueName();
    const calls = [`k\n${incr(ns)}`, '\n{', `\n${incr(ns, { detla: 2 })}`, `\n${incr(ns)}`];
    const body = calls.map((it) => `\u001E${it}`).join('');
    const { status, text } = await post('/api/v1/kv', body, { 'queen-strict': 'true' });
    expect([
      status,
      ...text
        .split('\u001E')
        .slice(1)
        .map((it) => Number(it.slice(0, 3))),
    ]).toEqual([200, 200, 400, 400, 200]);
    await post('/api/v1/kv', incr(ns), {
      'content-type': 'application/json',
      'idempotency-key': 'k',
    });
    expect(await countOf(ns)).toBe(2);
  });

  test('calls do not wait for the memory that the others of their request hold', async () => {
    const ns = queueName();
    const kv = [
      { op: 'incr', ns, key: 'n', delta: 1, ...FOREVER },
      { op: 'getMany', ns, keys: times(100, String) },
    ];
    const body = `\u001E\n${JSON.stringify({ kv })}`.repeat(100);
    const results = (await post('/api/v1/transaction', body)).text.split('\u001E').slice(1);
    expect(new Set(results.map((it) => it.slice(0, 3)))).toEqual(new Set(['413']));
    expect(await countOf(ns)).toBeUndefined();
  });

  test.each([
    ['no call', () => '', {}, 400],
    ['no separator', (call) => call.slice(1), {}, 400],
    ['a call without its line feed', (call) => `${call}\u001E{}`, {}, 400],
    ['too many calls', (call) => call.repeat(257), {}, 400],
    ['too many bytes', (call) => call + ' '.repeat(256 * 1024), {}, 413],
    ['one key for all', (call) => call, { 'idempotency-key': 'k' }, 400],
  ])('a request with %s changes nothing', async (_name, bodyOf, headers, status) => {
    const ns = queueName();
    expect((await post('/api/v1/kv', bodyOf(`\u001E\n${incr(ns)}`), headers)).status).toBe(status);
    expect(await countOf(ns)).toBeUndefined();
  });
});
