// How held jobs and schedules kept their messages before envelopes. Members of release 0.6.0 read nothing else, so these
// forms are also written until the cluster version is 8.

import { ByteReader, ByteWriter } from '@queen-ts/base';
import { splitContent, versionOfCapability } from '@queen-ts/protocol';
import type { EffectOf, ScheduleDefinition, ScheduleRow } from '@queen-ts/protocol';
import { ENVELOPE_VERSION } from '../../messaging/envelope/envelope.ts';
import type { Envelope } from '../../messaging/envelope/envelope.ts';

/** Whether every member reads envelopes without a stamp, and the priority of a dead letter. */
export function hasEnvelopes({ clusterVersion }: { readonly clusterVersion: number }): boolean {
  return clusterVersion >= versionOfCapability('envelopes');
}

export function encodeOldJobMessage(envelope: Envelope): Uint8Array {
  const { producerSub, priority, headers, payload } = envelope;
  const writer = new ByteWriter({ capacity: payload.length + 16 });
  writer.string(JSON.stringify(priority ? [producerSub, priority] : producerSub));
  writer.raw(headers);
  writer.raw(payload);
  return writer.written();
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

/** Its apply keeps the manual runs of the row that it replaces. */
export function oldSchedulePut(key: Uint8Array, row: ScheduleRow): EffectOf<'schedulePut'> {
  return { kind: 'schedulePut', key, ...row };
}
