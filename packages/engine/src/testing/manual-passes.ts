// The steps of the passes, for tests that choose when each runs. Such an engine has no `limits.passes`.

import type { Engine } from '../engine.ts';
import { planHousekeeping } from '../messaging/partitions/remove-deleted.ts';
import { needsSweep, planSweep } from '../messaging/pop-mode/sweep.ts';
import { planCleanup, planRetention } from '../messaging/retention/retention.ts';
import { planLaneCleanup } from '../messaging/topic-cleanup/cleaner.ts';
import { planKeyCleanup } from '../messaging/topic-cleanup/key-sweep.ts';

/** Each method runs inside a cycle, and returns what the function of its name does. */
export interface ManualEngine extends Engine {
  planHousekeeping(budget: number): number;
  planRetention(budget: number): boolean;
  planCleanup(limits: { readonly budget: number; readonly idleUs: number }): boolean;
  planTopicCleanup(pass: 'lanes' | 'keys', budget: number): boolean;
  planSweep(): boolean;
  needsSweep(): boolean;
}

/** Adds the steps to an engine. */
export function withManualPasses(engine: Engine): ManualEngine {
  const steps: Omit<ManualEngine, keyof Engine> = {
    planHousekeeping: (budget) => engine.planStep((it) => planHousekeeping(it, budget)),
    planRetention: (budget) => engine.planStep((it) => planRetention(it, budget)),
    planCleanup: (limits) => engine.planStep((it) => planCleanup(it, limits)),
    planTopicCleanup: (pass, budget) =>
      engine.planStep((it) => (pass === 'lanes' ? planLaneCleanup : planKeyCleanup)(it, budget)),
    planSweep: () => engine.planStep(planSweep),
    needsSweep: () => engine.planStep(needsSweep),
  };
  return Object.assign(engine, steps);
}
