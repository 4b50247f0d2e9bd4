// The context of planning: the state it reads, the entry it writes, and scratch memory. An effect
// is written and applied in one step, so the state always reflects the entry so far.

import { assert, InvariantError, ByteWriter, Slab } from '@queen-ts/base';
import { BLOCK_LINKS_SIZE_MAX, EntryWriter } from '@queen-ts/protocol';
import type {
  Access,
  AckOutcome,
  Command,
  CursorDeleteEffect,
  CursorPutEffect,
  Effect,
  EncodedLinks,
  HandoutPutEffect,
  HandoutResetEffect,
  HandoutSettleEffect,
  LinkedBlock,
  Outcome,
  PushCommand,
  Refused,
  TransactionCommand,
} from '@queen-ts/protocol';
import type { Subject } from '../tables/result-subjects.ts';
import { writeNextLinks } from './block-links.ts';
import { ColdSweep, LoadWait } from './cold-sweep.ts';
import { Discoveries } from './discoveries.ts';
import type { Demand, Removal, RemovalStep, RiderDecision } from './feature-types.ts';
import { IdMatcher } from './id-matcher.ts';
import type { JobHooks } from './job-hooks.ts';
import { LetterBudget } from './letter-budget.ts';
import type { EngineLimits } from './limits.ts';
import { budgetedPartitions, SpentCounters } from './numbers.ts';
import { PartitionSweep } from './partition-sweep.ts';
import { Quarantine } from './quarantine.ts';
import type { GroupState, QueueState } from './queue-state.ts';
import type { Growth } from './state-budget.ts';
import type { State } from './state.ts';
import { entityOf } from './tenancy/owner.ts';
import { Scope } from './tenancy/scope.ts';

const SCRATCH_ITEMS_MIN = 1024;

/** Plans the commands that belong to features. */
export interface FeaturePlanner {
  plan(context: PlanContext, command: Command): Outcome;
  /** Decides a command that is part of a transaction, without emitting its effects. */
  prepare(
    context: PlanContext,
    command: { readonly kind: string },
    transaction?: TransactionCommand,
  ): RiderDecision;
  /** Removes a bounded part of what features store for a tenant. Returns whether nothing is left. */
  removeTenant(context: PlanContext, tenant: string, which: 'queueCreators' | 'all'): boolean;
  /** Removes a bounded number of the messages that features hold for a queue. */
  removeMessages(context: PlanContext, queue: QueueState, removal: Removal): RemovalStep;
}

/** The checks of the caller's quota. Each `refuse…` returns undefined when the request may go on. */
export interface QuotaChecks {
  /** Checks that the queue `name` may be created. */
  refuseQueue(context: PlanContext, name: string): Refused | undefined;
  /** @param measure finds the exact demand. It is called only when an upper bound does not fit. */
  refusePush(
    context: PlanContext,
    push: PushCommand,
    measure: (context: PlanContext, push: PushCommand) => Demand,
  ): Refused | undefined;
  /** Checks that the caller's stored bytes may grow. */
  refuseGrowth(context: PlanContext, growthBytes: number): Refused | undefined;
  /** Whether {@link refuseGrowth} would refuse. Counts no refusal. */
  isGrowthRefused(context: PlanContext, growthBytes: number): boolean;
  /** Checks that an ordered table may grow, within the caller's quota and the state memory budget with its reserve. */
  refuseStateGrowth(context: PlanContext, growth: Growth): Refused | undefined;
  /** The same without the quota. */
  refuseOverShare(context: PlanContext, growth: Growth): Refused | undefined;
  /** Checks that the caller's KV quota has room for more rows and bytes. */
  refuseKvGrowth(
    context: PlanContext,
    growth: { rows: number; bytes: number; isFinishing?: boolean },
  ): Refused | undefined;
  /** Counts stored messages against the caller's rate. */
  chargeMessages(context: PlanContext, count: number): void;
  /** The time until the caller's rate admits another push; 0 if it does now. */
  rateWaitMs(context: PlanContext): number;
}

/** The columns of a push's outcome while it is planned, by item position. */
export interface PlannedItems {
  readonly command: PushCommand;
  readonly statuses: Uint8Array;
  readonly offsets: Float64Array;
  readonly messageIds: Uint32Array;
  errors: Map<number, Pick<Refused, 'code' | 'message'>> | undefined;
}

/** Takes the items out of one push that are delayed, or are duplicates of delayed messages. */
export interface DelayedItems {
  /** Returns true if it handles this item, which is then not appended. `group` is an index into `groupColumns`. */
  takes(position: number, group: number): boolean;
  /** What storing the items taken so far would need. */
  demand(): Demand;
  /** Why they cannot be stored, if so. */
  refusal(): Refused | undefined;
  /** Stores them, and returns how many it stored. */
  store(): number;
}

