// Parked pops: long polls that found no messages. Pops that could claim the same messages share a
// wait list, oldest first. An append or a freed lease marks the affected lists as due, and only those
// are retried. Parking, cancelling or expiring a pop never scans the other pops.

import { assert, BusyMap, DeadlineHeap, Shares, Turns } from '@queen-ts/base';
import type { Access, PopCommand } from '@queen-ts/protocol';
import { accessKey, DEFAULT_TENANT, isGranted, tenantKey } from '@queen-ts/protocol';
import type { PopRequest } from '../broker/request.ts';
import type { PoppedQueue } from '../telemetry/consumers.ts';

/** The most lists that one call of `wake` tries. An attempt that finds nothing is not charged to the cycle. */
const WOKEN_MAX = 512;

/** Labels of a queue, as a discovery pop matches them. */
export interface QueueLabels {
  readonly namespace: string;
  readonly task: string;
}

/** Describes what became claimable in one queue since the last notification. */
export interface Claimable {
  /** Absent means the default tenant. */
  readonly tenant?: string;
  readonly queue: string;
  readonly labels: QueueLabels;
  /** The groups that may claim; undefined means all (something was appended). */
  readonly groups: ReadonlySet<string> | undefined;
  /** The names of the partitions; only called when a pop waits for a single partition. */
  readonly partitions: () => Iterable<string> | 'all';
}

/** One parked pop, linked to its neighbours in the list. */
interface Slot {
  readonly pop: PopRequest;
  readonly list: WaitList;
  readonly deadline: number;
  heapPosition: number;
  older: Slot | undefined;
  newer: Slot | undefined;
}

/** The pops of one group with the same scope. */
interface WaitList {
  readonly waiters: GroupWaiters;
  /** Undefined for pops that take any partition. */
  readonly partition: string | undefined;
  /** Set for discovery pops with grants: what one of them cannot claim, none of them can. */
  readonly access: Access | undefined;
  /** How many of its pops commit on delivery. */
  committingCount: number;
  oldest: Slot | undefined;
  newest: Slot | undefined;
}

/** The lists of one group on one queue, or on one pair of labels. */
interface GroupWaiters {
  /** Undefined for the default tenant. */
  readonly tenant: string | undefined;
  /** The number of pops in all these lists. */
  count: number;
  anyPartition: WaitList | undefined;
  pinned: Map<string, WaitList> | undefined;
  /** Discovery pops with grants, by `accessKey`. */
  granted: Map<string, WaitList> | undefined;
}

/** Waiters by the `tenantKey` of a queue name or of a {@link labelKey}, and then by group. */
type WaiterIndex = Map<string, Map<string, GroupWaiters>>;

/** Parked pops of this node. */
export class ParkedPops {
  readonly #byQueue: WaiterIndex = new Map();
  readonly #byLabels: WaiterIndex = new Map();
  readonly #slots = new BusyMap<PopRequest, Slot>();
  readonly #deadlines = new DeadlineHeap<Slot>();
  /** Tenants take turns. In the default tenant, the groups of each queue do. */
  readonly #due = new Turns<WaitList>(({ waiters }) => waiters.tenant ?? waiters);
  readonly #shares: Shares;

  /** @param max the most pops that may be parked at once. */
  constructor(max = Infinity) {
    this.#shares = new Shares(max);
  }

  /** Whether the share of a pop's caller has room for it. */
  hasRoomFor(pop: PopRequest): boolean {
    return this.#shares.fits(pop.caller);
  }

  /** The earliest deadline of a parked pop in monotonic time; Infinity when none is parked. */
  get nextDeadlineUs(): number {
    return this.#deadlines.first?.deadline ?? Infinity;
  }

  /** Number of parked pops. */
  get size(): number {
    return this.#slots.size;
  }

  /** Whether {@link wake} has lists to try. */
  get hasDueLists(): boolean {
    return this.#due.size > 0;
  }

