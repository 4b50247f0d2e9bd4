// Values that members send each other.

import { CodecError } from '@queen-ts/base';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { MEMBER_NAMES } from './member-names.ts';
import { decodeValue, encodeValue } from './values.ts';

describe('a value between members', () => {
  test.each([
    ['nothing', undefined],
    ['numbers', [0, 1, 2 ** 53 - 1, -1, 0.5, -0, Infinity]],
    ['text that is no Unicode', 'a\ud800b'],
    ['columns', { bytes: Uint8Array.of(1, 2), words: Uint32Array.of(0, 2 ** 32 - 1) }],
    ['offsets', Float64Array.of(0, 2 ** 53)],
    ['errors by position', new Map([[3, { code: 'too_large', message: 'x' }]])],
    ['names that go as a number, and others', { kind: 1, index: 2, Kind: 3, '': 4 }],
    ['absent members', { a: undefined, b: null, c: [] }],
  ])('arrives as it was sent: %s', (_name, value) => {
    expect(decodeValue(encodeValue(value))).toStrictEqual(value);
  });

  test('arrives as it was sent, whatever it is', async () => {
    const plain = fc.anything({
      withMap: true,
      withTypedArray: false,
      withNullPrototype: false,
      maxDepth: 4,
      key: fc.string().filter((name) => name !== '__proto__' && name.isWellFormed()),
      values: [
        fc.constantFrom(null, undefined, true, false),
        fc.double(),
        fc.nat(),
        fc.string(),
        fc.uint8Array(),
        fc.uint32Array(),
      ],
    });
    await fc.assert(
      fc.property(plain, (value) => {
        expect(decodeValue(encodeValue(value))).toStrictEqual(value);
      }),
    );
  });

  test('has the bytes that the first release reads', () => {
    const value = { command: { kind: 'a', x: [null, 1.5] }, conflationConflict: Uint32Array.of(1) };
    expect(Buffer.from(encodeValue(value)).toString('hex')).toBe(
      '0c02010c02080601610001780b020105000000000000f83f36090101000000',
    );
    expect(MEMBER_NAMES).toHaveLength(54);
  });

  test('is refused when bytes are missing, too many or mean nothing', () => {
    const bytes = encodeValue({ a: [1, 'b', Uint32Array.of(1)] });
    for (let size = 0; size < bytes.length; size += 1) {
      expect(() => decodeValue(bytes.subarray(0, size))).toThrow(CodecError);
    }
    expect(() => decodeValue(Uint8Array.of(...bytes, 0))).toThrow(CodecError);
    expect(() => decodeValue(Uint8Array.of(99))).toThrow(CodecError);
    const recordWithUnknownName = Uint8Array.of(12, 1, 127, 1);
    expect(() => decodeValue(recordWithUnknownName)).toThrow('unknown name 127');
  });

  test('that nests too deeply is refused on either side', () => {
    let value: unknown = 0;
    for (let depth = 0; depth < 20; depth += 1) value = [value];
    expect(() => encodeValue(value)).toThrow(CodecError);
    const deep = Uint8Array.from({ length: 60 }, (_, i) => (i % 2 === 0 ? 11 : 1));
    expect(() => decodeValue(deep)).toThrow(CodecError);
  });
});
