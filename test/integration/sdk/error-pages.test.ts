// What proxies and identity providers do to workers, buffers and locks, and which refusals end them.

import { Queen } from '@queen-ts/client';
import type { QueenOptions } from '@queen-ts/client';
import { createTestFollower } from '@queen-ts/server/testing';
import { describe, expect, onTestFinished, test } from 'vitest';
import { refusal } from './fixture.ts';

const page = (status: number, headers = {}) =>
  new Response('<html>Sorry</html>', { status, headers });

/** Failures that last for minutes and then pass. */
const OUTAGES = {
  "Traefik's 404": () => new Response('404 page not found\n', { status: 404 }),
  "a gateway's 404 in JSON": () =>
    Response.json({ status: 404, error: 'Not Found' }, { status: 404 }),
  'a 401 page': () => page(401),
  'a 405 for a static page': () => page(405),
  'a redirect': () => page(302, { location: '/maintenance' }),
  'a maintenance page with status 200': () => page(200),
  'plain text with status 200': () => new Response('Down for maintenance'),
  'no text with status 200': () => new Response(''),
  'other JSON with status 200': () => Response.json({ status: 'maintenance' }),
  'a 503 page that asks for an hour': () => page(503, { 'retry-after': '3600' }),
  'a 502 page': () => page(502),
  'a 504 page': () => page(504),
};

/** Failures that are outlived for a minute. */
const DENIALS = {
  "the broker's 401": () => refusal(401, 'unauthorized'),
  'a 403 page': () => page(403),
};

/** A client on the broker's manual clock. While `proxy.fault` is set, it responds to every request. */
async function behindProxy(options: QueenOptions = {}) {
  const broker = await createTestFollower();
  const { clock } = broker;
  const proxy = {
    fault: undefined as (() => Response | undefined) | undefined,
    tokens: [] as unknown[],
  };
  const dropped: unknown[] = [];
  const queen = new Queen({
    url: 'http://broker.invalid',
    handleSignals: false,
    logger: { info() {}, warn() {}, error() {} },
    onBufferError: (items) => dropped.push(...items),
    timers: {
      now: () => clock.now(),
      schedule(delayMs, callback) {
        let isCancelled = false;
        void clock.sleep(Math.ceil(delayMs)).then(() => isCancelled || callback());
        return () => (isCancelled = true);
      },
    },
    fetch(url, init) {
      const { pathname, search } = new URL(url);
      proxy.tokens.push(init.headers['authorization']);
      return proxy.fault?.() ?? broker.fetch(pathname + search, init);
    },
    ...options,
  });
  onTestFinished(async () => {
    proxy.fault = undefined;
    await Promise.all([queen.close().catch(() => {}), clock.advance(10_000)]);
    await broker.close();
  });
  const handled: unknown[] = [];
  const ends: unknown[] = [];
  const startWorker = () => {
    const queue = queen.queue('q').timeoutMillis(1000);
    queue
      .consume((batch) => void handled.push(...batch.map(({ data }) => data)))
      .catch((error) => ends.push(error));
  };
  const buffer = (data: number) => queen.queue('q').buffer({ messageCount: 1 }).push({ data });
  return { queen, clock, proxy, dropped, handled, ends, startWorker, buffer };
}

test.each([
  ...Object.entries(OUTAGES).map(([name, fault]) => ({ name, fault, lastsMs: 150_000 })),
  ...Object.entries(DENIALS).map(([name, fault]) => ({ name, fault, lastsMs: 45_000 })),
])('a worker, a buffer and a wait for a lock outlive $name @slow', async ({ fault, lastsMs }) => {
  const { queen, clock, proxy, dropped, handled, ends, startWorker, buffer } = await behindProxy();
  await queen.queue('q').push({ data: 0 });
  startWorker();
  await clock.advance(100);
  proxy.fault = fault;
  await buffer(1);
  const lock = queen.lock('l', { ttl: '30s' });
  lock.acquire({ wait: true }).catch((error) => ends.push(error));
  await clock.advance(lastsMs);
  proxy.fault = undefined;
  await clock.advance(10_000);
  expect({ handled, dropped, ends, held: lock.held }).toEqual({
    handled: [0, 1],
    dropped: [],
    ends: [],
    held: true,
  });
});

