// The record of a timer: its stamped envelope, in the payload area of the entry that scheduled it.

import { CodecError } from '@queen-ts/base';
import { decodeEnvelope } from '../../messaging/envelope/envelope.ts';
import type { Envelope, Stamp } from '../../messaging/envelope/envelope.ts';
import type { State } from '../../state/state.ts';
import type { TimerRow } from './state.ts';

/** A timer's message. After a read, its content is a borrowed view. */
export type TimerRecord = Envelope & Stamp;

/** Everything of a timer's message but the payload. */
export type TimerHead = Omit<TimerRecord, 'payload'>;

/** Reads the head of a row's record, and not its payload. Throws CodecError on damage. */
export function readHead(state: State, row: TimerRow): TimerHead {
  return read(state, row, row.headSize);
}

/** Reads a row's record. Throws CodecError on damage. */
export function readRecord(state: State, row: TimerRow): TimerRecord {
  return read(state, row, row.headSize + row.payloadSize);
}

function read(
  state: State,
  { entryIndex: index, recordStart }: TimerRow,
  size: number,
): TimerRecord {
  const bytes = state.payload.payload({
    index,
    from: recordStart,
    toExclusive: recordStart + size,
  });
  if (bytes.length === size) return decodeEnvelope(bytes) as TimerRecord;
  throw new CodecError(`timer at ${index}:${recordStart} has ${bytes.length} of ${size} bytes`);
}
