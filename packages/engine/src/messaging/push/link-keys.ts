// Deduplication of links. Links of different messages may share a transaction id in one partition, so from cluster version 6
// on, the index also has each link under a key that includes its message id (ADR 0096).

import { decodeUtf8 } from '@queen-ts/base';
import { HEADERS_PREFIX_SIZE, headersSizeAt, ID_WORDS, LINK_HEADER } from '@queen-ts/protocol';
import type { BlockReader } from '@queen-ts/protocol';
import type { DedupIndex } from '../../tables/dedup-index.ts';
import type { QueueState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { storedBlock } from '../pop/spans.ts';
import { openBlock } from '../stored-blocks.ts';
import { removedBeforeUs } from './originals.ts';
import type { IdQuery } from './originals.ts';

/** Most links within about this time that are also indexed by their transaction id alone. Equal keys slow the index down. */
const SHARED = { COUNT: 4, US: 60_000_000 } as const;

const HASH = new Uint32Array(ID_WORDS);

/** Remembers a message with a transaction id if it is a link, and returns whether it is. */
export function rememberLink(dedup: DedupIndex, block: BlockReader, ordinal: number): boolean {
  block.seek(ordinal);
  const { bytes, payloadStart: start, payloadLength, partitionNumber, createdUs } = block;
  const size = headersSizeAt(bytes, start, payloadLength);
  const headers = size === 0 ? '' : decodeUtf8(bytes, start + HEADERS_PREFIX_SIZE, start + size);
  if (headers?.includes(`"${LINK_HEADER}":`) !== true) return false;
  const offset = block.baseOffset + ordinal;
  block.writeKey(ordinal, HASH, 0);
  dedup.insert(partitionNumber, linkKey(HASH, 0, block.messageId(ordinal)), 0, offset, createdUs);
  if (dedup.findInTable(partitionNumber, HASH, 0, createdUs - SHARED.US) < SHARED.COUNT)
    dedup.insert(partitionNumber, HASH, 0, offset, createdUs);
  return true;
}

/** Returns the offset within the deduplication window that has both ids of a link, or -1. */
export function findLinked(
  state: State,
  queue: QueueState,
  {
    partitionRow: row,
    words,
    at,
    isPassedOn,
  }: IdQuery & { readonly isPassedOn?: boolean | undefined },
  messageId: Uint32Array,
): number {
  const { partitions, blocks, dedup } = state;
  const sinceUs = state.nowUs - queue.dedupUs + 1;
  const offsetsOf = (key: Uint32Array): number[] => {
    const length = dedup.find(partitions.number.get(row), key, 0, sinceUs, queue);
    return Array.from({ length }, (_, i) => dedup.candidate(i));
  };
  const own = offsetsOf(linkKey(words, at, messageId));
  for (const offset of [...own, ...offsetsOf(words.subarray(at))]) {
    if (offset < partitions.logStart.get(row)) {
      // Only a link's own key shows that a removed message was the same one.
      if (own.includes(offset) && removedBeforeUs(state, row) >= sinceUs) return offset;
      continue;
    }
    const record = storedBlock(blocks.firstAtOrAfter(row, offset), offset);
    if (record.createdUs < sinceUs) continue;
    const block = openBlock(state, record);
    const ordinal = offset - block.baseOffset;
    if (!block.keyEquals(ordinal, words, at)) continue;
    const storedId = block.messageId(ordinal);
    if (storedId.every((word, i) => word === messageId[i])) return offset;
    // After a link with a key of its own, later links have one too.
    if (isPassedOn !== true && offsetsOf(linkKey(words, at, storedId)).includes(offset)) break;
  }
  return -1;
}

/** Combines the hash of a transaction id with a message id, into the two words that the index reads. Checkpoints store it. */
function linkKey(words: Uint32Array, at: number, id: ArrayLike<number>): Uint32Array {
  return Uint32Array.of(
    words[at]! ^ id[2]! ^ Math.imul(id[3]! ^ id[1]!, 0x9e3779b1),
    words[at + 1]! ^ id[3]! ^ Math.imul(id[0]!, 0x85ebca77),
  );
}
