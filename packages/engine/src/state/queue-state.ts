// The state of a queue and of its groups. These are plain objects, but a node may hold a million of
// them, so rarely used fields are allocated on first use.

import type {
  Consumption,
  EmptyReason,
  Exit,
  Id128,
  QueueOptions,
  ResolvedPopOptions,
  SubscriptionStart,
  TaskDefinition,
} from '@queen-ts/protocol';
import {
  CONSUMPTION,
  DEFAULT_TENANT,
  PRESETS,
  resolvePopOptions,
  SUBSCRIPTION_START,
  TASK_GROUP,
} from '@queen-ts/protocol';
import { Distribution } from '../tables/distribution.ts';
import { ReadyRing } from '../tables/ready-ring.ts';
import { TICK_US } from '../tables/timing-wheel.ts';
import { PartitionList } from './partition-list.ts';
import { namedBytes, OBJECT_BYTES } from './tenancy/object-bytes.ts';
import { GroupTally } from './totals/tallies.ts';
import type { QueueTally } from './totals/tallies.ts';
import type { ColdSweep } from './cold-sweep.ts';
import type { Routing } from './routing/route.ts';

const US_PER_SECOND = 1_000_000;

/** Ids are remembered for acks this long even with a shorter dedup window (wire contract §12). */
const REMEMBER_SECONDS_MIN = 900;

/** Up to this many groups, a queue searches them linearly. With more, it builds an index. */
const UNINDEXED_GROUPS_MAX = 4;

const NONE: readonly never[] = [];
const NO_CONFIGS: ReadonlyMap<string, string> = new Map();
const NO_COUNTS: ReadonlyMap<string, number> = new Map();

/** The stored definition of a task. */
export interface KnownTask extends TaskDefinition {
  /** A submitter has stored it, and no worker yet. It refuses no job. */
  readonly isProvisional: boolean;
  /** When a worker first asked for order. Older jobs may run side by side. */
  readonly orderedSinceUs?: number | undefined;
  /** Its queue or group was deleted, and no worker has been seen since. */
  readonly isExpiring: boolean;
}

/** One queue. */
export class QueueState {
  readonly number: number;
  readonly tenant: string;
  /** The hidden queue of a filtered group takes the name of its source. See {@link key}. */
  name: string;
  readonly id: Id128;
  readonly createdUs: number;
  options: QueueOptions;
  /** A deleted queue is invisible, and stays here until its partitions have been removed. */
  isDeleted = false;
  readonly partitions = new PartitionList();
  /** In the order they were created. */
  groups: readonly GroupState[] = NONE;
  #groupsByName: Map<string, GroupState> | undefined = undefined;
  /** Its place in the label index; undefined without labels. Derived. */
  listing: Listing | undefined = undefined;
  /** Retained messages and blocks of all partitions, and the size of the blocks in bytes. */
  retainedMessages = 0;
  retainedBlocks = 0;
  retainedBytes = 0;
  /** Size of what its lanes retain: their own blocks, and the append blocks that those point to. Derived. */
  laneBytes = 0;
  /** The Kafka configs of a topic that are no options. */
  topicConfigs = NO_CONFIGS;
  deadLetters = 0;
  /** Its retained and settled messages with a dead letter, as last counted. Derived. */
  failedMessages = 0;
  /** The entry that has changed a subscription since, which can change that count in every partition; else 0. */
  recountIndex = 0;
  /** Row of its oldest dead letter, 0 without any. Derived. */
  oldestDeadLetter = 0;
  /** Size of the records of its dead letters. Derived. */
  deadLetterBytes = 0;
  /** The number of its messages whose delivery concerns a job. Derived. */
  jobCount = 0;
  /** The number of its rows in `Priorities`. Derived. */
  priorityCount = 0;
  /** False only if it has no partition `Default.priority-N`. Derived. */
  mayHavePriorityPartition = true;
  /**
   * Memory used by the queue and its groups, partitions, cursors and unsettled messages. Derived.
   */
  objectBytes: number;
  /** The totals of its tenant, which include this queue until it is deleted. Derived. */
  tenantUsage: { storedBytes: number; handouts: number } | undefined = undefined;
  /** The hand-outs of all its groups. */
  handouts = 0;
  /** Time of the newest append that its partitions saw, 0 before the first. Derived. */
  newestAppendUs = 0;
  /** The entry of its newest append; after a restore, of the newest that is retained. Derived. */
  newestEntry = 0;
  /** No client's transaction id was remembered for it after this time. Derived, and later after a restore. */
  newestIdUs = 0;
  /** Its class in `RememberedIds`, which follows from {@link rememberUs}. */
  idClass = 0;
  /**
   * The queue's running totals; undefined until a partition has had a message or a cursor. Derived.
   */
  tally: QueueTally | undefined = undefined;
  /** Undefined unless it has read other queues, or has been read. */
  routing: Routing<QueueState> | undefined = undefined;
  /** The task of its name. Derived. */
  task: KnownTask | undefined = undefined;