test('a worker that starts during an outage outlives it too', async () => {
  const { clock, proxy, handled, startWorker, buffer } = await behindProxy();
  proxy.fault = OUTAGES["Traefik's 404"];
  startWorker();
  await buffer(0);
  await clock.advance(100_000);
  proxy.fault = undefined;
  await clock.advance(10_000);
  expect(handled).toEqual([0]);
});

describe("the broker's own refusal", () => {
  test.each([400, 401, 403, 404])(
    '%i ends a worker that never worked without delay',
    async (status) => {
      const { clock, proxy, ends, startWorker } = await behindProxy({ bearerToken: 'wrong' });
      proxy.fault = () => refusal(status, 'refused');
      startWorker();
      await clock.advance(100);
      expect(ends).toMatchObject([{ status }]);
      expect(proxy.tokens).toHaveLength(3);
    },
  );

  test('ends a worker and drops buffered messages after a minute, not a minute each', async () => {
    const { clock, proxy, dropped, ends, startWorker, buffer } = await behindProxy();
    startWorker();
    await clock.advance(2000);
    proxy.fault = DENIALS["the broker's 401"];
    for (const data of [1, 2, 3]) await buffer(data);
    await clock.advance(59_000);
    expect([ends, dropped]).toEqual([[], []]);
    await clock.advance(10_000);
    expect(ends).toMatchObject([{ code: 'unauthorized' }]);
    expect(dropped).toHaveLength(3);
  });
});

describe('a single call', () => {
  test('asks a token function twice more after a 401', async () => {
    let count = 0;
    const { queen, clock, proxy } = await behindProxy({ bearerToken: () => `t${(count += 1)}` });
    proxy.fault = () => refusal(401, 'unauthorized');
    const failure = queen.admin.listQueues().catch((error) => error);
    await clock.advance(5000);
    expect(await failure).toMatchObject({ status: 401, retryable: false });
    expect(proxy.tokens).toEqual(['Bearer t1', 'Bearer t2', 'Bearer t3']);
  });

  test("says that a 404 is not the broker's", async () => {
    const { queen, proxy } = await behindProxy({ retryAttempts: 1 });
    await expect(queen.admin.getQueue('missing')).rejects.toMatchObject({
      status: 404,
      retryable: false,
    });
    proxy.fault = OUTAGES["Traefik's 404"];
    await expect(queen.admin.getQueue('missing')).rejects.toMatchObject({
      retryable: true,
      message: expect.stringContaining('not from the broker'),
    });
  });

  test.each(['plain text', 'no text', 'other JSON'] as const)(
    'does not take %s with status 200 for a stored ephemeral message',
    async (kind) => {
      const { queen, proxy } = await behindProxy();
      proxy.fault = OUTAGES[`${kind} with status 200`];
      await expect(queen.ephemeral.send('q', 1)).rejects.toMatchObject({ code: 'bad_response' });
    },
  );

  test('waits for no more than 30 s and its jitter, whatever Retry-After says', async () => {
    const { queen, clock, proxy } = await behindProxy();
    proxy.fault = () => page(429, { 'retry-after': '3600' });
    void queen.admin.listQueues();
    await clock.advance(29_000);
    proxy.fault = undefined;
    expect(proxy.tokens).toHaveLength(1);
    await clock.advance(7100);
    expect(proxy.tokens).toHaveLength(2);
  });

  test('that waits for a lock fails with the error of its last attempt', async () => {
    const { queen, clock, proxy } = await behindProxy();
    proxy.fault = OUTAGES['a 502 page'];
    const failure = queen
      .lock('l', { ttl: '30s' })
      .acquire({ wait: '20s' })
      .catch((error) => error);
    await clock.advance(25_000);
    expect(await failure).toMatchObject({ status: 502 });
  });
});
