// The log bytes that rendering a pop needs. The core thread collects them, from memory or through the log
// thread, and the worker serves them again as a PayloadReader.

import { unshared } from '@queen-ts/base';
import { MERGED_BYTES_MAX } from '@queen-ts/cluster';
import type { PopPayloads } from '@queen-ts/cluster';
import { BlockReader, isSameBlock } from '@queen-ts/protocol';
import type { BlockSpan, PayloadReader, PopOutcome } from '@queen-ts/protocol';
import { JoinedBytes } from '../batch-codec.ts';

/** Up to this size a block is sent whole, without looking into it. */
const WHOLE_BLOCK_BYTES_MAX = 64 * 1024;

/** The numbers of one range: its entry's index, its start and its exclusive end. */
const RANGE_WIDTH = 3;

const NO_BYTES = new Uint8Array(0);

/** Ranges of payloads, and their bytes in the same order. `JoinedBytes` arrive as one array. */
export interface ClaimedBytes<Bytes = Uint8Array> {
  readonly ranges: Float64Array;
  readonly bytes: Bytes;
}

/**
 * Reads the tables and the claimed frames of every block of `outcome`. It returns a promise only if some
 * must come from disk. Otherwise the result may borrow shared memory, so send it at once. Throws and rejects as the reader throws.
 */
export function readClaimed(
  { claims }: PopOutcome,
  payloads: PopPayloads,
): ClaimedBytes<JoinedBytes> | Promise<ClaimedBytes<JoinedBytes>> {
  const reading = new Reading(payloads);
  for (const { spans, partitionNumber } of claims)
    for (let i = 0; i < spans.length; i += 1) {
      if (i > 0 && isSameBlock(spans[i - 1]!, spans[i]!)) reading.addToBlock(spans[i]!);
      else reading.add(spans[i]!, partitionNumber);
    }
  return reading.finish();
}

class Reading {
  readonly #payloads: PopPayloads;
  readonly #ranges: number[] = [];
  readonly #parts: Uint8Array[] = [];
  /** The positions of the ranges that are left to the log thread. */
  readonly #cold: number[] = [];
  /** The range that the next block may extend; none if it is empty. */
  #index = 0;
  #from = 0;
  #toExclusive = 0;
  /** The latest block that was too large to send whole. */
  #large: BlockReader | undefined;

  constructor(payloads: PopPayloads) {
    this.#payloads = payloads;
  }

  add(span: BlockSpan, stream: number): void {
    const { entryIndex, blockStart, blockSize } = span;
    const end = blockStart + blockSize;
    const isAdjacent = entryIndex === this.#index && blockStart === this.#toExclusive;
    this.#large = undefined;
    if (isAdjacent && end - this.#from <= MERGED_BYTES_MAX) {
      this.#toExclusive = end;
      return;
    }
    this.#endRange();
    if (blockSize > WHOLE_BLOCK_BYTES_MAX) {
      this.#large = new BlockReader(this, span, stream);
      return this.addToBlock(span);
    }
    // Segments, and payloads that were fetched from the leader, can be read only block by block.
    if (!this.#payloads.coldReader || entryIndex <= (this.#payloads.stored?.movedIndex ?? 0)) {
      this.payload({ index: entryIndex, from: blockStart, toExclusive: end, stream });
      return;
    }
    this.#index = entryIndex;
    this.#from = blockStart;
    this.#toExclusive = end;
  }

  /** Adds a span of the block that was added last. */
  addToBlock({ first, count }: BlockSpan): void {
    this.#large?.frames(first, count);
  }

  /** Reads a range now, and records it. */
  payload(range: Parameters<PayloadReader['payload']>[0]): Uint8Array {
    const bytes = this.#payloads.coldReader?.borrow?.(range) ?? this.#payloads.payload(range);
    this.#ranges.push(range.index, range.from, range.toExclusive);
    this.#parts.push(bytes);
    return bytes;
  }

  finish(): ReturnType<typeof readClaimed> {
    this.#endRange();
    return this.#cold.length === 0 ? this.#result() : this.#readCold().then(() => this.#result());
  }

  #endRange(): void {
    if (this.#index === 0) return;
    const range = { index: this.#index, from: this.#from, toExclusive: this.#toExclusive };
    this.#index = 0;
    if (this.#payloads.coldReader?.isCold(range.index, range.from, range.toExclusive)) {
      this.#ranges.push(range.index, range.from, range.toExclusive);
      this.#cold.push(this.#parts.push(NO_BYTES) - 1);
    } else this.payload(range);
  }

  async #readCold(): Promise<void> {
    // The cache may drop borrowed bytes during the read.
    for (const [i, part] of this.#parts.entries()) this.#parts[i] = unshared(part);
    const ranges = new Float64Array(this.#cold.length * RANGE_WIDTH);
    for (let i = 0; i < ranges.length; i += 1) {
      const position = this.#cold[Math.floor(i / RANGE_WIDTH)]!;
      ranges[i] = this.#ranges[position * RANGE_WIDTH + (i % RANGE_WIDTH)]!;
    }
    const bytes = await this.#payloads.coldReader?.readCold(ranges);
    let at = 0;
    for (let i = 0; i < ranges.length; i += RANGE_WIDTH) {
      const range = { index: ranges[i]!, from: ranges[i + 1]!, toExclusive: ranges[i + 2]! };
      const end = at + range.toExclusive - range.from;
      // If the log thread failed, the log's own read throws the reason.
      this.#parts[this.#cold[i / RANGE_WIDTH]!] =
        bytes?.subarray(at, end) ?? this.#payloads.payload(range);
      at = end;
    }
  }

  #result(): ClaimedBytes<JoinedBytes> {
    return { ranges: new Float64Array(this.#ranges), bytes: new JoinedBytes(this.#parts) };
  }
}

/** Serves the ranges that {@link readClaimed} has read. */
export class ClaimedPayloads implements PayloadReader {
  readonly #claimed: ClaimedBytes;
  /** The range at which the search starts, and the start of its bytes: rendering asks in the order of reading. */
  #position = 0;
  #start = 0;

  constructor(claimed: ClaimedBytes = { ranges: new Float64Array(0), bytes: NO_BYTES }) {
    this.#claimed = claimed;
  }

  payload({ index, from, toExclusive }: Parameters<PayloadReader['payload']>[0]): Uint8Array {
    const { ranges, bytes } = this.#claimed;
    for (let tried = 0; tried < ranges.length; tried += RANGE_WIDTH) {
      const at = this.#position;
      const rangeFrom = ranges[at + 1]!;
      const rangeEnd = ranges[at + 2]!;
      if (ranges[at] === index && from >= rangeFrom && toExclusive <= rangeEnd) {
        const offset = this.#start - rangeFrom;
        return bytes.subarray(offset + from, offset + toExclusive);
      }
      this.#position = (at + RANGE_WIDTH) % ranges.length;
      this.#start = this.#position === 0 ? 0 : this.#start + rangeEnd - rangeFrom;
    }
    // A bug, but no sign of damage: the request fails and its claim is released.
    throw new Error(`bytes ${from} to ${toExclusive} of entry ${index} were not claimed`);
  }
}
