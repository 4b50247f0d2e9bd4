// Forges the records of older releases, for tests that damage them or need them at a certain place. What those
// releases really wrote is frozen in test/upgrade/recordings.

import { crc32 } from '@node-rs/crc32';
import type { Entry, LogStore, PayloadRange } from '@queen-ts/raft';
import { vi } from 'vitest';

import { logKey, purgePageKey, SMALL_SLICE_BYTES, sliceChunk } from '../log/keys.ts';
import type { LogWrite } from '../log/log-database.ts';
import { Compressor } from '../log/packing/compressor.ts';
import { encodePackedRecord } from '../log/packing/packed-record.ts';
import { Packer } from '../log/packing/packer.ts';
import { encodeSlice } from '../log/packing/slice.ts';
import { LEVEL } from '../log/packing/zstd.ts';
import type { RecordHeader } from '../log/record-fields.ts';
import { RecordReader } from '../log/record-reader.ts';
import { encodeRecord, payloadChunk, payloadChunksOf } from '../log/record.ts';
import { withDatabase } from './packed-logs.ts';

type Values = [chunk: number, value: Uint8Array][];

/** Directory version 1 has plain records. Versions 2 and 3 have small slices in a record of small items. */
const FORMS = { plain, smallSlices };

/** Appends entries in an old form. The log must have no thread. */
export async function appendOld(
  log: LogStore,
  form: keyof typeof FORMS,
  entries: readonly Entry[],
): Promise<void> {
  const spy = vi.spyOn(Packer.prototype, 'pushEntry').mockImplementation((puts, header, entry) => {
    for (const [chunk, value] of FORMS[form](header, entry))
      puts.push({ type: 'put', key: logKey(entry.index, chunk), value });
  });
  await log.append(entries).finally(() => spy.mockRestore());
}

/**
 * Purges compacted records of a closed directory for the first time, and has LevelDB rewrite them.
 * @param records by ascending index below 32,768, the ranges to keep. A record without any is deleted.
 */
export function purge(path: string, records: ReadonlyMap<number, PayloadRange[]>): Promise<void> {
  return withDatabase(path, async (db) => {
    const reader = new RecordReader(db, path);
    const writes: LogWrite[] = [];
    const page = Buffer.alloc(8 + 4096);
    for (const [index, kept] of records) {
      const { header, head } = reader.record(index);
      for (const chunk of [0, ...payloadChunksOf(header)])
        writes.push({ type: 'del', key: logKey(index, chunk) });
      const ranges = kept.map(({ from, toExclusive }) => {
        return { from, bytes: reader.payload(header, from, toExclusive) };
      });
      if (kept.length === 0) page[8 + (index >> 3)]! |= 1 << (index & 7);
      else new Packer({ isSealed: () => false }).pushSparse(writes, header, { head, ranges });
    }
    page[4] = 1;
    page.writeUInt32BE(crc32(Buffer.alloc(8), crc32(page.subarray(4))));
    await db.batch([...writes, { type: 'put', key: purgePageKey(0), value: page }]);
    const indexes = [...records.keys()];
    await db.compactRange(logKey(indexes[0]!, 0), logKey(indexes.at(-1)! + 1, 0));
  });
}

function plain({ previousChecksum, payloadChecksums }: RecordHeader, entry: Entry): Values {
  const values: Values = [[0, encodeRecord(entry, previousChecksum).chunk0]];
  for (let chunk = 1; chunk <= payloadChecksums.length; chunk++)
    values.push([chunk, payloadChunk(entry.payload, chunk)]);
  return values;
}

function smallSlices(header: RecordHeader, { index, head, payload }: Entry): Values {
  const { checksum } = header;
  const [sliceBytes, compressor] = [SMALL_SLICE_BYTES, new Compressor(LEVEL.FAST)];
  const values: Values = [];
  for (let from = 0; from < payload.length; from += sliceBytes) {
    const chunk = sliceChunk(sliceBytes, values.length);
    const bytes = payload.subarray(from, from + sliceBytes);
    const slice = { bytes, runs: undefined, recordChecksum: checksum };
    values.push([chunk, encodeSlice({ index, chunk }, slice, compressor)]);
  }
  const slicesBytes = values.reduce((sum, [, value]) => sum + value.length, 0);
  const fields = {
    checksum,
    sliceBytes,
    slices: undefined,
    keptBytes: payload.length,
    slicesBytes,
  };
  return [[0, encodePackedRecord(header, fields, { head, compressor })], ...values];
}
