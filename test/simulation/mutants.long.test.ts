// Planted bugs that the simulator once missed, each with a seed that finds it.

import { expect, it } from 'vitest';
import { mutantOf } from './mutants/mutants.ts';
import { runSeed } from './run-seed.ts';

it.each([
  ['skip-read-barrier', 1_332_414_794, 'I7 no answer from old state'],
  ['trust-wall-clock', 1_332_414_812, 'I4 leases last'],
])('%s is found by seed %i', async (name, seed, property) => {
  const { violation } = await runSeed({ seed, mutant: mutantOf(name) });
  expect(violation?.property).toBe(property);
});
