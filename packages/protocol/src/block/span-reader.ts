// Reads the spans of a pop for its response. A pop of many partitions has a small block in each, and all of those
// share one reader and one set of columns. Larger blocks are opened first, to learn the size of the response.

import type { BlockSpan, Claim } from '../commands/outcomes.ts';
import { BLOCK_FRAME, BlockReader } from './block-reader.ts';
import type { BlockFrames } from './block-reader.ts';
import type { PayloadReader } from './block.ts';

/** Up to this size, a block counts in full for the estimate, however few of its messages are taken. */
const SMALL_BLOCK_BYTES_MAX = 4096;

/** A block and the frames of a span of it. Other bytes may lie around the frames. */
export interface OpenSpan {
  readonly block: BlockReader;
  readonly frames: BlockFrames;
}

/** A claim that leaves messages out has several spans of one block, which is read only once. */
export function isSameBlock(a: BlockSpan, b: BlockSpan): boolean {
  return a.entryIndex === b.entryIndex && a.blockStart === b.blockStart;
}

/** The spans of some claims, in order. Throws CodecError when a stored block is damaged. */
export class SpanReader {
  /** An upper bound on the stored bytes of the messages, and on their partition names in UTF-16 units. */
  readonly sizeMax: number = 0;
  readonly #payloads: PayloadReader;
  readonly #large: OpenSpan[] = [];
  #largeCount = 0;
  readonly #small = {
    block: new BlockReader(),
    frames: { bytes: new Uint8Array(0) as Uint8Array, spans: new Uint32Array(BLOCK_FRAME.WIDTH) },
  };

  constructor(payloads: PayloadReader, claims: readonly Claim[]) {
    this.#payloads = payloads;
    for (const { spans, partition, partitionNumber } of claims) {
      for (let i = 0; i < spans.length; i += 1) {
        const span = spans[i]!;
        const isShared = i > 0 && isSameBlock(spans[i - 1]!, span);
        this.sizeMax +=
          this.#measure(span, partitionNumber, isShared) + span.count * partition.length;
      }
    }
  }

  /** Opens the next span. The result is valid until the next call, and its columns may be longer than the span. */
  next(span: BlockSpan, partitionNumber: number): OpenSpan {
    if (span.blockSize > SMALL_BLOCK_BYTES_MAX) return this.#large[this.#largeCount++]!;
    const { block, frames } = this.#small;
    const { first, count } = span;
    block.stream = partitionNumber;
    block.open(this.#payloads, span.entryIndex, span.blockStart, span.blockSize);
    const length = count * BLOCK_FRAME.WIDTH;
    if (frames.spans.length < length) frames.spans = new Uint32Array(length);
    for (let i = 0, row = 0; i < count; i += 1, row += BLOCK_FRAME.WIDTH) {
      block.seek(first + i);
      frames.spans[row + BLOCK_FRAME.TXN_START] = block.txnStart;
      frames.spans[row + BLOCK_FRAME.TXN_LENGTH] = block.txnLength;
      frames.spans[row + BLOCK_FRAME.PAYLOAD_START] = block.payloadStart;
      frames.spans[row + BLOCK_FRAME.PAYLOAD_LENGTH] = block.payloadLength;
    }
    frames.bytes = block.bytes;
    return this.#small;
  }

  /** @param isShared whether the span before it is in the same block. */
  #measure(span: BlockSpan, partitionNumber: number, isShared: boolean): number {
    if (span.blockSize <= SMALL_BLOCK_BYTES_MAX) return isShared ? 0 : span.blockSize;
    const block = isShared
      ? this.#large.at(-1)!.block
      : new BlockReader(this.#payloads, span, partitionNumber);
    const frames = block.frames(span.first, span.count);
    this.#large.push({ block, frames });
    return frames.bytes.length;
  }
}
