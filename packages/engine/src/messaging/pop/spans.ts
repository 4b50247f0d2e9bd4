// Finds the spans of blocks that a claim takes from a partition. They are limited by count and by size, which bounds
// the memory of a pop's response (I13).

import { assert } from '@queen-ts/base';
import type { BlockRecord, BlockSpan } from '@queen-ts/protocol';
import { HEADERS_READ_MAX_DEFAULT } from '../../state/limits.ts';
import type { State } from '../../state/state.ts';
import { openBlock } from '../stored-blocks.ts';
import { keepShape } from '../../tables/stable-shape.ts';

keepShape<Omit<BlockSpan, 'stream'>>({
  entryIndex: null,
  blockStart: null,
  blockSize: null,
  baseOffset: null,
  first: null,
  count: null,
});

/** What a message counts for besides its stored bytes: its fields in the response. */
export const MESSAGE_OVERHEAD_BYTES = 256;

/** What each block counts for besides its messages, because it must be found and read. */
const BLOCK_OVERHEAD_BYTES = 4096;

/** If only part of a larger block is wanted, it is measured message by message. */
const MEASURED_BLOCK_BYTES_MIN = 64 * 1024;

/** Consecutive spans, and their size for the budget. */
export interface TakenSpans {
  readonly spans: readonly BlockSpan[];
  readonly toExclusive: number;
  readonly sizeBytes: number;
  /** How many skipped offsets lie between the spans. */
  readonly leftOut?: number;
}

/**
 * Takes at least one message at `from`, and further ones below `toExclusive` while they fit into `sizeBytesMax`. All
 * of them must be retained.
 * @param range `blockOverheadBytes` is what each block counts for besides its messages. The search for further blocks
 * ends after reading `headersReadMax` block headers or, unless that is infinite, when the cycle is stalled.
 */
export function takeSpans(
  state: State,
  range: {
    readonly row: number;
    readonly from: number;
    readonly toExclusive: number;
    readonly blockOverheadBytes?: number;
    readonly headersReadMax?: number;
  },
  sizeBytesMax: number,
): TakenSpans {
  const { blocks } = state;
  const { row, from, toExclusive } = range;
  const { blockOverheadBytes = BLOCK_OVERHEAD_BYTES } = range;
  const { headersReadMax = HEADERS_READ_MAX_DEFAULT } = range;
  const spans: BlockSpan[] = [];
  const readsEnd = blocks.reads + headersReadMax;
  let sizeBytes = 0;
  let offset = from;
  let block = storedBlock(blocks.firstAtOrAfter(row, from), from);
  while (offset < toExclusive) {
    const first = offset - block.baseOffset;
    const wanted = Math.min(block.count - first, toExclusive - offset);
    const part = measure(state, block, { first, wanted, sizeBytesMax: sizeBytesMax - sizeBytes });
    const count = offset === from ? Math.max(1, part.count) : part.count;
    if (count > 0) spans.push(spanOf(block, first, count));
    sizeBytes += part.sizeBytes + blockOverheadBytes;
    offset += count;
    if (count < wanted || offset === toExclusive || blocks.reads >= readsEnd) break;
    if (readsEnd < Infinity && blocks.waits.isStalled) break;
    block = storedBlock(blocks.next(row, block), offset);
  }
  return { spans, toExclusive: offset, sizeBytes };
}

/** Asserts that a look-up found the block that holds an offset. */
export function storedBlock(block: BlockRecord | undefined, offset: number): BlockRecord {
  if (block === undefined || block.baseOffset > offset) {
    assert(false, () => `offset ${offset} is not stored, the next block is ${block?.baseOffset}`);
  }
  return block;
}

/** How many of the wanted messages fit, and their size. If none fits, the size is that of the first. */
function measure(
  state: State,
  record: BlockRecord,
  part: { readonly first: number; readonly wanted: number; readonly sizeBytesMax: number },
): { readonly count: number; readonly sizeBytes: number } {
  const { first, wanted, sizeBytesMax } = part;
  const { blockSize } = record;
  const bound = blockSize + wanted * MESSAGE_OVERHEAD_BYTES;
  const isWhole = wanted === record.count || blockSize <= MEASURED_BLOCK_BYTES_MIN;
  if (isWhole && bound <= sizeBytesMax) return { count: wanted, sizeBytes: bound };
  const block = openBlock(state, record);
  let sizeBytes = 0;
  for (let count = 0; count < wanted; count += 1) {
    const next = sizeBytes + block.frameSize(first + count) + MESSAGE_OVERHEAD_BYTES;
    if (next > sizeBytesMax) return { count, sizeBytes: count === 0 ? next : sizeBytes };
    sizeBytes = next;
  }
  return { count: wanted, sizeBytes };
}

/** The address of consecutive messages of a block. */
export function spanOf(block: BlockRecord, first: number, count: number): BlockSpan {
  const { entryIndex, blockStart, blockSize, baseOffset } = block;
  return { entryIndex, blockStart, blockSize, baseOffset, first, count };
}
