// The bitmap of the purged payload chunks of an archived record that still has others. It is the
// value of the record's chunk 65,535. Integers are big-endian.
//
//   offset  size  field
//   0       4     CRC-32 of bytes [4, end)
//   4       1     format version, 1
//   5       3     zero
//   8       8     index of the record
//   16      n     bit i % 8 of byte i / 8: chunk i + 1 is purged; n = ceil(chunks / 8)

import { crc32 } from '@node-rs/crc32';
import type { PayloadRange } from '@queen-ts/raft';

import { readU64, viewOf } from '../../big-endian.ts';
import { PAYLOAD_CHUNK_BYTES } from '../../log/keys.ts';

const VERSION = 1;
const HEADER_BYTES = 16;

/**
 * Decodes and verifies the bitmap. Returns a string that describes the problem if it is invalid.
 */
export function decodeHoles(
  index: number,
  chunkCount: number,
  bytes: Uint8Array,
): ReadonlySet<number> | string {
  const size = HEADER_BYTES + Math.ceil(chunkCount / 8);
  if (bytes.byteLength !== size) return `${bytes.byteLength} bytes where ${size} belong`;
  const view = viewOf(bytes);
  if (crc32(bytes.subarray(4)) !== view.getUint32(0)) return 'checksum mismatch';
  if (view.getUint8(4) !== VERSION) return `unknown version ${view.getUint8(4)}`;
  if (readU64(view, 8) !== index) return 'belongs to another record';
  const holes = new Set<number>();
  for (let chunk = 1; chunk <= chunkCount; chunk++) {
    const byte = bytes[HEADER_BYTES + ((chunk - 1) >> 3)] ?? 0;
    if ((byte & (1 << ((chunk - 1) & 7))) !== 0) holes.add(chunk);
  }
  return holes;
}

/** Whether a range of a plain record's payload has a byte in a purged chunk. */
export function touchesHole(
  holes: ReadonlySet<number>,
  { from, toExclusive }: PayloadRange,
): boolean {
  if (from === toExclusive) return false;
  for (
    let at = Math.floor(from / PAYLOAD_CHUNK_BYTES);
    at * PAYLOAD_CHUNK_BYTES < toExclusive;
    at++
  )
    if (holes.has(at + 1)) return true;
  return false;
}
