// What can be purged of one archived record, and what that frees.

import { liveHead, liveRanges } from '@queen-ts/engine';
import type { Engine, LiveRange } from '@queen-ts/engine';
import { EntryHeadReader } from '@queen-ts/protocol';
import type { ArchivedRecord, PurgedRecord, RecordSizes } from '@queen-ts/raft';

/** Parts of a payload that a store can purge without rewriting it: chunks of this size from its start on. */
const CHUNK_BYTES = 65_536;

/** A record is rewritten only if at least this part of it is dead. */
const REWRITTEN_SHARE_MIN = 1 / 8;

/** A purge with its effect. */
export interface DeadPart extends PurgedRecord {
  /** What the record takes in the store now, and how much of that is freed, about. */
  readonly storedBytes: number;
  readonly deadBytes: number;
}

/** Undefined if all of the record, or nearly all, is still referred to. */
export function deadPartOf({ state }: Engine, record: ArchivedRecord): DeadPart | undefined {
  const { index, type, payloadBytes, sizes } = record;
  const kept = type === 'command' ? liveRanges(state, record) : [];
  const storedBytes = storedBytesOf(record);
  if (kept.length === 0) return { index, kept, storedBytes, deadBytes: storedBytes };
  if (sizes === undefined) {
    if (payloadBytes <= CHUNK_BYTES || !hasFreeChunk(kept, payloadBytes)) return undefined;
    return { index, kept, storedBytes, deadBytes: payloadBytes - sizeOf(kept) };
  }
  const share = deadShare(record.head, sizes, kept);
  if (share < REWRITTEN_SHARE_MIN) return undefined;
  return {
    index,
    kept,
    head: liveHead(state, record),
    storedBytes,
    deadBytes: share * storedBytes,
  };
}

/** Bytes that a record takes in the store, about. */
export function storedBytesOf({ head, payloadBytes, sizes }: ArchivedRecord): number {
  return sizes?.storedBytes ?? head.length + payloadBytes;
}

/** Bytes of all ranges together. */
export function sizeOf(ranges: readonly LiveRange[]): number {
  return ranges.reduce((sum, { from, toExclusive }) => sum + toExclusive - from, 0);
}

/** Zero for a record that was just rewritten. Effects are taken to be of one size. */
function deadShare(head: Uint8Array, sizes: RecordSizes, kept: readonly LiveRange[]): number {
  const headShare = Math.min(1, kept.length / new EntryHeadReader(head).effectCount);
  return 1 - (sizeOf(kept) + headShare * head.length) / (sizes.keptBytes + head.length);
}

/** Whether a whole chunk lies between the ranges. */
function hasFreeChunk(kept: readonly LiveRange[], payloadBytes: number): boolean {
  let from = 0;
  for (const range of kept.toSorted((a, b) => a.from - b.from)) {
    if (chunkEnd(from) + CHUNK_BYTES <= range.from) return true;
    from = Math.max(from, range.toExclusive);
  }
  // The last chunk may be short.
  return chunkEnd(from) < payloadBytes;
}

/** Where the chunk that `at` lies in ends, or `at` itself between two. */
function chunkEnd(at: number): number {
  return Math.ceil(at / CHUNK_BYTES) * CHUNK_BYTES;
}
