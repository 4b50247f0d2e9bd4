// The example page in Chromium, through nginx as the manual configures it, on a cluster with worker threads.

import { reservePort, TestAuthority } from '@queen-ts/base/testing';
import { Queen } from '@queen-ts/client';
import { JWT_ENV, sign } from '@queen-ts/server/testing';
import { expect, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { expectText, launchBrowser, WAIT_MS } from '../console/browser.ts';
import { MemberCluster } from './harness/member-cluster.ts';
import { SETUPS } from './proxies/setups.ts';
import { startProxy } from './proxies/start-proxy.ts';

const ROOT = new URL('../../../', import.meta.url);
const ORDER = 'order-7';

test('a page shows each event once, across kills of its node and new tokens, until it is blocked', async () => {
  await using stack = new AsyncDisposableStack();
  const port = await reservePort();
  const environment = {
    ...JWT_ENV,
    JWT_SKIP_PATHS: '/health,/metrics/prometheus,/api/v1/raft/status,/api/v1/system/raft/',
    QUEEN_CORS_ORIGINS: `http://127.0.0.1:${port}`,
    QUEEN_HTTP_WORKERS: '1',
  };
  const cluster = stack.adopt(await MemberCluster.found({ size: 3, environment }), (it) =>
    it.dispose(),
  );
  const brokerUrl = await startProxy(stack, SETUPS['nginx']!, cluster.urls, new TestAuthority());
  const connect = (bearerToken: string) =>
    stack.use(
      new Queen({
        urls: cluster.urls,
        bearerToken,
        handleSignals: false,
        retryAttempts: 8,
        logger: null,
      }),
    );
  const admin = connect(await sign({ role: 'admin' }));
  const grants = [
    {
      queue: 'orders',
      partition: '{sub}',
      ops: ['read', 'consume', 'produce'] as const,
      group: 'page',
    },
  ];
  const key = await eventually('a key', () => admin.keys.create({ name: 'browsers', grants }));
  // @boundaries-ignore the test runs the example
  const { serveShop } = await import(new URL('examples/live-order/shop.ts', ROOT).href);
  const sdk = new URL('packages/client/src/index.ts', ROOT).href;
  const shop = await serveShop({ queen: connect(key.secret), brokerUrl, sdk, port, ttlSeconds: 6 });
  stack.defer(() => void shop.close().closeAllConnections());

  const browser = stack.adopt(await launchBrowser(), (it) => it.close());
  const page = await (await browser.newContext({ ignoreHTTPSErrors: true })).newPage();
  const errors: string[] = [];
  const tokens = new Set<string | undefined>();
  page.on('pageerror', (error) => errors.push(error.message));
  page.on('response', (response) => {
    const isWatch = response.url().includes('/api/v1/watch/') && response.status() === 200;
    if (isWatch) tokens.add(response.request().headers()['authorization']);
  });
  const sent: string[] = [];
  const send = async (count: number) => {
    for (let i = 0; i < count; i += 1) {
      const status = `step ${sent.length}`;
      await admin.queue('orders').send({ status }, { partition: ORDER, transactionId: status });
      await admin.queue('orders').send({ status: 'of another' }, { partition: 'order-8' });
      sent.push(status);
    }
  };
  const expectAllShown = () =>
    expect.poll(() => page.locator('li').allInnerTexts(), { timeout: WAIT_MS }).toEqual(sent);
  const watchedMember = async () => {
    for (const id of cluster.members) {
      const { text } = await cluster.member(id).client.request('GET', '/metrics/prometheus');
      if (/^queen_watchers 1$/m.test(text)) return id;
    }
    return undefined;
  };

  await send(2);
  await page.goto(`http://127.0.0.1:${port}/?order=${ORDER}`);
  await expectAllShown();
  for (const isLeader of [false, true]) {
    const id = await eventually('a member with the watcher', watchedMember);
    if (isLeader) await cluster.lead(id);
    await Promise.all([send(10), cluster.kill(id)]);
    await send(2);
    await expectAllShown();
    await cluster.start(id);
    await cluster.healthy();
  }
  await expect.poll(() => tokens.size, { timeout: WAIT_MS }).toBeGreaterThan(1);

  // Workers serve transactions too, and leave their links to the core thread of a member that may not lead.
  for (const url of cluster.urls) {
    await using member = new Queen({
      url,
      bearerToken: await sign({ role: 'admin' }),
      handleSignals: false,
    });
    const [message] = await member.queue('orders').partition(ORDER).group(url).batch(1).pop();
    await member.transaction().ack(message).queue('copies').link(message).commit();
  }
  const copies = await Array.fromAsync(admin.queue('copies').partition(ORDER).history());
  expect(copies).toMatchObject([{ transactionId: 'step 0', payload: { status: 'step 0' } }]);

  const { token } = await admin.tokens.mint({ key: key.id, sub: ORDER });
  for (const url of cluster.urls) {
    await using client = new Queen({ url, bearerToken: token, handleSignals: false });
    const orders = client.queue('orders');
    await orders.send({ status: url }, { partition: ORDER });
    sent.push(url);
    await expect(orders.send(1, { partition: 'order-8' })).rejects.toMatchObject({
      code: 'scope_denied',
    });
  }
  await expectAllShown();
  const parked = cluster.urls.map((url) =>
    fetch(
      `${url}/api/v1/pop/queue/orders/partition/${ORDER}?consumerGroup=page&subscriptionMode=new&wait=true&timeout=${WAIT_MS}`,
      {
        headers: { authorization: `Bearer ${token}` },
      },
    ),
  );
  await admin.keys.block(key.id, ORDER);
  expect((await Promise.all(parked)).map(({ status }) => status)).toEqual([403, 403, 403]);
  await expectText(page.getByRole('alert'), 'blocked');
  await expectAllShown();
  expect(errors).toEqual([]);
});
