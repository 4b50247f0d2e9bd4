// A noisy user beside a quiet one.

import { caseCount } from '@queen-ts/base/testing';
import { expect, it } from 'vitest';
import { runSeeds } from './runner/run-seeds.ts';
import { NEIGHBOUR_SEEDS, RANGES, seedRange } from './seeds.ts';

const TIMEOUT_MS = 3_600_000;

it('a noisy user fills the budget and violates nothing', { timeout: TIMEOUT_MS }, async () => {
  const seeds = [...NEIGHBOUR_SEEDS, ...seedRange(caseCount(RANGES.neighbours))];
  const total = await runSeeds(seeds, 'neighbours');
  const expected = [
    'budgetFilled',
    'a quiet user is not refused',
    'a backlog can be worked off while a budget is full',
  ];
  expect(expected.filter((name) => total(name) === 0)).toEqual([]);
});
