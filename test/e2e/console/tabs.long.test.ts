// The SDK in several tabs of a real browser, which share six connections to the broker.

import { join } from 'node:path';
// @boundaries-ignore the root of the workspace has it
import { build } from 'vite';
import { expect, onTestFinished, test } from 'vitest';
import { BrokerProcess } from '../../support/broker-process.ts';
import { launchBrowser } from './browser.ts';

const ENTRY = join(import.meta.dirname, '../../../packages/client/dist/index.js');

test('workers and watches in two tabs leave connections free, and get their messages', async () => {
  const lib = { entry: ENTRY, name: 'sdk', formats: ['iife'] };
  const [{ output }] = await build({
    configFile: false,
    logLevel: 'error',
    build: { write: false, lib },
  });
  const [browser, broker] = await Promise.all([launchBrowser(), BrokerProcess.launch({})]);
  onTestFinished(() => broker.dispose());
  onTestFinished(() => browser.close());
  const context = await browser.newContext({ bypassCSP: true });
  const tabs = [await context.newPage(), await context.newPage()];
  for (const tab of tabs) {
    await tab.goto(`${broker.url}/health`);
    await tab.addScriptTag({ content: output[0].code });
  }
  const waiting = new Set();
  let asks = 0;
  context.on('request', (it) => {
    if (/timeout=1\b|wait=false/.test(it.url())) asks += 1;
    else if (/\/(pop|watch)\//.test(it.url())) waiting.add(it);
  });
  for (const [i, tab] of tabs.entries()) {
    await tab.evaluate((prefix) => {
      const queen = new sdk.Queen(location.origin);
      const work = (name) =>
        queen
          .queue(name)
          .limit(1)
          .each()
          .consume(() => {});
      const watch = (partition) => sdk.watch(location.origin, { queue: 'w', partition }).next();
      const send = (name) =>
        Promise.all([queen.queue(name).send(1), queen.queue('w').send(1, { partition: name })]);
      const names = [`${prefix}a`, `${prefix}b`];
      const all = Promise.all(names.flatMap((it) => [work(it), watch(it)]));
      globalThis.finish = () => Promise.all([all, ...names.map(send)]).then(() => true);
    }, `tab${i}`);
  }
  await expect.poll(() => asks >= 8 || waiting.size > 4, { timeout: 30_000 }).toBe(true);
  expect(waiting.size).toBe(4);
  expect(await Promise.all(tabs.map((it) => it.evaluate('finish()')))).toEqual([true, true]);
});
