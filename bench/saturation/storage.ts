// Stand-ins for the log and store threads. They run the real code on everything but the payloads, so the core thread
// gets the same replies, rows and files.

import type { Entry } from '@queen-ts/raft';
import { serveLog, serveStore } from '@queen-ts/storage';
import { parentPort } from 'node:worker_threads';

/** No real payload is this small. */
const SIZE_BYTES = 4;
const ZEROS = new Uint8Array(65_536);

/** Writes each payload's size in place of the payload. */
export function serveEmptyLog(): void {
  parentPort!.on(
    'message',
    ([, job]: [number, { entry?: Entry; batch?: { entries: Entry[] } }]) => {
      if (job.entry !== undefined) job.entry = withSize(job.entry);
      if (job.batch !== undefined) job.batch.entries = job.batch.entries.map(withSize);
    },
  );
  serveLog(parentPort!, { isSealed: () => false });
}

function withSize(entry: Entry): Entry {
  return { ...entry, payload: new Uint8Array(Uint32Array.of(entry.payload.length).buffer) };
}

/** Builds segments in which a large block takes one byte. They cannot be read. */
export function serveEmptyStore(): void {
  serveStore(parentPort!, (records) => ({
    next(from, toExclusive) {
      const record = records.next(from, toExclusive);
      if (record?.payloadBytes !== SIZE_BYTES) return record;
      const size = records.payload({ index: record.index, from: 0, toExclusive: SIZE_BYTES });
      return { ...record, payloadBytes: new Uint32Array(new Uint8Array(size).buffer)[0]! };
    },
    payload: ({ from, toExclusive }) => ZEROS.subarray(0, toExclusive - from),
    parts: ({ from, toExclusive }) => [{ size: toExclusive - from, stored: ZEROS.subarray(0, 1) }],
  }));
}
