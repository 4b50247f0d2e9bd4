// Verifying a backup of a log with purged records, and one whose SHA-256 was computed over wrong pieces.

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';

import { afterAll, beforeAll, expect, test } from 'vitest';

import { VERIFYING } from '../checkpoint/checkpoint-reader.ts';
import { purge } from '../testing/old-records.ts';
import { appendTo, checkpointAt, openAsStart } from '../testing/snapshot-nodes.ts';
import { CheckedBackup } from './backup-check.ts';
import { BackupEncoder } from './backup-file.ts';
import { BackupReader } from './backup-reader.ts';

const MANIFEST = { startedAt: '2030-01-01T00:00:00Z', nodeId: 1, release: '1', dataVersion: 2 };
const pieces: Uint8Array[] = [];
let folder: string;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'queen-backup-'));
  const path = join(folder, 'data');
  const old = await openAsStart(path);
  await appendTo(old, 30);
  await checkpointAt(old, 30);
  await old.log.compact!(20);
  await old.directory.close();
  await purge(path, new Map([2, 3, 17].map((index) => [index, []])));
  const node = await openAsStart(path);
  const snapshot = (await node.directory.snapshots.open(4096))!;
  for (let piece = await snapshot.next(); piece; piece = await snapshot.next()) pieces.push(piece);
  await snapshot.close();
  await node.directory.close();
});

afterAll(() => rm(folder, { recursive: true, force: true }));

async function verify(chosen: readonly Uint8Array[], manifest = MANIFEST): Promise<number> {
  const encoder = new BackupEncoder();
  const parts = [encoder.begin(manifest), ...chosen.map((it) => encoder.piece(it)), encoder.end()];
  const reader = new BackupReader('file', Readable.from(parts));
  await reader.manifest();
  const checked = await CheckedBackup.read(reader, folder);
  try {
    return (await checked.load(VERIFYING)).position.index;
  } finally {
    await checked.close();
  }
}

test('purged records are not missed', async () => {
  expect(Math.max(...pieces.map(({ length }) => length))).toBe(4096);
  expect(await verify(pieces)).toBe(30);
});

test('missing pieces are, under a valid SHA-256', async () => {
  for (const chosen of [[], pieces.slice(1), pieces.slice(0, -1), pieces.toSpliced(1, 1)]) {
    await expect(verify(chosen)).rejects.toMatchObject({ code: 'BACKUP_INVALID' });
  }
});

test('a backup of a later cluster version is refused by name', async () => {
  await expect(verify(pieces, { ...MANIFEST, dataVersion: 99 })).rejects.toThrow(
    'does not support cluster version 99',
  );
});
