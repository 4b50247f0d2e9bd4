// Which values of progress have a bar.

import { expect, test } from 'vitest';
import { shareOf } from './progress.ts';

test.each([0.25, 25, { done: 1, total: 4 }, { completed: 1, dead: 1, total: 8 }])(
  '%j is a quarter',
  (progress) => {
    expect(shareOf(progress)).toBe(0.25);
  },
);

test.each([-1, 101, '25', null, { done: 0, total: 0 }, { done: '1', total: 4 }])(
  '%j has no share',
  (progress) => {
    expect(shareOf(progress)).toBeUndefined();
  },
);
