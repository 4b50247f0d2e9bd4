// Flows on one engine, with the scripts and checks of the simulator.

import { caseCount, isLongSuite } from '@queen-ts/base/testing';
import { expect, it } from 'vitest';
import { FLOW_EVENTS, FlowWorkload } from '../simulation/flows/workload.ts';
import { flowLimits } from '../simulation/flows/limits.ts';
import { testSeed } from '../support/seeds.ts';
import { MixedRun } from './run-mixed.ts';

const FIRST_SEED = 20_277;

it(
  'flows violate nothing, and each of their features has an effect',
  { timeout: 3_600_000 },
  () => {
    const events = new Set<string>();
    // Only chosen seeds have every event in so few runs.
    const first = isLongSuite() ? testSeed(FIRST_SEED) : FIRST_SEED;
    for (let i = 0; i < (isLongSuite() ? caseCount(300) : 6); i += 1) {
      const seed = first + i;
      const run = new MixedRun(seed, (host) => new FlowWorkload(host), flowLimits(seed));
      run.run(1500);
      for (const event of run.events) events.add(event);
    }
    expect(FLOW_EVENTS.filter((event) => !events.has(event))).toEqual([]);
  },
);
