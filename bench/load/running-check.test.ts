import { expect, test } from 'vitest';
import { RunningCheck } from './running-check.ts';

test.each([
  ['in order', [0, 1, 2], {}],
  ['repeated', [0, 1, 1, 2], { duplicates: 1 }],
  ['skipped', [0, 2], { gaps: 1 }],
  ['swapped', [0, 2, 1], { gaps: 1, duplicates: 1 }],
  ['cut short', [0], { lost: 2 }],
])('three messages that arrive %s', (_, sequences, faults) => {
  const check = new RunningCheck(2);
  for (const sequence of sequences) check.add([1, sequence, 1, 0]);
  const sound = { expected: 3, lost: 0, duplicates: 0, outOfOrder: 0, gaps: 0, inDoubt: 0 };
  const pushed = [{ partition: 1, first: 0, count: 3, isRepeated: false }];
  expect(check.verify(pushed)).toEqual({ ...sound, ...faults });
});
