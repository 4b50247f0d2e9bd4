// The envelope: a message that the broker keeps, to send it later. Timers, delayed pushes, held jobs and schedules
// store it in this form, and `push.ts` sends it (ADR 0037). Their requests all extend `SentMessage`.
//
//   u8 version (1), u8 flags
//   stamp     varint due time, varint time of holding, message id (16 bytes)
//   texts     partition, the stamp's transaction id, producer (each a varint size and UTF-8)
//   content   stored headers, then the payload: JSON, or its sealed form

import { ByteReader, ByteWriter, CodecError, readIdBytes, writeIdBytes } from '@queen-ts/base';
import { POOL_LIMITS, splitContent } from '@queen-ts/protocol';
import type { Id128, SentMessage } from '@queen-ts/protocol';

/** The first byte of every stored envelope. */
export const ENVELOPE_VERSION = 1;

/** Upper bound on the size of a stored envelope, excluding its three texts and its content. */
export const ENVELOPE_FIXED_BYTES_MAX = 48;

/** `UNSTAMPED` is written from cluster version 8 on. */
const FLAG = { SEALED: 1, HAS_PRODUCER: 2, UNSTAMPED: 4 } as const;
const UNKNOWN_FLAGS = 8;
/** The upper half of the flags is the priority. */
const PRIORITY_SHIFT = 4;
const ID_SIZE = 16;

/** What the sender has set, and what the broker knows of the sender. */
export interface Envelope extends SentMessage {
  readonly producerSub: string | null;
  readonly isSealed: boolean;
}

/** The ids and times of a message that is sent once. Jobs and schedules derive theirs when they send, and store none. */
export interface Stamp {
  readonly messageId: Id128;
  readonly txn: string;
  /** The requested time of sending and the time of the request, in microseconds of log time. */
  readonly deliverUs: number;
  readonly scheduledUs: number;
}

/** Appends an envelope. The payload comes last, so a reader may leave it out. */
export function writeEnvelope(writer: ByteWriter, envelope: Envelope, stamp?: Stamp): void {
  const { producerSub, priority = 0 } = envelope;
  writer.u8(ENVELOPE_VERSION);
  writer.u8(
    (envelope.isSealed ? FLAG.SEALED : 0) |
      (producerSub === null ? 0 : FLAG.HAS_PRODUCER) |
      (stamp === undefined ? FLAG.UNSTAMPED : 0) |
      (priority << PRIORITY_SHIFT),
  );
  if (stamp !== undefined) {
    writer.varint(stamp.deliverUs);
    writer.varint(stamp.scheduledUs);
    // Reserving may replace the buffer, so it comes first.
    const idStart = writer.reserve(ID_SIZE);
    writeIdBytes(stamp.messageId, writer.bytes, idStart);
  }
  writer.string(envelope.partition);
  if (stamp !== undefined) writer.string(stamp.txn);
  if (producerSub !== null) writer.string(producerSub.toWellFormed());
  writer.raw(envelope.headers);
  writer.raw(envelope.payload);
}

/** An envelope without a stamp, in new memory. */
export function encodeEnvelope(envelope: Envelope): Uint8Array {
  const writer = new ByteWriter({ capacity: envelope.payload.length + 64 });
  writeEnvelope(writer, envelope);
  return writer.written();
}

/** Reads an envelope, with its stamp if it has one. Its content is a view of `bytes`. Throws CodecError on damage. */
export function decodeEnvelope(bytes: Uint8Array): Envelope & Partial<Stamp> {
  const reader = new ByteReader(bytes);
  const version = reader.u8();
  const flags = reader.u8();
  const priority = flags >> PRIORITY_SHIFT;
  if (version !== ENVELOPE_VERSION || flags & UNKNOWN_FLAGS || priority > POOL_LIMITS.priorityMax)
    throw new CodecError(`an envelope has version ${version} and flags ${flags}`);
  const address =
    flags & FLAG.UNSTAMPED
      ? { partition: reader.string() }
      : {
          deliverUs: reader.varint(),
          scheduledUs: reader.varint(),
          messageId: readIdBytes(bytes, reader.skip(ID_SIZE)),
          partition: reader.string(),
          txn: reader.string(),
        };
  return Object.assign(address, {
    producerSub: flags & FLAG.HAS_PRODUCER ? reader.string() : null,
    isSealed: (flags & FLAG.SEALED) !== 0,
    priority: priority || undefined,
    ...splitContent(reader.raw(reader.remaining)),
  });
}
