// Reads append blocks (`block.ts`) through a PayloadReader. A small block is read in one piece. Of a large one,
// the header and tables are read first, and then only the frames that the caller asks for.

import { CodecError, decodeUtf8, readIdBytes, readIdWords } from '@queen-ts/base';
import type { HashKey, StoredRange } from '@queen-ts/base';
import { ID_WORDS, MINTED_TXN } from '../commands/commands.ts';
import type { Id128 } from '../commands/ids.ts';
import type { BlockSpan } from '../commands/outcomes.ts';
import { BlockLayout } from './block-layout.ts';
import { BLOCK_FLAG, BLOCK_HEADER_SIZE, BLOCK_TRACE_ID_SIZE } from './block.ts';
import type { PayloadReader } from './block.ts';

/** Where a block lies in the log. */
export type BlockAddress = Pick<BlockSpan, 'entryIndex' | 'blockStart' | 'blockSize'> &
  Pick<StoredRange, 'stream'>;

/** The size of a chunk of the log store. Blocks up to this size are read whole, and larger ones this far ahead. */
const READ_SIZE = 64 * 1024;

const NO_BYTES = new Uint8Array(0);
const NO_PAYLOADS = payloadOf(NO_BYTES);
const WORDS = new Uint32Array(ID_WORDS);

/** Columns of one frame in {@link BlockFrames.spans}. */
export const BLOCK_FRAME = {
  /** Start of the transaction id in `bytes`. */
  TXN_START: 0,
  /** Its length in bytes, or `MINTED_TXN`: the message id is the transaction id. */
  TXN_LENGTH: 1,
  /** Start of the payload in `bytes`. */
  PAYLOAD_START: 2,
  /** Its length in bytes. */
  PAYLOAD_LENGTH: 3,
  WIDTH: 4,
} as const;

/** Frames of consecutive messages. `bytes` is valid as long as the result of a PayloadReader. */
export interface BlockFrames {
  readonly bytes: Uint8Array;
  /** `BLOCK_FRAME.WIDTH` words per message. */
  readonly spans: Uint32Array;
}

/** Returns a reader over bytes in memory; the entry index of an address is ignored. */
export function payloadOf(bytes: Uint8Array): PayloadReader {
  return { payload: ({ from, toExclusive }) => bytes.subarray(from, toExclusive) };
}

/**
 * One append block at a time. Its methods throw CodecError when the bytes are not a block of the given size; on
 * stored data that is corruption. An ordinal is a message's position in the block, in [0, count).
 */
export class BlockReader {
  /** The `sub` of the token that pushed the block, else null. */
  producerSub: string | null = null;
  /** The cluster's key of the transaction id hash. {@link keyEquals} and {@link writeKey} need it. */
  hashKey: HashKey | undefined = undefined;

  /** The partition or lane under which the message store finds the block. Set it before {@link open}. */
  stream: number | undefined = undefined;

  /** The frame that {@link seek} found: the bytes that hold it, and its place in them. */
  bytes: Uint8Array = NO_BYTES;
  txnStart = 0;
  /** `MINTED_TXN` when the message id is the transaction id. */
  txnLength = 0;
  payloadStart = 0;
  payloadLength = 0;

  readonly #layout = new BlockLayout();
  #payloads = NO_PAYLOADS;
  #entryIndex = 0;
  #blockStart = 0;
  #blockSize = 0;
  /** The block from its first byte, at least up to its frames. */
  #tables: Uint8Array = NO_BYTES;
  /** The ordinal that was looked up last, and the start of its frame. */
  #knownOrdinal = 0;
  #knownStart = 0;
  /** Frames that were read ahead, and their start in the block. */
  #ahead: Uint8Array = NO_BYTES;
  #aheadStart = 0;

  /** Without arguments, the reader has no block until {@link open} is called. */
  constructor(
    payloads?: PayloadReader,
    address?: BlockAddress,
    stream: number | undefined = address?.stream,
  ) {
    if (payloads === undefined || address === undefined) return;
    this.stream = stream;
    this.open(payloads, address.entryIndex, address.blockStart, address.blockSize);
  }

