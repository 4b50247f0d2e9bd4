// Messages that HTTP clients pushed, as Kafka records.

import { HEADER_LIMITS_DEFAULT, storedHeaders, withOriginalId } from '@queen-ts/protocol';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { recordsOf } from '../testing/batches.ts';
import { BatchWriter } from './batch-writer.ts';
import { RecordFields } from './record-fields.ts';

const APPENDED_MS = 1000;
const PLAIN = { offset: 0, timestamp: APPENDED_MS, key: 'p', headers: [] };

const stored = (headers) => storedHeaders(Object.entries(headers), HEADER_LIMITS_DEFAULT);

function batchesOf(messages, { partition = 'p', marksAppendTimes = false } = {}) {
  const [record, writer, chunks] = [new RecordFields(), new BatchWriter(() => true), []];
  record.setBlock(Buffer.from(partition), 0, partition.length, APPENDED_MS);
  writer.begin(chunks, 0, marksAppendTimes);
  const contents = messages.map(([payload, headers]) =>
    Buffer.concat([headers, Buffer.from(payload)]),
  );
  const block = new Uint8Array(Buffer.concat(contents));
  let start = 0;
  for (const { length } of contents) {
    record.read(block, start, length);
    start += length;
    writer.add(record, Infinity);
  }
  writer.end();
  return Buffer.concat(chunks);
}

const recordOf = (payload, headers = {}, options = {}) =>
  recordsOf(batchesOf([[payload, stored(headers)]], options))[0];

test('writes a batch as it was worked out by hand', () => {
  const batch = `0000000000000000 0000003a ffffffff 02 f4106ec8 0000 00000000 00000000000003e8 00000000000003e8
    ffffffffffffffff ffff ffffffff 00000001 10 00 00 00 026b 0231 00`;
  const written = batchesOf([['1', stored({})]], { partition: 'k' });
  expect(written.toString('hex')).toBe(batch.replaceAll(/\s/g, ''));
});

test('a message is its JSON text, with the name of its partition as key', () => {
  expect(recordOf('{"a": 1}', { b: 'x"\\\n', a: '' })).toEqual({
    ...PLAIN,
    value: '{"a": 1}',
    headers: [
      ['b', 'x"\\\n'],
      ['a', ''],
    ],
  });
  expect(recordOf('')).toEqual({ ...PLAIN, value: 'null' });
  expect(recordOf('"a"', {}, { partition: '~3' })).toEqual({ ...PLAIN, key: null, value: '"a"' });
});

test.each([
  ['"a\\u00e9\\n"', { 'kafka.value': 'text' }, { value: 'a\xc3\xa9\n' }],
  ['""', { 'kafka.value': 'text' }, { value: '' }],
  ['"\\/w=="', { 'kafka.value': 'base64' }, { value: '\xff' }],
  ['null', { 'kafka.value': 'null' }, { value: null }],
  ['1', { 'kafka.key': 'AAE=' }, { key: '\x00\x01' }],
  ['1', { 'kafka.key': '' }, { key: '' }],
  ['1', { 'kafka.timestamp': '-1' }, { timestamp: -1 }],
  ['1', { a: 'b', 'kafka.headers': '[["A",null]]', c: 'd' }, { headers: [['A', null]] }],
])('%s with the headers %j is decoded', (payload, headers, fields) => {
  expect(recordOf(payload, headers)).toEqual({ ...PLAIN, value: payload, ...fields });
});

test.each([
  ['1', 'kafka.value', 'text'],
  ['"\\ud800"', 'kafka.value', 'text'],
  ['"no base64"', 'kafka.value', 'base64'],
  ['"null"', 'kafka.value', 'null'],
  ['"a"', 'kafka.value', 'hex'],
  ['1', 'kafka.key', 'A'],
  ['1', 'kafka.timestamp', '1e3'],
  ['1', 'kafka.timestamp', '9007199254740993'],
  ['1', 'kafka.headers', '['],
  ['1', 'kafka.headers', '{}'],
  ['1', 'kafka.headers', '[["a"]]'],
  ['1', 'kafka.headers', '[[1,null]]'],
  ['1', 'kafka.headers', '[["a",1]]'],
  ['1', 'kafka.headers', '[["a","?"]]'],
  ['1', 'kafka.other', 'x'],
])('%s with the invalid header %s: %s is as without it', (payload, name, value) => {
  expect(recordOf(payload, { [name]: value, a: 'b' })).toEqual(recordOf(payload, { a: 'b' }));
});

test('the original transaction id of a replayed dead letter is not a header', () => {
  const messages = [{}, { a: 'b' }].map((it) => ['1', withOriginalId(stored(it), '{"x":"y"}')]);
  expect(recordsOf(batchesOf(messages)).map(({ headers }) => headers)).toEqual([[], [['a', 'b']]]);
});

test('only records without a timestamp of their own are marked as having the append time', () => {
  const messages = [{}, { 'kafka.timestamp': '7' }, {}].map((it) => ['1', stored(it)]);
  const records = recordsOf(batchesOf(messages, { marksAppendTimes: true }));
  expect(records.map(({ offset, timestamp }) => [offset, timestamp])).toEqual([
    [0, 'append time'],
    [1, 7],
    [2, 'append time'],
  ]);
});

test('a message gives the same record after any other of its block', async () => {
  const payload = fc.constantFrom('"YQ=="', '"a\\nb"', '""', 'null', '', '1');
  const text = { 'kafka.value': 'text' };
  const headers = fc.constantFrom(
    {},
    text,
    { 'kafka.value': 'null' },
    { 'kafka.value': 'base64', 'kafka.key': 'aw==' },
    { a: '\n', ...text },
    { b: '\n', ...text },
    { 'kafka.timestamp': '1' },
    { 'kafka.timestamp': '2' },
  );
  await fc.assert(
    fc.property(fc.array(fc.tuple(payload, headers), { minLength: 10 }), (messages) => {
      const together = recordsOf(batchesOf(messages.map(([value, it]) => [value, stored(it)])));
      expect(together).toEqual(messages.map((it, offset) => ({ ...recordOf(...it), offset })));
    }),
  );
});
