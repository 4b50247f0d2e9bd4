// The MessagePack values of peer calls.

import { CodecError } from '@queen-ts/base';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { PREDEFINED_RECORDS } from './peer-records.ts';
import { decodeValue, encodeValue } from './peer-values.ts';

const roundTrip = (value) => decodeValue(encodeValue(value));
const hex = (bytes) => Buffer.from(bytes).toString('hex');

describe('a value of a peer call', () => {
  test.each([
    ['undefined', undefined],
    ['numbers', [0, 63, 64, 127, 2 ** 32, 2 ** 53 - 1, -1, -(2 ** 40), 0.1, Infinity, NaN]],
    ['lone surrogates', ['a\ud800b', '\udc00'.repeat(100)]],
    ['a byte order mark', ['\ufeffa', `\ufeff${'a'.repeat(100)}`]],
    ['typed arrays', [Uint8Array.of(1), Uint32Array.of(0, 2 ** 32 - 1), Float64Array.of(-0, 0.1)]],
    ['empty typed arrays', [new Uint8Array(0), new Uint32Array(0), new Float64Array(0)]],
    ['a part of a typed array', Uint32Array.of(1, 2, 3).subarray(1, 3)],
    ['maps beside objects', [new Map([[3, { code: 'x' }]]), new Map([['a', 1]]), new Map(), {}]],
    ['undefined and null fields', { a: undefined, b: null, c: [undefined] }],
    ['a kind and fields that no code knows', { command: { kind: 'future', newField: [1] } }],
    ['many objects of one shape', Array.from({ length: 20 }, (_, i) => ({ 'a-b': i, "'": i }))],
    ['many shapes', { a: Array.from({ length: 200 }, (_, i) => ({ [`k${i}`]: i })), z: 1 }],
  ])('arrives as it was sent: %s', (_name, value) => {
    expect(roundTrip(value)).toStrictEqual(value);
  });

  test.each(['__proto__', '__keys__', 'constructor', 'toJSON', 'hasOwnProperty', '\ud800', ''])(
    'keeps a field named %j',
    (name) => {
      const value = Object.fromEntries([[name, { a: 1 }]]);
      const arrived = roundTrip(value);
      expect(Object.entries(arrived)).toStrictEqual([[name, { a: 1 }]]);
      expect(Object.getPrototypeOf(arrived)).toBe(Object.prototype);
    },
  );

  test('arrives as it was sent, whatever it is', async () => {
    const unit = fc.nat(0xffff).map((code) => String.fromCharCode(code));
    const plain = fc.anything({
      withMap: true,
      maxDepth: 4,
      key: fc.string({ unit }),
      values: [
        fc.constantFrom(null, undefined, true, false),
        fc.double().filter((number) => !Object.is(number, -0)),
        fc.string({ unit, maxLength: 200, size: 'max' }),
        fc.uint8Array(),
        fc.uint32Array(),
        fc.float64Array(),
      ],
    });
    await fc.assert(
      fc.property(plain, (value) => {
        expect(roundTrip(value)).toStrictEqual(value);
      }),
    );
  });

  test('has the documented bytes', () => {
    const value = { a: [Uint32Array.of(1), Float64Array.of(1), '\ud800', undefined, { __: 1 }] };
    expect(hex(encodeValue(value))).toBe(
      'd4725691a161' + '95d65101000000d752000000000000f03fd55300d8d40000d454009192a25f5f01',
    );
  });

  test('defines its own records after the predefined ones', () => {
    const value = [{ queue: 1, acked: 2, failed: 3 }, { a: 4 }];
    expect(hex(encodeValue(value))).toBe('92' + '55010203' + 'd4725691a16104');
    expect(decodeValue(encodeValue(value))).toStrictEqual(value);
  });

  test('of a predefined record is its id and its values', () => {
    const values = PREDEFINED_RECORDS.map((names) =>
      Object.fromEntries(names.map((it) => [it, 1])),
    );
    expect(values.map((value) => hex(encodeValue(value)))).toEqual(
      PREDEFINED_RECORDS.map((names, i) => hex([0x40 + i]) + '01'.repeat(names.length)),
    );
    expect(roundTrip(values)).toStrictEqual(values);
  });

  test.each([{ index: 1 }, { value: 1, index: 2 }, { index: 1, value: 2, newField: 3 }])(
    'that resembles a predefined record arrives as it was sent: %j',
    (value) => {
      expect(Object.entries(roundTrip(value))).toEqual(Object.entries(value));
    },
  );

  test('with a large payload is copied once into a buffer of its size, and not at all out of it', () => {
    const body = new Uint8Array(8 * 1024 * 1024).fill(7);
    const bytes = encodeValue({ body, order: new Uint32Array(50_000), last: 'x' });
    expect(bytes.buffer.byteLength - bytes.length).toBeLessThan(1024);
    const arrived = decodeValue(bytes);
    expect(arrived.body.buffer).toBe(bytes.buffer);
    expect(Buffer.compare(arrived.body, body)).toBe(0);
    // msgpackr has let go of that buffer.
    expect(encodeValue(1).buffer.byteLength).toBeLessThan(1024 * 1024);
  });

  test('is not overwritten by later values', () => {
    const values = Array.from({ length: 200 }, (_, i) => new Uint8Array(i * 150).fill(i));
    const encoded = values.map((value) => encodeValue(value));
    expect(encoded.map((bytes) => hex(decodeValue(bytes)))).toEqual(values.map(hex));
  });

  test.each([[1n], [() => 1], [new Set([1])], [new Date(0)], [new Int16Array(1)]])(
    'of a type that would not arrive intact is refused: %s',
    (value) => {
      expect(() => encodeValue({ value })).toThrow(CodecError);
    },
  );

  test('that is cyclic is refused', () => {
    const value = [];
    value.push(value);
    expect(() => encodeValue(value)).toThrow('nested too deeply');
  });
});