  constructor(queue: {
    readonly number: number;
    readonly tenant?: string | undefined;
    readonly name: string;
    readonly id: Id128;
    readonly createdUs: number;
    readonly options: QueueOptions;
  }) {
    this.number = queue.number;
    this.tenant = queue.tenant ?? DEFAULT_TENANT;
    this.name = queue.name;
    this.id = queue.id;
    this.createdUs = queue.createdUs;
    this.options = queue.options;
    this.objectBytes = namedBytes('QUEUE', queue.name);
  }

  /** Changes {@link objectBytes}, and the tenant's total with it. */
  addObjectBytes(delta: number): void {
    this.objectBytes += delta;
    if (this.tenantUsage !== undefined) this.tenantUsage.storedBytes += delta;
  }

  /** What its messages count for in a quota. Partitions and lanes share blocks, so the larger size counts. */
  get messageBytes(): number {
    return Math.max(this.retainedBytes, this.laneBytes);
  }

  /** Changes {@link retainedBytes}, and the tenant's total with it. */
  addRetainedBytes(delta: number): void {
    const before = this.messageBytes;
    this.retainedBytes += delta;
    if (this.tenantUsage !== undefined) this.tenantUsage.storedBytes += this.messageBytes - before;
  }

  /** Changes {@link laneBytes}, and the tenant's total with it. */
  addLaneBytes(delta: number): void {
    const before = this.messageBytes;
    this.laneBytes += delta;
    if (this.tenantUsage !== undefined) this.tenantUsage.storedBytes += this.messageBytes - before;
  }

  /** Changes {@link deadLetterBytes}, and the tenant's total with it. */
  addDeadLetterBytes(delta: number): void {
    this.deadLetterBytes += delta;
    if (this.tenantUsage !== undefined) this.tenantUsage.storedBytes += delta;
  }

  /** The name that is unique in its tenant. */
  get key(): string {
    return this.routing?.key ?? this.name;
  }

  /** Whether it holds the matches of a filtered group. */
  get isHidden(): boolean {
    return this.routing?.key !== undefined;
  }

  /** Whether it reads other queues, or waits for a deleted source. */
  get isReader(): boolean {
    const route = this.routing?.route;
    return route !== undefined && route.rules.length + route.awaited.length > 0;
  }

  /** The source of a hidden queue, and otherwise the queue itself. */
  get base(): QueueState {
    return (this.isHidden && this.routing!.route!.sources[0]) || this.routing?.retiredFrom || this;
  }

  /** The queue itself, and the hidden queues of its filtered groups, also of deleted ones. */
  get withHidden(): QueueState[] {
    return [
      this,
      ...(this.routing?.readers ?? []).map((it) => it.queue).filter((it) => it.isHidden),
      ...(this.routing?.retired ?? []),
    ];
  }

  /** Its dead letters, with those of its filtered groups. */
  get allDeadLetters(): number {
    if (this.routing === undefined) return this.deadLetters;
    return this.withHidden.reduce((sum, { deadLetters }) => sum + deadLetters, 0);
  }

