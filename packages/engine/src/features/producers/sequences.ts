// Decides whether a batch of an idempotent producer is the next one, a repeat, or out of order. A row holds the epoch
// (u32), the last five batches, newest first: first and last sequence number (u32 each), and base offset (u56), and
// then the low 32 bits of their queue's number. One more byte marks a row from before a restore.

import type { ProducerSequence } from '@queen-ts/protocol';
import { readU32, writeU32 } from '../../tables/bytes.ts';
import { readU56, writeU56 } from '../../tables/page.ts';

/** An idempotent producer has at most this many batches in flight for one lane. */
const BATCHES_KEPT = 5;

const EPOCH_BYTES = 4;
const SLOT = { FIRST: 0, LAST: 4, OFFSET: 8, SIZE: 15 } as const;

const QUEUE_AT = EPOCH_BYTES + BATCHES_KEPT * SLOT.SIZE;

/** Size of a row's value. */
export const SEQUENCES_BYTES = QUEUE_AT + 4;

/** Sequence numbers wrap to 0 here. */
const SEQUENCE_END = 2 ** 31;

/** A batch of `count` records for the queue of that number. */
export interface SequencedBatch extends ProducerSequence {
  readonly count: number;
  readonly queue: number;
}

/**
 * Returns `next` for a batch that may be stored, the first base offset for a repeat, or why the batch is refused.
 * @param row undefined if the producer has none for the lane.
 * @param mayHaveExpired whether such a row may have been removed, so that any sequence number can be the next.
 */
export function judgeSequence(
  row: Uint8Array | undefined,
  batch: SequencedBatch,
  mayHaveExpired: boolean,
): 'next' | 'outOfOrder' | 'oldEpoch' | number {
  const { epoch, sequence } = batch;
  if (row === undefined) return sequence === 0 || mayHaveExpired ? 'next' : 'outOfOrder';
  if (epoch < readU32(row, 0)) return 'oldEpoch';
  // The batches between the backup and the restore are lost. A transaction must not go on without them.
  const maySkip = row.length > SEQUENCES_BYTES && batch.transactionalId === undefined;
  if (epoch > readU32(row, 0)) return sequence === 0 || maySkip ? 'next' : 'outOfOrder';
  // When a topic is created again, kafkajs continues its sequence and franz-go starts at 0. The new topic has no repeats.
  const isNewTopic = readU32(row, QUEUE_AT) !== batch.queue >>> 0;
  if (isNewTopic && sequence === 0) return 'next';
  for (let at = EPOCH_BYTES; at < QUEUE_AT; at += SLOT.SIZE) {
    const isSame =
      readU32(row, at + SLOT.FIRST) === sequence && readU32(row, at + SLOT.LAST) === lastOf(batch);
    if (isSame) return isNewTopic ? 'next' : readU56(row, at + SLOT.OFFSET);
  }
  const expected = (readU32(row, EPOCH_BYTES + SLOT.LAST) + 1) % SEQUENCE_END;
  const gap = (sequence - expected + SEQUENCE_END) % SEQUENCE_END;
  return gap === 0 || (maySkip && gap < SEQUENCE_END / 2) ? 'next' : 'outOfOrder';
}

/** The row after a restore: it still recognizes repeats, and admits one gap. */
export function asRestored(row: Uint8Array): Uint8Array {
  return Uint8Array.of(...row.subarray(0, SEQUENCES_BYTES), 1);
}

/** The row after a batch was stored. The first batch of an epoch or of a new topic fills all five places. */
export function withBatch(
  row: Uint8Array | undefined,
  batch: SequencedBatch,
  baseOffset: number,
  target: Uint8Array,
): Uint8Array {
  writeU32(target, 0, batch.epoch);
  writeU32(target, EPOCH_BYTES + SLOT.FIRST, batch.sequence);
  writeU32(target, EPOCH_BYTES + SLOT.LAST, lastOf(batch));
  writeU56(target, EPOCH_BYTES + SLOT.OFFSET, baseOffset);
  writeU32(target, QUEUE_AT, batch.queue);
  const continues =
    row !== undefined &&
    readU32(row, 0) === batch.epoch &&
    readU32(row, QUEUE_AT) === batch.queue >>> 0;
  const older = continues ? row : target;
  for (let at = EPOCH_BYTES + SLOT.SIZE; at < QUEUE_AT; at += 1) {
    target[at] = older[at - SLOT.SIZE]!;
  }
  return target;
}

function lastOf({ sequence, count }: SequencedBatch): number {
  return (sequence + count - 1) % SEQUENCE_END;
}
