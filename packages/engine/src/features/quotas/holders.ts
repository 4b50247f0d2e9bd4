// Who holds the state budget. Every function takes constant time.

import { StateBudget } from '../../state/state-budget.ts';
import type { Holder } from '../../state/state-budget.ts';
import type { State } from '../../state/state.ts';
import type { Scope } from '../../state/tenancy/scope.ts';
import { tableKey } from '../../tables/table-keys.ts';
import { promisedBytesOf } from '../jobs/records/size.ts';
import { Jobs } from '../jobs/records/state.ts';
import { KvState } from '../kv/state.ts';
import { Timers } from '../timers/state.ts';

type Owner = Pick<Scope, 'state' | 'tenant'>;

/** What counts against the budget: all rows, and the room that open jobs have for their results. */
export function budgetBytes(state: State): number {
  return state.feature(StateBudget).usedBytes + promisedBytesOf(state.feature(Jobs).lists);
}

/** A tenant's part of {@link budgetBytes}. */
export function tenantBytes(state: State, tenant: string): number {
  return (
    state.features.bytesOf(state, tenant, 'stateBytes') +
    promisedBytesOf(state.feature(Jobs).lists.tenants.get(tenant))
  );
}

/** About what the jobs and the timers of a queue's name take. */
export function queueBytes(
  { state, tenant }: Owner,
  name: string,
): { jobs: number; timers: number } {
  const { lists, mergedBytes } = state.feature(Jobs);
  const queue = state.tenants.queuesOf(tenant).get(name);
  const merged = (queue && mergedBytes.get(queue.number)) ?? 0;
  return {
    jobs: (lists.tenants.get(tenant)?.queues.get(name)?.bytes ?? 0) + merged,
    timers: state.feature(Timers).usage.get(tenant)?.queues.get(name)?.rowBytes ?? 0,
  };
}

export function queueHolder({ state, tenant }: Owner, name: string): Holder {
  const heldBytes = (): number => {
    const { jobs, timers } = queueBytes({ state, tenant }, name);
    return jobs + timers;
  };
  return { kind: 'queue', name, heldBytes };
}

export function namespaceHolder({ state, tenant }: Owner, name: string): Holder {
  const heldBytes = (): number =>
    state.feature(KvState).bytesByNamespace.get(tableKey(tenant, name, ''));
  return { kind: 'KV namespace', name, heldBytes };
}
