// The background work that goes over partitions. That of features is in their `background`.

import { pacedPass } from '../state/background/pass.ts';
import type { Pass } from '../state/background/pass.ts';
import type { BackgroundWork } from '../state/background/work.ts';
import type { PlanContext } from '../state/plan-context.ts';
import { QUEUE_REMOVAL } from './partitions/remove-deleted.ts';
import { needsSweep, planSweep } from './pop-mode/sweep.ts';
import { planCleanup, planRetention } from './retention/retention.ts';
import { planLaneCleanup } from './topic-cleanup/cleaner.ts';
import { planKeyCleanup } from './topic-cleanup/key-sweep.ts';

/** The passes of one engine. */
export function passesOf(context: PlanContext): BackgroundWork[] {
  const limits = context.limits.passes;
  if (limits === undefined) return [];
  const { stepUs, partitionIdleUs: idleUs } = limits;
  const retention = { intervalUs: limits.retentionIntervalUs, stepUs, keepsUp: true };
  const passes: Pass[] = [
    { job: 'retention', ...retention, step: planRetention },
    { job: 'topic cleanup', ...retention, step: planLaneCleanup },
    { job: 'key cleanup', ...retention, step: planKeyCleanup },
    {
      job: 'partition cleanup',
      intervalUs: limits.cleanupIntervalUs,
      stepUs,
      step: (_, budget) => planCleanup(context, { budget, idleUs }),
    },
    {
      job: 'delivery sweep',
      intervalUs: limits.sweepIntervalUs,
      stepUs: stepUs / 2,
      isNeeded: needsSweep,
      step: planSweep,
    },
  ];
  return [QUEUE_REMOVAL, ...passes.map((pass) => pacedPass(context, limits, pass))];
}
