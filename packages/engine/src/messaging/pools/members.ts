// Finds the pool of a group.

import type { PlanContext } from '../../state/plan-context.ts';
import { PoolDefinitions } from '../../state/pools/definitions.ts';
import { TOTAL } from '../../state/pools/keys.ts';
import { PRIVATE_POOL_BYTES } from '../../state/pools/memory.ts';
import type { Member } from '../../state/pools/pool.ts';
import { changingPools, RunningPools } from '../../state/pools/running.ts';
import { slotsOf } from '../../state/pools/slots.ts';
import type { GroupState } from '../../state/queue-state.ts';
import { featureGrowth } from '../../state/state-budget.ts';
import type { State } from '../../state/state.ts';

/** The member that decides a group's claims. Undefined for nearly every group: one without a pool and without priorities. */
export function memberOf(state: State, group: GroupState): Member | undefined {
  const mayHaveOne = group.seat !== undefined || state.hasPools;
  return mayHaveOne
    ? changingPools(state, () => state.feature(RunningPools).memberOf(group))
    : undefined;
}

/**
 * The same for a pop that may choose between partitions. If the queue has priorities, a group in no pool gets a private
 * one. While the state budget has no room for that, the group takes its partitions in turn, so its backlog is still worked off.
 */
export function choosingMemberOf(context: PlanContext, group: GroupState): Member | undefined {
  const { state, quotas } = context;
  const member = memberOf(state, group);
  if (member !== undefined || group.queue.priorityCount === 0) return member;
  const heldBytes = (): number => state.feature(PoolDefinitions).stateBytesOf(group.queue.tenant);
  const growth = featureGrowth('pools', PRIVATE_POOL_BYTES, heldBytes);
  if (quotas.refuseOverShare(context, growth) !== undefined) return undefined;
  return changingPools(state, () => state.feature(RunningPools).addPrivate(group));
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

/** Whether a limit on concurrency counts the group's leases in a partition. */
export function isSlotLimited(state: State, group: GroupState, row: number): boolean {
  const member = memberOf(state, group);
  if (member === undefined) return false;
  const { keys } = member.pool;
  const key = member.keyOf(row, true);
  const limit = keys.concurrencyOf(key) ?? keys.concurrencyOf(TOTAL);
  keys.removeIfIdle(key);
  return limit !== undefined;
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
