import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { JSON_DEPTH_MAX } from '../limits.ts';
import { RawNumber, readDocument } from './document.ts';

const ENCODER = new TextEncoder();

function read(text: string): unknown {
  const result = readDocument(ENCODER.encode(text));
  return result.ok ? result.value : result.problem;
}

describe('readDocument', () => {
  test('reads what JSON.parse reads, of any value with safe integers', async () => {
    const { tree } = fc.letrec((tie) => ({
      tree: fc.oneof(
        { depthSize: 'small' },
        fc.string({ unit: 'binary' }),
        fc.maxSafeInteger(),
        fc.boolean(),
        fc.constant(null),
        fc.array(tie('tree')),
        fc.dictionary(fc.oneof(fc.string(), fc.constant('a')), tie('tree')),
      ),
    }));
    const property = fc.property(tree, fc.constantFrom(undefined, 1), (value, space) => {
      const text = JSON.stringify(value, null, space);
      expect(read(text)).toEqual(JSON.parse(text));
    });
    await fc.assert(property, { numRuns: 500, seed: 20_261_201 });
  });

  test.each(['1.0', '0.5', '1e3', '1E3', '-0.0', '9007199254740992', '-9007199254740993'])(
    'keeps the number %s as it was sent',
    (text) => {
      expect(read(`[${text}]`)).toEqual([new RawNumber(text)]);
    },
  );

  test.each(['0', '-0', '7', '-12', '9007199254740991', '-9007199254740991'])(
    'reads the integer %s',
    (text) => {
      expect(read(text)).toBe(Number(text));
    },
  );

  test('tells integers that are too large from fractions', () => {
    expect(new RawNumber('9007199254740992').isInteger).toBe(true);
    expect(new RawNumber('-1e3').isInteger).toBe(false);
  });

  test('takes the last of repeated members, and __proto__ as a member like any other', () => {
    expect(read('{"a":{"b":1},"a":2,"\\u0061":3}')).toEqual({ a: 3 });
    const value = read('{"__proto__":{"a":1}}');
    expect(Object.keys(value as object)).toEqual(['__proto__']);
  });

  test.each([
    ['', 'it is empty, expected a JSON value'],
    ['{', 'expected a member name in double quotes at byte 1'],
    ['[1,]', 'expected a JSON value at byte 3'],
    ['[1 2]', "expected ',' or ']' at byte 3"],
    ['{"a":1}]', 'expected the end of the body at byte 7'],
    ['1 2', 'expected the end of the body at byte 2'],
    ['[[],{}', "expected ',' or ']' at byte 6"],
    ['\u{feff}{}', 'expected a JSON value at byte 0'],
  ])('says where %j is malformed', (text, problem) => {
    expect(read(text)).toBe(problem);
  });

  test('refuses bytes that are no UTF-8', () => {
    expect(readDocument(Uint8Array.of(0x22, 0xff, 0x22))).toMatchObject({
      ok: false,
      problem: 'expected valid UTF-8 at byte 1',
    });
  });

  test('reads as deep as a body may nest, and no deeper', () => {
    const nested = (depth: number): string => `${'['.repeat(depth)}${']'.repeat(depth)}`;
    expect(read(nested(JSON_DEPTH_MAX))).toBeInstanceOf(Array);
    expect(read(nested(JSON_DEPTH_MAX + 1))).toMatch(
      /^expected at most 20000 levels of nested arrays and objects/,
    );
  });
});

test('counts the values of a large body before it decodes one', () => {
  const body = Buffer.from(`["${'a'.repeat(2 ** 20)}"${',0'.repeat(2 ** 19)}]`);
  expect(() => readDocument(body)).toThrow('more than 524288 JSON values');
});
