// Claimed payloads that this node's log does not have yet. They are fetched from the leader and
// kept in memory while the response is rendered.

import { assert } from '@queen-ts/base';
import type { BlockAddress, PayloadReader, PopOutcome } from '@queen-ts/protocol';
import { isSameBlock } from '@queen-ts/protocol';

/** One block, addressed as in {@link BlockAddress}. */
interface FetchedBlock {
  readonly start: number;
  readonly bytes: Uint8Array;
}

/** The most bytes requested in one call. A larger block gets a call of its own. */
const CALL_BYTES_MAX = 32 * 1024 * 1024;

/** Index of the newest entry that a claim needs; 0 when it has none. */
export function newestIndexOf({ claims }: PopOutcome): number {
  let newest = 0;
  for (const { spans } of claims) {
    for (const { entryIndex } of spans) newest = Math.max(newest, entryIndex);
  }
  return newest;
}

/** The blocks of a claim in entries after `index`, grouped by call. */
export function missingBlocks({ claims }: PopOutcome, index: number): readonly BlockAddress[][] {
  const groups: BlockAddress[][] = [];
  let bytes = Infinity;
  for (const { spans, partitionNumber } of claims) {
    for (const [i, span] of spans.entries()) {
      if (span.entryIndex <= index || (i > 0 && isSameBlock(spans[i - 1]!, span))) continue;
      if (bytes + span.blockSize > CALL_BYTES_MAX) {
        groups.push([]);
        bytes = 0;
      }
      groups.at(-1)?.push({ ...span, stream: partitionNumber });
      bytes += span.blockSize;
    }
  }
  return groups;
}

/** A payload reader that has some blocks in memory and delegates the rest. */
export class OverlaidPayloads implements PayloadReader {
  readonly #below: PayloadReader;
  readonly #blocks = new Map<number, FetchedBlock[]>();

  constructor(below: PayloadReader) {
    this.#below = below;
  }

  /** Adds a block. */
  add({ entryIndex, blockStart, blockSize }: BlockAddress, bytes: Uint8Array): void {
    assert(bytes.length === blockSize, () => `${bytes.length} bytes of a block of ${blockSize}`);
    const blocks = this.#blocks.get(entryIndex) ?? [];
    blocks.push({ start: blockStart, bytes });
    this.#blocks.set(entryIndex, blocks);
  }

  payload(range: { index: number; from: number; toExclusive: number }): Uint8Array {
    const { index, from, toExclusive } = range;
    for (const { start, bytes } of this.#blocks.get(index) ?? []) {
      const isInside = from >= start && toExclusive <= start + bytes.length;
      if (isInside) return bytes.subarray(from - start, toExclusive - start);
    }
    return this.#below.payload(range);
  }
}
