// How held jobs and schedules kept their messages before envelopes. A schedule's row is built when an effect is applied,
// so the replay of an entry below cluster version 8 still gives it the old form.

import { ByteReader } from '@queen-ts/base';
import type { ByteWriter } from '@queen-ts/base';
import { splitContent } from '@queen-ts/protocol';
import type { ScheduleDefinition } from '@queen-ts/protocol';
import { ENVELOPE_VERSION } from '../../messaging/envelope/envelope.ts';
import type { Envelope } from '../../messaging/envelope/envelope.ts';

/** Whether an effect that changes a schedule leaves its row with an envelope. */
export function hasEnvelopes({ clusterVersion }: { readonly clusterVersion: number }): boolean {
  return clusterVersion >= 8;
}

/** Undefined for an envelope. The old form starts with the size of a JSON text, which is never 1. */
export function decodeOldJobMessage(
  bytes: Uint8Array,
  ofJob: Pick<Envelope, 'partition' | 'isSealed'>,
): Envelope | undefined {
  if (bytes[0] === ENVELOPE_VERSION) return undefined;
  const reader = new ByteReader(bytes);
  const head = JSON.parse(reader.string()) as string | null | [string | null, number];
  const [producerSub, priority] = Array.isArray(head) ? head : [head];
  return { ...ofJob, producerSub, priority, ...splitContent(reader.raw(reader.remaining)) };
}

type OldMessage = Pick<
  ScheduleDefinition,
  'partition' | 'producerSub' | 'fingerprint' | 'headers' | 'payload'
>;

/** The flag of a schedule's row whose old message has a producer. */
const HAS_PRODUCER = 2;

/** Appends the message to a row, whose first byte has the flags. */
export function writeOldScheduleMessage(writer: ByteWriter, message: OldMessage): void {
  writer.string(message.partition);
  if (message.producerSub !== undefined) {
    writer.string(message.producerSub);
    writer.bytes[0]! |= HAS_PRODUCER;
  }
  for (const bytes of [message.fingerprint, message.headers, message.payload]) {
    writer.varint(bytes.length);
    writer.raw(bytes);
  }
}

export function readOldScheduleMessage(reader: ByteReader, flags: number): OldMessage {
  return {
    partition: reader.string(),
    producerSub: flags & HAS_PRODUCER ? reader.string() : undefined,
    fingerprint: reader.raw(reader.varint()),
    headers: reader.raw(reader.varint()),
    payload: reader.raw(reader.varint()),
  };
}
