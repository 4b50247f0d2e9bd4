import { describe, expect, onTestFinished, test } from 'vitest';
import { ROUTES } from '../../api/index.ts';
import { readConfig } from '../../config/config.ts';
import { HTTP_LIMITS_DEFAULT } from '../../http/sockets/http-server.ts';
import { createTestBroker } from '../../test-broker.ts';
import { serveApp, testEdge } from '../../testing/test-edge.ts';
import { JWT_ENV } from '../../testing/tokens.ts';

const APP = 'https://app.example.com';
const FROM_APP = { Origin: APP, 'Sec-Fetch-Site': 'cross-site' };
const LINK = { 'Sec-Fetch-Site': 'cross-site', 'Sec-Fetch-Mode': 'navigate' };

/** What Chromium sends over plain HTTP to anything but loopback. */
const PLAIN = {
  'User-Agent': 'Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140',
  'Accept-Encoding': 'gzip, deflate',
  'Accept-Language': 'en-US',
};

async function serve(env = {}, limits = HTTP_LIMITS_DEFAULT) {
  const { jwt, corsOrigins, allowedHosts } = readConfig(env);
  const node = testEdge({ config: { jwt, corsOrigins, allowedHosts } });
  const served = await serveApp(node.app, limits);
  onTestFinished(served.close);
  const send = async (request, headers = {}) => {
    const client = await served.connect();
    const lines = Object.entries({ Host: 'localhost:6632', ...headers }).map((it) => it.join(': '));
    await client.send(`${request} HTTP/1.1\r\n${lines.join('\r\n')}\r\n\r\n`);
    return client.response();
  };
  return { ...node, ...served, send };
}

test.each([
  ['curl', {}, true],
  ['Node’s fetch', { 'Sec-Fetch-Mode': 'cors' }, true],
  ['a typed address', { 'Sec-Fetch-Site': 'none' }, true],
  ['its own page', { Origin: 'http://localhost:6632' }, true],
  ['its own page behind a proxy', { Origin: APP, 'Sec-Fetch-Site': 'same-origin' }, true],
  ['an old browser behind a TLS proxy', { Origin: APP, Host: 'app.example.com:443' }, true],
  ['a proxy that rewrites Host', { Origin: APP, 'X-Forwarded-Host': 'app.example.com' }, true],
  ['another site', FROM_APP, false],
  ['another site in an old browser', { Origin: APP }, false],
  ['an image on another site', { 'Sec-Fetch-Site': 'cross-site' }, false],
  ['a link on another site', LINK, false],
  ['another port', { 'Sec-Fetch-Site': 'same-site' }, false],
  ['another port in an old browser', { Origin: 'http://localhost:3000' }, false],
  ['a sandboxed page', { Origin: 'null' }, false],
])('a request from %s', async (_name, headers, passes) => {
  const { send } = await serve({ QUEEN_ALLOWED_HOSTS: 'app.example.com' });
  const response = await send('GET /api/v1/raft/status', headers);
  expect(response.status).toBe(passes ? 200 : 403);
  expect(response.headers.has('access-control-allow-origin')).toBe(false);
});

test('every route refuses another origin, and no response may be cached @slow', async () => {
  await using broker = await createTestBroker({ env: { LOG_LEVEL: 'silent' } });
  for (const { method, path, query } of ROUTES) {
    const waits = query?.some(({ name }) => name === 'wait');
    const target = path.replaceAll(/:\w+/g, '1') + (waits ? '?wait=false' : '');
    const refused = await broker.fetch(target, { method, headers: FROM_APP });
    expect(await refused.text(), path).toContain('QUEEN_CORS_ORIGINS');
    const served = await broker.fetch(target, { method });
    expect(refused.headers.get('cache-control')).toBe('no-store');
    const isStream = served.headers.get('content-type') === 'text/event-stream';
    expect(served.headers.get('cache-control')).toBe(
      isStream ? 'no-store, no-transform' : 'no-store',
    );
  }
});

test.each([
  ['GET /nothing', {}],
  ['GET /health', { 'Bad Name': '1' }],
  ['GET /health', { Expect: 'nothing' }],
  ['POST /api/v1/push', { 'Content-Length': '999999999' }],
])('the error response to %s %j may not be cached', async (request, headers) => {
  const response = await (await serve()).send(request, headers);
  expect(response.status).toBeGreaterThanOrEqual(400);
  expect(response.headers.get('cache-control')).toBe('no-store');
});

test('a link to a public page works, but a frame does not', async () => {
  const { send } = await serve();
  expect((await send('GET /docs', { ...LINK, 'Sec-Fetch-Dest': 'document' })).status).toBe(200);
  expect((await send('GET /docs', { ...LINK, 'Sec-Fetch-Dest': 'iframe' })).status).toBe(403);
});

