// The readers of values, times and names, with more spellings than the tests of the routes have.

import { describe, expect, it } from 'vitest';
import { RawNumber } from '../json/document.ts';
import { nearestName } from './nearest-name.ts';
import { isOddName, nameWarning } from './odd-names.ts';
import { readInstant } from './time.ts';
import { readBoolean, readInteger } from './values.ts';
import { quoted } from './warning.ts';

const US = Date.parse('2026-03-04T08:00:00Z') * 1000;

describe('readInstant', () => {
  it.each([
    '2026-03-04T10:00:00+02:00',
    '2026-03-04T10:00:00 02:00',
    '2026-03-04 10:00:00  0200',
    '2026-03-04 03:00:00 -0500 EST',
    '2026-03-04 08:00:00 UTC',
    ' 2026/03/04 08:00\r',
    '20260304T080000Z',
    'Wed, 4 Mar 2026 08:00:00 GMT',
    'Wed Mar 04 2026 10:00:00 GMT+0200 (Eastern European Standard Time)',
    '1772611200',
    '1772611200.000',
    '1772611200000',
    '1772611200000000',
    '1772611200000000999',
  ])('reads %j', (text) => expect(readInstant(text)).toBe(US));

  it.each([
    '',
    '5',
    '03/04/2026',
    '20260304',
    '202603041000',
    '20260304100000',
    '2026-02-30',
    '2026-03-04 10:00:00 CST',
    '2026-03-04 10:00 PM',
    '4 Mrz 2026',
  ])('does not guess at %j', (text) => expect(readInstant(text)).toBeUndefined());
});

it.each([
  [' 30 ', 30],
  ['-0', 0],
  [new RawNumber('3.0e1'), 30],
  ['30.5', undefined],
  ['', undefined],
  ['0x1e', undefined],
  ['1,000', undefined],
  ['9007199254740993', undefined],
  [true, undefined],
])('readInteger(%j) is %j', (value, expected) => expect(readInteger(value)).toBe(expected));

it.each([
  ['TRUE', true],
  [0, false],
  ['off', false],
  ['', undefined],
  [2, undefined],
])('readBoolean(%j) is %j', (value, expected) => expect(readBoolean(value)).toBe(expected));

it.each([
  ['Consumer-Group', 'consumerGroup'],
  ['queeu', 'queue'],
  ['queueName', 'queue'],
  ['data', 'payload'],
  ['requestId', undefined],
])('%j resembles %j', (name, expected) => {
  expect(nearestName(name, ['id', 'queue', 'consumerGroup', 'payload'])).toBe(expected);
});

it.each([
  ['encrypted', 'encryptionEnabled'],
  ['idempotencyKey', 'transactionId'],
  ['deduplication_id', 'transactionId'],
])('%j asks for the protection of %j', (name, meant) => {
  expect(nearestName(name, ['queue', 'encryptionEnabled', 'transactionId'])).toBe(meant);
});

it.each([
  '',
  'q',
  'a b',
  '.',
  '..',
  '...',
  '.a',
  ' q',
  'q\n',
  'q\u00a0',
  'é',
  'e\u0301',
  '\ufeffq',
])('the check on bytes agrees with the warning about the name %j', (name) => {
  const bytes = new TextEncoder().encode(`x${name}x`);
  expect(isOddName(bytes, 1, bytes.length - 1)).toBe(nameWarning('queue', name) !== undefined);
});

it('quotes the start and the end of a long text', () => {
  expect(quoted(`${'a'.repeat(100)}\r`)).toBe(`"${'a'.repeat(19)}...${'a'.repeat(18)}\\r"`);
});
