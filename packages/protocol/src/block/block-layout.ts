// Decodes the header of an append block (`block.ts`) and finds its sections. All readers of blocks go through
// this class, so none of them needs to know which of the two layouts a block has.

import { assert, hash128 } from '@queen-ts/base';
import type { HashKey } from '@queen-ts/base';
import { ID_WORDS, MINTED_TXN } from '../commands/commands.ts';
import {
  BLOCK_FLAG,
  BLOCK_FORMAT_VERSION,
  BLOCK_FRAME_SIZE,
  BLOCK_HEADER_SIZE,
  BLOCK_KEY_SIZE,
  BLOCK_MESSAGE_ID_SIZE,
  BLOCK_ORIGINAL_OFFSET_SIZE,
  BLOCK_SIZE_MIN,
  BLOCK_TRACE_ID_SIZE,
  FULL_HEADER,
  SINGLE_BLOCK_FORMAT_VERSION,
  SINGLE_CONTENT_SIZE_MAX,
  SINGLE_HEADER,
  SINGLE_TXN_SIZE_MAX,
} from './block.ts';
import { f64At, u16At, u32At } from './little-endian.ts';

const SINGLE_FLAGS =
  BLOCK_FLAG.ALL_MINTED |
  BLOCK_FLAG.ENCRYPTED |
  BLOCK_FLAG.HAS_CLIENT_IDS |
  BLOCK_FLAG.HAS_ORIGINAL_OFFSETS;
const FULL_FLAGS = SINGLE_FLAGS | BLOCK_FLAG.HAS_TRACE_IDS;

/** The header of one block at a time. Positions refer to the bytes that were given to {@link read}. */
export class BlockLayout {
  isSingle = false;
  /** `BLOCK_FLAG` bits. */
  flags = 0;
  /** Number of messages, >= 1. */
  count = 0;
  partitionNumber = 0;
  /** Offset of ordinal 0. */
  baseOffset = 0;
  /** Log time of the append in microseconds. */
  createdUs = 0;
  /** The sections, in their order. One that the block lacks is empty. */
  linksStart = 0;
  keysStart = 0;
  traceIdsStart = 0;
  subStart = 0;
  framesStart = 0;

  #frameTableStart = 0;
  #messageIdsStart = 0;
  /** Distance between two stored message ids; 0 when they count up from the first. */
  #messageIdStride = 0;
  /** The frame of a single block. */
  #txnLength = 0;
  #payloadLength = 0;
  /** Position of the next varint. */
  #at = 0;

