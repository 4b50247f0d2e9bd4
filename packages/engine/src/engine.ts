// The queue state machine. On the leader it turns commands into effects and applies them at once
// (apply-ahead planning, ADR 0004); on every other node it applies the entries that carry them. It
// owns no clock, no randomness and no I/O: time and ids come with the calls.

import { assert, ByteWriter, CodecError, InvariantError, unclearedBytes } from '@queen-ts/base';
import { DEFAULT_TENANT, EFFECT, writeOutcome } from '@queen-ts/protocol';
import type {
  Calendar,
  Command,
  Outcome,
  PopCommand,
  ReceiptKey,
  RequestId,
} from '@queen-ts/protocol';
import { FrozenState } from './checkpoint/frozen-state.ts';
import type { CycleStart, EngineOptions, QueueLabels } from './engine-types.ts';
import { FEATURES } from './features.ts';
import { DELAYS } from './features/delays/delayed-items.ts';
import { EphemeralDeclarations } from './features/ephemeral/state.ts';
import { JobTracker } from './features/jobs/hooks/tracker.ts';
import { QUOTA_CHECKS } from './features/quotas/checks.ts';
import { ephemeralAllowanceOf } from './features/quotas/usage.ts';
import { Schedules } from './features/schedules/state.ts';
import { planProtections, servedWith } from './features/served-with/feature.ts';
import { planPromotion } from './features/site/feature.ts';
import type { PromotionStart } from './features/site/feature.ts';
import { SiteState } from './features/site/state.ts';
import type { Site } from './features/site/state.ts';
import { countersOf, partitionCountOf } from './inspect/counters.ts';
import type { EngineCounters } from './inspect/counters.ts';
import { readQueues } from './inspect/listings/list-queues.ts';
import type { QueueFilter, QueueList } from './inspect/listings/queue-view.ts';
import { readMessage } from './inspect/messages/messages.ts';
import type { MessageAddress, MessageView } from './inspect/messages/messages.ts';
import { applyEffect } from './messaging/apply-effect.ts';
import { applyEntry, endEntry, startEntry } from './messaging/apply-entry.ts';
import { readDeadLetters } from './messaging/dead-letters/list.ts';
import type { DeadLetterFilter, DeadLetterList } from './messaging/dead-letters/list.ts';
import { topicViewOf } from './messaging/lanes/queries.ts';
import type { TopicView } from './messaging/lanes/queries.ts';
import { passesOf } from './messaging/passes.ts';
import { planCommand } from './messaging/plan-command.ts';
import { holdUs } from './messaging/pop/hold.ts';
import { noteUnmarked } from './messaging/push/kept-offsets.ts';
import {
  memoryOf,
  recall,
  refuseNewKey,
  refuseResend,
  rememberedForm,
} from './messaging/requests/repeats.ts';
import { Scheduler } from './state/background/scheduler.ts';
import { DigestHistory } from './state/digest-history.ts';
import { drainSignals } from './state/drain-signals.ts';
import { EntryPayloads, finished } from './state/entry-payloads.ts';
import type { EntryParts } from './state/entry-payloads.ts';
import { FeatureSet } from './state/feature-set.ts';
import { startNumbersAt } from './state/numbers.ts';
import { PlanContext } from './state/plan-context.ts';
import { advanceTimers, nextTimerUs } from './state/readiness.ts';
import type { SignalVisitor } from './state/signals.ts';
import { State } from './state/state.ts';
import type { ClusterIdentity, Maintenance } from './state/state.ts';
import { ownerOf } from './state/tenancy/owner.ts';
import { completed, EngineView } from './state/view.ts';
import { BLOCK_CACHE_SIZES_DEFAULT } from './tables/block-index.ts';
import { planRouting } from './messaging/routing/resume.ts';
import { ROUTING_JOB } from './messaging/routing/router.ts';
import { PoolMemory } from './state/pools/memory.ts';
import { Routes } from './state/routing/routes.ts';

