import { encodeUtf8 } from '@queen-ts/base';
import { describe, expect, it } from 'vitest';
import { filterOf } from './candidate.ts';
import { PayloadFields } from './payload-fields.ts';
import { WhereError } from './where-text.ts';
import { readWhere, readWhereParameter, whereText } from './where.ts';

function fieldsOf(payload) {
  const fields = new PayloadFields();
  fields.reset(encodeUtf8(JSON.stringify(payload)));
  return fields;
}

const MESSAGE = {
  queue: 'orders',
  partition: 'eu-1',
  transactionId: 't',
  offset: 0,
  position: 1,
  headers: { lang: 'de', n: '1', 'a.b': 'x' },
  data: fieldsOf({
    size: 3,
    none: null,
    tags: ['a', { b: 1 }],
    text: '\uffff',
    'a b': { x: 1, y: [2] },
  }),
};

describe('a filter', () => {
  it.each([
    ['data.size>=3 AND headers.lang IN [\'de\',"fr"] and data.none exists', true],
    ['data.size = 3.0 and data.size <> 4 and data.size < 1e1', true],
    ["data.size = '3'", false],
    ["data.size < '4'", false],
    ['headers.n != 1', true],
    ['data.missing != 1', false],
    ["data.missing !prefix 'x'", false],
    ["data.size !prefix 'x'", false],
    ["partition prefix 'eu' and queue !prefix 'x'", true],
    ["data.tags.1.b = 1 and headers.a.b = 'x'", true],
    ['data.tags.length exists', false],
    ['data.constructor exists', false],
    ['data.size in ()', false],
    ["data.text < '😀'", true],
    ['[["data.a b", "==", {"y":[2],"x":1}]]', true],
    ['[["data.a b", "=", {"x":1}]]', false],
    ['[{"field":"data.none","op":"="}]', true],
    ['  ', true],
  ])('%s is %s', (text, holds) => {
    expect(filterOf(readWhereParameter(text))(MESSAGE)).toBe(holds);
  });

  it.each([
    ['data.a = 1 or data.b = 2', 'character 12: expected "and"'],
    ['data.a = eu', 'character 10: expected a string in quotes'],
    ['data.a = 01', 'character 10'],
    ["data.a = 'x", 'character 10: the string has no closing quote'],
    ['data.a in (1,)', 'character 14'],
    ['data.a in (1]', 'character 13'],
    ["data.a = {'b':1}", 'character 10: the array or object is not valid JSON'],
    ['data.a in ([1, "]")', 'character 12: the array or object is not valid JSON'],
    [`data.a = ${'['.repeat(9000)}${']'.repeat(9000)}`, 'at most 32 levels'],
    ['data.a = 1 and', 'found the end'],
    ['data.a = 1 and size = 1', 'character 16: "size" is not a field'],
    ['offset = 1', 'is not a field'],
    ['data..a exists', 'empty step'],
    ['headers.A exists', 'names no header'],
    ['data.a prefix 1', 'needs a string'],
    ['data.a < true', 'needs a number or a string'],
    ['data.a = 1e999', 'finite'],
    ['data.a = 9007199254740993', 'send such ids as strings'],
    ['data.a in (1, -9007199254740993)', 'send such ids as strings'],
    [[['data', 'in', 1]], 'where[0]: "in" needs a list'],
    [[{ field: 'data', op: '=', other: 1 }], 'a condition must be'],
    [Array.from({ length: 17 }, () => ['data', 'exists']), 'at most 16'],
    [7, 'text or a list'],
    [[['data', '=', 'x'.repeat(32_768)]], 'at most 32768 characters'],
  ])('bad filter %# is refused with its place and cause', (sent, message) => {
    expect(() => readWhere(sent)).toThrow(message);
  });

  it.each([
    ['"=","value":{"text":"9.99"}', [9.99, { text: '9.99' }]],
    ['"!=","value":{"text":"9.99"}', [1000, { a: [0.5] }, 2 ** 53]],
    ['"in","value":[{"text":"1e3"},{"a":[{"text":"0.50"}]}]', [1000, { a: [0.5] }]],
    ['"in","value":[{"text":"1000"},{"text":"9007199254740993"},{"text":"9.99","b":1}]', []],
  ])('that 0.4.0 stored with %s matches the numbers that were sent', (stored, matches) => {
    const filter = filterOf(JSON.parse(`[{"field":"data","op":${stored}}]`));
    const payloads = [9.99, { text: '9.99' }, 1000, { a: [0.5] }, 2 ** 53];
    expect(payloads.filter((data) => filter({ ...MESSAGE, data: fieldsOf(data) }))).toEqual(
      matches,
    );
  });

  it('of random tokens is refused, or has a normal form that reads as itself', () => {
    const fields = ['data', 'data.a.0', 'headers.h', 'queue', 'data.é'];
    const tests = [
      '= 1',
      'exists',
      "in ('a', -2.5e3)",
      '<> NULL',
      "prefix 'it''s \\\\'",
      '>= "\\""',
      'in []',
    ];
    const noise = [...Array.from('\'"\\()[],.-=!<> \n\0e1😀\ud800'), ' and ', 'in', 'true'];
    let [seed, accepted] = [1, 0];
    const below = (bound: number): number => (seed = (seed * 48_271) % 0x7fff_ffff) % bound;
    const pick = (list: readonly string[]): string => list[below(list.length)]!;
    for (let i = 0; i < 2000; i += 1) {
      let text = Array.from({ length: 1 + below(3) }, () => `${pick(fields)} ${pick(tests)}`).join(
        ' and ',
      );
      for (let changes = below(4); changes > 0; changes -= 1) {
        const at = below(text.length + 1);
        text = text.slice(0, at) + pick(noise) + text.slice(at + below(3));
      }
      const result = attempt(text);
      if (typeof result === 'string') expect(result, text).toMatch(/^where, at character \d+: /);
      else {
        accepted += 1;
        expect(JSON.stringify(readWhere(whereText(result))), text).toBe(JSON.stringify(result));
        expect(readWhere(result)).toEqual(result);
        expect(filterOf(result)(MESSAGE)).toBeTypeOf('boolean');
      }
    }
    expect(accepted).toBeGreaterThan(400);
    expect(accepted).toBeLessThan(1600);
  });
});

function attempt(text: string): ReturnType<typeof readWhere> | string {
  try {
    return readWhere(text);
  } catch (error) {
    if (error instanceof WhereError) return error.message;
    throw error;
  }
}
