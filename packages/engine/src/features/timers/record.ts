// The record of a timer in the payload area of the entry that scheduled it
// (docs/internals/format/entry.md).
//
//   head     u8 version (1), u8 flags, varint deliver time, varint schedule time, message id (16 bytes),
//            partition, transaction id, producer (each a varint size and UTF-8), stored headers
//   payload  JSON, or its sealed form

import { ByteReader, CodecError, readIdBytes, writeIdBytes } from '@queen-ts/base';
import type { ByteWriter } from '@queen-ts/base';
import type { Id128 } from '@queen-ts/protocol';
import { POOL_LIMITS } from '@queen-ts/protocol';
import type { State } from '../../state/state.ts';
import type { TimerRow } from './state.ts';

const VERSION = 1;
const FLAG = { SEALED: 1, HAS_PRODUCER: 2 } as const;
/** The upper half of the flags is the priority, from cluster version 7 on. */
const PRIORITY_SHIFT = 4;
const ID_SIZE = 16;

/** Upper bound on the size of a record's head, excluding its three strings and its headers. */
export const TIMER_HEAD_FIXED_BYTES_MAX = 48;

/** Everything of a timer's message but the payload. */
export interface TimerHead {
  /** The requested fire time and the time of scheduling, in microseconds of log time. */
  readonly deliverUs: number;
  readonly scheduledUs: number;
  readonly messageId: Id128;
  readonly partition: string;
  readonly txn: string;
  readonly producerSub: string | null;
  readonly isSealed: boolean;
  readonly priority: number;
  /** The headers in stored form; empty without any. After a read, this is a borrowed view. */
  readonly headers: Uint8Array;
}

/** A timer's message. After a read, `payload` is a borrowed view. */
export interface TimerRecord extends TimerHead {
  readonly payload: Uint8Array;
}

/** Appends a record and returns where its parts lie. */
export function writeRecord(
  writer: ByteWriter,
  record: TimerRecord,
): Pick<TimerRow, 'recordStart' | 'headSize' | 'payloadSize'> {
  const { producerSub, payload } = record;
  const recordStart = writer.length;
  writer.u8(VERSION);
  const flags =
    (record.isSealed ? FLAG.SEALED : 0) | (producerSub === null ? 0 : FLAG.HAS_PRODUCER);
  writer.u8(flags | (record.priority << PRIORITY_SHIFT));
  writer.varint(record.deliverUs);
  writer.varint(record.scheduledUs);
  // Reserving may replace the buffer, so it comes first.
  const idStart = writer.reserve(ID_SIZE);
  writeIdBytes(record.messageId, writer.bytes, idStart);
  writer.string(record.partition);
  writer.string(record.txn);
  if (producerSub !== null) writer.string(producerSub.toWellFormed());
  writer.raw(record.headers);
  const headSize = writer.length - recordStart;
  writer.raw(payload);
  return { recordStart, headSize, payloadSize: payload.length };
}

/** Reads the head of a row's record, and not its payload. Throws CodecError on damage. */
export function readHead(state: State, row: TimerRow): TimerHead {
  return decodeRecord(bytesOf(state, row, row.headSize), row.headSize);
}

/** Reads a row's record. Throws CodecError on damage. */
export function readRecord(state: State, row: TimerRow): TimerRecord {
  return decodeRecord(bytesOf(state, row, row.headSize + row.payloadSize), row.headSize);
}

function bytesOf(state: State, { entryIndex, recordStart }: TimerRow, size: number): Uint8Array {
  const range = { index: entryIndex, from: recordStart, toExclusive: recordStart + size };
  const bytes = state.payload.payload(range);
  if (bytes.length === size) return bytes;
  throw new CodecError(
    `timer at ${entryIndex}:${recordStart} has ${bytes.length} of ${size} bytes`,
  );
}

/** The payload is the part of `bytes` after the head. */
function decodeRecord(bytes: Uint8Array, headSize: number): TimerRecord {
  const reader = new ByteReader(bytes, 0, headSize);
  const version = reader.u8();
  const flags = reader.u8();
  const priority = flags >> PRIORITY_SHIFT;
  const isKnown = flags % 2 ** PRIORITY_SHIFT <= (FLAG.SEALED | FLAG.HAS_PRODUCER);
  if (version !== VERSION || !isKnown || priority > POOL_LIMITS.priorityMax) {
    throw new CodecError(`a timer has version ${version} and flags ${flags}`);
  }
  return {
    deliverUs: reader.varint(),
    scheduledUs: reader.varint(),
    messageId: readIdBytes(bytes, reader.skip(ID_SIZE)),
    partition: reader.string(),
    txn: reader.string(),
    producerSub: (flags & FLAG.HAS_PRODUCER) === 0 ? null : reader.string(),
    isSealed: (flags & FLAG.SEALED) !== 0,
    priority,
    headers: reader.raw(reader.remaining),
    payload: bytes.subarray(headSize),
  };
}
