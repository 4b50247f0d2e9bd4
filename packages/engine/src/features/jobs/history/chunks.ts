// Moves the entries of a history to the log, and merges its chunks, so that a record has few addresses.

import { concatBytes } from '@queen-ts/base';
import type { PlanContext } from '../../../state/plan-context.ts';
import { WORK, chargeWork } from '../../../state/work.ts';
import { dataAt } from '../records/data.ts';
import { NO_HISTORY, chunksOf, encodeChunks } from './history.ts';
import type { Chunk, History } from './history.ts';

/** A merge joins this many chunks into one of at most this size. */
const MERGE = { chunksMin: 8, chunksMax: 64, bytesMax: 256 * 1024 };

/** The work of a read that may reach the disk. */
const READ_WORK = 8 * WORK.ROW;

/**
 * Moves the tail to the log. The record with this serial must be written in the same entry.
 * @param mergeBytesMax how much of the older chunks it may write again.
 */
export function withoutTail(
  context: PlanContext,
  history: History,
  serial: number,
  mergeBytesMax: number,
): History {
  const chunks = chunksOf(history);
  const bytesMax = Math.min(MERGE.bytesMax, history.tail.length + mergeBytesMax);
  let [first, bytes] = [chunks.length, history.tail.length];
  // A chunk joins only those that are about as large together, so each byte is written a logarithmic number of times.
  for (; first > Math.max(0, chunks.length - MERGE.chunksMax); first -= 1) {
    const { blockSize } = chunks[first - 1]!;
    const isSmall = blockSize <= Math.max(2 * bytes, bytesMax / MERGE.chunksMax);
    if (!isSmall || bytes + blockSize > bytesMax) break;
    bytes += blockSize;
  }
  const keptCount = chunks.length - first >= MERGE.chunksMin ? first : chunks.length;
  return joined(context, history, chunks, keptCount, serial);
}

/** Copies all chunks into one: for the record with this serial, or without one for a page of the archive. */
export function copiedHistory(
  context: PlanContext,
  history: History | undefined,
  serial?: number,
): History | undefined {
  if (history === undefined || history.chunks.length === 0) return history;
  return joined(context, history, chunksOf(history), 0, serial);
}

/** Writes the tail as a chunk, together with the chunks from `keptCount` on. */
function joined(
  context: PlanContext,
  history: History,
  chunks: readonly Chunk[],
  keptCount: number,
  serial: number | undefined,
): History {
  const { state, payload } = context;
  const kept = chunks.slice(0, keptCount);
  // A read is valid only until the next read or write.
  const older = chunks.slice(keptCount).map((it) => new Uint8Array(dataAt(state, it)));
  const bytes = older.length === 0 ? history.tail : concatBytes([...older, history.tail]);
  const [recordStart, recordSize] = [payload.length, bytes.length];
  chargeWork(state, older.length * READ_WORK);
  payload.raw(bytes);
  if (serial !== undefined) context.emit({ kind: 'jobData', serial, recordStart, recordSize });
  const count = kept.reduce((rest, it) => rest - it.count, history.length);
  kept.push({
    count,
    entryIndex: state.entryIndex,
    blockStart: recordStart,
    blockSize: recordSize,
  });
  return { ...history, chunks: encodeChunks(kept), tail: NO_HISTORY.tail };
}
