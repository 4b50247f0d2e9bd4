// Applies appends as loops over the columns of their effect: each partition's tail moves, its block is indexed,
// and the clients' transaction ids are remembered for deduplication.

import { InvariantError } from '@queen-ts/base';
import { BLOCK_FLAG, BlockLayout, BlockReader, ID_WORDS, payloadOf } from '@queen-ts/protocol';
import type { AppendsEffect } from '@queen-ts/protocol';
import { hasLinkKeys } from '../../migrations/old-versions/index.ts';
import type { DedupIndex } from '../../tables/dedup-index.ts';
import { partitionRowByNumber } from '../../state/invariants.ts';
import type { QueueState } from '../../state/queue-state.ts';
import { noteAppend } from '../../state/readiness.ts';
import type { State } from '../../state/state.ts';
import { emptyBlock } from '../../tables/recent-blocks.ts';
import { rememberLink } from './link-keys.ts';

/** Transaction ids that are collected before they go into the index together. */
const KEYS_MAX = 256;

// Scratch memory. Applying is synchronous, so all engines of a thread can share it.
const BLOCK = emptyBlock();
const LAYOUT = new BlockLayout();
const KEYS = {
  count: 0,
  /** The index that they go into. */
  index: undefined as DedupIndex | undefined,
  words: new Uint32Array(KEYS_MAX * ID_WORDS),
  partitions: new Float64Array(KEYS_MAX),
  offsets: new Float64Array(KEYS_MAX),
  createdUs: new Float64Array(KEYS_MAX),
};

/** Appends the blocks of an effect. Throws InvariantError when they do not fit the state. */
export function applyAppends(state: State, effect: AppendsEffect): void {
  const { partitions } = state;
  // Once it is optimized, `map` would return an array of floats.
  const rows: number[] = [];
  for (const number of effect.partitions) rows.push(partitionRowByNumber(state, number));
  if (rows.length > 1) partitions.packed.prefetch(rows, rows.length);
  KEYS.count = 0;
  BLOCK.entryIndex = state.entryIndex;
  BLOCK.blockStart = effect.blockStart;
  for (let from = 0; from < rows.length;) from = appendToQueue(state, effect, rows, from);
  rememberKeys();
  KEYS.index = undefined;
}

/** Applies the rows from `from` on that belong to one queue, and returns their end. */
function appendToQueue(
  state: State,
  effect: AppendsEffect,
  rows: readonly number[],
  from: number,
): number {
  const queue = state.queueOf(rows[from]!);
  if (queue === undefined) {
    throw new InvariantError(`append to partition ${effect.partitions[from]} of no live queue`);
  }
  const firstStart = BLOCK.blockStart;
  const isListed = queue.routing !== undefined || state.feeds !== undefined;
  let messages = 0;
  let i = from;
  for (; i < rows.length && state.partitions.queue.get(rows[i]!) === queue.number; i += 1) {
    BLOCK.baseOffset = effect.baseOffsets[i]!;
    BLOCK.count = effect.counts[i]!;
    BLOCK.createdUs = effect.createdUs[i]!;
    BLOCK.blockSize = effect.blockSizes[i]!;
    readLayout(state, effect.partitions[i]!);
    appendBlock(state, queue, rows[i]!);
    if (queue.dedupUs > 0 && (LAYOUT.flags & BLOCK_FLAG.ALL_MINTED) === 0) {
      collectKeys(state, state.dedup.indexOf(queue, state));
      queue.newestIdUs = state.nowUs;
    }
    if (isListed) listBlock(state, queue, effect.partitions[i]!);
    messages += BLOCK.count;
    BLOCK.blockStart += BLOCK.blockSize;
  }
  queue.retainedMessages += messages;
  queue.retainedBlocks += i - from;
  queue.addRetainedBytes(BLOCK.blockStart - firstStart);
  return i;
}

