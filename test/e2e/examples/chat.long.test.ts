// The chat example in Chromium, with PostgreSQL and real processes.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { reservePort } from '@queen-ts/base/testing';
import { startBroker } from '@queen-ts/server/embed';
import { Client } from 'pg';
import { expect, onTestFinished, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { usePostgres, USES_POSTGRES } from '../../support/postgres.ts';
import { button, expectText, launchBrowser, visit } from '../console/browser.ts';

const postgres = usePostgres();
const words = (count: number) => Array.from({ length: count }, (_, i) => `w${i}`).join(' ');

test.runIf(USES_POSTGRES)('the page survives a reload, a cancel and two crashes', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'queen-ts-chat-'));
  const broker = await startBroker({ dir });
  onTestFinished(() => broker.close().then(() => rmSync(dir, { recursive: true })));
  const env = {
    DATABASE_URL: await (await postgres()).database(),
    QUEEN_URL: broker.url,
    CHAT_PORT: String(await reservePort()),
  };
  let errors = '';
  const run = (name: string) => {
    const args = [
      '--conditions=source',
      '--import',
      './scripts/example-imports.mjs',
      `examples/chat/${name}.ts`,
    ];
    const child = spawn(process.execPath, args, {
      cwd: join(import.meta.dirname, '../../..'),
      env,
    });
    child.stderr.on('data', (text) => (errors += text));
    onTestFinished(() => void child.kill('SIGKILL'));
    return child;
  };
  await once(run('main').stdout, 'readable');
  expect(errors).toBe('');
  const worker = run('worker');
  const browser = await launchBrowser();
  onTestFinished(() => browser.close());
  const page = await visit(browser, `http://127.0.0.1:${env.CHAT_PORT}`);
  const answers = page.locator('li p');
  const ask = async (prompt: string) => {
    await page.getByLabel('Message').fill(prompt);
    await button(page, 'Send').click();
  };

  // This answer would take minutes, and the next one waits behind it.
  await ask(words(1000));
  await expectText(answers, /^You said: w0 w1/);
  await page.reload();
  await expectText(answers, new RegExp(`^You said: ${words(8)}`));
  await button(page, 'Cancel').click();
  await expectText(answers, /^\(cancelled\)$/);

  await ask(`<i> ${words(25)}`);
  await expectText(answers.nth(1), /^You said:/);
  worker.kill('SIGKILL');
  run('worker');
  const whole = `You said: <i> ${words(25)}`;
  const shown = new Set<string>();
  await eventually('the whole answer', async () =>
    shown.add(await answers.nth(1).innerText()).has(whole),
  );
  expect([...shown].filter((it) => !whole.startsWith(it))).toEqual([]);
  await eventually('the end', async () => (await broker.client.countJobs()).completed === 1);
  expect((await broker.client.listJobs()).rows).toMatchObject([
    { attempts: 2 },
    { state: 'cancelled' },
  ]);

  // Without the events, PostgreSQL still has the chat.
  await button(page, 'Cancel').waitFor({ state: 'hidden' });
  await broker.client.queue('chat').delete();
  await page.reload();
  await expectText(answers, `(cancelled) ${whole}`);
  expect(errors).toBe('');

  // The database crashes during a transaction, and the page connects while it is down.
  const blocker = new Client(env.DATABASE_URL).on('error', () => {});
  await blocker.connect();
  await blocker.query('BEGIN; LOCK turns');
  const asked = fetch(`${page.url()}ask`, { method: 'POST' });
  const waiting = 'SELECT FROM pg_locks WHERE NOT granted';
  await eventually('the insert', async () => (await blocker.query(waiting)).rowCount === 1);
  await (await postgres()).crash();
  expect((await asked).status).toBe(500);
  await Promise.all([page.waitForResponse('**/events'), page.reload()]);
  await (await postgres()).start();
  await expectText(answers, `(cancelled) ${whole}`);
});
