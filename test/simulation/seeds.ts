// The fixed seeds of the test suites.

import { testSeed } from '../support/seeds.ts';

/** The first seed of each range, unless `QUEEN_TEST_SEED` names another. */
const DEFAULT_SEED = 20_260;

/** Short runs that have every feature between them. */
export const SHORT_SEEDS = [11, 124, 149, 167, 219, 221, 222, 263, 337, 351];

/** A long run that favours seeks, repairs and positions, which other seeds seldom have. */
export const GROUP_MOVES_SEED = 407;

/** A run that reads the memory of pools, which other seeds seldom do. */
export const POOL_MEMORY_SEED = 195;

/** Runs that remove jobs, resume a parent and share a child, which other seeds seldom do. */
export const JOB_SEEDS = [1, 29, 132];

/** A run whose leader has a damaged segment, and can commit only with members that need a snapshot. */
export const DAMAGED_LEADER_SEED = 1_502_207_928;

/** Runs that find a planted bug which the short seeds and the start of the range miss. */
export const MUTANT_SEEDS = [2, 14, 30, 40, 67, 69, 74, 98, 118, 170, 942, 20_310];

/** Whether the workers of a run ack later messages before earlier ones. */
export function acksInParallel(seed: number): boolean {
  return seed % 100 === 42;
}

/** The one short run of the profile `conversion`. */
export const CONVERSION_SEED = 167;

/** Runs of two sites. With the profile `plainSites`, a mirror has sent a reader back without a reason in the first three. */
export const SITE_SEEDS = [6, 30, 37, 2, 20_332, 53, 98, 14];

/** Runs of the profile `neighbours` in which release 0.5.0 harms the quiet user, passes a limit or loses a job. In seed 26, the quiet user needs the reserve. */
export const NEIGHBOUR_SEEDS = [4, 5, 13, 16, 26, 30, 31, 37, 43, 45, 51];

/** Runs of the profile `upgrade`. */
export const UPGRADE_SEEDS = [1, 2, 6, 9];

/** Runs of the profile `ephemeral`. */
export const EPHEMERAL_SEEDS = [4, 1, 3, 11];

/** Runs of the profile `flows`. In seed 25, a job in pop mode is suspended after the year 2112. */
export const FLOW_SEEDS = [1, 3, 13, 25];

/** Runs of the profile `restores`. Release 0.7.0 loses committed entries in the first two. */
export const RESTORE_SEEDS = [1, 2, 4, 14];

/** The numbers of consecutive seeds that the long suite adds, at 100 % of its cases. */
export const RANGES = {
  current: 500,
  conversion: 50,
  sites: 100,
  neighbours: 60,
  upgrade: 100,
  ephemeral: 200,
  flows: 30,
  restores: 100,
} as const;

/** Consecutive seeds. */
export function seedRange(count: number, first = testSeed(DEFAULT_SEED)): number[] {
  return Array.from({ length: count }, (_, i) => first + i);
}

/** The seeds of a profile that CI runs: the short ones, and the first tenth of the range. */
export function ciSeeds(profile: keyof typeof RANGES): number[] {
  const short = {
    current: [...SHORT_SEEDS, ...MUTANT_SEEDS, ...JOB_SEEDS],
    conversion: [CONVERSION_SEED],
    sites: SITE_SEEDS,
    neighbours: NEIGHBOUR_SEEDS,
    upgrade: UPGRADE_SEEDS,
    ephemeral: EPHEMERAL_SEEDS,
    flows: FLOW_SEEDS,
    restores: RESTORE_SEEDS,
  }[profile];
  return [...short, ...seedRange(RANGES[profile] / 10, DEFAULT_SEED)];
}
