// The records in a checkpoint: pages in the layout of an ordered table (`tables/page.ts`), with the serial as key.

import { ByteReader, ByteWriter } from '@queen-ts/base';
import { PAGE_BYTES_MAX, readU56, rowSize, writeU56 } from '../../../tables/page.ts';
import { WIDE, lastNumber, serialKey } from './keys.ts';
import type { FrozenJobs, JobRows, StoredJob } from './rows.ts';

/** The most that the columns of a row add to its record. */
const CHANGES_BYTES_MAX = 128;

/** What a row takes in a page beside its record. */
const STORED_ROW_BYTES = rowSize(WIDE, 0);

/** A checkpoint states the number of its pages first, so this is the most that any order of the rows needs. */
export function pageCountOf({ count, recordBytes }: JobRows): number {
  const bytes = recordBytes + count * (STORED_ROW_BYTES + CHANGES_BYTES_MAX);
  return Math.min(count, 2 * Math.ceil(bytes / PAGE_BYTES_MAX));
}

/** Cuts `count` rows into exactly `pageCount` pages. Each is valid until the next. */
export function* pagesOf(
  jobs: FrozenJobs,
  { count, pageCount }: Readonly<Record<'count' | 'pageCount', number>>,
): Generator<Uint8Array> {
  const out = new ByteWriter({ capacity: PAGE_BYTES_MAX });
  let [rowsLeft, pagesLeft] = [count, pageCount];
  for (const row of jobs.liveRows()) {
    let job = jobs.stored(row);
    const isFull = out.length + STORED_ROW_BYTES + job.record.length > PAGE_BYTES_MAX;
    if (out.length > 0 && (isFull || rowsLeft < pagesLeft)) {
      yield out.written();
      out.clear();
      pagesLeft -= 1;
      // Other records were encoded meanwhile.
      job = jobs.stored(row);
    }
    writeRow(out, job);
    rowsLeft -= 1;
  }
  if (out.length > 0) yield out.written();
}

function writeRow(out: ByteWriter, { serial, record, deadlineUs }: StoredJob): void {
  out.u16(WIDE);
  out.u16(record.length & 0xffff);
  out.u8(record.length >>> 16);
  const at = out.reserve(WIDE);
  writeU56(out.bytes, at, deadlineUs === Infinity ? 0 : deadlineUs);
  out.raw(serialKey(serial));
  out.raw(record);
}

/** Throws CodecError on damage. */
export function* rowsIn(page: Uint8Array): Generator<StoredJob> {
  for (const reader = new ByteReader(page); reader.remaining > 0;) {
    const [keySize, size] = [reader.u16(), reader.u16() + reader.u8() * 2 ** 16];
    const deadlineUs = readU56(page, reader.skip(WIDE)) || Infinity;
    yield { serial: lastNumber(reader.raw(keySize)), record: reader.raw(size), deadlineUs };
  }
}