  /** The queue that a group consumes: this one, unless the group is filtered. */
  queueOfGroup(name: string): QueueState {
    return this.routing?.filtered.get(name) ?? this;
  }

  /** The hidden queue that holds the dead letters of a deleted filtered group. */
  retiredQueueOf(group: string): QueueState | undefined {
    return this.routing?.retired.find((it) => it.routing!.route!.group === group);
  }

  /** The group of a name. */
  groupByName(name: string): GroupState | undefined {
    if (this.#groupsByName !== undefined) return this.#groupsByName.get(name);
    for (const group of this.groups) if (group.name === name) return group;
    return undefined;
  }

  /** Adds a group whose name is free. */
  addGroup(group: GroupState): void {
    this.groups = this.groups.concat(group);
    this.addObjectBytes(namedBytes('GROUP', group.name));
    this.#groupsByName?.set(group.name, group);
    if (this.groups.length <= UNINDEXED_GROUPS_MAX) return;
    this.#groupsByName ??= new Map(this.groups.map((it) => [it.name, it]));
  }

  /** Removes a group. */
  removeGroup(group: GroupState): void {
    this.groups = this.groups.filter((it) => it !== group);
    this.addObjectBytes(-namedBytes('GROUP', group.name));
    this.#groupsByName?.delete(group.name);
  }

  /** The number of its Kafka partitions; 0 unless it is a topic. */
  get laneCount(): number {
    return this.options.kafkaPartitions ?? 0;
  }

  /** Whether messages that fail for good become dead letters; otherwise they are dropped. */
  get keepsDeadLetters(): boolean {
    return this.options.deadLetterQueue || this.options.dlqAfterMaxRetries;
  }

  /** Age at which an append becomes deliverable, in microseconds. */
  get delayUs(): number {
    return Math.max(0, this.options.delayedProcessing) * US_PER_SECOND;
  }

  /** Quiet time before a partition delivers, in microseconds. */
  get windowUs(): number {
    return Math.max(0, this.options.windowBuffer) * US_PER_SECOND;
  }

  /** Longest time that the window holds a message back, in microseconds; Infinity without a limit. */
  get windowMaxUs(): number {
    return (this.options.windowBufferMaxSeconds ?? Infinity) * US_PER_SECOND;
  }

  /** What keeps the newest message of the queue from being delivered now, if anything does. */
  holdAt(nowUs: number): 'window' | 'delayed' | undefined {
    // Round up to a whole tick, as the timers that end a delay or window do.
    const isYounger = (us: number): boolean =>
      us > 0 && Math.ceil((this.newestAppendUs + us) / TICK_US) * TICK_US > nowUs;
    if (isYounger(this.windowUs)) return 'window';
    return isYounger(this.delayUs) ? 'delayed' : undefined;
  }

  /** Age up to which a transaction id is a duplicate, in microseconds; 0 means never. */
  get dedupUs(): number {
    return this.options.dedupWindowSeconds * US_PER_SECOND;
  }

  /** How long transaction ids are remembered, in microseconds. */
  get rememberUs(): number {
    const { dedupWindowSeconds, idRetentionSeconds, completedRetentionSeconds } = this.options;
    const seconds = idRetentionSeconds ?? completedRetentionSeconds;
    return Math.max(dedupWindowSeconds, seconds, REMEMBER_SECONDS_MIN) * US_PER_SECOND;
  }
}

/** Most {@link ExitRange}s that a group remembers. */
const EXITS_MAX = 1024;

/** Histogram buckets for {@link GroupState.attempts} and {@link GroupState.windowUsed}. */
const ATTEMPT_BOUNDS = [1, 2, 4, 8, 16];
const WINDOW_USED_BOUNDS = [0.25, 0.5, 0.75, 1];

/** A range of a partition's messages that a group finished with other than by an ack. */
export interface ExitRange {
  readonly partition: number;
  readonly from: number;
  readonly toExclusive: number;
  readonly exit: Exit;
}

/** The consumption settings of a group whose mode was never set. */
export const IN_ORDER: Consumption = {
  mode: CONSUMPTION.ORDERED,
  version: 0,
  epoch: 0,
  options: {},
  drain: undefined,
  drainTimedOutUs: undefined,
};

/** After this many resumed partitions, another one has a turn, so that endless jobs starve nobody. */
export const RESUMED_STREAK_MAX = 16;

/** One group of one queue. */
export class GroupState {
  readonly number: number;
  readonly queue: QueueState;
  readonly name: string;
  /**
   * False while only single-partition pops have used the group: it has cursors but no subscription.
   */
  isRegistered = false;
  registeredUs = 0;
  mode: SubscriptionStart = SUBSCRIPTION_START.ALL;
  fromUs = 0;
  conflation = false;
  /** The ready ring: a superset of the claimable partition ordinals below {@link walkFrom}. */
  readonly ready = new ReadyRing();
  /**
   * The walk: partitions from this ordinal on have not been visited since the group was registered.
   */
  walkFrom = 0;
  /** The ready partitions that a pop has taken out of the ring, because their next message is in a segment. */
  cold: ColdSweep | undefined = undefined;
  /** The ready partitions that go first, because a suspended job goes on there. Only the leader has any. */
  resumed: ReadyRing | undefined = undefined;
  /** How many of those have had a turn since another partition has. */
  resumedStreak = 0;
  /** Its place in a pool, once that has been needed. Derived. */
  seat: PoolSeat | undefined = undefined;
  /** The discovery pops that cover the queue for this group. Derived. */
  watches: readonly GroupWatcher[] = NONE;
  #cursors = 0;
  /** Number of cursors with a lease whose expiry has not been processed. */
  leases = 0;
  /** Number of cursors with a backoff whose end has not been processed. Derived. */
  backoffs = 0;
  /**
   * Ordinal of a partition that must be delivered in a pop of its own, or -1. The next pop starts
   * there. Derived.
   */
  soloOrdinal = -1;
  /**
   * Number of the group's dead letters. While there are any, the group's row is kept for its name.
   */
  deadLetters = 0;
  /** The group's running totals. Derived. */
  readonly tally = new GroupTally();
  /** Time of the last claim, ack or seek, or of the loaded checkpoint if that is later. Derived. */
  activeUs = 0;
  #consumption = IN_ORDER;
  /** Cache of {@link options} for the group of a task, with what it was made of. */
  #ofTask: { task: KnownTask; base: QueueOptions; options: QueueOptions } | undefined;
  /** Cache of {@link popOptions}, and the options that it was resolved against. */
  #popOptions: ResolvedPopOptions | undefined;
  #queueOptions: QueueOptions | undefined;
  /** During a mode change, partitions below this ordinal are ready for the new mode. Derived. */
  endedTo = 0;
  /** The progress within the partition at {@link endedTo}, as an offset. Derived. */
  freedTo = 0;
  /** Whether workers share its partitions: pop mode. */
  isPopMode = false;
  #handouts = 0;
  #heldHandouts = 0;
  /** Number of messages in leased batches and hand-outs whose expiry has not been processed. Derived. */
  leasedMessages = 0;
  /** Why the group's last empty pop was empty. Derived. */
  blockedBy: EmptyReason = 'empty';
  #counts: Map<string, number> | undefined = undefined;
  #attempts: Distribution | undefined = undefined;
  #windowUsed: Distribution | undefined = undefined;
  /** The newest exits, oldest first. */
  exits: ExitRange[] = [];

