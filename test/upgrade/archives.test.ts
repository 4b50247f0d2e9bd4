// The readers of the archive and of its purge bitmaps, on logs that a release has purged. Nothing here writes those formats.

import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { LogStore } from '@queen-ts/raft';
import { openDataDirectory } from '@queen-ts/storage';
import type { DataDirectory, DataDirectoryOptions } from '@queen-ts/storage';
import { expect, it, onTestFinished } from 'vitest';
import { makeDataDir } from '../support/broker-process.ts';
import {
  ARCHIVES,
  directoryOptions,
  entryAt,
  KEPT,
  LAST_ARCHIVED,
  LAST_INDEX,
} from './frozen/migration/archives.ts';
import { unpack } from './frozen/tar.ts';
import { LAST_WITH_OLD_WRITERS, recordingsOf } from './releases.ts';

it.each(ARCHIVES)('reads a %s archive, also after a snapshot has copied it', async (name) => {
  const folder = await unpacked();
  const source = await open(join(folder, name));
  expectArchive(source.log);
  const tail = { from: LAST_ARCHIVED + 1, toExclusive: LAST_INDEX + 1, maxBytes: Infinity };
  expect(source.log.entries(tail).map(({ payload }) => hex(payload))).toEqual(
    [LAST_ARCHIVED + 1, LAST_INDEX].map((index) => hex(entryAt(index).payload)),
  );

  expectArchive(await copyOf(source.directory, join(folder, 'copy')));
});

it.each(ARCHIVES)(
  'a backup of a %s archive leaves out more, but nothing that it should keep',
  async (name) => {
    const folder = await unpacked();
    const { directory } = await open(join(folder, name));
    // A record that was purged in chunks still has the head that names its purged ranges.
    const purged = name === 'plain' ? [{ from: 140_000, toExclusive: 140_010 }] : [];
    const keep = ({ index, head }: { index: number; head: Uint8Array }) => {
      const kept = KEPT.get(index)!;
      return { head, kept: index > 1 && index < LAST_ARCHIVED ? [...kept, ...purged] : kept };
    };
    const filter = { lastIndex: LAST_ARCHIVED, isLive: () => true, keep };
    const log = await copyOf(directory, join(folder, 'copy'), filter);
    expectArchive(log);
    expect(() => log.payload({ index: 3, from: 6000, toExclusive: 6010 })).toThrow(
      expect.objectContaining({ code: 'LOG_COMPACTED' }),
    );
  },
);

it('refuses an archive in which a page of the purge map was changed', async () => {
  const path = join(await unpacked(), 'packed');
  const table = join(path, 'log', '000011.ldb');
  const bytes = await readFile(table);
  // The first page's key ends with chunk 65,535 and the number 0.
  const at = bytes.indexOf(Buffer.from('ffff0000000000000000', 'hex'));
  expect(at).toBeGreaterThan(0);
  bytes[at + 30]! ^= 1;
  await writeFile(table, bytes);
  await expect(open(path)).rejects.toMatchObject({ code: 'CORRUPTION' });
});

async function unpacked(): Promise<string> {
  const folder = await makeDataDir();
  onTestFinished(() => rm(folder, { recursive: true }));
  await unpack(join(recordingsOf(LAST_WITH_OLD_WRITERS), 'migration.archives.tar.gz'), folder);
  return folder;
}

/** Installs a snapshot of `source` in a new directory. */
async function copyOf(
  source: DataDirectory,
  path: string,
  filter?: Parameters<DataDirectory['snapshots']['open']>[1],
): Promise<LogStore> {
  const { directory, log } = await open(path);
  await directory.version.raise(source.version.current);
  const outgoing = (await source.snapshots.open(undefined, filter))!;
  const incoming = await directory.snapshots.receive();
  for (let piece; (piece = await outgoing.next());) await incoming.accept(piece);
  await outgoing.close();
  await log.install!((await incoming.finish()).position);
  return log;
}

async function open(path: string): Promise<{ directory: DataDirectory; log: LogStore }> {
  const directory = await openDataDirectory(directoryOptions(path) as DataDirectoryOptions);
  onTestFinished(() => directory.close());
  const loaded = await directory.checkpoints.load({ begin() {}, piece() {} });
  return { directory, log: await directory.openLog(loaded ? { from: loaded.position } : {}) };
}

/** Exactly the kept records are there, with their kept bytes. What was purged does not count as damage. */
function expectArchive(log: LogStore): void {
  expect(log.firstIndex).toBe(LAST_ARCHIVED + 1);
  let from = 1;
  for (const [index, ranges] of KEPT) {
    const { head, payload } = entryAt(index);
    const record = log.nextCompacted!(from, log.firstIndex)!;
    expect([record.index, hex(record.head)]).toEqual([index, hex(head)]);
    for (const range of ranges) {
      const expected = payload.subarray(range.from, range.toExclusive);
      expect(hex(log.payload({ index, ...range }))).toBe(hex(expected));
    }
    from = index + 1;
  }
  for (const index of [2, 3, 4, 5, 6, 40_000]) {
    expect(() => log.payload({ index, from: 140_000, toExclusive: 140_010 })).toThrow(
      expect.objectContaining({ code: 'LOG_COMPACTED' }),
    );
  }
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex');
}
