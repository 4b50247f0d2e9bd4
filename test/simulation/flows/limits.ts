// The limits under which flows run.

import type { EngineLimits } from '@queen-ts/engine';

/** Finished jobs soon move to disk. In every third seed, a few flows fill the budget. */
export function flowLimits(seed: number): Partial<EngineLimits> {
  return {
    commandBytesMax: 256 * 1024,
    jobPages: { jobsMax: 1 + (seed % 4), waitUs: (seed % 2) * 500_000 },
    ...(seed % 3 === 0 && { stateBytesMax: 24_000, stallUs: 2_000_000 }),
  };
}
