// The names of deleted filtered groups. A grant for such a group was given for its matches, so it must not open a
// plain group of the same name.

import { QUEUE_MODE_GROUP } from '@queen-ts/protocol';
import type { Effect, EffectOf } from '@queen-ts/protocol';
import type { QueueState } from '../queue-state.ts';
import type { State } from '../state.ts';

/** A tenant keeps this many groups by name. As many further rows each stand for a queue, and the last for all queues. */
export const DELETED_FILTERS_MAX = 1024;

type QueueName = Pick<QueueState, 'tenant' | 'name'>;

export class DeletedFilters {
  readonly byTenant = new Map<string, Set<string>>();

  add({ tenant, name }: QueueName, group: string): void {
    const level = Math.floor((this.byTenant.get(tenant)?.size ?? 0) / DELETED_FILTERS_MAX);
    this.apply({ tenant, key: [keyOf(name, group), keyOf(name)][level] ?? keyOf() });
  }

  remove({ tenant, name }: QueueName, group: string): void {
    const keys = this.byTenant.get(tenant);
    if (keys?.delete(keyOf(name, group)) === true && keys.size === 0) this.byTenant.delete(tenant);
  }

  apply({ tenant, key }: Omit<EffectOf<'filterDeleted'>, 'kind'>): void {
    if (key === undefined) this.byTenant.delete(tenant);
    else this.byTenant.set(tenant, (this.byTenant.get(tenant) ?? new Set<string>()).add(key));
  }

  /** The effects that rebuild it. */
  get effects(): Effect[] {
    return [...this.byTenant].flatMap(([tenant, keys]) =>
      Array.from(keys, (key): Effect => ({ kind: 'filterDeleted', tenant, key })),
    );
  }
}

/** Whether a group had a filter, and has none now. Where names were not kept, this holds for every group that does not exist. */
export function hasLostFilter(state: State, { tenant, name }: QueueName, group: string): boolean {
  const keys = state.feature(DeletedFilters).byTenant.get(tenant);
  if (keys === undefined || group === QUEUE_MODE_GROUP) return false;
  if (keys.has(keyOf(name, group))) return true;
  if (!keys.has(keyOf(name)) && !keys.has(keyOf())) return false;
  const queue = state.tenants.queuesOf(tenant).get(name);
  return queue?.queueOfGroup(group).groupByName(group) === undefined;
}

function keyOf(...names: string[]): string {
  return JSON.stringify(names);
}