describe('an allowed origin', () => {
  const CORS = { QUEEN_CORS_ORIGINS: 'http://localhost:5173, HTTPS://App.example.com:443/' };

  test('gets a preflight without a token, and no other origin does', async () => {
    const { send } = await serve({ ...CORS, ...JWT_ENV });
    const headers = {
      ...FROM_APP,
      'Access-Control-Request-Method': 'DELETE',
      'Access-Control-Request-Headers': 'authorization,queen-strict',
    };
    const response = await send('OPTIONS /api/v1/dlq', headers);
    expect(response.status).toBe(204);
    expect(Object.fromEntries(response.headers)).toMatchObject({
      'access-control-allow-origin': APP,
      'access-control-allow-methods': expect.stringContaining('DELETE'),
      'access-control-allow-headers': 'authorization,queen-strict',
    });
    const other = await send('OPTIONS /api/v1/dlq', { ...headers, Origin: `${APP}.other.test` });
    expect(other.status).toBe(403);
  });

  test.each([
    ['GET /health/live', {}, 200],
    ['GET /api/v1/dlq', {}, 401],
    ['POST /api/v1/push', { 'Content-Length': '999999999' }, 401],
  ])('can read the response to %s', async (request, extra, status) => {
    const { send, app } = await serve({ ...CORS, ...JWT_ENV });
    const [method, path] = request.split(' ');
    const withoutSocket = await app.request(path, { method, headers: FROM_APP });
    for (const response of [await send(request, { ...FROM_APP, ...extra }), withoutSocket]) {
      expect(response.status).toBe(status);
      expect(response.headers.get('access-control-allow-origin')).toBe(APP);
      expect(response.headers.get('access-control-expose-headers')).toMatch(/Queen-.*Retry-After/);
    }
  });

  test('can read the response to a long poll whose connection was detached', async () => {
    const limits = { ...HTTP_LIMITS_DEFAULT, longWaits: { awakeMax: 0, sleepAfterMs: 0 } };
    const { send, server, broker } = await serve({ QUEEN_CORS_ORIGINS: '*' }, limits);
    const outcome = Promise.withResolvers();
    broker.pop = () => outcome.promise;
    const response = send('GET /api/v1/pop/queue/q?wait=true', FROM_APP);
    await expect.poll(() => server.asleepCount, { timeout: 20_000 }).toBe(1);
    outcome.resolve({ kind: 'refused', code: 'overloaded', message: 'busy' });
    expect((await response).headers.get('access-control-allow-origin')).toBe(APP);
  });
});

test.each([
  ['localhost:6632', 200],
  ['LOCALHOST.', 200],
  ['app.localhost', 200],
  ['127.0.0.1:6632', 200],
  ['[::1]:6632', 200],
  ['rebound.test:6632', 403],
  ['localhost.rebound.test', 403],
  ['notlocalhost', 403],
])('by default, a browser’s Host %s responds %i', async (Host, status) => {
  const { send } = await serve();
  const headers = { Host, 'Sec-Fetch-Site': 'same-origin' };
  expect((await send('GET /health/live', headers)).status).toBe(status);
});

describe('under a name that is not listed', () => {
  const statusOf = async (headers, env = {}) =>
    (await (await serve(env)).send('GET /health/live', { Host: 'queen.test', ...headers })).status;

  test.each([
    ['a page', PLAIN, 403],
    ['a page that poses as the SDK', { ...PLAIN, 'Queen-Strict': 'true' }, 403],
    ['a page that poses as Node', { ...PLAIN, 'User-Agent': 'node', 'Accept-Language': '*' }, 403],
    ['a page that empties headers', { ...PLAIN, 'User-Agent': '', 'Accept-Language': '' }, 403],
    ['curl', { 'User-Agent': 'curl/8' }, 200],
    ['Node', { 'Accept-Language': '*', 'Sec-Fetch-Mode': 'cors' }, 200],
    ['Deno', { 'Accept-Language': '*', 'Accept-Encoding': 'gzip,br' }, 200],
    ['PowerShell', { 'User-Agent': 'Mozilla/5.0 (Windows NT 10.0) PowerShell/7.4' }, 200],
  ])('%s gets its status', async (_name, headers, status) => {
    expect(await statusOf(headers)).toBe(status);
  });

  test.each([
    [{ QUEEN_ALLOWED_HOSTS: '*.test' }, 200],
    [{ QUEEN_ALLOWED_HOSTS: '*' }, 200],
    [JWT_ENV, 200],
    [{ ...JWT_ENV, QUEEN_ALLOWED_HOSTS: 'other.test' }, 403],
  ])('a page depends on the settings (%#)', async (env, status) => {
    expect(await statusOf(PLAIN, env)).toBe(status);
  });
});

describe('over plain HTTP at a network address', () => {
  const headersOf = (extra) => ({ ...PLAIN, Host: '10.0.0.1:6632', ...extra });

  test.each([
    ['an image on another site', { Accept: 'image/*', Referer: 'http://other.test/' }, 403],
    ['a link without a referrer', { Accept: 'text/html' }, 403],
    ['a no-cors fetch', { Accept: 'application/json' }, 403],
    ['a page on another port', { Referer: 'http://10.0.0.1:8080/' }, 403],
    ['its own page', { Referer: 'http://10.0.0.1:6632/' }, 200],
    ['the SDK in its own page', { 'Queen-Strict': 'true' }, 200],
  ])('the API responds to %s', async (_name, extra, status) => {
    const path = '/api/v1/raft/status';
    for (const env of [{}, { ...JWT_ENV, JWT_SKIP_PATHS: path }]) {
      const { send } = await serve(env);
      expect((await send(`GET ${path}`, headersOf(extra))).status).toBe(status);
    }
  });

  test('a link to a public page works', async () => {
    expect((await (await serve()).send('GET /docs', headersOf({}))).status).toBe(200);
  });
});
