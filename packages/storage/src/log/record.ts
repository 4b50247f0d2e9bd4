// The stored form of one log entry. It is split over several LevelDB values (keys.ts): chunk 0 holds
// the header and the head, the other chunks hold the payload bytes verbatim. Integers are big-endian.
//
//   chunk 0
//   offset  size  field
//   0       4     checksum: CRC-32 of bytes [4, end) of this chunk
//   4       1     record format version, 1
//   5       1     entry type: 1 command, 2 noop, 3 membership
//   6       2     zero
//   8       8     term
//   16      8     index, equal to the one in the key
//   24      4     checksum of the record before it (the chain); of the log start for the first one
//   28      4     head length in bytes
//   32      4     payload length in bytes
//   36      4n    CRC-32 of each of the n payload chunks, n = ceil(payload length / 65,536)
//   36+4n   …     head
//
// The checksum covers the payload checksums and the previous record's checksum, so the last record's
// checksum stands for the whole log. Reading and writing of values is left to the store.
//
// This is version 1. Version 2 (packing/) stores the same entry with the same checksum in less space.

import { crc32 } from '@node-rs/crc32';
import { assert } from '@queen-ts/base';
import type { Entry } from '@queen-ts/raft';

import { viewOf } from '../big-endian.ts';
import { PAYLOAD_CHUNK_BYTES, payloadChunkCount, sliceChunk } from './keys.ts';
import { decodePackedRecord } from './packing/packed-record.ts';
import { checkSlice, decodeSlice, recordChecksumOf } from './packing/slice.ts';
import type { Slice } from './packing/slice.ts';
import {
  ENTRY_BYTES_MAX,
  FIXED_BYTES,
  PACKED_VERSION,
  PLAIN_VERSION,
  readFixedFields,
  writeFixedFields,
} from './record-fields.ts';
import type { DecodedRecord, RecordHeader } from './record-fields.ts';

const OF_ANOTHER_RECORD = 'belongs to another record';

/** A header with the chunk-0 bytes it was encoded to. */
export interface EncodedRecord {
  readonly header: RecordHeader;
  readonly chunk0: Uint8Array;
}

/** Asserts that a record can hold `entry`. */
export function assertEncodable({ term, index, head, payload }: Entry): void {
  assert(Number.isSafeInteger(term) && term >= 1, () => `entry ${index} has term ${term}`);
  assert(Number.isSafeInteger(index) && index >= 1, () => `entry index ${index}`);
  assert(
    head.byteLength + payload.byteLength <= ENTRY_BYTES_MAX,
    () => `entry ${index} has ${head.byteLength} + ${payload.byteLength} bytes`,
  );
}

/** Encodes chunk 0 of `entry`, chained to the record before it. The payload is only checksummed. */
export function encodeRecord(entry: Entry, previousChecksum: number): EncodedRecord {
  assertEncodable(entry);
  const { type, term, index, head, payload } = entry;
  const payloadChecksums = new Uint32Array(payloadChunkCount(payload.byteLength));
  const headOffset = FIXED_BYTES + 4 * payloadChecksums.length;
  const chunk0 = new Uint8Array(headOffset + head.byteLength);
  const view = viewOf(chunk0);
  const [headBytes, payloadBytes] = [head.byteLength, payload.byteLength];
  const fixed = { type, term, index, previousChecksum, headBytes, payloadBytes };
  writeFixedFields(view, PLAIN_VERSION, fixed);
  for (let i = 0; i < payloadChecksums.length; i++) {
    const checksum = crc32(payloadChunk(payload, i + 1));
    payloadChecksums[i] = checksum;
    view.setUint32(FIXED_BYTES + 4 * i, checksum);
  }
  chunk0.set(head, headOffset);
  const checksum = crc32(chunk0.subarray(4));
  view.setUint32(0, checksum);
  const header = {
    type,
    term,
    index,
    previousChecksum,
    headBytes,
    payloadBytes,
    checksum,
    payloadChecksums,
  };
  return { header, chunk0 };
}

/**
 * Verifies and decodes chunk 0: checksum, version, lengths and ranges. The caller checks the chain,
 * the order and the payload. Returns a string that describes the problem if the chunk is invalid.
 */
