// The SDK on real sockets: silent nodes, load balancers, a proxy's timeout, and forward proxies.

import { TestAuthority } from '@queen-ts/base/testing';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer, request as forward } from 'node:http';
import type { RequestListener } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { promisify } from 'node:util';
import { INHERITED_ENVIRONMENT } from '@queen-ts/bench/launcher';
import { describe, expect, onTestFinished, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { FreezingRelay } from '../../support/freezing-relay.ts';
import { useSdk } from './fixture.ts';

const { broker, connect, tapped, queueName } = useSdk();

/** Longer than a test may take: a call that ends has not waited for its timeout. */
const NEVER_MS = 3_600_000;

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** A client whose first URL can go silent. `left` lists the URLs of failed attempts. */
async function withRelay() {
  const relay = await FreezingRelay.open(broker.process.url);
  onTestFinished(() => relay.close());
  const left: unknown[] = [];
  const warn = (fields: unknown) => left.push((fields as { url: string }).url);
  const queen = connect({
    urls: [relay.url, broker.process.url],
    loadBalancingStrategy: 'round-robin',
    timeoutMillis: NEVER_MS,
    connectTimeoutMillis: 800,
    healthRetryAfterMillis: 0,
    structuredLogs: true,
    logger: { info() {}, warn, error() {} },
  });
  return { relay, queen, left };
}

test('logs a node that fails a binary push, which is then sent again as JSON', async () => {
  let hasFailed = false;
  const failing = await serve((request, response) => {
    const { url, method, headers } = request;
    if (headers['content-type'] === 'application/x-queen-push') {
      hasFailed = true;
      return void request.socket.destroy();
    }
    const relay = (it) => it.pipe(response.writeHead(it.statusCode, it.headers));
    request.pipe(forward(broker.process.url + url, { method, headers }, relay));
  });
  const left = [];
  const queen = connect({
    urls: [failing, broker.process.url],
    loadBalancingStrategy: 'round-robin',
    structuredLogs: true,
    logger: { info() {}, warn: ({ url }) => left.push(url), error() {} },
  });
  const items = Array.from({ length: 100 }, (_, data) => ({ data }));
  const queue = queen.queue(queueName());
  // Only a busy queue gets binary pushes.
  await eventually('a binary push', () => queue.push(items).then(() => hasFailed));
  expect(left).toEqual([failing]);
});

describe('a node that goes silent', () => {
  test('costs only the first call a connection attempt, also one that cannot be repeated', async () => {
    const { relay, queen, left } = await withRelay();
    await relay.freeze();
    const queue = queueName();
    for (let i = 0; i < 10; i += 1) await queen.ephemeral.push(queue, [{ data: i }]);
    expect(left).toEqual([relay.url]);
  });

  test('is left by a push on an open connection, which is stored once', async () => {
    const { relay, queen, left } = await withRelay();
    const queue = queen.queue(queueName());
    await queen.admin.listQueues();
    await queen.admin.listQueues();
    await relay.freeze();
    for (let data = 0; data < 4; data += 1) await queue.push({ data });
    expect(left).toEqual([relay.url]);
    relay.thaw();
    expect((await queue.batch(10).pop()).map(({ data }) => data)).toEqual([0, 1, 2, 3]);
  });

  test('is left by a long poll', async () => {
    const { relay, queen } = await withRelay();
    const name = queueName();
    await queen.admin.listQueues();
    await queen.admin.listQueues();
    await relay.freeze();
    const popped = queen.queue(name).timeoutMillis(600_000).pop();
    await connect().queue(name).push({ data: 1 });
    expect(await popped).toMatchObject([{ data: 1 }]);
  });
});

describe('probes', () => {
  test('keep a slow node that responds to them', async () => {
    let probeCount = 0;
    const slow = await serve((request, response) => {
      if (request.url === '/health') response.end(String((probeCount += 1)));
      else
        void eventually('two probes', () => probeCount >= 2).then(() => response.end('["slow"]'));
    });
    const queen = connect({ urls: [slow, broker.process.url], connectTimeoutMillis: 1000 });
    expect(await queen.admin.listQueues()).toEqual(['slow']);
  });

  test('move a long poll off a member that is cut off from its leader', async () => {
    const cutOff = await serve(
      ({ url }, response) => url === '/health' && response.writeHead(503).end(),
    );
    const urls = [cutOff, broker.process.url];
    const queen = connect({ urls, loadBalancingStrategy: 'session', connectTimeoutMillis: 400 });
    const name = queueName();
    await connect().queue(name).push({ data: 1 });
    expect(await queen.queue(name).timeoutMillis(600_000).pop()).toMatchObject([{ data: 1 }]);
  });

  test('bring a failed node back, and no call goes there before', async () => {
    const node = { isHealthy: false, calls: 0, probes: 0 };
    const url = await serve((request, response) => {
      node[request.url!.startsWith('/health') ? 'probes' : 'calls'] += 1;
      response.writeHead(node.isHealthy ? 200 : 503).end('{}');
    });
    const { admin } = connect({
      urls: [url, broker.process.url],
      loadBalancingStrategy: 'round-robin',
      healthRetryAfterMillis: 0,
    });
    await eventually('three probes', () => admin.listQueues().then(() => node.probes >= 3));
    expect(node.calls).toBe(1);
    node.isHealthy = true;
    await eventually('a call', () => admin.listQueues().then(() => node.calls > 1));
  });
});

test('a retry takes a new connection, which a load balancer can send to another node', async () => {
  const seen = new Set<unknown>();
  let cutOff = new Set<unknown>();
  const url = await serve(({ socket }, response) => {
    seen.add(socket);
    if (!cutOff.has(socket)) response.end('{}');
    else response.writeHead(503).end('{"error":"no leader","code":"no_leader"}');
  });
  const { admin } = connect({ url, retryAttempts: 2 });
  await Promise.all([admin.listQueues(), admin.listQueues(), admin.listQueues()]);
  cutOff = new Set(seen);
  expect(await admin.listQueues()).toEqual({});
});

test("a lock's renewal that stalls is sent again long before the client's timeout @slow", async () => {
  const stallOnce = () => (sent('/locks').length === 2 ? new Promise<never>(() => {}) : undefined);
  const { queen, sent } = tapped(stallOnce, { timeoutMillis: NEVER_MS });
  const name = queueName();
  const permit = await queen.locks.acquire(name, { owner: 'me', ttlSeconds: 600 });
  const renewal = await queen.locks.renew(name, {
    owner: 'me',
    token: permit.token,
    ttlSeconds: 6,
  });
  expect(renewal.renewed).toBe(true);
});

test("a long poll that a proxy's timeout ends is empty, and the next ones are shorter", async () => {
  const waits: number[] = [];
  const url = await serve((request, response) => {
    waits.push(Number(new URL(request.url!, 'http://host').searchParams.get('timeout')));
    if (waits.length === 1) setTimeout(() => response.writeHead(504).end('timeout'), 500);
    else response.writeHead(waits.length === 2 ? 204 : 504).end();
  });
  const queue = connect({ url, retryAttempts: 1 }).queue('q').timeoutMillis(600_000);
  expect([await queue.pop(), await queue.pop()]).toEqual([[], []]);
  expect(waits[1]).toBeLessThan(60_000);
});

test("a feed goes on after a proxy's timeout has ended its long poll", async () => {
  let count = 0;
  const page = { entries: [], next: 1, caughtUp: true, removedThrough: {} };
  const url = await serve((_, response) => {
    count += 1;
    if (count === 2) setTimeout(() => response.writeHead(504).end('timeout'), 500);
    else response.end(JSON.stringify(count === 1 ? page : { ...page, entries: [{ payload: 7 }] }));
  });
  const feed = connect({ url, retryAttempts: 1 }).feed()[Symbol.asyncIterator]();
  expect(await feed.next()).toEqual({ done: false, value: { payload: 7 } });
});

test('ca may be an intermediate certificate, which does not trust its siblings @slow', async () => {
  const root = new TestAuthority();
  const [issuer, sibling] = [new TestAuthority('issuer', root), new TestAuthority('sibling', root)];
  const server = createTlsServer(issuer.issue(), (_, response) => response.end('{}'));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  expect(await connect({ url, ca: issuer.cert }).admin.listQueues()).toEqual({});
  await expect(connect({ url, ca: sibling.cert }).admin.listQueues()).rejects.toThrow(
    /certificate/,
  );
});

test("HTTP_PROXY is used with Node's switch, except for the hosts of NO_PROXY @slow", async () => {
  const targets: unknown[] = [];
  const HTTP_PROXY = await serve((request, response) => {
    targets.push(request.url);
    response.end('{}');
  });
  const { url } = broker.process;
  const program = `import { Queen } from '@queen-ts/client'; await new Queen('${url}').admin.listQueues();`;
  const run = (env: object) =>
    promisify(execFile)(
      process.execPath,
      ['--conditions=source', '--input-type=module', '-e', program],
      {
        cwd: import.meta.dirname,
        env: { ...INHERITED_ENVIRONMENT, HTTP_PROXY, ...env },
      },
    );
  await Promise.all([run({}), run({ NODE_USE_ENV_PROXY: '1', NO_PROXY: '127.0.0.1' })]);
  expect(targets).toEqual([]);
  await run({ NODE_USE_ENV_PROXY: '1' });
  expect(targets).toEqual([`${url}/api/v1/resources/queues`]);
});
