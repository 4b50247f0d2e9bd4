// How far queues have lost messages, so that the feed can tell a reader about a gap.

import type { Effect, EffectOf } from '@queen-ts/protocol';
import type { QueueState } from '../queue-state.ts';

/** The most rows for deleted queues, in all tenants together. */
export const DELETED_MAX = 1024;

/** The name of a tenant or queue. Undefined stands for all that are forgotten. */
type Name = string | undefined;

export class Removals {
  /** The newest entry that has lost a message, for each live queue that has one. */
  readonly through = new Map<QueueState, number>();
  /** The same for deleted queues, by tenant and name, in the order of their deletion. */
  readonly deleted = new Map<Name, Map<Name, number>>();
  /** No entry in either map is higher. Derived. */
  newest = 0;

  apply(queue: QueueState, { through }: EffectOf<'messagesRemoved'>): void {
    this.through.set(queue, through);
    this.newest = Math.max(this.newest, through);
  }

  applyDeleted({ tenant, name, through }: EffectOf<'queueLost'>): void {
    if (through === 0) this.deleted.delete(tenant);
    else this.#put(tenant, name, through);
    while ([...this.deleted.values()].reduce((sum, { size }) => sum + size, 0) > DELETED_MAX)
      this.#forgetOne();
  }

  /** The deleted queues that may have been a tenant's. */
  deletedOf(tenant: string): [Name, number][] {
    return [undefined, tenant].flatMap((it) => [...(this.deleted.get(it) ?? [])]);
  }

  /** The effects that rebuild it. */
  get effects(): Effect[] {
    const effects: Effect[] = [];
    for (const [{ number }, through] of this.through)
      effects.push({ kind: 'messagesRemoved', queue: number, through });
    for (const [tenant, names] of this.deleted)
      for (const [name, through] of names)
        effects.push({ kind: 'queueLost', tenant, name, through });
    return effects;
  }

  #put(tenant: Name, name: Name, through: number): void {
    const names = this.deleted.get(tenant) ?? new Map<Name, number>();
    const before = names.get(name) ?? 0;
    names.delete(name);
    this.deleted.set(tenant, names.set(name, Math.max(before, through)));
    this.newest = Math.max(this.newest, through);
  }

  /** Forgets the oldest name of the tenant with the most rows, or that tenant if it has one row. The loss stays known. */
  #forgetOne(): void {
    const [tenant, names] = [...this.deleted]
      .filter(([it]) => it !== undefined)
      .reduce((a, b) => (b[1].size > a[1].size ? b : a));
    const isLast = names.size === 1;
    const [name, through] = [...names].find(([it]) => isLast || it !== undefined)!;
    if (isLast) this.deleted.delete(tenant);
    else names.delete(name);
    this.#put(isLast ? undefined : tenant, undefined, through);
  }
}
