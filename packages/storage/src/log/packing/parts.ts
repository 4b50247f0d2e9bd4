// The body of a split slice, whose parts are compressed one by one. A large block has parts of its own, so the
// message store copies it to a segment without compressing it again. Integers are big-endian.
//
//   size  field
//   1     number of parts, n
//   4n    for each part: the size of its content, and its stored size
//   …     the parts. One that is stored in fewer bytes than it has is a Zstandard frame

import { setBytes } from '@queen-ts/base';
import { viewOf } from '../../big-endian.ts';
import { decompress } from './compressor.ts';
import type { FrameSource } from './compressor.ts';

/** A smaller block compresses badly alone, and shares a page of a segment. */
export const LARGE_BLOCK_BYTES = 8192;

let scratch = Buffer.alloc(0);

/** Consecutive payload bytes as they are stored. */
export interface Part {
  readonly size: number;
  readonly stored: Uint8Array;
}

/** Returns views of the bytes before, between and after ascending `cuts`. */
export function splitAt(bytes: Uint8Array, cuts: readonly number[]): Uint8Array[] {
  return [0, ...cuts].map((from, i) => bytes.subarray(from, cuts.at(i)));
}

/**
 * Encodes a body. The result is valid until the next call.
 * @param cuts where one part ends and the next begins, ascending.
 */
export function encodeParts(
  bytes: Uint8Array,
  cuts: readonly number[],
  compressor: FrameSource,
): Uint8Array {
  let at = 1 + 4 * (cuts.length + 1);
  if (scratch.length < at + bytes.length) scratch = Buffer.alloc(at + bytes.length);
  scratch.writeUInt8(cuts.length + 1);
  for (const [i, content] of splitAt(bytes, cuts).entries()) {
    const stored = compressor.compress(content) ?? content;
    scratch.writeUInt16BE(content.length, 1 + 4 * i);
    scratch.writeUInt16BE(stored.length, 3 + 4 * i);
    setBytes(scratch, stored, at);
    at += stored.length;
  }
  return scratch.subarray(0, at);
}

/** Returns views of the parts of a body, or what is wrong with it. */
export function readParts(body: Uint8Array): Part[] | string {
  const view = viewOf(body);
  const count = body[0] ?? 0;
  let at = 1 + 4 * count;
  if (at > body.length) return 'the list of parts is cut off';
  const parts = Array.from({ length: count }, (_, i) => ({
    size: view.getUint16(1 + 4 * i),
    stored: body.subarray(at, (at += view.getUint16(3 + 4 * i))),
  }));
  return at === body.length ? parts : `${body.length} bytes where ${at} are announced`;
}

/** Returns the content of a body, or what is wrong with it. */
export function decodeParts(body: Uint8Array): Uint8Array | string {
  const parts = readParts(body);
  if (typeof parts === 'string') return parts;
  const bytes = Buffer.allocUnsafe(parts.reduce((sum, { size }) => sum + size, 1));
  let at = 0;
  for (const { size, stored } of parts) {
    const content = stored.length < size ? decompress(stored, size, bytes.subarray(at)) : stored;
    if (typeof content === 'string') return content;
    if (content.length !== size)
      return `a part of ${content.length} bytes where ${size} are announced`;
    if (content === stored) bytes.set(stored, at);
    at += size;
  }
  return new Uint8Array(bytes.buffer, bytes.byteOffset, at);
}
