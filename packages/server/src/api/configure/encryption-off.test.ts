// A configuration can turn encryption off by accident: Queen MQ's `create()` sends the default of every option.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startBroker } from '../../embed.ts';
import { engineEdge } from '../../testing/engine-edge.ts';

const PATH = '/api/v1/configure';
const ON = { options: { encryptionEnabled: true } };
const WAYS_OFF = [
  { options: { encryptionEnabled: false } },
  { options: { encryptionEnabled: null } },
  { options: {}, mode: 'replace' },
];
const post = (body) => ({
  method: 'POST',
  headers: { 'queen-strict': 'true' },
  body: JSON.stringify(body),
});

test('each change that turns encryption off gets a warning and a log line, and no other does', async () => {
  const { app, lines, driver } = engineEdge({ encryptionKey: new Uint8Array(32) });
  const configure = (body) => app.request(PATH, post({ queue: 'q', ...body }));
  for (const off of WAYS_OFF) {
    for (const body of [off, ON, { options: { leaseTime: 9 } }])
      expect((await configure(body)).headers.get('queen-warning')).toBeNull();
    const response = await configure(off);
    expect(response.headers.get('queen-warning')).toContain('turned encryption off');
    expect((await response.json()).warning).toContain('turned encryption off');
    expect(driver.engine.encrypts('q')).toBe(false);
  }
  expect(lines.filter((line) => line.includes('no longer encrypts'))).toHaveLength(3);
});

test('a setting refuses those changes, also in a check @slow', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'queen-encryption-'));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  await using broker = await startBroker({
    dir,
    port: 0,
    env: { QUEEN_ENCRYPTION_FORBID_OFF: true, QUEEN_ENCRYPTION_KEY: 'ab'.repeat(32) },
  });
  const send = async (body, path = PATH) => (await fetch(broker.url + path, post(body))).json();
  await send({ queue: 'q', ...ON });
  const refusal = { error: expect.stringContaining('QUEEN_ENCRYPTION_FORBID_OFF') };
  for (const off of WAYS_OFF) {
    expect(await send({ queue: 'q', ...off })).toMatchObject(refusal);
    expect(await send({ configure: { queue: 'q', ...off } }, `${PATH}/check`)).toMatchObject(
      refusal,
    );
    expect(await send({ queue: 'plain', ...off })).toMatchObject({ configured: true });
  }
  const other = { queue: 'q', options: { leaseTime: 9 } };
  expect(await send({ configure: other }, `${PATH}/check`)).toMatchObject({ valid: true });
  expect(await send(other)).toMatchObject(ON);
});

test('a node without a key refuses to turn encryption on, also in a check', async () => {
  const { send, driver } = engineEdge();
  const on = { queue: 'q', ...ON };
  const refusal = { status: 400, body: { code: 'encryption_key_missing' } };
  expect(await send('POST', PATH, on)).toMatchObject(refusal);
  expect(await send('POST', `${PATH}/check`, { configure: on })).toMatchObject(refusal);
  expect(driver.engine.encrypts('q')).toBe(false);
  await engineEdge({ storesPlaintextWithoutKey: true }, driver).send('POST', PATH, on);
  expect(driver.engine.encrypts('q')).toBe(true);
  expect((await send('POST', PATH, on)).status).toBe(200);
});
