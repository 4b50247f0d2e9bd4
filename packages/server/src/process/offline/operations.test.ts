// A backup of an embedded broker through the SDK, and the offline operations on it.

import { Queen } from '@queen-ts/client';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startBroker } from '../../embed.ts';
import { recoverMember, restoreBackup, verifyBackup } from './operations.ts';

const SETTINGS = { nodeId: 1, dedupMemoryBytes: 2 ** 24 };
const ENV = { QUEEN_ENCRYPTION_KEY: 'ab'.repeat(32) };

let folder: string;
let backup: Buffer;
let fetched: Buffer;

async function fileWith(bytes: Uint8Array): Promise<string> {
  const file = join(folder, 'file');
  await writeFile(file, bytes);
  return file;
}

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'queen-backup-'));
  await using broker = await startBroker({ dir: join(folder, 'source'), port: 0, env: ENV });
  const queue = broker.client.queue('orders');
  await queue.config({ encryptionEnabled: true }).create();
  await queue.push([1, 2, 3].map((n) => ({ data: { n, padding: 'x'.repeat(100_000) } })));
  const [first] = await queue.group('billing').batch(1).wait(false).pop();
  await broker.client.ack(first!);
  await using viaNode = new Queen({ url: broker.url, handleSignals: false });
  await using viaFetch = new Queen({ url: broker.url, handleSignals: false, fetch });
  backup = await buffer(viaNode.admin.backup());
  fetched = await buffer(viaFetch.admin.backup());
  await expect(buffer(viaNode.admin.backup({ bytesPerSecond: 1 }))).rejects.toThrow('at least');
});

afterAll(() => rm(folder, { recursive: true, force: true }));

test('verify reports what a backup holds, through either transport', async () => {
  for (const bytes of [backup, fetched]) {
    expect(await verifyBackup(await fileWith(bytes), SETTINGS)).toMatchObject({
      backup: { nodeId: 1, sizeBytes: bytes.length },
      contents: { queues: 1, messages: 3, largestQueues: [{ queue: 'orders', messages: 3 }] },
    });
  }
});

test('a restored node has the positions of groups, and can be backed up and recovered @slow', async () => {
  const dir = join(folder, 'restored');
  // A new file system, and a restore that was killed while it moved its files up.
  for (const name of ['lost+found', 'restoring/checkpoints', 'log/leftover']) {
    await mkdir(join(dir, name), { recursive: true });
  }
  await restoreBackup({ file: await fileWith(backup), dir }, SETTINGS);
  await recoverMember({ dir, isConfirmed: true }, SETTINGS);
  await using broker = await startBroker({ dir, env: ENV });
  const again = await buffer(broker.client.admin.backup());
  expect(await verifyBackup(await fileWith(again), SETTINGS)).toMatchObject({
    contents: { messages: 3 },
  });
  const rest = await broker.client.queue('orders').group('billing').batch(9).wait(false).pop();
  expect(rest.map(({ data }) => data.n)).toEqual([2, 3]);
  const manifest = () => readFile(join(dir, 'messages/manifest'), 'utf8');
  await expect.poll(manifest).toMatch(/"convertIndex":[1-9].*"isRestored":true/);
});

test('a changed, missing or added byte fails both verify and restore @slow', async () => {
  const offsets = [
    0,
    10,
    14,
    30,
    150,
    140_000,
    ...[33, 37, 60, 200, 1].map((n) => backup.length - n),
  ];
  const flipped = (at: number): Buffer => Buffer.from(backup).fill(backup[at]! ^ 1, at, at + 1);
  const dir = join(folder, 'refused');
  for (const bytes of [
    ...offsets.flatMap((at) => [flipped(at), backup.subarray(0, at)]),
    Buffer.concat([backup, Buffer.of(0)]),
  ]) {
    const file = await fileWith(bytes);
    const invalid = { code: 'BACKUP_INVALID', message: expect.stringContaining(file) };
    await expect(verifyBackup(file, SETTINGS)).rejects.toMatchObject(invalid);
    await expect(restoreBackup({ file, dir }, SETTINGS)).rejects.toMatchObject(invalid);
    expect(existsSync(dir)).toBe(false);
  }
});

test('restore refuses a data directory, and recover creates none', async () => {
  const source = join(folder, 'source');
  const names = await readdir(source);
  const request = { file: await fileWith(backup), dir: source };
  await expect(restoreBackup(request, SETTINGS)).rejects.toThrow('not empty');
  expect(await readdir(source)).toEqual(names);
  const dir = join(folder, 'missing');
  await expect(recoverMember({ dir, isConfirmed: true }, SETTINGS)).rejects.toThrow('not a data');
  expect(existsSync(dir)).toBe(false);
});
