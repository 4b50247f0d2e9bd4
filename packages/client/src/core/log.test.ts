import { expect, test, vi } from 'vitest';
import { createLog } from './log.ts';

test('control characters of a message and its fields are escaped for a plain logger', () => {
  const error = vi.fn();
  const log = createLog({ info: error, warn: error, error }, false);
  log('error', 'key a\u001b[2J\nb', { queue: 'q\u2028\u202e', count: 1 });
  expect(error.mock.calls).toEqual([
    ['queen: key a\\u001b[2J\\u000ab', { queue: 'q\\u2028\\u202e', count: 1 }],
  ]);
});

test('a plain logger gets no empty object after a message without fields', () => {
  const error = vi.fn();
  createLog({ info: error, warn: error, error }, false)('error', 'a', {});
  expect(error.mock.calls).toEqual([['queen: a']]);
});
