// Finds the pool of a group.

import type { PlanContext } from '../../state/plan-context.ts';
import { TOTAL } from '../../state/pools/keys.ts';
import type { Member } from '../../state/pools/pool.ts';
import { RunningPools } from '../../state/pools/running.ts';
import type { GroupState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';

/** The member that decides a group's claims. Undefined for nearly every group: one without a pool and without priorities. */
export function memberOf(state: State, group: GroupState): Member | undefined {
  const mayHaveOne = group.seat !== undefined || group.queue.priorityCount > 0 || state.hasPools;
  return mayHaveOne ? state.feature(RunningPools).memberOf(group) : undefined;
}

/** Puts back the tokens of leased messages that no handler has started. */
export function refundToPool(
  context: PlanContext,
  group: GroupState,
  row: number,
  count: number,
): void {
  const member = memberOf(context.state, group);
  if (member === undefined) return;
  const { pool } = member;
  const key = member.keyOf(row, true);
  for (const it of [key, TOTAL]) {
    const effect = pool.keys.takeTokens(it, -count);
    if (effect !== undefined) context.emit(effect);
  }
  pool.reviewKey(key);
}