/** The state of all queues, and the rules that change it. */
export class Engine {
  readonly #features = new FeatureSet(FEATURES);
  readonly #scheduler: Scheduler;
  readonly #state: State;
  readonly #context: PlanContext;
  readonly #payloads: EntryPayloads;
  readonly #site: SiteState;
  readonly #routes: Routes;
  /**
   * Multi-step requests in which some step had effects. They are remembered even if the last step
   * has none.
   */
  readonly #begun = new WeakSet<RequestId>();
  /** Digests after the entries before the newest one. */
  readonly #digests = new DigestHistory();
  #isCycleOpen = false;
  #isFrozen = false;

  constructor(options: EngineOptions) {
    this.#payloads = new EntryPayloads(options.payloads, () => this.#state.closedIndex);
    const { tableSeed = 0, blockCache = BLOCK_CACHE_SIZES_DEFAULT, dedupMemory = {} } = options;
    this.#state = new State(this.#payloads, this.#features, { tableSeed, blockCache, dedupMemory });
    startNumbersAt(this.#state, options.limits.numberMin ?? 1);
    this.#state.handoutsMax = options.limits.handoutsMax;
    this.#state.feature(Schedules).nextCronMs = options.nextCronMs;
    this.#state.feature(PoolMemory).setLimits(options.limits);
    this.#site = this.#state.feature(SiteState);
    this.#routes = this.#state.feature(Routes);
    this.#routes.cipherOf = options.routeCipherOf;
    this.#routes.isSealingWaived = !options.routeCipherOf && !!options.storesPlaintextWithoutKey;
    this.#context = new PlanContext(this.#state, options.limits, {
      applyEffect,
      features: this.#features,
      quotas: QUOTA_CHECKS,
      delays: DELAYS,
      jobsOf: (context) => new JobTracker(context),
    });
    const ofFeatures = FEATURES.flatMap(({ background }) => background ?? []);
    this.#scheduler = new Scheduler([...ofFeatures, ...passesOf(this.#context)]);
  }

  /** Time of the newest entry planned or applied, in microseconds; 0 before the first. */
  get nowUs(): number {
    return this.#state.nowUs;
  }

  /** Undefined until the genesis effect is planned or applied. */
  get identity(): ClusterIdentity | undefined {
    return this.#state.identity;
  }

  /** The cluster version; 1 until it is raised. */
  get clusterVersion(): number {
    return this.#state.clusterVersion;
  }

  /** Converts between log time and the dates that clients see. */
  get calendar(): Calendar {
    return this.#state.calendar;
  }

  /** Which kinds of requests are paused. */
  get maintenance(): Maintenance {
    return this.#state.maintenance;
  }

  /** The protections that the data has been served with. */
  get servedWith(): ReturnType<typeof servedWith> {
    return servedWith(this.#state);
  }

  /** The fence and the promotion, if there are any. */
  get site(): Site {
    return this.#site.site;
  }

  /** Declared ephemeral queues. Read-only. */
  get ephemeral(): Readonly<EphemeralDeclarations> {
    return this.#state.feature(EphemeralDeclarations);
  }

  /** See {@link ephemeralAllowanceOf}. */
  ephemeralAllowance(tenant: string): number | 'suspended' {
    return ephemeralAllowanceOf(this.#state, tenant);
  }

  /** The tables, for snapshots, queries and tests in this package. Read-only. */
  get state(): State {
    return this.#state;
  }

  /** Starts a cycle. Throws InvariantError when one is open or time or index do not advance. */
  openCycle(cycle: CycleStart): void {
    assert(!this.#isCycleOpen, () => `cycle ${cycle.index} opened inside another`);
    this.#isCycleOpen = true;
    this.#context.quarantine = cycle.quarantine ?? this.#context.quarantine;
    this.#state.isSignalling = true;
    const timers = this.#context.limits.timersFiredMax;
    const afterUs = this.#state.nowUs;
    startEntry(this.#state, { index: cycle.index, nowUs: cycle.nowUs, afterUs, timers });
    this.#context.payload = new ByteWriter({
      bytes: cycle.payloadBuffer ?? unclearedBytes(cycle.payloadSizeHint),
    });
    this.#context.isDiskFull = cycle.isDiskFull === true;
    this.#context.spent.startCycle(this.#state);
    this.#context.activity = cycle.activity;
    this.#context.head.open({
      nowUs: cycle.nowUs,
      dateUs: cycle.dateUs,
      firstPartition: this.#state.nextPartition,
    });
    this.#context.startStep();
    this.#payloads.openPlanned(cycle.index, this.#context.payload);
    this.#state.openBlocks.startCycle();
    this.#state.blocks.waits.reset(cycle.clock);
  }

  /** Fixes the cluster's identity. Inside a cycle, once, before any other effect. */
  planGenesis(identity: ClusterIdentity): void {
    this.#assertOpen();
    const [a, b, c, d] = identity.hashKey;
    const hashKey = [a ?? 0, b ?? 0, c ?? 0, d ?? 0] as const;
    this.#context.emit({ kind: EFFECT.GENESIS, clusterId: identity.clusterId, hashKey });
  }

  /** Makes this the state of another cluster. Not replicated: only for a checkpoint that replaces the log. */
  replaceClusterId(clusterId: ClusterIdentity['clusterId']): void {
    assert(this.#state.identity !== undefined, 'a state without a cluster id');
    this.#state.identity = { ...this.#state.identity, clusterId };
  }

  /** Makes a standby's state that of a new cluster. Inside a cycle, before any command. */
  planPromotion(start: PromotionStart): void {
    this.#assertOpen();
    planPromotion(this.#context, start);
  }

  /** Raises the cluster version. Inside a cycle, before any effect but the genesis. */
  planClusterVersion(version: number): void {
    this.#assertOpen();
    const before = this.#state.clusterVersion;
    this.#context.emit({ kind: 'clusterVersion', version });
    noteUnmarked(this.#context, before);
  }

  /** Records `limits.protections`. Inside a cycle, before any command. */
  planProtections(): void {
    this.#assertOpen();
    planProtections(this.#context);
  }

  /**
   * Work of the open cycle so far, in cost bytes: blocks read, dead letters filed, and the units of
   * `state/work.ts`.
   */
  get cycleCostBytes(): number {
    return this.#state.openBlocks.costBytes;
  }

  /** Whether the open cycle has waited so long for the disk that it should end. */
  get isCycleStalled(): boolean {
    return this.#state.blocks.waits.isStalled;
  }

  /** Whether retention has had work in the open cycle. */
  get hasCycleRetention(): boolean {
    return this.#context.retentionUs === this.#state.nowUs;
  }

  /** Size of the open cycle's entry so far, in bytes. */
  get cycleEntryBytes(): number {
    return this.#context.entryBytes;
  }

  /**
   * A number that grows whenever the open cycle begins to write. If a command throws and has not changed it, the
   * entry and the replicated state are as they were before that command.
   */
  get writeMark(): number {
    return this.#context.writesBegun + this.#context.payload.length;
  }

  /**
   * Decides one command and applies its effects at once. Inside a cycle. A request whose id is
   * remembered gets its first outcome and has no effects; one with effects is remembered.
   * @param request the same object for all steps of a command.
   */
  plan(command: Command, request?: RequestId): Outcome {
    this.#assertOpen();
    if (this.#context.subjects.length > 0) this.#context.subjects.length = 0;
    if (request === undefined) return this.#planCommand(command);
    const { head } = this.#context;
    const repeated = recall(this.#context, command, request);
    if (repeated !== undefined) return repeated;
    const hasBegun = this.#begun.has(request);
    if (!hasBegun) {
      const refusal = request.isClientKey
        ? refuseNewKey(this.#context, command)
        : refuseResend(this.#state, request);
      if (refusal !== undefined) return refusal;
    }
    const effectsBefore = head.effectCount;
    const outcome = this.#planCommand(command);
    if (head.effectCount === effectsBefore && !hasBegun) return outcome;
    if ('next' in outcome && outcome.next !== undefined) this.#begun.add(request);
    else this.#remember(request, outcome, command);
    return outcome;
  }

  /** Whether the last pop was cut short because segments are still being loaded for it. */
  get isPopLoading(): boolean {
    return this.#context.isPopLoading;
  }

  /** Whether a request with this id had effects not long ago: a repeat gets its outcome. */
  remembers(request: RequestId): boolean {
    return memoryOf(this.#state, request).find(request.words) !== undefined;
  }

  /**
   * How long a waiting pop should be held back so that its batch fills, in microseconds; 0 means that it
   * should be planned now. Inside a cycle; has no effect.
   */
  holdUs(command: PopCommand): number {
    this.#assertOpen();
    return this.#context.within(command, holdUs);
  }

  /** When {@link planDue} needs a cycle next, in microseconds of log time; Infinity when it has no work. */
  nextDeadlineUs(): number {
    return this.#scheduler.nextUs(this.#state);
  }

  /** Does a bounded part of the background work that is due, in turns by tenant and queue. Inside a cycle. */
  planDue(): void {
    this.planStep(() => this.#scheduler.run(this.#context));
  }

  /** Runs a step of background work within the limit in bytes that a command has. Inside a cycle. */
  planStep<T>(plan: (context: PlanContext) => T): T {
    this.#assertOpen();
    this.#context.startStep();
    const result = plan(this.#context);
    this.#context.checkStepBytes();
    return result;
  }

  /** Copies a bounded number of messages to the queues that read them. Inside a cycle. */
  planRoutes(): void {
    if (this.#routes.due.size + this.#routes.resumable.size > 0)
      this.#context.quarantine.run(ROUTING_JOB, () => this.planStep(planRouting));
  }

  /** Keys of receipts, newest first. */
  get receiptKeys(): readonly ReceiptKey[] {
    return this.#state.receiptKeys;
  }

  /**
   * Ends the cycle. Undefined when nothing had an effect or was remembered: then the index stays
   * unused. With `isWanted`, an entry is made even then.
   */
  closeCycle(isWanted = false): EntryParts | undefined {
    this.#assertOpen();
    this.#isCycleOpen = false;
    const { head, payload } = this.#context;
    let parts: EntryParts | undefined;
    if (!head.isEmpty || isWanted) {
      parts = { head: head.finish(), payload: finished(payload) };
      endEntry(this.#state, this.#digests, parts.head);
    } else {
      assert(payload.length === 0, () => `${payload.length} bytes of payload without an effect`);
    }
    this.#state.openBlocks.endCycle();
    this.#state.blocks.waits.reset();
    this.#payloads.close();
    this.#context.payload = new ByteWriter({ capacity: 0 });
    return parts;
  }

  /**
   * Applies an entry of the log; indexes must increase, and may have gaps. Throws InvariantError on
   * damage.
   */
  apply(entry: { readonly index: number } & EntryParts): void {
    assert(!this.#isCycleOpen, () => `entry ${entry.index} applied inside a cycle`);
    try {
      applyEntry(this.#state, this.#payloads, entry);
      endEntry(this.#state, this.#digests, entry.head);
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      throw new InvariantError(`entry ${entry.index} cannot be decoded: ${error.message}`);
    }
  }

  /**
   * Ends leases, delays and windows that ran out by `nowUs` and signals what they held back. Fires
   * at most `limits.timersFiredMax` timers; returns whether more are due.
   */
  advanceTo(nowUs: number): boolean {
    return advanceTimers(this.#state, nowUs, this.#context.limits.timersFiredMax);
  }

  /**
   * When to call {@link advanceTo} next, in microseconds; Infinity when no timer is set. It may be
   * early, or late by less than the timers' resolution of 1 ms.
   */
  nextTimerUs(): number {
    return nextTimerUs(this.#state);
  }

  /** Reports and forgets what became claimable since the last call. */
  drainSignals(visitor: SignalVisitor): void {
    drainSignals(this.#state, visitor);
  }

  /** Name of a queue; undefined once it is deleted. */
  queueName(queueNumber: number): string | undefined {
    const queue = this.#state.queues.get(queueNumber);
    return queue === undefined || queue.isDeleted ? undefined : queue.name;
  }

  /** Tenant of a queue; undefined once it is removed. */
  queueTenant(queueNumber: number): string | undefined {
    return this.#state.queues.get(queueNumber)?.tenant;
  }

  /** Labels of a queue; undefined once it is deleted. */
  queueLabels(queueNumber: number): QueueLabels | undefined {
    const queue = this.#state.queues.get(queueNumber);
    return queue === undefined || queue.isDeleted ? undefined : queue.options;
  }

  /** Whether a queue encrypts its messages; false when there is none. */
  encrypts(queueName: string, tenant = DEFAULT_TENANT): boolean {
    return this.#state.tenants.queuesOf(tenant).get(queueName)?.options.encryptionEnabled === true;
  }

  /** The topic of a name, if there is one. It checks no grants. */
  topic(name: string, tenant = DEFAULT_TENANT): TopicView | undefined {
    const queue = this.#state.tenants.queuesOf(tenant).get(name);
    return queue === undefined || queue.laneCount === 0 ? undefined : topicViewOf(queue);
  }

  /** Name of a partition; undefined once it is removed. */
  partitionName(partitionNumber: number): string | undefined {
    const row = this.#state.partitions.numbers.get(partitionNumber);
    return row === 0 ? undefined : this.#state.partitions.names.nameText(row);
  }

  /** The state as reads see it. Leases count as live when they end after `nowUs`. */
  view(nowUs: number): EngineView {
    return new EngineView(this.#state, nowUs);
  }

  /** Lists queues, newest first, at once: for tests and tools. */
  listQueues(filter: QueueFilter & { readonly nowUs: number }): QueueList {
    return completed(readQueues(this.view(filter.nowUs), filter));
  }

  /**
   * Lists dead letters, newest first, at once: for tests and tools. Payloads are borrowed views.
   */
  listDeadLetters(filter: DeadLetterFilter): DeadLetterList {
    return completed(readDeadLetters(this.view(this.nowUs), filter));
  }

  /** Finds a message by its address at once: for tests and tools. */
  findMessage(address: MessageAddress & { readonly nowUs: number }): MessageView | undefined {
    return completed(readMessage(this.view(address.nowUs), address));
  }

  /** Number of queues that are not deleted. */
  queueCount(): number {
    return this.#state.tenants.queueCount;
  }

  /** Number of partitions of queues that are not deleted. */
  partitionCount(): number {
    return partitionCountOf(this.#state);
  }

  /** Closes the spill files. Nothing may be planned, applied or read afterwards. */
  close(): void {
    this.#state.dedup.close();
  }

  /** Sizes of the state. */
  counters(): EngineCounters {
    return countersOf(this.#state);
  }

  /**
   * Rolling digest over everything applied, 16 hex digits. Equal on two nodes that applied the same
   * entries in the same order (I9); compare at equal indexes only.
   */
  digest(): string {
    return this.#state.digest.text();
  }

  /**
   * The digest after the entry at `index`, which must have been applied. Undefined when that was
   * more than a few thousand entries ago, or before the checkpoint that this engine was loaded
   * from.
   */
  digestAt(index: number): string | undefined {
    return index >= this.#state.closedIndex ? this.digest() : this.#digests.at(index);
  }

  /**
   * Takes a snapshot of the state as of the newest entry, in well under 5 ms for a million
   * partitions. Call it between cycles, and not again until the snapshot is released. Planning and
   * applying may continue.
   */
  freeze(): FrozenState {
    assert(!this.#isCycleOpen, 'freeze inside a cycle');
    assert(!this.#isFrozen, 'a second freeze before the first is released');
    this.#isFrozen = true;
    const onRelease = (): void => void (this.#isFrozen = false);
    return new FrozenState(this.#state, onRelease, this.#context.limits.checkpointPieceBytesMax);
  }

  #planCommand(command: Command): Outcome {
    this.#context.commandUs = this.#state.nowUs;
    this.#context.startStep();
    const outcome = planCommand(this.#context, command);
    this.#context.checkStepBytes();
    return outcome;
  }

  #remember(request: RequestId, outcome: Outcome, command: Command): void {
    const { state, head, outcomeBytes } = this.#context;
    this.#context.writesBegun += 1;
    outcomeBytes.clear();
    const isSameCommand = !request.isClientKey;
    if (!writeOutcome(outcomeBytes, outcome, { command, isSameCommand })) return;
    const bytes = rememberedForm(this.#context, outcomeBytes.written());
    const owner = ownerOf(state, command.access);
    head.outcome(request, bytes, owner);
    memoryOf(state, request).insert(request.words, bytes, state.nowUs, owner);
  }

  #assertOpen(): void {
    assert(this.#isCycleOpen, 'planning outside of a cycle');
  }
}