  constructor(group: {
    readonly number: number;
    readonly queue: QueueState;
    readonly name: string;
  }) {
    this.number = group.number;
    this.queue = group.queue;
    this.name = group.name;
  }

  /** The number of its cursors. They count against the tenant's quota. */
  get cursors(): number {
    return this.#cursors;
  }

  set cursors(count: number) {
    this.queue.addObjectBytes((count - this.#cursors) * OBJECT_BYTES.CURSOR);
    this.#cursors = count;
  }

  /**
   * Number of unsettled hand-outs. An ordered group has some until it passes those left from pop
   * mode.
   */
  get handouts(): number {
    return this.#handouts;
  }

  set handouts(count: number) {
    const { queue } = this;
    const added = count - this.#handouts;
    this.#handouts = count;
    queue.handouts += added;
    queue.addObjectBytes(added * OBJECT_BYTES.HANDOUT);
    if (queue.tenantUsage !== undefined) queue.tenantUsage.handouts += added;
  }

  /** Those of held offsets. The counts of the queue and the tenant leave them out. */
  get heldHandouts(): number {
    return this.#heldHandouts;
  }

  set heldHandouts(count: number) {
    const { queue } = this;
    const added = count - this.#heldHandouts;
    this.#heldHandouts = count;
    queue.handouts -= added;
    if (queue.tenantUsage !== undefined) queue.tenantUsage.handouts -= added;
  }

  /** The others. */
  get cappedHandouts(): number {
    return this.#handouts - this.#heldHandouts;
  }

  /** The mode, its options, and any mode change in progress. */
  get consumption(): Consumption {
    return this.#consumption;
  }

  set consumption(consumption: Consumption) {
    this.#consumption = consumption;
    this.#popOptions = undefined;
    this.endedTo = 0;
    this.freedTo = 0;
    this.isPopMode = consumption.mode === CONSUMPTION.POP;
  }

  /** The task whose workers it is. */
  get task(): KnownTask | undefined {
    return this.name === TASK_GROUP ? this.queue.base.task : undefined;
  }

  /** The options of its queue, with the retries of its task. */
  get options(): QueueOptions {
    const { task } = this;
    const base = this.queue.options;
    if (task === undefined) return base;
    if (this.#ofTask?.task !== task || this.#ofTask.base !== base) {
      const { retryLimit, backoffMs = [], backoffJitterPercent = 0 } = task.options;
      const preset = { preset: 'jobs', maxExpiries: PRESETS.jobs.maxExpiries } as const;
      const retries = { retryLimit, backoffMs, backoffJitterPercent };
      const options = { ...(base.preset === undefined && preset), ...base, ...retries };
      this.#ofTask = { task, base, options };
    }
    return this.#ofTask.options;
  }

  /** Whether an option limits the expired leases of a message in an ordered group. */
  get countsExpiries(): boolean {
    return this.options.maxDeliveries !== undefined || this.options.maxExpiries !== undefined;
  }

  /** Whether the jobs of a partition wait for each other. Those of an ordered task also do while it is still in pop mode. */
  get keepsOrder(): boolean {
    return !this.isPopMode || this.task?.orderedSinceUs !== undefined;
  }

  /** The pop mode options, with defaults filled in. */
  get popOptions(): ResolvedPopOptions {
    const { options } = this;
    if (this.#popOptions === undefined || this.#queueOptions !== options) {
      this.#popOptions = resolvePopOptions(this.#consumption.options, options);
      this.#queueOptions = options;
    }
    return this.#popOptions;
  }

  /** The most hand-outs of one partition. Only a `maxUnsettled` that was set counts those that wait. */
  get unsettledMax(): number {
    return this.#consumption.options.maxUnsettled ?? Infinity;
  }

  /** In pop mode, the counted deliveries that a message with this many failures may have; Infinity without a limit. */
  deliveryLimit(failures: number): number {
    const { maxExpiries = Infinity } = this.options;
    return Math.min(this.popOptions.maxDeliveries || Infinity, failures + maxExpiries);
  }

  /** False when a pop of the whole queue would certainly claim nothing. */
  get mayHaveWork(): boolean {
    const isReady = this.seat?.isActive ? this.seat.hasWork : this.ready.size + this.coldCount > 0;
    return isReady || this.walkFrom < this.queue.partitions.end;
  }

  /** Makes the next pops of the whole queue look at the partition with this ordinal. */
  offer(ordinal: number): void {
    if (!this.isRegistered) return;
    if (this.seat?.isActive) this.seat.offer(ordinal);
    else if (ordinal < this.walkFrom) this.ready.push(ordinal);
    this.notifyWatches();
  }

  /** Call it after {@link offer}, for a partition whose suspended job goes on. Few such jobs are then open at once. */
  offerFirst(ordinal: number): void {
    if (this.seat?.isActive) this.seat.offerFirst(ordinal);
    else if (this.isRegistered) (this.resumed ??= new ReadyRing()).push(ordinal);
  }

  /** The number of partitions in {@link cold}. */
  get coldCount(): number {
    return this.cold?.partitions.size ?? 0;
  }

  /** Forgets which partitions are ready. */
  clearReady(): void {
    this.ready.clear();
    this.resumed = undefined;
    this.cold = undefined;
  }

  /** Makes discovery pops visit the queue. */
  notifyWatches(): void {
    for (let i = 0; i < this.watches.length; i += 1) this.watches[i]!.markReady();
  }

  /**
   * Counters of pop mode events while this node led, by name. A colon separates an event from its
   * reason. Derived, and lost on restart.
   */
  get counts(): ReadonlyMap<string, number> {
    return this.#counts ?? NO_COUNTS;
  }

  /**
   * Histogram of how often a message had been delivered when it was acked or ended. Derived, like
   * {@link counts}.
   */
  get attempts(): Distribution {
    return (this.#attempts ??= new Distribution(ATTEMPT_BOUNDS));
  }

  /**
   * Fraction of the visibility timeout that had passed when a message was acked; above 1 for a late
   * ack.
   */
  get windowUsed(): Distribution {
    return (this.#windowUsed ??= new Distribution(WINDOW_USED_BOUNDS));
  }

  /** Adds to {@link counts}. */
  count(name: string, by = 1): void {
    this.#counts ??= new Map();
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + by);
  }

  /**
   * Records an exit, merging it with an adjacent one of the same kind. Drops the oldest when full.
   */
  noteExit(range: ExitRange): void {
    const last = this.exits.at(-1);
    const { partition, from, toExclusive, exit } = range;
    const isNext = last?.partition === partition && last.toExclusive === from && last.exit === exit;
    if (isNext) this.exits[this.exits.length - 1] = { ...last, toExclusive };
    else this.exits.push(range);
    if (this.exits.length > EXITS_MAX) this.exits.shift();
  }

  /**
   * Forgets a partition's exits, because its messages may be delivered again and end differently.
   */
  forgetExits(partition: number): void {
    if (this.exits.length === 0) return;
    this.exits = this.exits.filter((range) => range.partition !== partition);
  }
}

/** One period in which a queue has the same labels. */
export interface Listing {
  /** Undefined once the queue is deleted or has other labels. */
  queue: QueueState | undefined;
  /** Grows with every listing, so a reader can resume after the last one that it saw. */
  readonly sequence: number;
}

/** Tells a discovery pop when a group of one of its queues may have work. */
export interface GroupWatcher {
  /** The discovery that it belongs to, with the queues that it must look at again. */
  readonly discovery: { readonly lost: { push(queue: QueueState): void } };
  markReady(): void;
  end(): void;
}

/** What a group tells its pool (ADR 0106). */
export interface PoolSeat {
  /** Whether the pool keeps the group's ready partitions, in place of its ring. */
  readonly isActive: boolean;
  /** Whether the pool exists only for the group's priorities. */
  readonly isPrivate: boolean;
  readonly hasWork: boolean;
  /** The limit of the pool that holds partitions back, if one does. */
  readonly heldBy: EmptyReason | undefined;
  offer(ordinal: number): void;
  /** Puts a ready partition ahead of the others with its key and priority. */
  offerFirst(ordinal: number): void;
  /** Call it before the partition at `row` is removed. */
  forget(row: number): void;
  /** A lease or a hand-out in the partition at `row` has begun or ended. */
  countSlots(row: number, change: number): void;
  /** Call it when the group or its queue is deleted. */
  dissolve(): void;
}