  /** Moves the reader to another block, so that a loop over many blocks needs only one reader. */
  open(payloads: PayloadReader, entryIndex: number, blockStart: number, blockSize: number): void {
    this.#payloads = payloads;
    this.#entryIndex = entryIndex;
    this.#blockStart = blockStart;
    this.#blockSize = blockSize;
    const layout = this.#layout;
    const isWhole = blockSize <= READ_SIZE;
    const head = this.#read(0, isWhole ? blockSize : BLOCK_HEADER_SIZE);
    const problem = layout.read(head, 0, blockSize);
    if (problem !== undefined) throw this.#damage(problem);
    this.#tables = isWhole ? head : this.#read(0, layout.framesStart);
    this.#knownOrdinal = 0;
    this.#knownStart = layout.framesStart;
    this.#ahead = NO_BYTES;
    this.producerSub = this.#readSub();
  }

  /** Number of messages, >= 1. */
  get count(): number {
    return this.#layout.count;
  }

  get partitionNumber(): number {
    return this.#layout.partitionNumber;
  }

  /** Offset of ordinal 0. */
  get baseOffset(): number {
    return this.#layout.baseOffset;
  }

  /** Log time of all its messages, in microseconds. */
  get createdUs(): number {
    return this.#layout.createdUs;
  }

  /** `BLOCK_FLAG` bits. */
  get flags(): number {
    return this.#layout.flags;
  }

  /** How many bytes of the block the reader holds. */
  get heldSize(): number {
    return this.#tables.length;
  }

  messageId(ordinal: number): Id128 {
    this.writeMessageId(ordinal, WORDS, 0);
    return readIdWords(WORDS, 0);
  }

  /** Whether the message ids count up from the first. Those of routed copies, or from a client, do not. */
  get hasConsecutiveIds(): boolean {
    return (this.flags & BLOCK_FLAG.HAS_CLIENT_IDS) === 0;
  }

  /** Stores the id of a message as four words at `out[at]`. */
  writeMessageId(ordinal: number, out: Uint32Array, at: number): void {
    this.#layout.writeMessageId(this.#tables, ordinal, out, at);
  }

  /** Whether the message has a transaction id from the client. Otherwise its message id serves as one. */
  hasTransactionId(ordinal: number): boolean {
    return this.#layout.txnLength(this.#tables, ordinal) !== MINTED_TXN;
  }

  /** Whether the message has a transaction id from the client whose keyed hash is at `words[at]`. */
  keyEquals(ordinal: number, words: Uint32Array, at: number): boolean {
    if (!this.hasTransactionId(ordinal)) return false;
    this.writeKey(ordinal, WORDS, 0);
    return (
      WORDS[0] === words[at] &&
      WORDS[1] === words[at + 1] &&
      WORDS[2] === words[at + 2] &&
      WORDS[3] === words[at + 3]
    );
  }

  /** Stores the key of a message as four words at `out[at]`; zeros for a minted transaction id. */
  writeKey(ordinal: number, out: Uint32Array, at: number): void {
    this.#layout.writeKey(this.#tables, ordinal, this.hashKey, out, at);
  }

