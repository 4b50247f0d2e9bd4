// Encodes Kafka's messages. It writes no tagged fields: none is required in the versions that we offer.

import { assert } from '@queen-ts/base';
import type { ByteWriter } from '@queen-ts/base';
import { defaultOf, emptyValueOf, isNullable, isPresent } from './schema.ts';
import type { Encodable, MessageVersion, WireType } from './schema.ts';

const INT64_MAX = 2n ** 63n - 1n;

/** One step writes about 8 KiB. */
const STEP_BITS = 13;

/** Appends a value. Fields that the version lacks are left out, and null becomes empty where it has no null. */
export function encode<T>(
  writer: ByteWriter,
  type: WireType<T>,
  value: Encodable<T>,
  version: MessageVersion,
): void {
  writeValue(writer, type, value, version);
}

/** As {@link encode} for a struct, but yields after every few kilobytes of a long list. */
export function* encodeInSteps<T>(
  writer: ByteWriter,
  type: WireType<T>,
  value: Encodable<T>,
  version: MessageVersion,
): Generator<undefined, void> {
  assert(type.kind === 'struct', 'a message is a struct');
  for (const [name, field] of type.fields) {
    if (!isPresent(field, version.version)) continue;
    const given = (value as Record<string, unknown>)[name];
    if (field.kind !== 'array' || field.element.kind !== 'struct' || !Array.isArray(given)) {
      writeValue(writer, field, given === undefined ? defaultOf(field) : given, version);
      continue;
    }
    writeLength(writer, field, given.length, version);
    for (const element of given) {
      const step = writer.length >>> STEP_BITS;
      yield* encodeInSteps(writer, field.element, element, version);
      if (writer.length >>> STEP_BITS > step) yield;
    }
  }
  if (version.isFlexible) writer.varint(0);
}

function writeValue(
  writer: ByteWriter,
  type: WireType,
  value: unknown,
  version: MessageVersion,
): void {
  if (type.kind === 'struct' && isNullable(type, version.version)) {
    writeInteger(writer, 1, value === null ? -1 : 1);
    if (value === null) return;
  }
  if (value === null) {
    if (isNullable(type, version.version)) return writeLength(writer, type, -1, version);
    return writeValue(writer, type, emptyValueOf(type), version);
  }
  switch (type.kind) {
    case 'bool':
    case 'int8':
      return writeInteger(writer, 1, Number(value));
    case 'int16':
      return writeInteger(writer, 2, value as number);
    case 'int32':
      return writeInteger(writer, 4, value as number);
    case 'int64':
      return writeInteger(writer, 8, value as number);
    case 'uuid':
      assert((value as Uint8Array).length === 16, 'a UUID has 16 bytes');
      return writer.raw(value as Uint8Array);
    case 'string':
    case 'bytes': {
      const bytes = typeof value === 'string' ? Buffer.from(value) : value;
      const chunks = (Array.isArray(bytes) ? bytes : [bytes]) as Uint8Array[];
      const length = chunks.reduce((sum, chunk) => sum + chunk.length, 0);
      writeLength(writer, type, length, version);
      for (const chunk of chunks) writer.raw(chunk);
      return;
    }
    case 'array':
      writeLength(writer, type, (value as unknown[]).length, version);
      for (const element of value as unknown[]) writeValue(writer, type.element, element, version);
      return;
    case 'struct':
      for (const [name, fieldType] of type.fields) {
        if (!isPresent(fieldType, version.version)) continue;
        const given = (value as Record<string, unknown>)[name];
        writeValue(writer, fieldType, given === undefined ? defaultOf(fieldType) : given, version);
      }
      if (version.isFlexible) writer.varint(0);
  }
}

function writeLength(
  writer: ByteWriter,
  { kind }: WireType,
  length: number,
  { isFlexible }: MessageVersion,
): void {
  assert(kind !== 'string' || length < 2 ** 15, () => `a string of ${length} bytes`);
  if (isFlexible) writer.varint(length + 1);
  else writeInteger(writer, kind === 'string' ? 2 : 4, length);
}

function writeInteger(writer: ByteWriter, size: 1 | 2 | 4 | 8, value: number): void {
  const at = writer.reserve(size);
  if (size === 1) writer.view.setInt8(at, value);
  else if (size === 2) writer.view.setInt16(at, value);
  else if (size === 4) writer.view.setInt32(at, value);
  // The largest int64 decodes to 2^63, which would wrap around.
  else writer.view.setBigInt64(at, value >= 2 ** 63 ? INT64_MAX : BigInt(value));
}