/** Tells the queue's readers and the feed about `BLOCK`. */
function listBlock(state: State, queue: QueueState, partition: number): void {
  queue.routing?.noteAppend(partition, BLOCK);
  if (!queue.isHidden && state.feeds?.noteAppend(partition, BLOCK) === false)
    state.feeds = undefined;
}

/** Decodes the header of `BLOCK` into `LAYOUT`, and checks that it agrees with the effect. */
function readLayout({ payload }: State, partition: number): void {
  const { blockStart, blockSize, count } = BLOCK;
  const isExpected =
    blockStart + blockSize <= payload.size &&
    LAYOUT.read(payload.bytes, blockStart, blockSize) === undefined &&
    LAYOUT.count === count &&
    LAYOUT.partitionNumber === partition;
  if (isExpected) return;
  throw new InvariantError(`the block of partition ${partition} at ${blockStart} is another one`);
}

/** Makes `BLOCK` the newest block of a partition. */
function appendBlock(state: State, queue: QueueState, row: number): void {
  const { partitions } = state;
  const { baseOffset, count, createdUs } = BLOCK;
  const tail = partitions.tail.get(row);
  const lastUs = partitions.lastAppendUs.get(row);
  if (baseOffset !== tail) throw new InvariantError(`append at ${baseOffset}, the tail is ${tail}`);
  if (createdUs <= lastUs) {
    throw new InvariantError(`append at ${createdUs} us, the last was at ${lastUs}`);
  }
  state.totals.beforeAppend(queue, row, count, createdUs);
  const chunk = partitions.packed.chunkToWrite(row);
  const start = partitions.packed.startOf(row);
  partitions.tail.put(chunk, start, tail + count);
  partitions.lastAppendUs.put(chunk, start, createdUs);
  partitions.activeUs.put(chunk, start, state.nowUs);
  partitions.retainedBytes.put(chunk, start, partitions.retainedBytes.get(row) + BLOCK.blockSize);
  state.blocks.append(row, BLOCK);
  noteAppend(state, queue, row);
  state.onPartitionChange?.(row);
}

/** Adds the keys of `BLOCK` to `KEYS`. The leader reads them from the block too, as every replica does. */
function collectKeys(state: State, index: DedupIndex): void {
  if (index !== KEYS.index) rememberKeys();
  KEYS.index = index;
  const { bytes } = state.payload;
  const hashKey = state.identity?.hashKey;
  const mayHaveLinks = (LAYOUT.flags & BLOCK_FLAG.HAS_CLIENT_IDS) !== 0 && hasLinkKeys(state);
  const block = mayHaveLinks ? new BlockReader(payloadOf(bytes), BLOCK) : undefined;
  if (block !== undefined) block.hashKey = hashKey;
  for (let ordinal = 0; ordinal < BLOCK.count; ordinal += 1) {
    if (KEYS.count === KEYS_MAX) rememberKeys();
    const { count: i, words } = KEYS;
    const at = i * ID_WORDS;
    LAYOUT.writeKey(bytes, ordinal, hashKey, words, at);
    const isMinted = (words[at]! | words[at + 1]! | words[at + 2]! | words[at + 3]!) === 0;
    if (isMinted || (block !== undefined && rememberLink(index, block, ordinal))) continue;
    KEYS.partitions[i] = LAYOUT.partitionNumber;
    KEYS.offsets[i] = BLOCK.baseOffset + ordinal;
    KEYS.createdUs[i] = BLOCK.createdUs;
    KEYS.count = i + 1;
  }
}

/** Moves `KEYS` into the index. */
function rememberKeys(): void {
  const { index, count, words, partitions, offsets, createdUs } = KEYS;
  if (count > 1) index!.prefetch(KEYS, false);
  for (let i = 0; i < count; i += 1) {
    index!.insert(partitions[i]!, words, i * ID_WORDS, offsets[i]!, createdUs[i]!);
  }
  KEYS.count = 0;
}