  /** Trace id of a message, or undefined when it has none. */
  traceId(ordinal: number): Id128 | undefined {
    const { flags, traceIdsStart } = this.#layout;
    if ((flags & BLOCK_FLAG.HAS_TRACE_IDS) === 0) return undefined;
    const id = readIdBytes(this.#tables, traceIdsStart + ordinal * BLOCK_TRACE_ID_SIZE);
    return id.every((word) => word === 0) ? undefined : id;
  }

  /** For a filtered group's copy from cluster version 6 on: the offset of its original. */
  originalOffset(ordinal: number): number | undefined {
    return this.#layout.originalOffset(this.#tables, ordinal);
  }

  /** Size of a message's frame in bytes: its transaction id and its payload. */
  frameSize(ordinal: number): number {
    return this.#layout.frameSize(this.#tables, ordinal);
  }

  /**
   * Points {@link bytes} and the four fields after it at the frame of one message. In a large block it reads ahead,
   * which suits a caller that visits messages in ascending order.
   */
  seek(ordinal: number): void {
    this.#checkOrdinals(ordinal, 1);
    const start = this.#frameStart(ordinal);
    const end = start + this.frameSize(ordinal);
    if (end > this.#blockSize) throw this.#damage('has frames beyond its end');
    const isHeld = end <= this.#tables.length;
    if (!isHeld && (start < this.#aheadStart || end > this.#aheadStart + this.#ahead.length)) {
      this.#ahead = this.#read(start, Math.min(Math.max(end, start + READ_SIZE), this.#blockSize));
      this.#aheadStart = start;
    }
    const shift = isHeld ? 0 : this.#aheadStart;
    this.bytes = isHeld ? this.#tables : this.#ahead;
    this.txnStart = start - shift;
    this.txnLength = this.#layout.txnLength(this.#tables, ordinal);
    this.payloadLength = this.#layout.payloadLength(this.#tables, ordinal);
    this.payloadStart = end - shift - this.payloadLength;
  }

  /** Where the last look-up has ended. Setting it after the same block was opened again spares the walk to that message. */
  get bookmark(): readonly [ordinal: number, start: number] {
    return [this.#knownOrdinal, this.#knownStart];
  }

  set bookmark(it: readonly [ordinal: number, start: number]) {
    [this.#knownOrdinal, this.#knownStart] = it;
  }

  /** The frame of one message, read as {@link seek} reads it. */
  frame(ordinal: number): BlockFrames {
    this.seek(ordinal);
    const spans = new Uint32Array(BLOCK_FRAME.WIDTH);
    const size = this.#writeSpans(ordinal, 1, spans);
    return { bytes: this.bytes.subarray(this.txnStart, this.txnStart + size), spans };
  }

  /** Reads exactly the frames of `count` messages, from ordinal `first` on. */
  frames(first: number, count: number): BlockFrames {
    this.#checkOrdinals(first, count);
    const from = this.#frameStart(first);
    const spans = new Uint32Array(count * BLOCK_FRAME.WIDTH);
    const end = from + this.#writeSpans(first, count, spans);
    if (end > this.#blockSize) throw this.#damage('has frames beyond its end');
    const isHeld = end <= this.#tables.length;
    return { bytes: isHeld ? this.#tables.subarray(from, end) : this.#read(from, end), spans };
  }

  /** Fills the columns of consecutive frames and returns their total size. */
  #writeSpans(first: number, count: number, spans: Uint32Array): number {
    let at = 0;
    for (let i = 0; i < count; i++) {
      const txnLength = this.#layout.txnLength(this.#tables, first + i);
      const txnSize = txnLength === MINTED_TXN ? 0 : txnLength;
      const payloadSize = this.#layout.payloadLength(this.#tables, first + i);
      const span = i * BLOCK_FRAME.WIDTH;
      spans[span + BLOCK_FRAME.TXN_START] = at;
      spans[span + BLOCK_FRAME.TXN_LENGTH] = txnLength;
      spans[span + BLOCK_FRAME.PAYLOAD_START] = at + txnSize;
      spans[span + BLOCK_FRAME.PAYLOAD_LENGTH] = payloadSize;
      at += txnSize + payloadSize;
    }
    return at;
  }

  #checkOrdinals(first: number, count: number): void {
    if (first >= 0 && count >= 1 && first + count <= this.count) return;
    throw this.#damage(`has no ordinals [${first}, ${first + count})`);
  }

  /** Finds the start of a frame by adding up frame sizes from the nearest known start. */
  #frameStart(ordinal: number): number {
    if (ordinal * 2 < this.#knownOrdinal) {
      this.#knownOrdinal = 0;
      this.#knownStart = this.#layout.framesStart;
    }
    let start = this.#knownStart;
    for (let i = this.#knownOrdinal; i < ordinal; i++) start += this.frameSize(i);
    for (let i = this.#knownOrdinal; i > ordinal; i--) start -= this.frameSize(i - 1);
    this.#knownOrdinal = ordinal;
    this.#knownStart = start;
    return start;
  }

  #readSub(): string | null {
    const { subStart, framesStart } = this.#layout;
    if (subStart === framesStart) return null;
    const sub = decodeUtf8(this.#tables, subStart, framesStart);
    if (sub === undefined) throw new CodecError('producerSub of a block is not UTF-8');
    return sub;
  }

  #read(from: number, toExclusive: number): Uint8Array {
    const bytes = this.#payloads.payload({
      index: this.#entryIndex,
      from: this.#blockStart + from,
      toExclusive: this.#blockStart + toExclusive,
      stream: this.stream,
    });
    if (bytes.length === toExclusive - from) return bytes;
    throw this.#damage(`was read as ${bytes.length} bytes`);
  }

  #damage(what: string): CodecError {
    const place = `${this.#entryIndex}:${this.#blockStart}`;
    return new CodecError(`block at ${place} of ${this.#blockSize} bytes ${what}`);
  }
}
