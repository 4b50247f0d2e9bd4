import { decodeUtf8, encodeUtf8, SeededRng } from '@queen-ts/base';
import { isDeepStrictEqual } from 'node:util';
import { expect, it, onTestFinished, vi } from 'vitest';
import { JsonScanner } from '../../json/scanner.ts';
import { Candidate, fieldReader, filterOf } from './candidate.ts';
import { PayloadFields } from './payload-fields.ts';
import { readWhere } from './where.ts';

/** One for all payloads, as in a pass of routes. */
const message = new (class extends Candidate {
  bytes = new Uint8Array();
  override get payload() {
    return this.bytes;
  }
})();
message.block.seek = () => {};

function moveTo(bytes) {
  message.bytes = bytes;
  message.moveTo(0);
}

const holds = (...condition) => filterOf(readWhere([condition]))(message);

const NAMES = String.raw`a a \u0061 b 0 1 01 é \u00e9 😀 \ud83d\ude00 \ud800 � \" __proto__ length`
  .split(' ')
  .map((it) => `"${it}"`);
const STEPS = NAMES.map((it) => JSON.parse(it));
const SCALARS = [
  ...'0 -0 7 -7 1.50 1E2 1e-400 1e999 123456789012345 1234567890123456 9007199254740993'.split(' '),
  ...'0.1 -9.99 -0.0 0.0000000000007 1234567.1234567 0.30000000000000004'.split(' '),
  ...NAMES.slice(6),
  ...'true false null ""'.split(' '),
  `"${'x'.repeat(5000)}"`,
  `"${'\\u00e9\\\\u😀\\né'.repeat(5)}"`,
];

function parsed(bytes) {
  try {
    return bytes.length === 0 ? null : JSON.parse(decodeUtf8(bytes, 0, bytes.length));
  } catch {
    return undefined;
  }
}

function member(value, step) {
  if (Array.isArray(value)) return /^\d+$/.test(step) ? value[Number(step)] : undefined;
  return value instanceof Object && Object.hasOwn(value, step) ? value[step] : undefined;
}

it('reads and compares the fields of random payloads as JSON.parse does', () => {
  const rng = new SeededRng(83);
  const below = (bound) => rng.u32() % bound;
  const pick = (list) => list[below(list.length)];
  const space = () => pick(['', '', '', ' ', '\n\t']);
  const json = (depth) => {
    if (below(5) >= depth) return space() + pick(SCALARS) + space();
    const values = Array.from({ length: below(6) }, () => json(depth - 2));
    if (below(3) === 0) return `[${values.join()}${space()}]`;
    return `${space()}{${values.map((it) => `${space()}${pick(NAMES)}${space()}:${it}`).join()}}`;
  };
  const seen = { invalid: 0, deep: 0, equal: 0, unequal: 0 };
  for (let round = 0; round < 600; round += 1) {
    const bytes = encodeUtf8(json(pick([0, 3, 7, 7])));
    if (below(6) === 0) bytes[below(bytes.length)] = pick([0x20, 0x22, 0x2c, 0x31, 0x7d, 0xff]);
    moveTo(bytes);
    if (bytes.length < 3000) while (!message.data.scan(1 + below(9)));
    const data = parsed(bytes);
    if (data === undefined) seen.invalid += 1;
    for (let read = 0; read < 12; read += 1) {
      let [field, value, levels] = ['data', data, 0];
      for (; below(value instanceof Object ? 6 : 2) > 0 && levels < 6; levels += 1) {
        const own = value instanceof Object && below(4) > 0 && pick(Object.keys(value));
        const step = own || pick(STEPS);
        [field, value] = [`${field}.${step}`, member(value, step)];
      }
      const found = fieldReader(field)(message);
      const what = `${field} in round ${round}`;
      if (value !== undefined && levels > 2) seen.deep += 1;
      if (typeof value === 'number') expect(Number(message.numberText(field)), what).toBe(value);
      if (!(value instanceof Object)) {
        expect(found, what).toBe(value);
        continue;
      }
      const zeroed = (it) => JSON.parse(JSON.stringify(it, (_, v) => (v === Infinity ? 'inf' : v)));
      const text = JSON.stringify(value);
      for (const wanted of [JSON.parse(json(5)), JSON.parse(text.replace(/7|true/, '8')), value]) {
        const isEqual = isDeepStrictEqual(zeroed(value), zeroed(wanted));
        expect(message.data.isEqual(found, wanted), what).toBe(isEqual);
        seen[isEqual ? 'equal' : 'unequal'] += 1;
      }
    }
  }
  expect(Math.min(...Object.values(seen)), JSON.stringify(seen)).toBeGreaterThan(40);
});

