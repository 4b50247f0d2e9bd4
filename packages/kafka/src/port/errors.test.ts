// The mapping of the broker's errors to Kafka's codes.

import { ERRORS } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { failureOf } from './errors.ts';

const FAMILIES = ['produce', 'fetch', 'metadata', 'group', 'commit', 'admin'];

const codesOf = (code) => FAMILIES.map((it) => failureOf({ code, message: '' }, it).errorCode);

test.each([
  ['no_leader', [6, 6, 5, 15, 15, 7]],
  ['outcome_unknown', [7, 6, 5, 15, 7, 7]],
  ['storage_full', [56, 6, 5, 15, 15, 7]],
  ['forbidden', [29, 29, 29, 30, 30, 29]],
  ['too_large', [10, 42, 42, 42, 42, 42]],
  ['storage_quota_exceeded', [44, 44, 44, 44, 44, 44]],
  ['internal', [-1, -1, -1, -1, -1, -1]],
])('%s', (code, expected) => {
  expect(codesOf(code)).toEqual(expected);
});

test('Kafka clients retry exactly the errors that HTTP clients retry', () => {
  for (const [code, { retryable }] of Object.entries(ERRORS)) {
    const retried = codesOf(code).map((it) => [5, 6, 7, 15, 56].includes(it));
    expect(retried, code).toEqual(FAMILIES.map(() => retryable));
  }
});
