// The live queues by tenant and name. A tenant exists here for as long as it has a queue.

import { DEFAULT_TENANT } from '@queen-ts/protocol';
import type { QueueState } from '../state/queue-state.ts';

const NO_QUEUES: ReadonlyMap<string, QueueState> = new Map();

/** Derived from the queues on every replica. Requests reach it through a `Scope`. */
export class Tenants {
  readonly #defaultQueues = new Map<string, QueueState>();
  readonly #byTenant = new Map([[DEFAULT_TENANT, this.#defaultQueues]]);
  #queueCount = 0;

  /** Live queues of all tenants. */
  get queueCount(): number {
    return this.#queueCount;
  }

  /** The live queues of a tenant by name, oldest first. */
  queuesOf(tenant: string): ReadonlyMap<string, QueueState> {
    if (tenant === DEFAULT_TENANT) return this.#defaultQueues;
    return this.#byTenant.get(tenant) ?? NO_QUEUES;
  }

  /** Adds a queue whose name is free in its tenant. */
  add(queue: QueueState): void {
    const queues = this.#byTenant.get(queue.tenant) ?? new Map<string, QueueState>();
    this.#byTenant.set(queue.tenant, queues.set(queue.name, queue));
    this.#queueCount += 1;
  }

  /** Removes a queue that was added. */
  remove(queue: QueueState): void {
    const queues = this.#byTenant.get(queue.tenant)!;
    queues.delete(queue.name);
    if (queues.size === 0 && queues !== this.#defaultQueues) this.#byTenant.delete(queue.tenant);
    this.#queueCount -= 1;
  }
}