it('reads beside deep nesting, and compares long strings, names and numbers', () => {
  const long = 'é'.repeat(600_000);
  const deep = '[{"a":'.repeat(9000) + 0 + '}]'.repeat(9000);
  const digits = `1${'0'.repeat(40)}`;
  moveTo(
    encodeUtf8(`{"d":${deep},"s":"${long}","o":{"\\n${long}":1},"\\n${long}":1,"n":${digits}}`),
  );
  const start = long.slice(0, 32_000);
  expect([holds('data.s', 'prefix', start), holds('data.s', '>', start)]).toEqual([true, true]);
  expect([holds('data.s', '=', start), holds('data.o', '=', { '\n': 1 })]).toEqual([false, false]);
  expect(holds('data.d.0.a.0.a', '!=', [{ a: 0 }])).toBe(true);
  expect(message.numberText('data.n')).toBe(digits);
});

it('scans a large payload once for all filters, and builds none of it', () => {
  const bytes = encodeUtf8(
    `{"o":{"rows":[${'7,'.repeat(9)}"${'x'.repeat(100_000)}"],"total":7},"total":250}`,
  );
  const filters = [
    ['data.o.total', '=', 7],
    ['data.total', '>', 8],
    ['data.o.f', 'exists'],
    ['data.o.rows', '=', [7, 7]],
    ['data.o', '=', { rows: [{}], total: 7 }],
  ].map((it) => filterOf(readWhere([it])));
  const data = new PayloadFields();
  for (const { fields } of filters) data.want(fields);
  const parse = vi.spyOn(JSON, 'parse');
  const { mock } = vi.spyOn(JsonScanner.prototype, 'skipString');
  onTestFinished(() => void vi.restoreAllMocks());
  data.reset(bytes);
  expect(filters.map((it) => it({ data }))).toEqual([true, true, false, false, false]);
  expect(parse.mock.calls.length).toBe(0);
  const scanned = mock.calls.reduce((sum, [start], i) => sum + mock.results[i].value - start, 0);
  expect(scanned / bytes.length).toBeCloseTo(1, 2);
});

it.each([
  ['members', `${'"a":1,'.repeat(5000)}"b":0`],
  ['members of another field', `"o":{${'"a":1,'.repeat(5000)}"b":0}`],
  ['characters', `"s":"${'\\u00e9\\\\u😀\\né'.repeat(8000)}"`],
  ['elements', `"rows":[${'{},'.repeat(10_000)}0]`],
])('pauses among many %s', (_, members) => {
  const data = new PayloadFields();
  const filter = filterOf(readWhere('data.n = 7'));
  data.want(filter.fields);
  data.reset(encodeUtf8(`{${members},"n":7}`));
  let steps = 1;
  while (!data.scan(1000)) steps += 1;
  expect([steps >= 29, filter({ data })]).toEqual([true, true]);
});

it('tests the bytes of a string as it tests the same string with escapes', () => {
  const texts = ['', 'a', 'ab', 'b', 'ba', 'é', '\uffff', '😀', '😀a'];
  const conditions = [...texts, '\ud83d'].flatMap((text, i) => [
    ...'= != < <= > >= prefix !prefix'.split(' ').map((op) => [op, text]),
    ['in', [1, ...texts.slice(i, i + 4).toReversed()]],
    [['=', '!=', '<', 'exists'][i % 4], i],
  ]);
  const resultsOf = (json) => {
    moveTo(encodeUtf8(`"${json}"`));
    return conditions.map((it) => holds('data', ...it));
  };
  for (const text of texts) {
    const escaped = text.replace(
      /./g,
      (it) => `\\u${it.charCodeAt(0).toString(16).padStart(4, '0')}`,
    );
    expect(resultsOf(text), text).toEqual(resultsOf(escaped));
  }
});
