import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import {
  formatBytes,
  formatDuration,
  formatRate,
  formatRelative,
  literal,
  withVisibleControls,
} from './format.ts';

test('a duration has its two largest units', () => {
  const seconds = [-1, 0.25, 59.9, 60, 3599, 3605, 90_061];
  expect(seconds.map(formatDuration)).toEqual([
    '0s',
    '250ms',
    '59s',
    '1m',
    '59m 59s',
    '1h 5s',
    '1d 1h',
  ]);
  expect([formatRelative(0, 5000), formatRelative(65_000, 0)]).toEqual(['5s ago', 'in 1m 5s']);
  expect(formatRelative(0, 330_000)).toBe('5m ago');
});

test('sizes and rates have about three digits', () => {
  expect([0, 1023, 1536, 200 * 2 ** 30].map(formatBytes)).toEqual([
    '0 B',
    '1023 B',
    '1.5 KiB',
    '200 GiB',
  ]);
  expect([0, 1 / 60, 12_345].map(formatRate)).toEqual(['0/s', '0.02/s', '12.3K/s']);
});

test('characters that hide or reorder text are shown as escapes', () => {
  expect(withVisibleControls('a\u202eb\u200b\u0000\n')).toBe('a\\u202eb\\u200b\\u0000\n');
});

test.each(["'); evil('", 'a\\', '\\"', "\\'", '\n\u202e`${x}`'])(
  '%j stays one string in code',
  (name) => {
    expect(runInNewContext(literal(name))).toBe(name);
  },
);
