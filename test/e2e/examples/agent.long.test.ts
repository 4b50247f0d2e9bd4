// The agent example in Chromium, with real processes.

import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { reservePort } from '@queen-ts/base/testing';
import { startBroker } from '@queen-ts/server/embed';
import { expect, onTestFinished, test } from 'vitest';
import { button, expectText, launchBrowser } from '../console/browser.ts';
import { startProgram } from './program.ts';

const words = (count: number) => Array.from({ length: count }, (_, i) => `w${i}`).join(' ');

test('the chat survives a reload and a crash, and ends at a cancel', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'queen-ts-agent-'));
  const API_PORT = String(await reservePort());
  const origin = `http://127.0.0.1:${API_PORT}`;
  const broker = await startBroker({ dir, env: { QUEEN_CORS_ORIGINS: origin } });
  onTestFinished(() => broker.close().then(() => rmSync(dir, { recursive: true })));
  let errors = '';
  const run = (name: string) => {
    const child = startProgram(`examples/agent/${name}.ts`, { QUEEN_URL: broker.url, API_PORT });
    child.stderr.on('data', (text) => (errors += text));
    return child;
  };
  await once(run('main').stdout, 'readable');
  expect(errors).toBe('');
  const worker = run('worker');
  const browser = await launchBrowser();
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  page.on('pageerror', (error) => (errors += error.message));
  await page.goto(origin);
  const lines = page.getByRole('log').locator('p');
  const ask = async (text: string) => {
    await page.getByLabel('Question').fill(text);
    await button(page, 'Ask').click();
  };

  await ask('<i>');
  await expectText(lines.nth(3), 'I remember 40 KiB. You asked: <i>');
  await ask(words(20));
  await expectText(lines.nth(7), /You asked: w0/);
  worker.kill('SIGKILL');
  run('worker');
  await page.reload();
  const answer = `I remember 80 KiB. You asked: ${words(20)}`;
  await expectText(lines.nth(7), answer);
  expect((await lines.allInnerTexts()).slice(4)).toEqual([
    words(20),
    'Let me look.',
    `search: ${words(20)}`,
    answer,
  ]);

  // This answer would take minutes.
  await ask('w '.repeat(3000));
  await expectText(lines.nth(11), /You asked: w w/);
  await button(page, 'Cancel').click();
  await expectText(page.locator('output'), 'cancelled');
  await expect.poll(() => button(page, 'Ask').isDisabled()).toBe(true);
  expect(errors).toBe('');
});
