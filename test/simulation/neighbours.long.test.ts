// A noisy user beside a quiet one, and the properties that the product does not have there yet.

import { caseCount } from '@queen-ts/base/testing';
import { expect, it } from 'vitest';
import { UNENFORCED } from './invariants/unenforced.ts';
import { runSeed } from './run-seed.ts';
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

it.for(Object.keys(UNENFORCED))(
  'the unenforced property %s still fails',
  { timeout: TIMEOUT_MS },
  async (name, { annotate }) => {
    const { property, seed: first } = UNENFORCED[name]!;
    // Any change in the order of the broker's work gives a seed another history.
    for (const seed of new Set([first, ...seedRange(RANGES.neighbours, 1)])) {
      const { violation } = await runSeed({ seed, profile: 'neighbours', enforce: [name] });
      if (violation?.property !== property) continue;
      if (seed !== first) await annotate(`name seed ${seed} for ${name}`, 'warning');
      return;
    }
    expect.fail(`${name} holds: delete its line in invariants/unenforced.ts`);
  },
);
