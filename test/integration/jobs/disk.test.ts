// What the files of a node hold of jobs: nothing readable from an encrypted queue, and nothing after an erasure.

import { createHash } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Queen } from '@queen-ts/client';
import { startBroker } from '@queen-ts/server/embed';
import { expect, onTestFinished, test } from 'vitest';
import { callsOf } from './over-http.ts';

/** Compression leaves this text as it is. */
const secretOf = (name: string): string => createHash('sha256').update(name).digest('base64url');

test('payloads, progress, steps, events, results and errors are encrypted, and leave the disk with their entity @slow', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'queen-jobs-'));
  const open = () => startBroker({ dir, env: { QUEEN_ENCRYPTION_KEY: 'ab'.repeat(32) } });
  let broker = await open();
  onTestFinished(() => broker.close().then(() => rmSync(dir, { recursive: true })));
  const { send, post, submit, pop, ack, job } = callsOf((path, init) =>
    fetch(broker.url + path, init),
  );
  const queues = ['sealed', 'shared', 'plain'];
  const onDisk = (): string[] => {
    const files = readdirSync(dir, { recursive: true, withFileTypes: true }).filter((it) =>
      it.isFile(),
    );
    const contents = files.map((it) => readFileSync(join(it.parentPath, it.name)));
    return queues.filter((queue) => contents.some((it) => it.includes(secretOf(queue))));
  };
  for (const queue of queues) {
    const secret = secretOf(queue);
    await post('/configure', { queue, options: { encryptionEnabled: queue !== 'plain' } });
    if (queue === 'shared')
      await send('PUT', `/consumer-groups/g/queues/${queue}/mode`, { mode: 'pop' });
    await submit(
      { id: queue, queue, payload: secret },
      { id: `${queue}-held`, queue, payload: secret, delayMs: 1e6 },
    );
    for (const status of ['failed', 'dlq'])
      await ack((await pop('wait=true', queue))[0], { status, error: secret, delayMs: 0 });
    expect(await job(queue)).toMatchObject({ state: 'failed', error: secret });
    await post(`/jobs/${queue}/retry`);
    const [message] = await pop('', queue);
    await post(`/jobs/${queue}/progress`, { leaseId: message.leaseId, progress: secret });
    const entries = [secret, secret.repeat(20)].map((result) => ({
      kind: 'run',
      name: 's',
      result,
    }));
    await post('/jobs/steps', { jobs: [{ id: queue, leaseId: message.leaseId, entries }] });
    await post(`/jobs/${queue}/events`, { name: 'e', data: secret });
    await ack(message, { result: secret });
  }
  await expect.poll(onDisk).toEqual(['plain']);

  await broker.close();
  broker = await open();
  const secret = secretOf('sealed');
  expect(await job('sealed?payload=true')).toMatchObject({
    payload: secret,
    progress: secret,
    result: secret,
  });
  expect((await job('sealed/history')).entries).toMatchObject([
    { result: secret },
    {},
    { data: secret },
  ]);
  expect((await job('sealed-held?payload=true')).payload).toBe(secret);

  await send('DELETE', '/resources/queues/plain/partitions/Default');
  const { index } = await post('/system/clear-disks', {});
  await expect
    .poll(() => post('/system/clear-disks', { index }), { timeout: 30_000 })
    .toMatchObject({ done: true });
  await expect.poll(onDisk).toEqual([]);
}, 60_000);

test('a job that cannot be decrypted fails no other wait and no list @slow', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'queen-jobs-'));
  const open = (key: string) => startBroker({ dir, env: { QUEEN_ENCRYPTION_KEY: key.repeat(32) } });
  let broker = await open('ab');
  onTestFinished(() => broker.close().then(() => rmSync(dir, { recursive: true })));
  const { get, post, submit, pop, ack } = callsOf((path, init) => fetch(broker.url + path, init));
  const queues = ['sealed', 'plain'];
  for (const queue of queues) {
    await post('/configure', { queue, options: { encryptionEnabled: queue === 'sealed' } });
    await submit({ id: queue, queue });
    await ack((await pop('', queue))[0], { result: 7 });
  }
  await broker.close();
  broker = await open('cd');
  const queen = new Queen({ url: broker.url, handleSignals: false });
  onTestFinished(() => queen.close());
  const ends = queues.map((id) =>
    queen
      .job(id)
      .result()
      .catch(({ code }) => code),
  );
  expect(await Promise.all(ends)).toEqual(['encryption_key_mismatch', 7]);
  expect((await get('/jobs')).jobs).toMatchObject([{ result: 7 }, { unreadable: true }]);
}, 60_000);
