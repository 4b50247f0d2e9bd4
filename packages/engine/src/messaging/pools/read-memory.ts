// Tells a follower what the keys of pools take of the state budget.

import type { CommandOf, OutcomeFor } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import { PoolMemory } from '../../state/pools/memory.ts';
import { RunningPools } from '../../state/pools/running.ts';
import { chargeWork } from '../../state/work.ts';

const LISTED_MAX = 100;

/** It has no effects. */
export function planReadPoolMemory(
  { state }: PlanContext,
  { kind, only }: CommandOf<'readPoolMemory'>,
): OutcomeFor<'readPoolMemory'> {
  const all = [...state.feature(RunningPools).named()];
  chargeWork(state, all.length);
  const pools = all
    .filter(({ name, keys }) => keys.bytes > 0 && (only === undefined || name.tenant === only))
    .sort((a, b) => b.keys.bytes - a.keys.bytes)
    .slice(0, LISTED_MAX)
    .map(({ name: { tenant, name }, keys }) => ({ tenant, name, bytes: keys.bytes }));
  return { kind, bytes: state.feature(PoolMemory).rowBytes, pools };
}
