// One slice of a packed record's payload as a LevelDB value. It carries its own checksum, so a
// reader can verify it without the record's header (docs/internals/format/log.md). Integers are
// big-endian.
//
//   offset  size  field
//   0       4     CRC-32 of bytes [4, end), starting from a value derived from the key
//   4       4     checksum of its record
//   8       1     flags: 1 compressed, 2 sparse; or 4 split
//   9       2+4n  only if sparse: n, then the first and last position of each run that is kept
//   …       …     the bytes of the slice, or of its runs, as they are or as one Zstandard frame;
//                 if split, see parts.ts

import { crc32 } from '@node-rs/crc32';
import { setBytes } from '@queen-ts/base';
import { u32At, viewOf } from '../../big-endian.ts';
import type { LogKey } from '../keys.ts';
import { decompress } from './compressor.ts';
import type { FrameSource } from './compressor.ts';
import { decodeParts, encodeParts, readParts } from './parts.ts';
import type { Part } from './parts.ts';

const HEADER_BYTES = 9;
const FLAG = { COMPRESSED: 1, SPARSE: 2, SPLIT: 4 } as const;

/** A part of a payload. */
export interface Slice {
  /**
   * The slice's bytes, indexed from the start of the slice. Bytes outside `runs` are meaningless.
   */
  readonly bytes: Uint8Array;
  /**
   * Start and exclusive end of each kept run, ascending and not touching; `undefined` if all is
   * kept.
   */
  readonly runs: readonly number[] | undefined;
}

/** A slice that was read. */
export interface StoredSlice extends Slice {
  readonly recordChecksum: number;
}

/** Whether bytes [from, toExclusive) of a slice are there. */
export function holds({ bytes, runs }: Slice, from: number, toExclusive: number): boolean {
  return toExclusive <= bytes.length && isKept(runs, from, toExclusive);
}

/** Whether [from, toExclusive) lies in one of a slice's runs, or the slice is not sparse. */
export function isKept(runs: Slice['runs'], from: number, toExclusive: number): boolean {
  if (runs === undefined) return true;
  for (let i = 0; i < runs.length && runs[i]! <= from; i += 2) {
    if (toExclusive <= runs[i + 1]!) return true;
  }
  return false;
}

/**
 * Encodes a slice as the value of `key`. Without a `compressor`, it is stored uncompressed.
 * @param cuts where to split a slice that is not sparse, ascending.
 */
export function encodeSlice(
  key: LogKey,
  { bytes, runs, recordChecksum }: StoredSlice,
  compressor: FrameSource | undefined,
  cuts: readonly number[] = [],
): Uint8Array {
  const content = runs === undefined ? bytes : gather(bytes, runs);
  const isSplit = compressor !== undefined && cuts.length > 0;
  const frame = isSplit ? encodeParts(content, cuts, compressor) : compressor?.compress(content);
  const bodyAt = HEADER_BYTES + (runs === undefined ? 0 : 2 + 2 * runs.length);
  const value = Buffer.allocUnsafe(bodyAt + (frame ?? content).length);
  value.writeUInt32BE(recordChecksum, 4);
  value[8] = (frame === undefined ? 0 : FLAG.COMPRESSED) | (runs === undefined ? 0 : FLAG.SPARSE);
  if (isSplit) value[8] = FLAG.SPLIT;
  if (runs !== undefined) {
    value.writeUInt16BE(runs.length / 2, HEADER_BYTES);
    for (const [i, at] of runs.entries())
      value.writeUInt16BE(at - (i & 1), HEADER_BYTES + 2 + 2 * i);
  }
  setBytes(value, frame ?? content, bodyAt);
  value.writeUInt32BE(checksumOf(key, value), 0);
  return value;
}

/**
 * Verifies and decodes a slice of at most `sliceBytes`. Returns a string if it is invalid.
 * @param target as for {@link decompress}.
 */
export function decodeSlice(
  key: LogKey,
  value: Uint8Array,
  sliceBytes: number,
  target?: Uint8Array,
): StoredSlice | string {
  const problem = checkSlice(key, value);
  if (problem !== undefined) return problem;
  const recordChecksum = recordChecksumOf(value);
  const flags = value[8]!;
  const runs = (flags & FLAG.SPARSE) === 0 ? undefined : readRuns(value, sliceBytes);
  if (typeof runs === 'string') return runs;
  const body = value.subarray(HEADER_BYTES + (runs === undefined ? 0 : 2 + 2 * runs.length));
  let content = flags === FLAG.SPLIT ? decodeParts(body) : body;
  if ((flags & FLAG.COMPRESSED) !== 0) content = decompress(body, sliceBytes, target);
  if (typeof content === 'string') return content;
  if (content.length > sliceBytes) return `a slice of ${content.length} bytes`;
  const bytes = runs === undefined ? content : scatter(content, runs);
  return typeof bytes === 'string' ? bytes : { bytes, runs, recordChecksum };
}

/** Verifies a value without decoding it. Returns what is wrong, or `undefined`. */
export function checkSlice(key: LogKey, value: Uint8Array): string | undefined {
  if (value.length < HEADER_BYTES) return `only ${value.length} bytes`;
  if (checksumOf(key, value) !== u32At(value, 0)) return 'checksum mismatch';
  return value[8]! > FLAG.SPLIT ? `unknown flags ${value[8]}` : undefined;
}

/** The parts of a verified value that holds a whole slice of `size` bytes. Returns a string if it is invalid. */
export function partsOfSlice(value: Uint8Array, size: number): Part[] | string {
  const stored = value.subarray(HEADER_BYTES);
  return value[8] === FLAG.SPLIT ? readParts(stored) : [{ size, stored }];
}

/** Checksum of the record that a verified value belongs to. */
export function recordChecksumOf(value: Uint8Array): number {
  return u32At(value, 4);
}

/** The checksum is seeded with the key, so that a value stored under the wrong key fails it. */
function checksumOf({ index, chunk }: LogKey, value: Uint8Array): number {
  return crc32(value.subarray(4), (index ^ Math.imul(chunk, 0x9e3779b1)) >>> 0);
}

function readRuns(value: Uint8Array, sliceBytes: number): number[] | string {
  const view = viewOf(value);
  const count = value.length < HEADER_BYTES + 2 ? 0 : 2 * view.getUint16(HEADER_BYTES);
  if (count === 0 || value.length < HEADER_BYTES + 2 + 2 * count) return 'runs are cut off';
  const runs = Array.from(
    { length: count },
    (_, i) => view.getUint16(HEADER_BYTES + 2 + 2 * i) + (i & 1),
  );
  const isOrdered = runs.every((at, i) => at > (runs[i - 1] ?? -1) && at <= sliceBytes);
  return isOrdered ? runs : 'runs are out of order';
}

function gather(bytes: Uint8Array, runs: readonly number[]): Uint8Array {
  const parts: Uint8Array[] = [];
  for (let i = 0; i < runs.length; i += 2) parts.push(bytes.subarray(runs[i], runs[i + 1]));
  return Buffer.concat(parts);
}

function scatter(content: Uint8Array, runs: readonly number[]): Uint8Array | string {
  const bytes = new Uint8Array(runs.at(-1)!);
  let at = 0;
  for (let i = 0; i < runs.length; i += 2) {
    const end = at + runs[i + 1]! - runs[i]!;
    bytes.set(content.subarray(at, end), runs[i]);
    at = end;
  }
  return at === content.length ? bytes : `${content.length} bytes where ${at} are announced`;
}
