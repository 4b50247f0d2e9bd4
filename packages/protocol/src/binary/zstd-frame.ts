// The outline of a Zstandard frame (RFC 8878 §3.1.1): its declared size and where it ends, read
// without inflating it. A decoder gets nothing but one complete frame.

import type { ByteReader } from '@queen-ts/base';

const MAGIC = 0xfd2fb528;
const SINGLE_SEGMENT = 0x20;
const HAS_CHECKSUM = 0x04;
const CHECKSUM_SIZE = 4;
const DICTIONARY_ID_SIZES = [0, 1, 2, 4] as const;
const RLE_BLOCK = 1;

/** The header of a frame. */
export interface ZstdHeader {
  /** Inflated size in bytes, rounded above 2^53; undefined when the frame omits it. */
  readonly contentSize: number | undefined;
  readonly hasChecksum: boolean;
}

/** Reads a frame's header; undefined when it is not Zstandard. Throws CodecError when it is truncated. */
export function readZstdHeader(reader: ByteReader): ZstdHeader | undefined {
  if (reader.u32() !== MAGIC) return undefined;
  const descriptor = reader.u8();
  const windowSize = (descriptor & SINGLE_SEGMENT) === 0 ? 1 : 0;
  reader.skip(windowSize + DICTIONARY_ID_SIZES[descriptor & 3]!);
  return {
    contentSize: readContentSize(reader, descriptor),
    hasChecksum: (descriptor & HAS_CHECKSUM) !== 0,
  };
}

/** Moves from the end of the header to the end of the frame. Throws CodecError when it is truncated. */
export function skipZstdBlocks(reader: ByteReader, { hasChecksum }: ZstdHeader): void {
  while (!skipZstdBlock(reader));
  if (hasChecksum) reader.skip(CHECKSUM_SIZE);
}

/** Moves past one block, and returns whether it is the last. Throws CodecError when it is truncated. */
function skipZstdBlock(reader: ByteReader): boolean {
  const header = reader.u16() | (reader.u8() << 16);
  reader.skip(((header >> 1) & 3) === RLE_BLOCK ? 1 : header >> 3);
  return (header & 1) === 1;
}

function readContentSize(reader: ByteReader, descriptor: number): number | undefined {
  switch (descriptor >> 6) {
    case 0:
      return (descriptor & SINGLE_SEGMENT) === 0 ? undefined : reader.u8();
    case 1:
      return reader.u16() + 256;
    case 2:
      return reader.u32();
    default:
      return reader.u32() + reader.u32() * 2 ** 32;
  }
}