/** Delays on pushes, which the layer of features implements with timers. */
export interface Delays {
  /** Undefined for nearly every push: one without delays, to queues without pending delayed messages. */
  itemsOf(context: PlanContext, plan: PlannedItems): DelayedItems | undefined;
  /** Checks the delayed items of a push that has some. */
  refuse(context: PlanContext, push: PushCommand): Refused | undefined;
}

/** The effects on one cursor or its hand-outs. */
export type MoveEffect =
  | CursorPutEffect
  | CursorDeleteEffect
  | HandoutPutEffect
  | HandoutSettleEffect
  | HandoutResetEffect;

/** Sees each effect that the leader plans, before it is applied. */
export interface EffectObserver {
  noteEffect(state: State, effect: Effect): void;
  /** Tells the observer that all items of an ack belong to one queue, which saves a look-up per item. */
  noteOneQueue(outcome: AckOutcome): void;
}

/** What the layers above the state give to planning. */
export interface PlanDependencies {
  readonly applyEffect: (state: State, effect: Effect) => void;
  readonly features: FeaturePlanner;
  readonly quotas: QuotaChecks;
  readonly delays: Delays;
  readonly jobsOf: (context: PlanContext) => JobHooks;
}

/** The cleaner's search for tombstones in a lane whose next keys have no room. */
export interface TombstoneSearch {
  /** The lane's queue, and the offset at which its compaction waits. */
  readonly queue: number;
  readonly from: number;
  /** The offset of the next record to look at. */
  position: number;
  isRunning: boolean;
}

/** Reused for every planning cycle. */
export class PlanContext {
  readonly state: State;
  readonly limits: EngineLimits;
  readonly features: FeaturePlanner;
  readonly quotas: QuotaChecks;
  readonly delays: Delays;
  readonly jobs: JobHooks;
  readonly letters: LetterBudget;
  /** The numbers of the dead letters whose notices the current command or sweep has yet to append. */
  readonly noticesDue: number[] = [];
  /** See {@link mention}. */
  readonly subjects: Subject[] = [];
  readonly head = new EntryWriter();
  /** Replaced for every cycle, because the log takes ownership of the finished payload. */
  payload = new ByteWriter({ capacity: 0 });
  /** Scratch for the outcome that is remembered. */
  readonly outcomeBytes = new ByteWriter({ capacity: 256 });
  /** Allocates the typed arrays of outcomes. */
  readonly slab = new Slab();
  /** Matches the ids of ack targets. */
  readonly matcher: IdMatcher;
  /** Whether dead letters have to wait: they copy messages, and a disk is full. */
  isDiskFull = false;
  /** Planners refuse what needs a number from one of these. */
  readonly spent = new SpentCounters();
  /** Counts effects for monitoring. */
  activity: EffectObserver | undefined = undefined;
  /** Background jobs name each item to it before they work on that item. */
  quarantine = new Quarantine();
  /** Counts the writes to the entry's head that have begun, including one that threw. */
  writesBegun = 0;
  /** See `Engine.isPopLoading`. */
  isPopLoading = false;
  /** The times of the last cycle with a command, and of the last in which retention had work. */
  commandUs = 0;
  retentionUs = 0;
  /** The cached queues of discovery pops. */
  readonly discoveries = new Discoveries();
  /**
   * Groups whose fresh messages wait for room under `handoutsMax`, each with the fewest hand-outs of
   * a partition that waits. That partition is the first to get room.
   */
  readonly capped = new Map<GroupState, number>();
  /** Passes of retention and of the cleanup of partitions. */
  readonly retention = new PartitionSweep();
  /** The partitions of retention's pass that need directories, and whether the pass has seen all others. */
  readonly coldRetention = { sweep: new ColdSweep(), isOnlyRest: false, visitsPerCall: 0 };
  readonly cleanup = new PartitionSweep();
  /** The next row of the lanes, once the pass of retention has reached them; 0 before. */
  laneRetentionRow = 0;
  /** The cleaner's next lane, whether its round has left work, and its waits for segments. */
  readonly laneCleanup = {
    row: 1,
    isBehind: false,
    /** By lane row. */
    searches: new Map<number, TombstoneSearch>(),
    records: new LoadWait(),
    directories: new LoadWait(),
  };
  readonly keyCleanup = new PartitionSweep();
  readonly #links = { bytes: new Uint8Array(BLOCK_LINKS_SIZE_MAX), size: 0 };
  readonly #applyEffect: PlanDependencies['applyEffect'];
  readonly #defaultScope: Scope;
  #scope: Scope | undefined = undefined;
  /** The size of the entry when the current command or step of background work began. */
  #stepStartBytes = 0;
  #copiedBytes = 0;
  #items = new Uint32Array(SCRATCH_ITEMS_MIN);

  constructor(state: State, limits: EngineLimits, dependencies: PlanDependencies) {
    this.state = state;
    this.limits = limits;
    this.letters = new LetterBudget(limits);
    this.features = dependencies.features;
    this.quotas = dependencies.quotas;
    this.delays = dependencies.delays;
    this.#applyEffect = dependencies.applyEffect;
    this.matcher = new IdMatcher(state.tableSeed);
    this.#defaultScope = new Scope(state, undefined);
    this.jobs = dependencies.jobsOf(this);
  }

