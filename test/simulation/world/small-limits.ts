// Limits that a real cluster meets only with megabytes or thousands of rows, made so small that the few messages of
// a simulation meet them all the time.

import type { EngineLimits } from '@queen-ts/engine';
import type { Dice } from './dice.ts';
import type { LogProfile } from './profile.ts';

const JOB_PAGES = { jobsMax: 3, waitUs: 400_000 };

/** Each limit is lowered in some seeds. A quarter of the seeds keeps all defaults. */
export function withSmallLimits(profile: LogProfile, dice: Dice): LogProfile {
  if (dice.chance(0.25)) return profile;
  const lowered = <T extends object>(limits: T, choices: { [K in keyof T]?: T[K][] }): T => {
    const chosen = Object.entries<unknown[] | undefined>(choices)
      .filter(() => dice.chance(0.4))
      .map(([name, values = []]) => [name, dice.pick(values)]);
    return { ...limits, ...Object.fromEntries(chosen) };
  };
  // The limits on the size of an entry bound it only together.
  const hasSmallEntries = dice.chance(0.5);
  const limits = {
    ...profile.limits,
    ...(hasSmallEntries && { cycleEntryBytesMax: dice.pick([64, 600]) }),
  };
  const passes = profile.engineLimits.passes!;
  const engineLimits = {
    ...profile.engineLimits,
    ...(hasSmallEntries && {
      commandBytesMax: dice.pick([3000, 5000]),
      outcomeBytesMax: dice.pick([8, 400]),
      deadLetterBytesMax: 1,
    }),
  };
  const { stepUs, visitsMax, ...small } = lowered(
    { ...limits, stepUs: passes.stepUs, visitsMax: passes.visitsMax },
    { cycleCostBytesMax: [1, 8000], laneCostBytesMax: [1, 4000], stepUs: [20_000], visitsMax: [2] },
  );
  return {
    ...profile,
    limits: small,
    engineLimits: lowered<EngineLimits>(
      { ...engineLimits, passes: { ...passes, stepUs, visitsMax }, jobPages: JOB_PAGES },
      {
        checkpointPieceBytesMax: [100, 700],
        commandWorkMax: [30, 60],
        popBytesMax: [1, 5000],
        partitionsScannedMax: [2],
        headersReadMax: [1],
        stepRowsMax: [1, 3],
        timersFiredMax: [1],
        ackStepCostBytes: [1],
      },
    ),
  };
}
