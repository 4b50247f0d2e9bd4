// Simulated clusters under faults, with seeds that are new with every commit. The budget is CPU time
// and a minimum seed count, so a slow or busy machine takes longer and checks no less.

import { caseCount } from '@queen-ts/base/testing';
import { expect, it } from 'vitest';
import { commitSeed } from '../support/commit-seed.ts';
import { describeFailure } from './runner/failure.ts';
import { runTask } from './runner/worker.ts';

const SECONDS_DEFAULT = Math.max(10, caseCount(60));
const SECONDS_MAX = 180;
const SEEDS_MIN = caseCount(100);

/** CPU time for new seeds; `SIM_SECONDS` chooses it. */
const SECONDS = Math.min(SECONDS_MAX, Number(process.env.SIM_SECONDS ?? SECONDS_DEFAULT));

/** A machine that gives this test a twentieth of a core is no failure. */
const DEADLINE_MS = (SECONDS + 60) * 20_000;

const base = commitSeed();

it(
  `clusters violate nothing in ${SECONDS} s and at least ${SEEDS_MIN} seeds from ${base} on`,
  { timeout: DEADLINE_MS },
  async () => {
    let seeds = 0;
    let committed = 0;
    for (let cpuUs = 0; seeds < SEEDS_MIN || cpuUs < SECONDS * 1e6; seeds += 1) {
      const report = await runTask({ seed: base + seeds, mutant: undefined });
      if (report.result.violation !== undefined) expect.fail(describeFailure(report));
      cpuUs += report.cpuUs;
      committed += report.result.committedCount;
    }
    process.stdout.write(`simulation: seeds ${base} to ${base + seeds - 1} without a violation\n`);
    expect(seeds).toBeGreaterThanOrEqual(SEEDS_MIN);
    // Clusters that commit nothing violate nothing either.
    expect(committed).toBeGreaterThan(seeds);
  },
);
