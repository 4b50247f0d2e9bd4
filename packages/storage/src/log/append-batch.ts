// Writes one append to the log database: it checksums and packs the entries, and syncs them with the deletes
// of a truncated suffix. This runs on the log thread if there is one.

import type { Entry } from '@queen-ts/raft';

import { logKey } from './keys.ts';
import type { LogKey } from './keys.ts';
import type { LogDatabase, LogWrite } from './log-database.ts';
import type { Packer, PushCompressed } from './packing/packer.ts';
import { encodeRecord } from './record.ts';

/** What one append writes. */
export interface AppendBatch {
  /** The values of the suffix that the entries replace. */
  readonly truncated: readonly LogKey[];
  readonly entries: readonly Entry[];
  /** Checksum of the record before the first entry. */
  readonly previousChecksum: number;
}

interface Writer {
  readonly db: Pick<LogDatabase, 'batch'>;
  readonly packer: Packer;
}

/** By position in a batch: the result of `Packer.compressPooled` for that entry, if there is one. */
export type Compressions = readonly (Promise<PushCompressed> | undefined)[];

/**
 * Resolves with the checksum of the last record once all entries are durable. Calls must not overlap. While the pool
 * compresses an entry, the earlier ones are written, so a crash can leave a prefix of the entries.
 * Once the result has settled, no entry is read.
 */
export async function writeAppendBatch(
  writer: Writer,
  batch: AppendBatch,
  prepared: Compressions = [],
): Promise<number> {
  const { packer } = writer;
  const compressions = batch.entries.map((entry, i) =>
    packer.isForPool(entry) ? (prepared[i] ?? packer.compressPooled(entry)) : undefined,
  );
  try {
    return await writeInOrder(writer, batch, compressions);
  } catch (error) {
    await packer.idle;
    throw error;
  }
}

async function writeInOrder(
  { db, packer }: Writer,
  { truncated, entries, previousChecksum }: AppendBatch,
  compressions: Compressions,
): Promise<number> {
  const operations: LogWrite[] = [];
  for (const { index, chunk } of truncated) {
    operations.push({ type: 'del', key: logKey(index, chunk) });
  }
  let checksum = previousChecksum;
  // Stays set after a failure, so that no later entry is written.
  let writing: Promise<void> | undefined;
  for (const [i, entry] of entries.entries()) {
    const compression = compressions[i];
    if (compression && i > 0 && writing === undefined && (await isPending(compression))) {
      // Each part is synced, because LevelDB does not sync a write-ahead file when it begins the next.
      writing = db.batch(operations.splice(0), { sync: true });
      writing.then(
        () => (writing = undefined),
        () => undefined,
      );
    }
    const { header } = encodeRecord(entry, checksum);
    checksum = header.checksum;
    if (compression) (await compression)(operations, header);
    else packer.pushEntry(operations, header, entry);
  }
  if (writing !== undefined) await writing;
  await db.batch(operations, { sync: true });
  return checksum;
}

async function isPending(promise: Promise<unknown>): Promise<boolean> {
  return (await Promise.race([promise, Promise.resolve()])) === undefined;
}
