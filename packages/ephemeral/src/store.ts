// All ephemeral queues of one node, within one memory cap. The store is deterministic: time is an
// argument, and `serve` returns the long polls to wake. Call `serve` after every operation that may
// have made messages deliverable.

import { DeadlineHeap, encodeUtf8, shareOf } from '@queen-ts/base';
import {
  DEFAULT_TENANT,
  EPHEMERAL_OUTCOMES,
  ephemeralOptionsOf,
  splitTenantKey,
} from '@queen-ts/protocol';
import type {
  EphemeralAck,
  EphemeralCeilings,
  EphemeralPop,
  EphemeralPush,
  SentEphemeralOptions,
} from '@queen-ts/protocol';
import type { Batch } from './batch.ts';
import type { Contents, Drops, NodeParts } from './contents.ts';
import { MessageIdReader } from './message-id.ts';
import { Messages } from './messages.ts';
import { DELIVERY_PART, namedBytes } from './overhead.ts';
import { EphemeralQueue } from './queue.ts';
import type { AckOutcome, PushProblem } from './queue.ts';
import { restoreShipment, shipPartition } from './shipment.ts';
import type { Shipment } from './shipment.ts';
import { growthByGroup, growthByPush, TenantMemory } from './tenant-memory.ts';
import type { Allowance, TenantProblem } from './tenant-memory.ts';
import type { Watch } from './watches.ts';

/** The declared queues of the cluster by name. */
export type Declarations = ReadonlyMap<string, SentEphemeralOptions>;

/** Bounds of a store. */
export interface StoreLimits extends EphemeralCeilings {
  /** The most bytes of memory that all queues together may use. */
  readonly bytesMax: number;
  /**
   * An implicit queue is removed after it has been empty and unused for this long; 0 means never.
   */
  readonly idleMs: number;
}

/**
 * The first sequence number. Appended messages count up from it, and prepended messages count down.
 */
const SEQUENCE_START = 2 ** 32;

/** The most groups per queue. It is limited because every push updates each group. */
const GROUPS_MAX = 1000;

/** Why a pop was refused; nothing was changed. */
export type PopProblem = TenantProblem | 'ephemeral_quota_exceeded';

/** All ephemeral queues of one node, within one memory budget. */
export class EphemeralStore {
  readonly epoch: string;
  /** Drop counts of the queues that have been removed. */
  readonly #dropsBefore: Drops = { bounds: 0, ttl: 0, retry: 0 };
  /** Queues by `tenantKey`. Everywhere in this package, a queue's name means that key. */
  readonly queues = new Map<string, EphemeralQueue>();
  /** Whether the store has ever held a queue of a tenant other than the default one. */
  isMultiTenant = false;
  readonly #byTenant = new Map<string, TenantMemory>();
  readonly #allowanceOf: (tenant: string) => Allowance;
  readonly #limits: StoreLimits;
  readonly #node: NodeParts;
  readonly #ids = new MessageIdReader();
  /** The prefix of the message ids that this run of the node issues. */
  readonly #idPrefix: Uint8Array;
  /** The memory cap, less the part that is reserved for deliveries. */
  readonly #keptBytesMax: number;
  readonly #touched = new Set<EphemeralQueue>();
  readonly #declarations = new Map<string, SentEphemeralOptions>();
  /** The queues that have timed work, ordered by deadline. */
  readonly #timers = new DeadlineHeap<EphemeralQueue>();