describe('malformed bytes', () => {
  const bytes = encodeValue({ a: [1, 'b', Uint32Array.of(1), Uint8Array.of(1, 2)], b: 'text' });

  test('are refused when they end early or late', () => {
    for (let size = 0; size < bytes.length; size += 1) {
      expect(() => decodeValue(bytes.subarray(0, size))).toThrow(CodecError);
    }
    expect(() => decodeValue(Uint8Array.of(...bytes, 0))).toThrow(CodecError);
  });

  test.each([
    ['an unknown extension', 'd46000'],
    ['half a word', 'd5510000'],
    ['half a UTF-16 unit', 'd45300'],
    ['an array longer than the input', 'ddffffffff'],
    ['bytes longer than the input', 'c6ffffffff'],
    ['endless nesting', '91'.repeat(200_000)],
  ])('are refused: %s', (_name, text) => {
    expect(() => decodeValue(Buffer.from(text, 'hex'))).toThrow(CodecError);
  });

  test.each(['d4724391a16101', 'd4724391a161'])(
    'cannot replace a predefined record: %s',
    (text) => {
      try {
        decodeValue(Buffer.from(text, 'hex'));
      } catch (error) {
        expect(error).toBeInstanceOf(CodecError);
      }
      expect(roundTrip({ index: 1, value: 2 })).toStrictEqual({ index: 1, value: 2 });
    },
  );

  test('give a value or CodecError, and do not affect the next call', async () => {
    const expected = decodeValue(bytes);
    await fc.assert(
      fc.property(fc.nat(bytes.length - 1), fc.nat(255), (position, byte) => {
        try {
          decodeValue(bytes.with(position, byte));
        } catch (error) {
          expect(error).toBeInstanceOf(CodecError);
        }
        expect(decodeValue(bytes)).toStrictEqual(expected);
      }),
    );
  });
});
