// The readers of the archive and of its purge bitmaps, on logs that a release has purged. Nothing here writes those formats.

import { rm } from 'node:fs/promises';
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
  const folder = await makeDataDir();
  onTestFinished(() => rm(folder, { recursive: true }));
  await unpack(join(recordingsOf(LAST_WITH_OLD_WRITERS), 'migration.archives.tar.gz'), folder);
  const source = await open(join(folder, name));
  expectArchive(source.log);
  const tail = { from: LAST_ARCHIVED + 1, toExclusive: LAST_INDEX + 1, maxBytes: Infinity };
  expect(source.log.entries(tail).map(({ payload }) => hex(payload))).toEqual(
    [LAST_ARCHIVED + 1, LAST_INDEX].map((index) => hex(entryAt(index).payload)),
  );

  const target = await open(join(folder, 'copy'));
  await target.directory.version.raise(source.directory.version.current);
  const outgoing = (await source.directory.snapshots.open())!;
  const incoming = await target.directory.snapshots.receive();
  for (let piece; (piece = await outgoing.next());) await incoming.accept(piece);
  await outgoing.close();
  await target.log.install!((await incoming.finish()).position);
  expectArchive(target.log);
});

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
