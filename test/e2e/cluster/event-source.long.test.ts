// The guide's plain `EventSource` in Chromium: across a restart, with a new token, and in ten tabs behind the manual's proxies.

import { TestAuthority } from '@queen-ts/base/testing';
import { Queen } from '@queen-ts/client';
import { JWT_ENV, sign } from '@queen-ts/server/testing';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Page } from 'playwright-core';
import { expect, test } from 'vitest';
import { launchBrowser, WAIT_MS } from '../console/browser.ts';
import { MemberCluster } from './harness/member-cluster.ts';
import { SETUPS } from './proxies/setups.ts';
import { startProxy } from './proxies/start-proxy.ts';

const GUIDE = readFileSync(new URL('../../../docs/reference/browsers.md', import.meta.url), 'utf8');
const SCRIPT = /## Without the SDK.*?```js\n(.*?)```/s.exec(GUIDE)![1];
const PROXIES = spawnSync('traefik', ['--help']).error ? ['nginx'] : ['nginx', 'traefik'];

test('an EventSource shows each event once', async () => {
  await using stack = new AsyncDisposableStack();
  const environment = {
    ...JWT_ENV,
    JWT_SKIP_PATHS: '/health,/api/v1/raft/status,/api/v1/system/raft/',
    QUEEN_CORS_ORIGINS: '*',
  };
  const cluster = stack.adopt(await MemberCluster.found({ size: 3, environment }), (it) =>
    it.dispose(),
  );
  const bearerToken = await sign({ role: 'admin' });
  const admin = stack.use(
    new Queen({ urls: cluster.urls, bearerToken, handleSignals: false, retryAttempts: 8 }),
  );
  const mint = async (name: string) => {
    const grants = [{ queue: 'orders', partition: '{sub}', ops: ['read'] as const }];
    const { id } = await admin.keys.create({ name, grants });
    return admin.tokens.mint({ key: id, sub: 'order-7' });
  };
  let minted = await mint('first');
  let tokenCount = 0;
  const site = createServer(({ method }, response) => {
    if (method === 'POST') tokenCount += 1;
    response.end(method === 'POST' ? minted.token : '<!doctype html>');
  });
  await once(stack.use(site).listen(0, '127.0.0.1'), 'listening');
  const browser = stack.adopt(await launchBrowser(), (it) => it.close());
  const context = await browser.newContext({ ignoreHTTPSErrors: true });
  const openTab = async (url: string) => {
    const page = await context.newPage();
    await page.goto(`http://127.0.0.1:${(site.address() as AddressInfo).port}`);
    const given = `const url = '${url}', shown = [], show = (event) => shown.push(event.payload);`;
    await page.addScriptTag({ content: given + SCRIPT });
    return page;
  };
  const sent: number[] = [];
  const sendTo = async (...pages: Page[]) => {
    await admin.queue('orders').partition('order-7').send(sent.length);
    sent.push(sent.length);
    for (const page of pages)
      await expect.poll(() => page.evaluate('shown'), { timeout: WAIT_MS }).toEqual(sent);
  };

  const page = await openTab(cluster.urls[0]!);
  await sendTo(page);
  // The page's member comes back without a majority, so it has to put the page off.
  const [own, ...others] = cluster.members;
  await cluster.kill(own);
  await sendTo();
  for (const id of others) await cluster.kill(id);
  await Promise.all([page.waitForResponse(/watch/, { timeout: WAIT_MS }), cluster.start(own)]);
  await cluster.start(others[0]);
  await sendTo(page);
  expect(tokenCount).toBe(1);

  const { key } = minted;
  minted = await mint('second');
  await admin.keys.revoke(key);
  await expect.poll(() => tokenCount, { timeout: WAIT_MS }).toBe(2);
  await sendTo(page);

  for (const name of PROXIES) {
    const url = await startProxy(stack, SETUPS[name]!, cluster.urls, new TestAuthority());
    await sendTo(...(await Promise.all(Array.from({ length: 10 }, () => openTab(url)))));
  }
});
