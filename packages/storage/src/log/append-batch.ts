// Writes one append to the log database: it checksums and packs the entries, and syncs them with the deletes
// of a truncated suffix. This runs on the log thread if there is one.

import type { Entry } from '@queen-ts/raft';

import { logKey } from './keys.ts';
import type { LogKey } from './keys.ts';
import type { LogDatabase, LogWrite } from './log-database.ts';
import type { Packer } from './packing/packer.ts';
import { encodeRecord, payloadChunk } from './record.ts';

/** What one append writes. */
export interface AppendBatch {
  /** The values of the suffix that the entries replace. */
  readonly truncated: readonly LogKey[];
  readonly entries: readonly Entry[];
  /** Checksum of the record before the first entry. */
  readonly previousChecksum: number;
  /** Whether the directory may hold packed records. */
  readonly isPacked: boolean;
  /** See `PackingPolicy.hasSegments`. */
  readonly hasSegments: boolean;
}

/**
 * Resolves with the checksum of the last record once all entries are durable. Calls must not overlap. While the pool
 * compresses an entry, the earlier ones are written, so a crash can leave a prefix of the entries.
 */
export async function writeAppendBatch(
  { db, packer }: { readonly db: Pick<LogDatabase, 'batch'>; readonly packer: Packer },
  { truncated, entries, previousChecksum, isPacked, hasSegments }: AppendBatch,
): Promise<number> {
  const operations: LogWrite[] = [];
  for (const { index, chunk } of truncated) {
    operations.push({ type: 'del', key: logKey(index, chunk) });
  }
  let checksum = previousChecksum;
  // Stays set after a failure, so that no later entry is written.
  let writing: Promise<void> | undefined;
  for (const entry of entries) {
    const isPooled = isPacked && packer.isForPool(entry);
    if (isPooled && entry !== entries[0] && writing === undefined) {
      // Each part is synced, because LevelDB does not sync a write-ahead file when it begins the next.
      writing = db.batch(operations.splice(0), { sync: true });
      writing.then(
        () => (writing = undefined),
        () => undefined,
      );
    }
    const { header, chunk0 } = encodeRecord(entry, checksum);
    checksum = header.checksum;
    if (isPacked) {
      if (isPooled) await packer.pushPooled(operations, header, entry, hasSegments);
      else packer.pushEntry(operations, header, entry, hasSegments);
      continue;
    }
    operations.push({ type: 'put', key: logKey(entry.index, 0), value: chunk0 });
    for (let chunk = 1; chunk <= header.payloadChecksums.length; chunk++) {
      const value = payloadChunk(entry.payload, chunk);
      operations.push({ type: 'put', key: logKey(entry.index, chunk), value });
    }
  }
  if (writing !== undefined) await writing;
  await db.batch(operations, { sync: true });
  return checksum;
}
