// Logs of packed records for tests, and the databases under them.

import { join } from 'node:path';
import type { LogStore } from '@queen-ts/raft';
import { expect } from 'vitest';
import type { DataDirectory } from '../directory/data-directory.ts';
import { Level } from '../log/leveldb/level.ts';
import type { LogLevel } from '../log/log-database.ts';
import type { LevelLogStore } from '../log/log-store.ts';
import { entryOf, openBoth, saveLastTerm } from './fixtures.ts';

export const INDEXES = [1, 2, 3, 4, 5, 6, 7, 8];
/** Entries of small items. Most are compressible. */
export const ENTRIES = INDEXES.map((index) =>
  entryOf({
    index,
    headBytes: 1500,
    payloadBytes: 70_000,
    isCompressible: index % 2 === 0 || index % 3 === 0,
  }),
);
const COLD = { cacheBytes: 0 };

export async function withLog<T>(
  path: string,
  options: Parameters<typeof openBoth>[1],
  use: (log: LogStore, directory: DataDirectory) => T | Promise<T>,
): Promise<T> {
  const opened = await openBoth(path, { ...COLD, ...options });
  try {
    const result = await use(opened.log, opened.directory);
    await saveLastTerm(opened);
    return result;
  } finally {
    await opened.directory.close();
  }
}

export async function withDatabase<T>(
  path: string,
  use: (db: LogLevel) => T | Promise<T>,
): Promise<T> {
  const db: LogLevel = new Level(join(path, 'log'), {
    keyEncoding: 'view',
    valueEncoding: 'view',
    compression: false,
  });
  await db.open();
  try {
    return await use(db);
  } finally {
    await db.close();
  }
}

/** Reads every entry's payload in small items. */
export function expectItems(log: LogStore): void {
  for (const { index, payload } of ENTRIES) {
    for (let from = 0; from < payload.length; from += 700) {
      const item = log.payload({ index, from, toExclusive: from + 700 });
      expect(Buffer.compare(item, payload.subarray(from, from + 700))).toBe(0);
    }
  }
}

export function storedBytes(log: LogStore, index: number): number {
  const view = (log as LevelLogStore).view();
  const { packing } = view.reader.header(index);
  view.close();
  return packing!.storedBytes;
}
