// Finds the pool of a group.

import type { PlanContext } from '../../state/plan-context.ts';
import { TOTAL } from '../../state/pools/keys.ts';
import type { Member } from '../../state/pools/pool.ts';
import { changingPools, RunningPools } from '../../state/pools/running.ts';
import { slotsOf } from '../../state/pools/slots.ts';
import type { GroupState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';

/** The member that decides a group's claims. Undefined for nearly every group: one without a pool and without priorities. */
export function memberOf(state: State, group: GroupState): Member | undefined {
  const mayHaveOne = group.seat !== undefined || group.queue.priorityCount > 0 || state.hasPools;
  return mayHaveOne
    ? changingPools(state, () => state.feature(RunningPools).memberOf(group))
    : undefined;
}

/** Whether the pool, if there is one, has a slot for a cursor's lease that has expired. */
export function hasSlotToRenew(state: State, cursorRow: number): boolean {
  const { index } = state.cursors;
  const member = memberOf(state, state.groups.get(index.groupOf(cursorRow))!);
  if (member === undefined) return true;
  const { keys } = member.pool;
  const key = member.keyOf(index.partitionOf(cursorRow), true);
  const free = Math.min(keys.freeSlots(key), keys.freeSlots(TOTAL));
  keys.removeIfIdle(key);
  // The lease keeps its slot until its timer fires.
  return free + slotsOf(state, cursorRow) > 0;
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