  /**
   * Decodes the header of the block of `size` bytes at `bytes[start]`. Only its first `BLOCK_HEADER_SIZE` bytes
   * need to be there. Returns what is wrong with the block, or undefined.
   */
  read(bytes: Uint8Array, start: number, size: number): string | undefined {
    const version = bytes[start];
    this.isSingle = version === SINGLE_BLOCK_FORMAT_VERSION;
    if (size < (this.isSingle ? BLOCK_SIZE_MIN : BLOCK_HEADER_SIZE)) {
      return 'is smaller than a header';
    }
    if (!this.isSingle && version !== BLOCK_FORMAT_VERSION) {
      return `has format version ${version}, this program reads ${BLOCK_FORMAT_VERSION} and ${SINGLE_BLOCK_FORMAT_VERSION} only`;
    }
    this.flags = bytes[start + 1]!;
    if ((this.flags & ~(this.isSingle ? SINGLE_FLAGS : FULL_FLAGS)) !== 0) {
      return `has unknown flags ${this.flags}`;
    }
    if (this.isSingle) this.#readSingle(bytes, start);
    else this.#readFull(bytes, start);
    if (this.flags & BLOCK_FLAG.HAS_ORIGINAL_OFFSETS)
      this.subStart += this.count * BLOCK_ORIGINAL_OFFSET_SIZE;
    this.framesStart = this.subStart + u16At(bytes, start + 2);
    if (this.count < 1) return 'holds no message';
    if (!Number.isSafeInteger(this.baseOffset) || !Number.isSafeInteger(this.createdUs)) {
      return 'has an offset or a time that is not an integer';
    }
    if (this.isSingle && !this.#isSingleEnd(bytes, start + size)) return 'has another size';
    return this.framesStart <= start + size ? undefined : 'has tables larger than itself';
  }

  /** Size of a message's transaction id in bytes, or `MINTED_TXN`. */
  txnLength(bytes: Uint8Array, ordinal: number): number {
    if (this.isSingle) return this.flags & BLOCK_FLAG.ALL_MINTED ? MINTED_TXN : this.#txnLength;
    return u32At(bytes, this.#frameTableStart + ordinal * BLOCK_FRAME_SIZE);
  }

  /** Size of a message's payload in bytes. */
  payloadLength(bytes: Uint8Array, ordinal: number): number {
    if (this.isSingle) return this.#payloadLength;
    return u32At(bytes, this.#frameTableStart + ordinal * BLOCK_FRAME_SIZE + 4);
  }

  /** Size of a message's transaction id and payload together. */
  frameSize(bytes: Uint8Array, ordinal: number): number {
    const txnLength = this.txnLength(bytes, ordinal);
    return (txnLength === MINTED_TXN ? 0 : txnLength) + this.payloadLength(bytes, ordinal);
  }

  /** Stores the id of a message as four words at `out[at]`. */
  writeMessageId(bytes: Uint8Array, ordinal: number, out: Uint32Array, at: number): void {
    let from = this.#messageIdsStart + ordinal * this.#messageIdStride;
    for (let word = 0; word < ID_WORDS; word++, from += 4) {
      out[at + word] =
        (bytes[from]! << 24) |
        (bytes[from + 1]! << 16) |
        (bytes[from + 2]! << 8) |
        bytes[from + 3]!;
    }
    if (this.#messageIdStride === 0) out[at + 3]! += ordinal;
  }

  /** The offset of the message that a filtered group has copied, if the block has it. */
  originalOffset(bytes: Uint8Array, ordinal: number): number | undefined {
    if ((this.flags & BLOCK_FLAG.HAS_ORIGINAL_OFFSETS) === 0) return undefined;
    return f64At(bytes, this.subStart - (this.count - ordinal) * BLOCK_ORIGINAL_OFFSET_SIZE);
  }

  /**
   * Stores the key of a message, the keyed hash of its transaction id, as four words at `out[at]`. It is zero
   * for a minted id. `hashKey` is the cluster's, and only a single block needs it.
   */
  writeKey(
    bytes: Uint8Array,
    ordinal: number,
    hashKey: HashKey | undefined,
    out: Uint32Array,
    at: number,
  ): void {
    if (this.flags & BLOCK_FLAG.ALL_MINTED) {
      for (let word = 0; word < ID_WORDS; word++) out[at + word] = 0;
    } else if (this.isSingle) {
      assert(hashKey !== undefined, 'the key of a single block was read without a hash key');
      hash128(hashKey, bytes, this.framesStart, this.framesStart + this.#txnLength, out, at);
    } else {
      const from = this.keysStart + ordinal * BLOCK_KEY_SIZE;
      for (let word = 0; word < ID_WORDS; word++) out[at + word] = u32At(bytes, from + word * 4);
    }
  }

  #readFull(bytes: Uint8Array, start: number): void {
    const { flags } = this;
    const count = u32At(bytes, start + FULL_HEADER.COUNT);
    this.count = count;
    this.partitionNumber = u32At(bytes, start + FULL_HEADER.PARTITION);
    const high = u16At(bytes, start + FULL_HEADER.PARTITION_HIGH);
    if (high !== 0) this.partitionNumber += high * 2 ** 32;
    this.baseOffset = f64At(bytes, start + FULL_HEADER.BASE_OFFSET);
    this.createdUs = f64At(bytes, start + FULL_HEADER.CREATED_US);
    this.linksStart = start + BLOCK_HEADER_SIZE;
    this.keysStart = this.linksStart + u16At(bytes, start + FULL_HEADER.LINKS_SIZE);
    const keySize = flags & BLOCK_FLAG.ALL_MINTED ? 0 : BLOCK_KEY_SIZE;
    this.#frameTableStart = this.keysStart + count * keySize;
    this.traceIdsStart = this.#frameTableStart + count * BLOCK_FRAME_SIZE;
    const traceIdSize = flags & BLOCK_FLAG.HAS_TRACE_IDS ? BLOCK_TRACE_ID_SIZE : 0;
    const traceIdsEnd = this.traceIdsStart + count * traceIdSize;
    const idSize = flags & BLOCK_FLAG.HAS_CLIENT_IDS ? BLOCK_MESSAGE_ID_SIZE : 0;
    this.#messageIdStride = idSize;
    this.#messageIdsStart = idSize === 0 ? start + FULL_HEADER.MESSAGE_ID : traceIdsEnd;
    this.subStart = traceIdsEnd + count * idSize;
  }

  #readSingle(bytes: Uint8Array, start: number): void {
    this.count = 1;
    this.createdUs = f64At(bytes, start + SINGLE_HEADER.CREATED_US);
    this.#messageIdsStart = start + SINGLE_HEADER.MESSAGE_ID;
    this.#messageIdStride = 0;
    this.#at = start + SINGLE_HEADER.VARINTS;
    this.#payloadLength = this.#varint(bytes);
    this.#txnLength = this.flags & BLOCK_FLAG.ALL_MINTED ? 0 : this.#varint(bytes);
    this.partitionNumber = this.#varint(bytes);
    this.baseOffset = this.#varint(bytes);
    const linksSize = this.#varint(bytes);
    this.linksStart = this.#at;
    this.keysStart = this.#at + linksSize;
    this.traceIdsStart = this.keysStart;
    this.subStart = this.keysStart;
  }

  /** Whether the sizes in the header of a single block are within their limits and add up to its end. */
  #isSingleEnd(bytes: Uint8Array, end: number): boolean {
    return (
      this.#payloadLength <= SINGLE_CONTENT_SIZE_MAX &&
      this.#txnLength <= SINGLE_TXN_SIZE_MAX &&
      this.framesStart + this.frameSize(bytes, 0) === end
    );
  }

  /** Damaged bytes give a wrong number or NaN, which {@link read} rejects. A `ByteReader` would be an object per block. */
  #varint(bytes: Uint8Array): number {
    let value = 0;
    for (let scale = 1; scale < 2 ** 49; scale *= 0x80) {
      const byte = bytes[this.#at++] ?? 0;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
    return Number.NaN;
  }
}
