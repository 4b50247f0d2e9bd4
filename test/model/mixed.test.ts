// Every feature together on one engine, with the scripts and checks of the simulator's mixed workload.

import { caseCount, isLongSuite } from '@queen-ts/base/testing';
import { expect, it } from 'vitest';
import { MIXED_EVENTS } from '../simulation/mixed/scene.ts';
import { testSeed } from '../support/seeds.ts';
import { MixedRun } from './run-mixed.ts';

const CYCLES = 300;

it("seed 20,651, in which a tenant's deletion freed the name of a new queue's filtered group", () => {
  expect(() => new MixedRun(20_651).run(CYCLES)).not.toThrow();
});

it('mixed features violate nothing, and each has an effect', { timeout: 3_600_000 }, () => {
  const events = new Set<string>();
  for (let i = 0; i < (isLongSuite() ? caseCount(1000) : 10); i += 1) {
    const run = new MixedRun(testSeed() + i);
    run.run(CYCLES);
    for (const event of run.events) events.add(event);
  }
  expect(MIXED_EVENTS.filter((event) => !events.has(event))).toEqual([]);
});
