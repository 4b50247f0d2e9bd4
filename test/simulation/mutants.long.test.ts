// Planted bugs that the simulator once missed or that few seeds meet, each with a seed that finds it.

import { expect, it } from 'vitest';
import { mutantOf } from './mutants/mutants.ts';
import { runSeed } from './run-seed.ts';

it.each([
  ['skip-read-barrier', 1_332_414_794, 'I7 no answer from old state'],
  ['trust-wall-clock', 1_332_414_812, 'I4 leases last'],
  ['segment-not-synced', 3_000_025, 'nodes stop for a reason'],
  ['rewrite-drops-records', 3_000_029, 'nodes stop for a reason'],
  ['snapshot-omits-last-entry', 3_000_032, 'I1 nothing acknowledged is lost'],
  ['free-before-checkpoint', 3_000_041, 'I1 nothing acknowledged is lost'],
  ['commit-without-offsets', 5_000_009, 'Kafka transactions are atomic'],
  ['confirm-fenced-transaction', 5_000_009, 'Kafka transactions are atomic'],
])('%s is found by seed %i', async (name, seed, property) => {
  const { violation } = await runSeed({ seed, mutant: mutantOf(name) });
  expect(violation?.property).toBe(property);
});
