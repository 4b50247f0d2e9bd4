// The radix tree of cancelled jobs against a plain list.

import { expect, test } from 'vitest';
import { StateBudget } from '../state-budget.ts';
import { CancelledCounts } from './cancelled-counts.ts';

const AT = { queue: 1, partition: 2 ** 40 };

/** The offsets around the boundaries of each level. */
const OFFSETS = [2, 32, 64, 1024, 3072, 2 ** 15, 2 ** 35, 2 ** 50].flatMap((it) =>
  [-2, -1, 0, 1].map((step) => it + step),
);

test('every range has the jobs of its group and those of all groups', () => {
  const budget = new StateBudget();
  const counts = new CancelledCounts(budget);
  const jobs = OFFSETS.map((offset, i) => ({ offset, group: ['', 'g', 'g2'][i % 3] }));
  for (const { offset, group } of jobs) counts.add(AT, group, offset, 1);
  for (const from of OFFSETS) {
    const expected = OFFSETS.map(
      (to) => jobs.filter((it) => it.group !== 'g2' && it.offset >= from && it.offset < to).length,
    );
    expect(OFFSETS.map((to) => counts.countIn(AT, 'g', from, to))).toEqual(expected);
  }
  expect(counts.partitionFrom({ queue: 1, partition: 1 })).toBe(AT.partition);
  expect([counts.has({ ...AT, queue: 2 }), counts.has({ ...AT, partition: 1 })]).toEqual([
    false,
    false,
  ]);
  for (const { offset, group } of jobs) counts.add(AT, group, offset, -1);
  expect([counts.isEmpty, budget.usedBytes]).toEqual([true, 0]);
});