  /**
   * @param epoch 16 random hexadecimal digits, chosen when the node starts.
   * @param allowanceOf the memory that a tenant may use. By default, no tenant has a quota.
   */
  constructor(
    limits: StoreLimits,
    epoch: string,
    allowanceOf = (_tenant: string): Allowance => Infinity,
  ) {
    this.#allowanceOf = allowanceOf;
    this.#limits = limits;
    this.#keptBytesMax = limits.bytesMax * (1 - DELIVERY_PART);
    this.epoch = epoch;
    this.#idPrefix = encodeUtf8(`e:${epoch}:`);
    this.#node = {
      messages: new Messages(),
      overhead: { bytes: 0 },
      slots: { bytes: 0 },
      hasRoom: (bytes) => this.bytes + bytes <= this.#keptBytesMax,
      canDeliver: () => this.bytes < limits.bytesMax,
      epoch,
      sequences: { next: SEQUENCE_START, front: SEQUENCE_START - 1 },
    };
  }

  /** Memory in use, in bytes. */
  get bytes(): number {
    return this.#node.messages.heap.usedBytes + this.#node.overhead.bytes;
  }

  /** The queues of one tenant, oldest first. */
  queuesOf(tenant: string): Iterable<EphemeralQueue> {
    return this.#byTenant.get(tenant)?.queues ?? [];
  }

  /** The number of messages in all queues. */
  get messageCount(): number {
    return this.#node.messages.count;
  }

  /** The next time at which {@link expire} has work; Infinity for never. */
  get dueMs(): number {
    return this.#timers.first?.deadline ?? Infinity;
  }

  /**
   * Replaces the declarations. Every declared queue exists, even without messages. A queue that is
   * no longer declared was deleted; if it has been used since then, it continues as an implicit
   * queue.
   */
  declare(declarations: Declarations, nowMs: number): void {
    for (const name of this.#declarations.keys()) {
      if (!declarations.has(name)) this.redeclare(name, undefined, nowMs);
    }
    for (const [name, sent] of declarations) this.redeclare(name, sent, nowMs);
  }

  /**
   * Changes one declaration, as {@link declare} does. Passing undefined removes the declaration.
   */
  redeclare(name: string, sent: SentEphemeralOptions | undefined, nowMs: number): void {
    if (sent === undefined) this.#declarations.delete(name);
    else this.#declarations.set(name, sent);
    const queue = sent === undefined ? this.queues.get(name) : this.#queueOf(name, nowMs);
    if (queue === undefined || queue.sent === sent) return;
    if (sent === undefined && queue.isUnused) return this.#remove(queue);
    queue.sent = sent;
    queue.options = ephemeralOptionsOf(sent, this.#limits);
    this.#touch(queue);
  }

  /** Stores messages atomically, and creates their queue if needed. */
  push(push: EphemeralPush, nowMs: number): PushProblem | TenantProblem | undefined {
    if (push.spans.length === 0) return undefined;
    const refusal = this.#refuseGrowth(push.queue, (known) => growthByPush(known, push));
    if (refusal !== undefined) return refusal;
    const queue = this.#queueWithRoom(push.queue, nowMs);
    if (queue === undefined) return 'ephemeral_unavailable';
    this.#limitPages();
    const problem = queue.push(push.partition, push, nowMs);
    this.#touch(queue);
    return problem;
  }

  /**
   * Takes the messages that a pop can get now; undefined if none. Creates the queue and group if
   * needed.
   * @param canWait whether the pop can wait for a fuller batch.
   */
  pop(pop: EphemeralPop, nowMs: number, canWait: boolean): Batch | PopProblem | undefined {
    const problem = this.join(pop, nowMs);
    if (problem !== undefined) return problem;
    const queue = this.#queueOf(pop.queue, nowMs);
    const batch = queue.take({ pop, nowMs, canWait });
    this.#touch(queue);
    return batch;
  }

  /**
   * Subscribes a group to a queue's stored and future messages. Creates the queue and group if
   * needed.
   */
  join(pop: Pick<EphemeralPop, 'queue' | 'group'>, nowMs: number): PopProblem | undefined {
    const refusal = this.#refuseGrowth(pop.queue, (known) => growthByGroup(known, pop.group));
    if (refusal !== undefined) return refusal;
    const queue = this.#queueWithRoom(pop.queue, nowMs);
    if (queue === undefined) return 'ephemeral_unavailable';
    const { contents } = queue;
    const isNew = !contents.groups.has(pop.group);
    if (isNew && contents.groups.size >= GROUPS_MAX) return 'ephemeral_quota_exceeded';
    if (!contents.hasRoomForGroup(pop.group)) return 'ephemeral_unavailable';
    queue.usedMs = nowMs;
    contents.groupOf(pop.group);
    return undefined;
  }

  /** Applies acks. Returns, for each ack, the index of its outcome in `EPHEMERAL_OUTCOMES`. */
  ack(
    { queue: name, group: groupName, body, spans, statuses }: EphemeralAck,
    nowMs: number,
  ): Uint8Array {
    const queue = this.queues.get(name);
    queue?.expire(nowMs);
    const group = queue?.contents.groups.get(groupName);
    const outcomes = new Uint8Array(statuses.length);
    const id = this.#ids;
    for (let i = 0; i < statuses.length; i += 1) {
      const from = spans[i * 2]!;
      let outcome: AckOutcome = 'unknown';
      if (id.read(body, from, spans[i * 2 + 1]!)) {
        if (!this.#isOwn(body, from)) outcome = 'stale';
        else if (queue !== undefined && group !== undefined) {
          outcome = queue.ack(group, id, statuses[i]!);
        }
      }
      outcomes[i] = EPHEMERAL_OUTCOMES.indexOf(outcome);
    }
    if (queue !== undefined) this.#touch(queue);
    return outcomes;
  }

  /** Releases the leases of a batch that no client received. */
  release(pop: Pick<EphemeralPop, 'queue' | 'group'>, handed: Float64Array): void {
    const queue = this.queues.get(pop.queue);
    const group = queue?.contents.groups.get(pop.group);
    if (queue === undefined || group === undefined) return;
    queue.release(group, handed);
    this.#touch(queue);
  }

  /** Registers a watch. {@link serve} returns it once, as soon as messages are ready for it. */
  watch(watch: Watch, nowMs: number): void {
    const queue = this.#queueOf(watch.queue, nowMs);
    const { contents, watches } = queue;
    watches.add(watch);
    // Create the group now, so that new messages are kept for it.
    const group = contents.groupOf(watch.group);
    const pinned = contents.partitions.get(watch.partition ?? '')?.cells.get(group);
    const [cell] = pinned === undefined ? group.ready : [pinned];
    if (cell !== undefined && cell.readyCount > 0) contents.readied.add(cell);
    this.#touch(queue);
  }

  /** Removes a watch. A watch that was served has already been removed. */
  unwatch(watch: Watch): void {
    this.queues.get(watch.queue)?.watches.remove(watch);
  }

  /** Removes and returns the watches for which messages are ready now. */
  serve(nowMs: number): readonly Watch[] {
    const served: Watch[] = [];
    for (const queue of this.#touched) {
      for (const watch of queue.serve(nowMs)) served.push(watch);
      this.#advanceTimer(queue);
    }
    this.#touched.clear();
    return served;
  }

  /** Expires the messages and leases that are due. Call {@link serve} afterwards. */
  expire(nowMs: number): void {
    for (const queue of this.#touched) this.#advanceTimer(queue);
    while (this.dueMs <= nowMs) {
      const queue = this.#timers.first!;
      this.#schedule(queue, Infinity);
      queue.expire(nowMs);
      this.#touch(queue);
    }
  }

  /** Removes idle implicit queues and frees surplus pages. Call it periodically. */
  collect(nowMs: number): void {
    this.#node.messages.heap.trim();
    const { idleMs } = this.#limits;
    if (idleMs === 0) return;
    for (const queue of this.queues.values()) {
      const isUsed = queue.contents.count > 0 || queue.watches.count > 0;
      const isIdle = !isUsed && queue.sent === undefined && queue.usedMs + idleMs <= nowMs;
      if (isIdle) this.#remove(queue);
    }
  }

  /** Drops every message of a queue; returns how many there were. */
  reset(name: string): number {
    const contents = this.queues.get(name)?.contents;
    const count = contents?.count ?? 0;
    while (contents !== undefined && contents.count > 0) contents.drop(contents.first);
    return count;
  }

  /**
   * Removes a queue with its messages, and returns whether it existed. Its watches move to a new
   * queue of the same name. A declared queue is recreated empty.
   */
  delete(name: string, nowMs: number): boolean {
    const queue = this.queues.get(name);
    if (queue === undefined) return false;
    this.reset(name);
    this.#remove(queue);
    for (const watch of queue.watches.all()) this.watch(watch, nowMs);
    if (this.#declarations.has(name)) this.#queueOf(name, nowMs);
    return true;
  }

  /** Messages that were dropped, by cause. */
  get drops(): Drops {
    const drops = { ...this.#dropsBefore };
    for (const { contents } of this.queues.values()) addDrops(drops, contents.drops);
    return drops;
  }

  /**
   * Removes a partition's newest messages, to send them to another owner: at least one, and no more
   * than fit in `bytesMax`. Returns undefined if the partition has no messages.
   */
  ship(
    from: { readonly queue: string; readonly partition: string },
    { nowMs, bytesMax }: { readonly nowMs: number; readonly bytesMax: number },
  ): Shipment | undefined {
    const { queue } = from;
    const contents = this.queues.get(queue)?.contents;
    const partition = contents?.partitions.get(from.partition);
    if (contents === undefined || partition === undefined) return undefined;
    const options = { queue, partition, nowMs, bytesMax };
    return shipPartition(contents, this.#node.messages, options);
  }

  /**
   * Prepends shipped messages to those pushed here in the meantime. Returns how many did not fit.
   */
  adopt(shipment: Shipment, nowMs: number): number {
    const queue = this.#queueOf(shipment.queue, nowMs);
    this.#limitPages();
    const lost = restoreShipment(queue.contents, shipment, nowMs);
    this.#touch(queue);
    return lost;
  }

  /** Whether this run of the node issued the id that starts at `from`. */
  #isOwn(bytes: Uint8Array, from: number): boolean {
    const prefix = this.#idPrefix;
    for (let i = 0; i < prefix.length; i += 1) {
      if (bytes[from + i] !== prefix[i]) return false;
    }
    return true;
  }

  #limitPages(): void {
    const { heap } = this.#node.messages;
    heap.bytesMax = this.#keptBytesMax - this.#node.overhead.bytes;
  }

  /** Checks a request to the queue `name` against its tenant's quota and share of the node. */
  #refuseGrowth(
    name: string,
    growthOf: (known: Contents | undefined) => number,
  ): TenantProblem | undefined {
    const { tenant } = splitTenantKey(name);
    const allowance = this.#allowanceOf(tenant);
    if (tenant === DEFAULT_TENANT && allowance === Infinity) return undefined;
    const known = this.queues.get(name)?.contents;
    const growth = growthOf(known) + (known === undefined ? namedBytes('QUEUE', name) : 0);
    if (growth === 0) return undefined;
    if (allowance === 'suspended') return 'feature_gated';
    const own = this.#byTenant.get(tenant)?.bytes ?? 0;
    if (own + growth > allowance) return 'storage_quota_exceeded';
    if (tenant === DEFAULT_TENANT) return undefined;
    const share = shareOf(tenant, this.#keptBytesMax, this.bytes - own);
    return own + growth > share ? 'ephemeral_unavailable' : undefined;
  }

  /** Returns the queue, creating it if needed; undefined if there is no memory for a new one. */
  #queueWithRoom(name: string, nowMs: number): EphemeralQueue | undefined {
    const known = this.queues.get(name);
    if (known !== undefined) return known;
    return this.#node.hasRoom(namedBytes('QUEUE', name)) ? this.#queueOf(name, nowMs) : undefined;
  }

  #queueOf(name: string, nowMs: number): EphemeralQueue {
    const known = this.queues.get(name);
    if (known !== undefined) return known;
    const sent = this.#declarations.get(name);
    const options = ephemeralOptionsOf(sent, this.#limits);
    const { tenant } = splitTenantKey(name);
    const memory =
      this.#byTenant.get(tenant) ?? new TenantMemory(tenant, this.#node, this.#limits.bytesMax);
    const queue = new EphemeralQueue(memory.node, { name, sent, options, usedMs: nowMs });
    this.queues.set(name, queue);
    this.isMultiTenant ||= tenant !== DEFAULT_TENANT;
    this.#byTenant.set(tenant, memory);
    memory.queues.add(queue);
    return queue;
  }

  #remove(queue: EphemeralQueue): void {
    addDrops(this.#dropsBefore, queue.contents.drops);
    queue.close();
    this.queues.delete(queue.name);
    const { tenant } = splitTenantKey(queue.name);
    const ofTenant = this.#byTenant.get(tenant)!.queues;
    ofTenant.delete(queue);
    if (ofTenant.size === 0) this.#byTenant.delete(tenant);
    this.#touched.delete(queue);
    this.#schedule(queue, Infinity);
  }

  /** Only ever moves a timer earlier. A timer that fires too early just finds no work. */
  #advanceTimer(queue: EphemeralQueue): void {
    const { dueMs } = queue;
    if (dueMs < queue.deadline) this.#schedule(queue, dueMs);
  }

  #schedule(queue: EphemeralQueue, dueMs: number): void {
    if (queue.deadline !== Infinity) this.#timers.remove(queue);
    queue.deadline = dueMs;
    if (dueMs !== Infinity) this.#timers.add(queue);
  }

  #touch(queue: EphemeralQueue): void {
    this.#touched.add(queue);
  }
}

function addDrops(sum: Drops, drops: Drops): void {
  sum.bounds += drops.bounds;
  sum.ttl += drops.ttl;
  sum.retry += drops.retry;
}
