// The live queues by tenant and name, and the bytes that they store.
// A tenant exists here for as long as it has a queue.

import { DEFAULT_TENANT } from '@queen-ts/protocol';
import type { QueueState } from '../queue-state.ts';

const NO_QUEUES: ReadonlyMap<string, QueueState> = new Map();

interface Tenant {
  readonly queues: Map<string, QueueState>;
  /** The tenant's queues keep both totals up to date. */
  storedBytes: number;
  handouts: number;
  topicsMark: number;
}

/**
 * The index of queues by tenant. Every replica derives it, and requests reach it through a `Scope`.
 */
export class Tenants {
  readonly #defaultQueues = new Map<string, QueueState>();
  readonly #byTenant = new Map<string, Tenant>([
    [DEFAULT_TENANT, { queues: this.#defaultQueues, storedBytes: 0, handouts: 0, topicsMark: 0 }],
  ]);
  #queueCount = 0;

  /** Live queues of all tenants. */
  get queueCount(): number {
    return this.#queueCount;
  }

  /** The live queues of a tenant by name, oldest first. */
  queuesOf(tenant: string): ReadonlyMap<string, QueueState> {
    if (tenant === DEFAULT_TENANT) return this.#defaultQueues;
    return this.#byTenant.get(tenant)?.queues ?? NO_QUEUES;
  }

  /** Size of a tenant's live queues with their retained messages and dead letters. */
  storedBytesOf(tenant: string): number {
    return this.#byTenant.get(tenant)?.storedBytes ?? 0;
  }

  /** A hash of which queues of a tenant are topics. */
  topicsMarkOf(tenant: string): number {
    return this.#byTenant.get(tenant)?.topicsMark ?? 0;
  }

  /** Replaces the options of a queue, which may make it a topic or end that. */
  setOptions(queue: QueueState, options: QueueState['options']): void {
    this.#toggleTopic(queue);
    queue.options = options;
    this.#toggleTopic(queue);
  }

  /** The default tenant, and every other one that has a queue. */
  names(): Iterable<string> {
    return this.#byTenant.keys();
  }

  /** Adds an empty queue whose name is free in its tenant. */
  add(queue: QueueState): void {
    const tenant: Tenant = this.#byTenant.get(queue.tenant) ?? {
      queues: new Map(),
      storedBytes: 0,
      handouts: 0,
      topicsMark: 0,
    };
    this.#byTenant.set(queue.tenant, tenant);
    tenant.queues.set(queue.key, queue);
    tenant.storedBytes += queue.objectBytes;
    queue.tenantUsage = tenant;
    this.#toggleTopic(queue);
    this.#queueCount += 1;
  }

  /** Removes a queue that was added. */
  remove(queue: QueueState): void {
    const tenant = this.#byTenant.get(queue.tenant)!;
    const { queues } = tenant;
    tenant.storedBytes -= queue.messageBytes + queue.deadLetterBytes + queue.objectBytes;
    for (const group of queue.groups) tenant.handouts -= group.cappedHandouts;
    queue.tenantUsage = undefined;
    this.#toggleTopic(queue);
    queues.delete(queue.key);
    if (queues.size === 0 && queues !== this.#defaultQueues) this.#byTenant.delete(queue.tenant);
    this.#queueCount -= 1;
  }

  #toggleTopic({ tenant, number, laneCount }: QueueState): void {
    const known = laneCount > 0 ? this.#byTenant.get(tenant) : undefined;
    if (known === undefined) return;
    const mixed = Math.imul(number + 1, 0x9e3779b1);
    known.topicsMark ^= Math.imul(mixed ^ (mixed >>> 15), 0x85ebca6b);
  }
}