  /** Parked pops of a group that name the queue or match its labels. */
  waitingFor({ tenant, queue, namespace, task }: PoppedQueue, group: string): number {
    let count = this.#byQueue.get(tenantKey(tenant, queue))?.get(group)?.count ?? 0;
    if (this.#byLabels.size === 0) return count;
    const keys = [labelKey(namespace, task), labelKey(namespace, ''), labelKey('', task)];
    for (const key of new Set(keys)) {
      count += this.#byLabels.get(tenantKey(tenant, key))?.get(group)?.count ?? 0;
    }
    return count;
  }

  /** Parks a pop behind the older ones of its list. */
  park(pop: PopRequest): void {
    assert(pop.state === 'queued', () => `a ${pop.state} pop cannot park`);
    pop.state = 'parked';
    const list = this.#listOf(pop.command);
    const deadline = pop.deadlineUs;
    const slot = { pop, list, deadline, heapPosition: 0, older: list.newest, newer: undefined };
    if (list.newest === undefined) list.oldest = slot;
    else list.newest.newer = slot;
    list.newest = slot;
    list.waiters.count += 1;
    list.committingCount += Number(pop.command.autoAck);
    this.#slots.set(pop, slot);
    this.#shares.take(pop.caller);
    this.#deadlines.add(slot);
  }

  /** Removes a pop; does nothing when it is not parked. */
  remove(pop: PopRequest): void {
    const slot = this.#slots.get(pop);
    if (slot === undefined) return;
    this.#slots.delete(pop);
    this.#shares.giveBack(pop.caller);
    this.#deadlines.remove(slot);
    const { list, older, newer } = slot;
    list.waiters.count -= 1;
    list.committingCount -= Number(pop.command.autoAck);
    if (older === undefined) list.oldest = newer;
    else older.newer = newer;
    if (newer === undefined) list.newest = older;
    else newer.older = older;
    if (list.oldest === undefined) this.#closeList(list, pop.command);
  }

  /** Removes and returns the pops whose deadline is at or before `nowUs`, in arrival order. */
  expire(nowUs: number): PopRequest[] {
    const expired: PopRequest[] = [];
    for (let slot = this.#deadlines.first; slot !== undefined; slot = this.#deadlines.first) {
      if (slot.deadline > nowUs) break;
      expired.push(slot.pop);
      this.remove(slot.pop);
    }
    return expired.sort((a, b) => a.ticket - b.ticket);
  }

  /** Removes and returns every pop, in arrival order. */
  drain(): PopRequest[] {
    this.#due.clear();
    return this.expire(Infinity);
  }

  /** Marks as due the lists that `claimable` may serve. */
  notify(claimable: Claimable): void {
    const { tenant } = claimable;
    this.#notifyGroups(this.#byQueue.get(tenantKey(tenant, claimable.queue)), claimable);
    if (this.#byLabels.size === 0) return;
    const { namespace, task } = claimable.labels;
    for (const key of [labelKey(namespace, task), labelKey(namespace, ''), labelKey('', task)]) {
      this.#notifyGroups(this.#byLabels.get(tenantKey(tenant, key)), claimable);
    }
  }

  /** Makes every list due. */
  notifyAll(): void {
    for (const { list } of this.#slots.values()) this.#markDue(list);
  }

  /** Makes the list of a parked pop due. */
  notifyListOf(pop: PopRequest): void {
    this.#markDue(this.#slots.get(pop)?.list);
  }

  /**
   * Retries the pops of the due lists, oldest first within a list. `attempt` returns true when the
   * pop has claimed messages or ended, which removes it. The first false ends a list, because
   * nothing is left to claim there, unless only a pool's slots are lacking. Once `isEnough` holds, the remaining lists stay due.
   */
  wake(attempt: (pop: PopRequest) => boolean, isEnough: () => boolean): void {
    for (let count = Math.min(this.#due.size, WOKEN_MAX); count > 0 && !isEnough(); count -= 1) {
      const list = this.#due.shift()!;
      for (let slot = list.oldest; slot !== undefined; slot = list.oldest) {
        const served = attempt(slot.pop) ? slot : needingNoSlot(slot);
        if (served === undefined || (served !== slot && !attempt(served.pop))) break;
        this.remove(served.pop);
        if (isEnough()) return this.#markDue(list);
      }
    }
  }

  #notifyGroups(groups: Map<string, GroupWaiters> | undefined, claimable: Claimable): void {
    if (groups === undefined) return;
    for (const group of claimable.groups ?? groups.keys()) {
      const waiters = groups.get(group);
      // Pops that are pinned to a partition go before those that can use any partition.
      if (waiters?.pinned !== undefined) this.#notifyPinned(waiters.pinned, claimable.partitions());
      if (waiters?.granted === undefined) this.#markDue(waiters?.anyPartition);
      else this.#notifyGranted(waiters.granted, waiters.anyPartition, claimable.queue);
    }
  }

  /** The list with the oldest pop goes first, so that no set of grants starves another. */
  #notifyGranted(
    granted: Map<string, WaitList>,
    unlimited: WaitList | undefined,
    queue: string,
  ): void {
    const lists = [...granted.values()].filter(({ access }) => isGranted(access?.grants, queue));
    if (unlimited !== undefined) lists.push(unlimited);
    lists.sort((a, b) => a.oldest!.pop.ticket - b.oldest!.pop.ticket);
    for (const list of lists) this.#markDue(list);
  }

  #notifyPinned(pinned: Map<string, WaitList>, partitions: Iterable<string> | 'all'): void {
    for (const name of partitions === 'all' ? pinned.keys() : partitions) {
      this.#markDue(pinned.get(name));
    }
  }

  #markDue(list: WaitList | undefined): void {
    if (list?.oldest !== undefined) this.#due.add(list);
  }

