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

/** By position in a batch: the result of `Packer.compressAhead` for that entry, if there is one. */
export type Compressions = readonly (Promise<PushCompressed> | undefined)[];

/** Writes the entries in one synced batch, and resolves with the checksum of the last record. Calls must not overlap. */
export async function writeAppendBatch(
  { db, packer }: Writer,
  { truncated, entries, previousChecksum }: AppendBatch,
  prepared: Compressions = [],
): Promise<number> {
  const operations: LogWrite[] = [];
  for (const { index, chunk } of truncated) {
    operations.push({ type: 'del', key: logKey(index, chunk) });
  }
  let checksum = previousChecksum;
  for (const [i, entry] of entries.entries()) {
    const { header } = encodeRecord(entry, checksum);
    checksum = header.checksum;
    const compression = prepared[i];
    if (compression) (await compression)(operations, header);
    else packer.pushEntry(operations, header, entry);
  }
  await db.batch(operations, { sync: true });
  return checksum;
}
