// The memory budget that all ordered tables share. Only the leader enforces it, so replicas never refuse an entry.

import type { Refused } from '@queen-ts/protocol';
import type { PlanContext } from '../plan/context.ts';

/** Pass it to the constructor of every `OrderedTable`. */
export class StateBudget {
  /** Sum of `usedBytes` over the tables. */
  usedBytes = 0;
}

/** Refuses a request that would add `growthBytes` beyond the budget. One that does not grow always passes. */
export function refuseOverBudget(
  { state, limits }: PlanContext,
  growthBytes: number,
): Refused | undefined {
  const { usedBytes } = state.feature(StateBudget);
  if (growthBytes <= 0 || usedBytes + growthBytes <= limits.stateBytesMax) return undefined;
  const message =
    `the state takes ${usedBytes} bytes, and ${growthBytes} more would exceed its memory budget of ` +
    `${limits.stateBytesMax}: delete keys or timers, use shorter TTLs, or raise QUEEN_STATE_MAX_BYTES`;
  return { kind: 'refused', code: 'state_full', message };
}
