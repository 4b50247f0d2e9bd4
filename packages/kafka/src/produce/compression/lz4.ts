// Decompresses an LZ4 frame, with independent or linked blocks. Its checksums are skipped, because the CRC of the
// batch covers the same bytes.

import { ByteReader, CodecError } from '@queen-ts/base';
import type { Steps } from '../steps.ts';
import { unsignedAt } from './output.ts';
import type { Output } from './output.ts';

const MAGIC = 0x184d2204;
const FLAG = {
  VERSION_BITS: 0xc0,
  VERSION_1: 0x40,
  BLOCK_CHECKSUMS: 0x10,
  CONTENT_SIZE: 0x08,
  CONTENT_CHECKSUM: 0x04,
  DICTIONARY: 0x01,
} as const;
const CHECKSUM_SIZE = 4;

/** The top bit of a block's size says that the block is not compressed. */
const STORED = 2 ** 31;

/** A size of 15 in a token continues in the following bytes. */
const SIZE_CONTINUES = 15;
const MATCH_SIZE_MIN = 4;

/** Appends the content of `input` to `output`. Throws CodecError, and BatchError at the limit. */
export function* inflateLz4(input: Uint8Array, output: Output): Steps<void> {
  const reader = new ByteReader(input);
  const flags = readFrameHeader(reader);
  for (let size = reader.u32(); size !== 0; size = reader.u32()) {
    let at = reader.skip(size % STORED);
    const end = reader.position;
    if (size >= STORED) {
      output.literal(input, at, end - at, end);
      at = end;
    }
    do {
      if (output.isStepOver(at)) {
        yield;
        output.beginStep(at);
      }
      at = inflateSequences(input, at, end, output);
    } while (at < end);
    if (flags & FLAG.BLOCK_CHECKSUMS) reader.skip(CHECKSUM_SIZE);
  }
  if (flags & FLAG.CONTENT_CHECKSUM) reader.skip(CHECKSUM_SIZE);
  reader.expectEnd();
}

/** Returns the flags. */
function readFrameHeader(reader: ByteReader): number {
  if (reader.u32() !== MAGIC) throw new CodecError('it is not an LZ4 frame');
  const flags = reader.u8();
  if ((flags & (FLAG.VERSION_BITS | FLAG.DICTIONARY)) !== FLAG.VERSION_1) {
    throw new CodecError('the frame has an unknown version or needs a dictionary');
  }
  // The largest block, the optional content size, and a check byte.
  reader.skip(flags & FLAG.CONTENT_SIZE ? 10 : 2);
  return flags;
}

/** Works until the block or the step ends, and returns the position of the next sequence. */
function inflateSequences(input: Uint8Array, from: number, end: number, output: Output): number {
  let at = from;
  while (at < end && !output.isStepOver(at)) {
    const token = input[at++]!;
    let size = token >> 4;
    for (let more = size === SIZE_CONTINUES ? 255 : 0; more === 255; size += more) {
      more = unsignedAt(input, at++, 1, end);
    }
    output.literal(input, at, size, end);
    at += size;
    // The last sequence of a block has no match.
    if (at === end) break;
    const distance = unsignedAt(input, at, 2, end);
    at += 2;
    size = token & 15;
    for (let more = size === SIZE_CONTINUES ? 255 : 0; more === 255; size += more) {
      more = unsignedAt(input, at++, 1, end);
    }
    output.match(distance, size + MATCH_SIZE_MIN);
  }
  return at;
}
