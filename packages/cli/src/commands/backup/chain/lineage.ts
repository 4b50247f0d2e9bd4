// Reads the lineage of a backup: the fingerprint that a cluster shares with all that are founded from its data
// (docs/internals/format/backup.md).

import { MANIFEST } from './full-upload.ts';
import type { FullStart } from './full-upload.ts';
import { digestOf } from './pieces.ts';

/** The places in a piece of a snapshot, counted from its length, and the kind that holds the checkpoint. */
const PIECE = { LENGTH_BYTES: 4, KIND_AT: 8, BODY_AT: 9, STATE: 3 } as const;

/** A checkpoint has these bytes, then the cluster id, then the hash key. */
const GENESIS = Buffer.of(1, 1);
const KEY_BYTES = 16;

/** The cluster of a backup, and its lineage. */
export type Origin = Pick<FullStart, 'clusterId' | 'lineage'>;

/** Reads only as far as needed. Resolves with undefined if the backup ends before that. */
export async function readLineage(chunks: AsyncIterable<Uint8Array>): Promise<Origin | undefined> {
  let clusterId = '';
  let marker: Buffer | undefined;
  let state = Buffer.alloc(0);
  for await (const frame of framesOf(chunks)) {
    if (marker === undefined) {
      const manifest = JSON.parse(frame.toString('utf8', MANIFEST.AT)) as Origin;
      if (manifest.lineage !== undefined) return manifest;
      ({ clusterId } = manifest);
      // Releases 0.3.0 and 0.4.0 write no lineage, so it is computed from the key in their checkpoint.
      marker = Buffer.concat([GENESIS, Buffer.from(clusterId.replaceAll('-', ''), 'hex').swap32()]);
    } else if (frame[PIECE.KIND_AT] === PIECE.STATE) {
      state = Buffer.concat([
        state.subarray(-marker.length - KEY_BYTES),
        frame.subarray(PIECE.BODY_AT),
      ]);
      const at = state.indexOf(marker);
      const key = state.subarray(at + marker.length);
      if (at < 0 || key.length < KEY_BYTES) continue;
      const words = [0, 4, 8, 12].map((it) => key.readUInt32LE(it));
      return { clusterId, lineage: digestOf(`backup lineage ${words.join()}`) };
    }
  }
  return undefined;
}

/** Yields the manifest and then each piece, with their headers. */
async function* framesOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer> {
  let bytes = Buffer.alloc(0);
  let [lengthAt, headerBytes]: [number, number] = [MANIFEST.LENGTH_AT, MANIFEST.AT];
  for await (const chunk of chunks) {
    bytes = Buffer.concat([bytes, chunk]);
    while (bytes.length >= headerBytes) {
      const end = headerBytes + bytes.readUInt32BE(lengthAt);
      if (bytes.length < end) break;
      yield bytes.subarray(0, end);
      [bytes, lengthAt, headerBytes] = [bytes.subarray(end), 0, PIECE.LENGTH_BYTES];
    }
  }
}
