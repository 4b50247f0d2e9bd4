// Kafka's messages against bytes that were worked out by hand, and in every offered version.

import { ByteWriter, CodecError } from '@queen-ts/base';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { METADATA } from './apis/cluster.ts';
import { API_VERSIONS } from './apis/connection.ts';
import { HEARTBEAT } from './apis/membership.ts';
import { FETCH } from './apis/records.ts';
import { Decoder, ELEMENTS_MAX } from './decode.ts';
import { encode } from './encode.ts';
import { APIS, FIXED, readRequest, REQUEST_HEADER, responsePieces, versionOf } from './frames.ts';
import { array, INT8, INT64, STRING } from './schema.ts';

const bytesOf = (hex) => Buffer.from(hex.replaceAll(' ', ''), 'hex');
const responseFrame = (...args) => Buffer.concat(responsePieces(...args));
const hexOf = (bytes) => Buffer.from(bytes).toString('hex');

function encoded(type, value, version) {
  const writer = new ByteWriter();
  encode(writer, type, value, version);
  return writer.copy();
}

/** A value in which no field is empty. */
function sample(type) {
  if (type.kind === 'array') return [sample(type.element), sample(type.element)];
  if (type.kind === 'struct') {
    return Object.fromEntries(type.fields.map(([name, field]) => [name, sample(field)]));
  }
  const samples = { bool: true, string: 'é', bytes: bytesOf('01'), uuid: Buffer.alloc(16, 7) };
  return samples[type.kind] ?? -5;
}

const VERSIONS = [...APIS.values()].flatMap((api) =>
  Array.from({ length: api.versionMax - api.versionMin + 1 }, (_, i) => [api, api.versionMin + i]),
);

test('reads a flexible request, and skips tags that it does not know', () => {
  const decoder = new Decoder(
    bytesOf('000c 0004 00000009 0001 63 01 05 02 ffff  02 67 00000003 02 6d 00 01 07 01 aa'),
  );
  const header = decoder.read(REQUEST_HEADER, FIXED);
  expect(header).toEqual({ key: 12, version: 4, correlationId: 9, clientId: 'c' });
  expect(readRequest(decoder, HEARTBEAT, 4)).toEqual({
    groupId: 'g',
    generationId: 3,
    memberId: 'm',
    groupInstanceId: null,
  });
  expect(decoder.remaining).toBe(0);
});

test('gives fields that a version lacks their defaults, and refuses null before it is allowed', () => {
  const request = readRequest(new Decoder(bytesOf('ffffffff')), METADATA, 1);
  expect(request).toMatchObject({ topics: null, allowAutoTopicCreation: true });
  expect(() => readRequest(new Decoder(bytesOf('ffffffff')), METADATA, 0)).toThrow(CodecError);
});

test('writes tags into a flexible response header, except for ApiVersions', () => {
  expect(hexOf(responseFrame(HEARTBEAT, { version: 4, correlationId: 9 }, { errorCode: 27 }))).toBe(
    hexOf(bytesOf('0000000c 00000009 00 00000000 001b 00')),
  );
  expect(hexOf(responseFrame(API_VERSIONS, { version: 3, correlationId: 9 }, {}))).toBe(
    hexOf(bytesOf('0000000c 00000009 0000 01 00000000 00')),
  );
});

test('every version of every message decodes to what encodes to the same bytes', () => {
  for (const [api, version] of VERSIONS) {
    for (const type of [api.request, api.response]) {
      const encoding = versionOf(api, version);
      const bytes = encoded(type, sample(type), encoding);
      const decoder = new Decoder(bytes);
      expect(encoded(type, decoder.read(type, encoding), encoding)).toEqual(bytes);
      expect(decoder.remaining).toBe(0);
    }
  }
});

test.each(['7fffffffffffffff', '8000000000000000', 'ffffffffffffffff', '001fffffffffffff'])(
  'the int64 %s comes back',
  (hex) => {
    const value = new Decoder(bytesOf(hex)).read(INT64, FIXED);
    expect(hexOf(encoded(INT64, value, FIXED))).toBe(hex);
  },
);

test('refuses more elements than a message may have, and a string that it could not repeat', () => {
  const list = encoded(array(INT8), Array.from({ length: ELEMENTS_MAX + 1 }).fill(0), FIXED);
  expect(() => new Decoder(list).read(array(INT8), FIXED)).toThrow('at most 131072 elements');
  const malformed = Buffer.concat([bytesOf('4000'), Buffer.alloc(0x4000, 0xff)]);
  expect(() => new Decoder(malformed).read(STRING, FIXED)).toThrow('longer than 32767 bytes');
});

test('a damaged request is decoded or refused with a CodecError', async () => {
  const changes = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 4 });
  const property = fc.property(fc.constantFrom(...VERSIONS), changes, ([api, version], edits) => {
    const encoding = versionOf(api, version);
    const bytes = encoded(api.request, sample(api.request), encoding);
    for (const [at, byte] of edits) bytes[at % bytes.length] = byte;
    try {
      new Decoder(bytes).read(api.request, encoding);
      return true;
    } catch (error) {
      return error instanceof CodecError;
    }
  });
  await fc.assert(property, { numRuns: 3000 });
});

test('puts large chunks into a response without copying them', () => {
  const chunks = [Buffer.alloc(4096, 1), Buffer.alloc(3, 2), Buffer.alloc(4096, 3)];
  const response = (records) => ({ responses: [{ topic: 't', partitions: [{ records }] }] });
  const pieces = responsePieces(FETCH, { version: 12, correlationId: 9 }, response(chunks));
  expect(pieces[1]).toBe(chunks[0]);
  const frame = Buffer.concat(pieces);
  expect(frame.readInt32BE(0)).toBe(frame.length - 4);
  const whole = encoded(FETCH.response, response(Buffer.concat(chunks)), versionOf(FETCH, 12));
  expect(hexOf(frame.subarray(9))).toBe(hexOf(whole));
});
