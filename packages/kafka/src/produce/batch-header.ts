// Reads and checks the header of a record batch that a producer sent.

import { crc32c } from '@node-rs/crc32';
import type { ProducerSequence } from '@queen-ts/protocol';
import { AT, ATTRIBUTE, MAGIC } from '../wire/batch-layout.ts';
import { ERROR } from '../wire/error-codes.ts';
import { BatchError, invalidBatch } from './batch-error.ts';

/** What a compressed batch is assumed to hold: a multiple of its size, and at least so many bytes for each record. */
const ASSUMED = { RATIO: 4, RECORD_BYTES: 64 } as const;

/** The header of a batch. */
export interface BatchHeader {
  readonly codec: number;
  /** The number of records, at least 1. */
  readonly count: number;
  readonly baseTimestampMs: number;
  /** Undefined unless the producer is idempotent. */
  readonly producer: ProducerSequence | undefined;
  /** The records, compressed as `codec` says. */
  readonly records: Uint8Array;
}

/** Reads the one batch that `batch` must hold. `transactionalId` is that of its request. Throws BatchError. */
export function readBatchHeader(
  batch: Uint8Array,
  transactionalId: string | null = null,
): BatchHeader {
  const view = new DataView(batch.buffer, batch.byteOffset, batch.length);
  checkFrame(batch, view);
  if (int64At(view, 0) !== 0) throw invalidBatch('the base offset of a new batch must be 0');
  const attributes = view.getInt16(AT.ATTRIBUTES);
  if (attributes & ATTRIBUTE.CONTROL) throw invalidBatch('a client may not write a control batch');
  let producer = producerOf(view);
  if (attributes & ATTRIBUTE.TRANSACTIONAL) {
    if (!transactionalId || producer === undefined) {
      const message =
        'a transactional batch needs a producer id, and a transactional id in its request';
      throw new BatchError(ERROR.TRANSACTIONAL_ID_AUTHORIZATION_FAILED, message);
    }
    producer = { ...producer, transactionalId };
  }
  const count = view.getInt32(AT.COUNT);
  const lastDelta = view.getInt32(AT.LAST_OFFSET_DELTA);
  if (count < 1 || lastDelta !== count - 1) {
    throw invalidBatch(`the batch has ${count} records, and its last offset delta is ${lastDelta}`);
  }
  return {
    codec: attributes & ATTRIBUTE.CODEC,
    count,
    baseTimestampMs: int64At(view, AT.BASE_TIMESTAMP),
    producer,
    records: batch.subarray(AT.RECORDS),
  };
}

/** Whether an unchecked batch names a codec. */
export function isCompressed(batch: Uint8Array): boolean {
  return batch.length >= AT.RECORDS && (batch[AT.ATTRIBUTES + 1]! & ATTRIBUTE.CODEC) !== 0;
}

/** Estimates the size of an unchecked batch after decompression. */
export function estimatedBytesOf(batch: Uint8Array): number {
  if (!isCompressed(batch)) return batch.length;
  const count = new DataView(batch.buffer, batch.byteOffset).getInt32(AT.COUNT);
  return Math.max(ASSUMED.RATIO * batch.length, ASSUMED.RECORD_BYTES * count);
}

function checkFrame(batch: Uint8Array, view: DataView): void {
  if (batch.length > AT.MAGIC && batch[AT.MAGIC] !== MAGIC) {
    throw invalidBatch(
      `the batch has format ${batch[AT.MAGIC]}: use format ${MAGIC}, of Kafka 0.11 and later`,
    );
  }
  const size = batch.length < AT.RECORDS ? -1 : AT.LEADER_EPOCH + view.getInt32(AT.SIZE);
  if (size < AT.RECORDS || size > batch.length) throw invalidBatch('the batch is truncated');
  if (size < batch.length) throw invalidBatch('a request may have one batch for each partition');
  if (crc32c(batch.subarray(AT.ATTRIBUTES)) !== view.getUint32(AT.CRC)) {
    throw new BatchError(ERROR.CORRUPT_MESSAGE, 'the checksum of the batch is wrong');
  }
}

function producerOf(view: DataView): BatchHeader['producer'] {
  const id = int64At(view, AT.PRODUCER_ID);
  if (id < 0) return undefined;
  const epoch = view.getInt16(AT.PRODUCER_EPOCH);
  const sequence = view.getInt32(AT.BASE_SEQUENCE);
  if (Number.isSafeInteger(id) && epoch >= 0 && sequence >= 0) return { id, epoch, sequence };
  throw invalidBatch(`producer ${id}, epoch ${epoch} or sequence ${sequence} is out of range`);
}

/** The result is rounded beyond 2^53. */
function int64At(view: DataView, at: number): number {
  return view.getInt32(at) * 2 ** 32 + view.getUint32(at + 4);
}