  /** The size of the open cycle's entry so far. */
  get entryBytes(): number {
    return this.head.sizeBytes + this.payload.length;
  }

  /** Begins a command or a step of background work, which may add `commandBytesMax` to the entry. */
  startStep(): void {
    this.head.close();
    this.#stepStartBytes = this.entryBytes;
    this.#copiedBytes = 0;
  }

  /** What the step has added to the entry, and the bytes that applying its effects copies beyond that. */
  get stepBytes(): number {
    return this.entryBytes - this.#stepStartBytes + this.#copiedBytes;
  }

  /** Counts the bytes that an effect makes every node copy, although they are not in the entry. */
  noteCopy(sizeBytes: number): void {
    this.#copiedBytes += sizeBytes;
  }

  /** What the step may still spend on items that could also be left for later. */
  get roomBytes(): number {
    return this.limits.commandBytesMax / 8 - this.stepBytes;
  }

  /**
   * Whether the step may begin another such item. While it may, an item with the largest message still fits.
   * @param pendingBytes what the step has collected, but not written yet.
   */
  hasRoom(pendingBytes = 0): boolean {
    return pendingBytes < this.roomBytes;
  }

  /** Throws InvariantError if the step has passed its limit. The leader then drops the cycle, and proposes nothing of it. */
  checkStepBytes(): void {
    const bytes = this.entryBytes - this.#stepStartBytes;
    if (bytes > this.limits.commandBytesMax)
      throw new InvariantError(
        `one step adds ${bytes} bytes to an entry, and the limit is ${this.limits.commandBytesMax}`,
      );
  }

  /** Whether a dead letter that can be put off may be filed now: it needs disk space and a number. */
  get mayFile(): boolean {
    return !this.isDiskFull && !this.spent.deadLetter;
  }

  /** How many partitions may still be created. */
  get partitionRoom(): number {
    const { state, limits } = this;
    const used = budgetedPartitions(state) + state.reservedPartitions;
    return Math.max(0, (limits.partitionsMax ?? Infinity) - used);
  }

  /** The queues that the caller may see. Throws InvariantError outside {@link within}. */
  get scope(): Scope {
    assert(this.#scope !== undefined, 'planning without a caller has no scope');
    return this.#scope;
  }

  /** Declares that the command's outcome holds a partition's name, ids or reasons, which its erasure must remove. */
  mention(queue: string, partition: string): void {
    const entity = entityOf(this.state, this.scope.tenant, partition);
    const last = this.subjects.at(-1);
    if (last?.entity !== entity || last.queue !== queue) this.subjects.push({ entity, queue });
  }

  /** Runs `plan` on behalf of the caller of `command`. */
  within<C extends { readonly access?: Access | undefined }, T>(
    command: C,
    plan: (context: PlanContext, command: C) => T,
  ): T {
    const { access } = command;
    const outer = this.#scope;
    this.#scope = access === undefined ? this.#defaultScope : new Scope(this.state, access);
    try {
      return plan(this, command);
    } finally {
      this.#scope = outer;
    }
  }

  /** Writes an effect to the entry and applies it. */
  emit(effect: Exclude<Effect, MoveEffect>): void {
    if (effect.kind !== 'jobData') this.head.close();
    this.#write(effect);
  }

  /** Writes and applies an effect that may pass jobs. The caller must tell them, as `messaging/groups/moves.ts` does. */
  emitMove(effect: MoveEffect): void {
    this.#write(effect);
  }

  /**
   * The bytes of an effect that the caller adds to, and applies itself. It ends with the step or at the next {@link emit}.
   * Cursor moves and `jobData` do not end it, so it must mean the same before and after them.
   */
  extend(kind: 'jobRanges'): ByteWriter {
    this.writesBegun += 1;
    this.checkStepBytes();
    return this.head.extend(kind);
  }

  #write(effect: Effect): void {
    this.writesBegun += 1;
    this.head.effect(effect);
    this.checkStepBytes();
    this.activity?.noteEffect(this.state, effect);
    this.#applyEffect(this.state, effect);
  }

  /** `Quarantine.admits` for a partition row. The item is the partition's number, which a rebuild keeps. */
  admitsPartition(row: number): boolean {
    const { partitions, queues } = this.state;
    return this.quarantine.admits(
      queues.get(partitions.queue.get(row))!,
      partitions.number.get(row),
    );
  }

  /** Encodes the links of a partition's next block. The result is valid until the next call. */
  linksOf(row: number, block: LinkedBlock): EncodedLinks {
    const links = this.#links;
    links.size = writeNextLinks(links.bytes, this.state.blocks, row, block);
    return links;
  }

  /** Scratch for one command's item positions; valid until the next call. */
  items(count: number): Uint32Array {
    if (this.#items.length < count) this.#items = new Uint32Array(count * 2);
    return this.#items;
  }
}
