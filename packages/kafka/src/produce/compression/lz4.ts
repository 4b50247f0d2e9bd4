// Decompresses an LZ4 frame with the library `lz4-napi`. Its frame decoder has no limit, so we read the frame and
// pass it one block at a time. The frame's checksums are skipped, because the CRC of the batch covers the same bytes.

import { ByteReader, CodecError } from '@queen-ts/base';
import type * as Lz4 from 'lz4-napi';
import { STEP_BYTES } from '../steps.ts';
import type { Steps } from '../steps.ts';
import { inflateBlocks, onFirstUse } from './blocks.ts';
import type { Block } from './blocks.ts';
import type { Output } from './output.ts';

const MAGIC = 0x184d2204;
const FLAG = {
  VERSION_BITS: 0xc0,
  VERSION_1: 0x40,
  INDEPENDENT_BLOCKS: 0x20,
  BLOCK_CHECKSUMS: 0x10,
  CONTENT_SIZE: 0x08,
  CONTENT_CHECKSUM: 0x04,
  DICTIONARY: 0x01,
} as const;
const CHECKSUM_SIZE = 4;

/** The top bit of a block's size says that the block is not compressed. */
const STORED = 2 ** 31;

/** A linked block may repeat this many bytes of the content before it. */
const WINDOW_BYTES = 64 * 1024;

/** One byte of a block yields at most this many. */
const RATIO_MAX = 255;

const library = onFirstUse('lz4', () => import('lz4-napi'));

/** Appends the content of `input` to `output`. Throws CodecError and BatchError. */
export function* inflateLz4(input: Uint8Array, output: Output): Steps<void> {
  yield* inflateBlocks(blocksOf(yield* library(), input, output), output);
}

function* blocksOf(lz4: typeof Lz4, input: Uint8Array, output: Output): Generator<Block> {
  const reader = new ByteReader(input);
  const { flags, blockBytesMax } = readFrameHeader(reader);
  for (let size = reader.u32(); size !== 0; size = reader.u32()) {
    const bytes = input.subarray(reader.skip(size % STORED), reader.position);
    if (size >= STORED) {
      yield { inflateNow: () => bytes, inflateOnThreadPool: () => Promise.resolve(bytes) };
    } else {
      if (size > blockBytesMax) throw new CodecError('a block is larger than its frame allows');
      const isLinked = (flags & FLAG.INDEPENDENT_BLOCKS) === 0;
      const window = isLinked ? output.written().subarray(-WINDOW_BYTES) : undefined;
      yield blockOf(lz4, bytes, Math.min(blockBytesMax, size * RATIO_MAX), window);
    }
    if (flags & FLAG.BLOCK_CHECKSUMS) reader.skip(CHECKSUM_SIZE);
  }
  if (flags & FLAG.CONTENT_CHECKSUM) reader.skip(CHECKSUM_SIZE);
  reader.expectEnd();
}

function readFrameHeader(reader: ByteReader): { flags: number; blockBytesMax: number } {
  if (reader.u32() !== MAGIC) throw new CodecError('it is not an LZ4 frame');
  const flags = reader.u8();
  if ((flags & (FLAG.VERSION_BITS | FLAG.DICTIONARY)) !== FLAG.VERSION_1) {
    throw new CodecError('the frame has an unknown version or needs a dictionary');
  }
  // 4 stands for 64 KiB, and 7 for 4 MiB.
  const blockBytesMax = 256 * 4 ** ((reader.u8() >> 4) & 7);
  // The optional content size, and a check byte.
  reader.skip(flags & FLAG.CONTENT_SIZE ? 9 : 1);
  return { flags, blockBytesMax };
}

function blockOf(lz4: typeof Lz4, bytes: Uint8Array, sizeMax: number, window?: Uint8Array): Block {
  // The library takes the most that a block may yield from four bytes before it.
  const limitedTo = (size: number): Buffer => {
    const limited = Buffer.allocUnsafe(4 + bytes.length);
    limited.set(bytes, limited.writeUInt32LE(size));
    return limited;
  };
  return {
    inflateNow() {
      if (bytes.length > STEP_BYTES) return undefined;
      try {
        return lz4.uncompressSync(limitedTo(Math.min(sizeMax, STEP_BYTES)), window);
      } catch (error) {
        // A block does not state its size, so it may only have needed more room.
        if (sizeMax > STEP_BYTES) return undefined;
        throw error;
      }
    },
    inflateOnThreadPool: async () => await lz4.uncompress(limitedTo(sizeMax), window),
  };
}
