// The ephemeral handover under faults, for fixed seeds. `npm run sim -- --profile ephemeral` searches fresh ones.

import { caseCount, isLongSuite } from '@queen-ts/base/testing';
import { expect, it } from 'vitest';
import { runSeed } from '../run-seed.ts';
import { runSeeds } from '../runner/run-seeds.ts';
import { EPHEMERAL_SEEDS, RANGES, seedRange } from '../seeds.ts';

/** What must have happened, because a cluster that does nothing violates nothing either. */
const EXPECTED = [
  'gracefulStop',
  'overlappingStop',
  'stall',
  'linkCut',
  'leaderTransfer',
  'requestLost',
  'responseLost',
  'requestDelayed',
  'transferSent',
  'transferUnconfirmed',
  'pushRepeated',
  'a graceful stop loses no ephemeral message',
  'a graceful stop repeats no ephemeral message',
  'a graceful stop reorders no ephemeral message',
];

it(
  'graceful stops lose, repeat and reorder no ephemeral message',
  { timeout: 1_200_000 },
  async () => {
    const range = seedRange(isLongSuite() ? caseCount(RANGES.ephemeral) : 0);
    const total = await runSeeds([...EPHEMERAL_SEEDS, ...range], 'ephemeral');
    expect(EXPECTED.filter((name) => total(name) === 0)).toEqual([]);
  },
);

it('a seed of the profile has one history', async () => {
  const options = { seed: EPHEMERAL_SEEDS[0], profile: 'ephemeral' } as const;
  const [first, second] = [await runSeed(options), await runSeed({ ...options, isTraced: true })];
  expect(second.fingerprint).toBe(first.fingerprint);
});
