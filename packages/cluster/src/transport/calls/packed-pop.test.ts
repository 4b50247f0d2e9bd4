// The claims of a pop travel as bytes.

import { expect, test } from 'vitest';
import { decodeResponse, encodeResponse } from './peer-calls.ts';
import { decodeValue } from './peer-values.ts';

const span = {
  entryIndex: 2 ** 40,
  blockStart: 9,
  blockSize: 70,
  baseOffset: 5,
  first: 1,
  count: 2,
};
const claims = ['a', 'a', 'größe', 'größe', 'a'].map((queue, i) => ({
  queue,
  partition: `\ufeff😀${i}`,
  partitionNumber: 2 ** 32 - 1 - i,
  deliveryAttempt: i + 1,
  spans: Array.from({ length: i + 1 }, () => span),
}));
const value = { kind: 'pop', group: 'g', claims, messageCount: 30 };

test('they are packed', () => {
  const bytes = encodeResponse({ index: 7, value });
  expect(decodeValue(bytes).value.claims instanceof Uint8Array).toBe(true);
  expect(decodeResponse(bytes)).toEqual({ index: 7, value });
});

test('claims with hand-outs keep them', () => {
  const handouts = { group: 1, attempts: Uint32Array.of(1, 2) };
  const mixed = { ...value, claims: [...claims, { ...claims[0], handouts }] };
  expect(decodeResponse(encodeResponse({ index: 7, value: mixed })).value).toEqual(mixed);
});

test.each([{ jobs: [3, 5] }, { jobs: [3, 5], steps: [4, 2] }])('a claim keeps %o', (marks) => {
  const mixed = { ...value, claims: [...claims, { ...claims[0], ...marks }] };
  expect(decodeResponse(encodeResponse({ index: 7, value: mixed })).value).toEqual(mixed);
});
