// Parked timers: when many timers of a queue wait for room, their rows have no due time and are not written again.
// The leader tries the first timer of each such partition in turn instead (ADR 0103).

/** The due time of a parked timer, which never comes. */
export const PARKED_US = 2 ** 52;

/** A queue with parked timers. */
export interface ParkedQueue {
  /** The start of its timers' keys. */
  readonly prefix: Uint8Array;
  count: number;
  /** Where in the index of waiting timers the next attempt begins. Not replicated. */
  from: Uint8Array;
}

/** The queues with parked timers, derived from the rows. */
export class ParkedQueues {
  /** By tenant and name, in the order of their turns. */
  readonly byTenant = new Map<string, Map<string, ParkedQueue>>();

  /** Counts the parked timer with this key in or out. */
  count(
    { tenant, queue }: { readonly tenant: string; readonly queue: string },
    key: Uint8Array,
    sign: 1 | -1,
  ): void {
    const queues = this.byTenant.get(tenant) ?? new Map<string, ParkedQueue>();
    let own = queues.get(queue);
    if (own === undefined) {
      const prefix = key.slice(0, key.lastIndexOf(0) + 1);
      own = { prefix, count: 0, from: prefix };
      this.byTenant.set(tenant, queues.set(queue, own));
    }
    own.count += sign;
    if (own.count === 0) queues.delete(queue);
    if (queues.size === 0) this.byTenant.delete(tenant);
  }

  /** The queue of a tenant whose turn it is, which then goes to the back. */
  next(tenant: string): ParkedQueue | undefined {
    const queues = this.byTenant.get(tenant);
    if (queues === undefined) return undefined;
    const [name, queue] = queues.entries().next().value!;
    if (queues.size > 1 && queues.delete(name)) queues.set(name, queue);
    return queue;
  }
}
