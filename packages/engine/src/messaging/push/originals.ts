// Deduplication: finds the stored message that has the same transaction id as a pushed one. The index gives
// candidate offsets, and the key of the stored message decides, so the result is exact.

import type { QueueState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { storedBlock } from '../pop/spans.ts';
import { openBlock } from '../stored-blocks.ts';

/** A transaction id in a partition, given by its keyed hash at `words[at..at+4)`. */
export interface IdQuery {
  readonly partitionRow: number;
  readonly words: Uint32Array;
  readonly at: number;
}

/**
 * Returns the lowest offset within the queue's deduplication window that has the id whose hash is at `words[at]`,
 * or -1. If retention has removed the message, the index decides alone, by its 64-bit tag and a time that is exact
 * to the minute. The time of the oldest retained block may then show that the message is outside the window.
 * @param messageIds receives the original's id at `at`, if that message is still stored.
 */
export function findOriginal(
  state: State,
  queue: QueueState,
  partitionRow: number,
  words: Uint32Array,
  at: number,
  messageIds: Uint32Array,
): number {
  const { partitions, blocks, dedup } = state;
  // An original exactly as old as the window is outside of it.
  const sinceUs = state.nowUs - queue.dedupUs + 1;
  const count = dedup.find(partitions.number.get(partitionRow), words, at, sinceUs, queue);
  for (let i = 0; i < count; i += 1) {
    const offset = dedup.candidate(i);
    if (offset < partitions.logStart.get(partitionRow)) {
      if (removedBeforeUs(state, partitionRow) < sinceUs) continue;
      return offset;
    }
    const record = storedBlock(blocks.firstAtOrAfter(partitionRow, offset), offset);
    if (record.createdUs < sinceUs) continue;
    const block = openBlock(state, record);
    const ordinal = offset - block.baseOffset;
    if (!block.keyEquals(ordinal, words, at)) continue;
    block.writeMessageId(ordinal, messageIds, at);
    return offset;
  }
  return -1;
}

/** No removed message of the partition is newer than this: the time of its oldest retained block, or of its last append. */
export function removedBeforeUs(state: State, partitionRow: number): number {
  const { blocks, partitions } = state;
  return blocks.tails.oldestUs(partitionRow) || partitions.lastAppendUs.get(partitionRow);
}

/** The offset below `toExclusive` at which the id is remembered, whatever the dedup window, or -1. */
export function rememberedBelow(
  state: State,
  queue: QueueState,
  query: IdQuery,
  toExclusive: number,
): number {
  const { partitions, blocks, dedup } = state;
  const { partitionRow, words, at } = query;
  const sinceUs = state.nowUs - queue.rememberUs + 1;
  const count = dedup.find(partitions.number.get(partitionRow), words, at, sinceUs, queue);
  for (let i = 0; i < count; i += 1) {
    const offset = dedup.candidate(i);
    if (offset >= toExclusive) return -1;
    if (offset < partitions.logStart.get(partitionRow)) return offset;
    const record = storedBlock(blocks.firstAtOrAfter(partitionRow, offset), offset);
    const block = openBlock(state, record);
    if (block.keyEquals(offset - block.baseOffset, words, at)) return offset;
  }
  return -1;
}
