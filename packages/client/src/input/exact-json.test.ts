// JSON that keeps or refuses every value.

import { expect, test } from 'vitest';
import { parseExact, stringifyExact } from './exact-json.ts';
import { JsonText } from './json-text.ts';

const LARGE = [2n ** 53n, 2n ** 53n + 1n, -(2n ** 53n) - 1n, 1234567890123456800n, 10n ** 400n];

test('an integer beyond 2^53 survives at every position', () => {
  for (const id of LARGE) {
    expect(parseExact(String(id))).toBe(id);
    for (let length = 0; length < 40; length += 1) {
      const value = ['1'.repeat(length), 10 ** (length % 16), id, { id, 'a"\\': `:${id},` }];
      expect(parseExact(stringifyExact(value)!)).toEqual(value);
    }
  }
});

test.each([
  '[9007199254740991,-9007199254740991,0.12345678901234567890,12345678901234567890.5]',
  '[12345678901234567890e2,1e-00000000000000000009,"12345678901234567890"]',
  '{"12345678901234567890":"a \\" 12345678901234567890 b"}',
])('%s is read as JSON.parse reads it', (text) => {
  expect(parseExact(text)).toEqual(JSON.parse(text));
});

test('parsing takes any depth and any key, and refuses what is not JSON', () => {
  const deep = parseExact(`${'['.repeat(100_000)}${LARGE[1]}${']'.repeat(100_000)}`);
  expect(Array.isArray(deep)).toBe(true);
  expect(Object.entries(parseExact(`{"__proto__":${LARGE[1]}}`))).toEqual([
    ['__proto__', LARGE[1]],
  ]);
  for (const text of ['{12345678901234567890:1}', '[012345678901234567890]'])
    expect(() => parseExact(text)).toThrow(SyntaxError);
});

class Holder {
  constructor(value) {
    Object.assign(this, { value });
  }
}

test.each([
  [new Set([1]), 'Set'],
  [new Map([[1, 2]]), 'Map'],
  [Number.NaN, 'NaN'],
  [-Infinity, '-Infinity'],
  [new Date(Number.NaN), 'invalid Date'],
  [Object.assign(new Error('lost'), { code: 1 }), 'Error'],
  [/a/, 'RegExp'],
  [Promise.resolve(1), 'Promise'],
  [Uint8Array.of(1), 'Uint8Array'],
  [new ArrayBuffer(1), 'ArrayBuffer'],
  [new URLSearchParams('a=1'), 'URLSearchParams'],
])('%o is refused wherever it is', (it, name) => {
  for (const value of [it, [it], { a: { b: it } }, new Holder(it), { toJSON: () => ({ it }) }])
    expect(() => stringifyExact(value)).toThrow(name);
});

test('other values are written as JSON.stringify writes them, beside a bigint too', () => {
  const plain = [new Date(5), new URL('http://a/'), new Holder({}), { a: undefined, f() {} }, null];
  for (const value of [...plain, Object.create(null), Object('a'), [undefined], '$&']) {
    expect(stringifyExact(value)).toBe(JSON.stringify(value));
    const text = new JsonText('["$&",1.10]');
    expect(stringifyExact([1n, value, text])).toBe(`[1,${JSON.stringify(value)},${text.text}]`);
  }
  const cycle: object[] = [];
  cycle.push(cycle, cycle);
  expect(() => stringifyExact(cycle)).toThrow('circular');
});

test('a large number stays a number', () => {
  const value = { ns: 1.7e18, least: -(2 ** 53), huge: 1e300, id: 2n ** 60n };
  expect(parseExact(stringifyExact(value))).toEqual(value);
});