  #listOf(command: PopCommand): WaitList {
    const { scope, group, access } = command;
    const [index, key] = this.#placeOf(command);
    const groups = index.get(key) ?? new Map<string, GroupWaiters>();
    const waiters = groups.get(group) ?? {
      tenant: access?.tenant === DEFAULT_TENANT ? undefined : access?.tenant,
      count: 0,
      anyPartition: undefined,
      pinned: undefined,
      granted: undefined,
    };
    index.set(key, groups.set(group, waiters));
    if (scope.kind === 'labels' && access?.grants !== undefined) {
      waiters.granted ??= new Map();
      const grantsKey = accessKey(access);
      const list = waiters.granted.get(grantsKey) ?? newList(waiters, undefined, access);
      waiters.granted.set(grantsKey, list);
      return list;
    }
    if (scope.kind !== 'partition') return (waiters.anyPartition ??= newList(waiters, undefined));
    waiters.pinned ??= new Map();
    const list = waiters.pinned.get(scope.partition) ?? newList(waiters, scope.partition);
    waiters.pinned.set(scope.partition, list);
    return list;
  }

  #closeList({ waiters, partition, access }: WaitList, command: PopCommand): void {
    if (access !== undefined) waiters.granted?.delete(accessKey(access));
    else if (partition === undefined) waiters.anyPartition = undefined;
    else waiters.pinned?.delete(partition);
    if (waiters.pinned?.size === 0) waiters.pinned = undefined;
    if (waiters.granted?.size === 0) waiters.granted = undefined;
    if ((waiters.anyPartition ?? waiters.pinned ?? waiters.granted) !== undefined) return;
    const [index, key] = this.#placeOf(command);
    const groups = index.get(key)!;
    groups.delete(command.group);
    if (groups.size === 0) index.delete(key);
  }

  #placeOf({ scope, access }: PopCommand): readonly [WaiterIndex, string] {
    if (scope.kind !== 'labels') return [this.#byQueue, tenantKey(access?.tenant, scope.queue)];
    return [this.#byLabels, tenantKey(access?.tenant, labelKey(scope.namespace, scope.task))];
  }
}

function newList(waiters: GroupWaiters, partition: string | undefined, access?: Access): WaitList {
  return { waiters, partition, access, committingCount: 0, oldest: undefined, newest: undefined };
}

function labelKey(namespace: string, task: string): string {
  return `${namespace.length}:${namespace}${task}`;
}

/** If a pop has lacked a slot of its pool, the oldest one behind it that commits on delivery, and so needs none. */
function needingNoSlot({ pop, list, newer }: Slot): Slot | undefined {
  if (list.committingCount === 0 || pop.command.autoAck) return undefined;
  if (pop.lastEmpty?.kind !== 'pop' || pop.lastEmpty.emptyReason !== 'inflight_limit')
    return undefined;
  let slot = newer;
  while (slot !== undefined && !slot.pop.command.autoAck) slot = slot.newer;
  return slot;
}