export function decodeRecord(chunk0: Uint8Array): DecodedRecord | string {
  if (chunk0.byteLength < FIXED_BYTES) return `only ${chunk0.byteLength} bytes of header`;
  const view = viewOf(chunk0);
  const checksum = view.getUint32(0);
  if (crc32(chunk0.subarray(4)) !== checksum) return 'checksum mismatch';
  const version = view.getUint8(4);
  if (version !== PLAIN_VERSION && version !== PACKED_VERSION) {
    return `unknown record version ${version}`;
  }
  const fixed = readFixedFields(view);
  if (typeof fixed === 'string') return fixed;
  if (version === PACKED_VERSION) return decodePackedRecord(fixed, chunk0);
  const { headBytes, payloadBytes } = fixed;
  const payloadChecksums = new Uint32Array(payloadChunkCount(payloadBytes));
  const headOffset = FIXED_BYTES + 4 * payloadChecksums.length;
  if (chunk0.byteLength !== headOffset + headBytes) {
    return `${chunk0.byteLength} bytes where ${headOffset + headBytes} are announced`;
  }
  for (let i = 0; i < payloadChecksums.length; i++) {
    payloadChecksums[i] = view.getUint32(FIXED_BYTES + 4 * i);
  }
  return { header: { ...fixed, checksum, payloadChecksums }, head: chunk0.subarray(headOffset) };
}

/** Bytes of payload chunk `chunk` (1-based), a view of `payload`. */
export function payloadChunk(payload: Uint8Array, chunk: number): Uint8Array {
  const from = (chunk - 1) * PAYLOAD_CHUNK_BYTES;
  return payload.subarray(from, from + PAYLOAD_CHUNK_BYTES);
}

/** Size of every slice of a record's payload but the last. */
export function sliceBytesOf({ packing }: RecordHeader): number {
  return packing?.sliceBytes ?? PAYLOAD_CHUNK_BYTES;
}

/** The payload chunks that a record was written with, ascending. */
export function payloadChunksOf(header: RecordHeader): number[] {
  const sliceBytes = sliceBytesOf(header);
  const slices =
    header.packing?.slices ??
    Array.from({ length: Math.ceil(header.payloadBytes / sliceBytes) }, (_, number) => number);
  return slices.map((number) => sliceChunk(sliceBytes, number));
}

/**
 * Verifies and decodes one payload chunk of a record. Returns a string if it is invalid.
 * @param scratch memory to decompress into, larger than a slice.
 */
export function decodePayloadChunk(
  header: RecordHeader,
  chunk: number,
  value: Uint8Array,
  scratch?: Uint8Array,
): Slice | string {
  const { index, packing, payloadBytes } = header;
  if (packing === undefined) {
    return checkPayloadChunk(header, chunk, value) ?? { bytes: value, runs: undefined };
  }
  const { sliceBytes } = packing;
  const from = (chunk - sliceChunk(sliceBytes, 0)) * sliceBytes;
  const length = Math.min(sliceBytes, payloadBytes - from);
  // The size of a whole slice would cost every small record a buffer of 64 KiB.
  const isOwn = recordChecksumOf(value) === header.checksum;
  const sizeMax = isOwn && length > 0 ? length : sliceBytes;
  const slice = decodeSlice({ index, chunk }, value, sizeMax, scratch?.subarray(0, sizeMax + 1));
  if (typeof slice === 'string') return slice;
  if (!isOwn) return OF_ANOTHER_RECORD;
  const { bytes, runs } = slice;
  const fits = runs === undefined ? bytes.length === length : bytes.length <= length;
  return fits ? slice : `${bytes.length} bytes where ${length} are announced`;
}

/** Verifies one payload chunk against its header. Returns what is wrong, or `undefined`. */
export function checkPayloadChunk(
  header: RecordHeader,
  chunk: number,
  bytes: Uint8Array,
): string | undefined {
  if (header.packing !== undefined) {
    const problem = checkSlice({ index: header.index, chunk }, bytes);
    return problem ?? (recordChecksumOf(bytes) === header.checksum ? undefined : OF_ANOTHER_RECORD);
  }
  const expected = header.payloadChecksums[chunk - 1];
  assert(expected !== undefined, () => `chunk ${chunk} of record ${header.index}`);
  const from = (chunk - 1) * PAYLOAD_CHUNK_BYTES;
  const length = Math.min(PAYLOAD_CHUNK_BYTES, header.payloadBytes - from);
  if (bytes.byteLength !== length) return `${bytes.byteLength} bytes where ${length} are announced`;
  return crc32(bytes) === expected ? undefined : 'checksum mismatch';
}
