import { ByteReader, ByteWriter, CodecError } from '@queen-ts/base';
import * as fc from 'fast-check';
import { pack } from 'msgpackr/pack';
import { describe, expect, test } from 'vitest';
import { field } from './field.ts';
import { RecordCodec, storedRecord } from './stored-record.ts';

const ROW = storedRecord('row', {
  count: field.uint,
  delta: field.int,
  isSet: field.boolean,
  name: field.text,
  data: field.bytes,
  id: field.id,
  mode: field.oneOf('a', 'b'),
  parts: field.list(field.struct({ at: field.optional(field.uint) })),
});
const NOTE_V1 = storedRecord('note', { text: field.text });
const NOTE = storedRecord('note', { text: field.text }, { ttl: field.uint }, { tag: field.text });
const codec = new RecordCodec<any>([ROW, NOTE]); // oxlint-disable-line no-explicit-any -- tests write invalid records

const row = {
  kind: 'row',
  count: 2 ** 53 - 1,
  delta: -1,
  isSet: true,
  name: 'é',
  data: Uint8Array.of(7),
  id: [1, 2, 3, 4],
  mode: 'b',
  parts: [{ at: 5 }, { at: undefined }],
};

function write(record: object): Uint8Array {
  const writer = new ByteWriter();
  codec.write(writer, record);
  return writer.written();
}

const read = (bytes: Uint8Array) => codec.read(new ByteReader(bytes));
const framed = (bytes: Iterable<number>) => Uint8Array.of([...bytes].length, ...bytes);
const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex');

describe('a stored record', () => {
  test('has fixed bytes, whatever the order of its properties', () => {
    const bytes =
      '309aa3726f7701cb433fffffffffffffffc3a2c3a9c40107' +
      'c41001000000020000000300000004000000a16292910591c0';
    expect(hex(write(row))).toBe(bytes);
    expect(hex(write(Object.fromEntries(Object.entries(row).reverse())))).toBe(bytes);
    expect(read(Buffer.from(bytes, 'hex'))).toEqual(row);
  });

  test('keeps every string, integer and byte array', async () => {
    const unit = fc.constantFrom('a', '\0', 'é', '€', '😀', '\uD800', '\uDC00', '\uFEFF', '\uFFFD');
    const values = fc.record({
      name: fc.string({ unit, maxLength: 300, size: 'max' }),
      count: fc.maxSafeNat(),
      delta: fc.maxSafeInteger(),
      data: fc.uint8Array({ maxLength: 300, size: 'max' }),
    });
    await fc.assert(
      fc.property(values, (changed) => {
        expect(read(write({ ...row, ...changed }))).toEqual({ ...row, ...changed });
      }),
    );
  });

  test.each(['\uFEFF', '\uD800', '\uFFFD', '\0', '😀'])(
    'keeps %j at the start of a string of any length',
    (start) => {
      for (const length of [0, 15, 31, 64, 255, 70_000]) {
        const text = start + 'x'.repeat(length);
        expect(read(write({ kind: 'note', text })).text).toBe(text);
      }
    },
  );

  test('shares no memory with the bytes it was read from', () => {
    const bytes = Buffer.from(write(row));
    const { data } = read(bytes);
    bytes.fill(0);
    expect(data).toEqual(Uint8Array.of(7));
  });

  test('is written in the oldest version that holds it', () => {
    const readOld = (record: object) =>
      new RecordCodec([NOTE_V1]).read(new ByteReader(write(record)));
    const note = { kind: 'note', text: 'x' };
    expect(readOld({ ...note, ttl: undefined })).toEqual(note);
    expect(() => readOld({ ...note, ttl: 0 })).toThrow(
      'record note has version 2, this program reads 1 to 1',
    );
    expect(write({ ...note, tag: 't' })).toEqual(framed(pack(['note', 3, 'x', null, 't'])));
    expect(read(write({ ...note, tag: 't' }))).toEqual({ ...note, tag: 't' });
  });

  test.each([
    ['count', -1],
    ['count', 1.5],
    ['count', Infinity],
    ['delta', NaN],
    ['isSet', 1],
    ['name', undefined],
    ['data', Uint32Array.of(1)],
    ['id', [1, 2, 3, 2 ** 32]],
    ['mode', 'c'],
    ['parts', [{ at: '1' }]],
  ])('is not written when %s is %o', (name, value) => {
    const writer = new ByteWriter();
    expect(() => codec.write(writer, { ...row, [name]: value })).toThrow(`record row: ${name}: `);
    expect(writer.length).toBe(0);
  });

  test.each([
    ['unknown record other', pack(['other', 1])],
    ['has version 0', pack(['note', 0, 'x'])],
    ['has version 1.5', pack(['note', 1.5, 'x'])],
    ['expected 1 fields, not 0', pack(['note', 1])],
    ['expected 1 fields, not 2', pack(['note', 1, 'x', 5])],
    ['text: expected a string', pack(['note', 1, 5])],
    ['text: expected a string', pack(['note', 1, Uint8Array.of(1)])],
    ['must be an array', pack({ kind: 'note' })],
    ['not valid MessagePack', [...pack(['note', 1, 'x']), 0]],
    ['not valid MessagePack', pack(['note', 1, 'xyz']).subarray(0, -1)],
  ])('is refused: %s', (message, bytes) => {
    expect(() => read(framed(bytes))).toThrow(message);
  });

  test('fails with CodecError only, whichever byte is damaged', () => {
    const bytes = write(row);
    const errors = new Set<unknown>();
    for (let at = 0; at < bytes.length; at += 1) {
      for (const value of [0, 0x7f, 0x81, 0x9f, 0xc1, 0xc6, 0xd4, 0xdb, 0xdd, 0xff]) {
        try {
          read(bytes.with(at, value));
        } catch (error) {
          errors.add((error as Error).constructor);
        }
      }
    }
    expect([...errors]).toEqual([CodecError]);
  });

  test('cannot be declared twice', () => {
    expect(() => new RecordCodec([NOTE, NOTE_V1])).toThrow('record note is declared twice');
  });
});
