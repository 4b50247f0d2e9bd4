// Runs one planning cycle. It passes queued commands to the engine in an order that starves none:
// those that settle leases, then pops, then those that store messages. It also retries the parked
// pops that the cycle woke, so that a push and the pop that it wakes share one entry.

import { assert } from '@queen-ts/base';
import type { Clock, Pacer } from '@queen-ts/base';
import type {
  Activity,
  ClusterIdentity,
  Engine,
  EntryParts,
  PromotionStart,
} from '@queen-ts/engine';
import { startVersionsAtFounding } from '@queen-ts/engine';
import { CLUSTER_VERSION_MIN, clusterVersionOf } from '@queen-ts/protocol';
import type { Outcome } from '@queen-ts/protocol';
import { fenced, tooManyLongPolls, notPlanned } from '../broker/refusals.ts';
import { emptyOutcome, isEmptyPop, PopRequest } from '../broker/request.ts';
import type { Request } from '../broker/request.ts';
import type { BrokerLimits } from '../limits.ts';
import type { VersionGate } from '../node/version-gate.ts';
import type { CommandQueue, Lane } from './command-queue.ts';
import type { CycleGuard } from './cycle-guard.ts';
import type { LoadingPops } from './loading-pops.ts';
import { LongCommands } from './long-commands.ts';
import type { ParkedPops } from './parked-pops.ts';
import { notifySignals } from './signals.ts';

/** A request and its planned outcome, which is sent once the cycle's entry is committed. */
export interface Settlement {
  readonly request: Request;
  readonly outcome: Outcome;
}

/** Result of one cycle. */
export interface PlannedCycle {
  /** The entry to propose; undefined when nothing had an effect. */
  readonly entry: EntryParts | undefined;
  readonly settlements: Settlement[];
}

/** The most wake-up rounds in one cycle. Pops that are still due wait for the next cycle. */
const WAKE_ROUNDS_MAX = 4;

/**
 * The pause after a cycle that was stalled by reads from the log. Those end once the messages are in segments, and moving
 * them takes many short turns of the event loop, as does sending a snapshot.
 */
const STALL_PAUSE_US = 30_000;

/** The log position and time of a cycle. */
export interface CycleTime {
  /** The log index that the cycle's entry will have. */
  readonly index: number;
  /** The entry's timestamp. */
  readonly stampUs: number;
  /** Monotonic time now, for deadlines. */
  readonly monotonicUs: number;
  /** Set while the cluster has no identity; the cycle then plans the genesis first. */
  readonly genesis: ClusterIdentity | undefined;
  /** Set while the state is that of a standby; the cycle then plans the promotion first. */
  readonly promotion?: PromotionStart | undefined;
  /** See `CycleStart.payloadBuffer`. */
  readonly payloadBuffer?: Uint8Array | undefined;
}

/** Dependencies of a {@link Planner}, all owned by the broker. */
export interface PlannerParts {
  readonly queue: CommandQueue;
  readonly parked: ParkedPops;
  readonly loading: LoadingPops;
  readonly guard: CycleGuard;
  readonly clock: Clock;
  readonly limits: BrokerLimits;
  readonly pacer: Pacer;
  readonly isDiskFull: () => boolean;
  readonly activity?: Activity | undefined;
  readonly versions: Pick<VersionGate, 'raiseFrom' | 'refusal'>;
}

/** Plans cycles. Synchronous: nothing else touches the engine while one runs. */
export class Planner {
  /** No cycle should start before this monotonic time. */
  pausedUntilUs = -Infinity;
  readonly #parts: PlannerParts;
  #cycleEngine: Engine | undefined;
  #settlements: Settlement[] = [];
  #monotonicUs = 0;
  readonly #long: LongCommands;
  #isCostly = false;
  /** Parked pops that could claim messages but wait for a fuller batch. */
  readonly #held = new Set<PopRequest>();
  /** No pop's hold ends before this time. */
  #nextHoldEndUs = Infinity;
  /** When a full disk gets its next empty entry, in monotonic time. */
  #emptyEntryUs = 0;
  /** Whether this cycle takes large commands, and whether the last one did. */
  #isTurnOfLarge = true;
  #hasTakenLarge = false;
  readonly #phases: readonly (() => void)[] = [
    () => this.#engine.planDue(),
    () => this.#advanceLong(),
    () => this.#planLane('settle'),
    () => this.#releaseHeld(),
    // Older pops go first: messages freed by acks are offered to parked pops before new ones.
    () => this.#wakeParked(),
    () => this.#planLane('pop'),
    () => this.#planLane('store'),
    () => this.#planLarge(),
    () => this.#engine.planRoutes(),
    () => this.#wakeParked(),
    () => this.#planPolls(),
  ];
  /** The phase at which to resume after a full cycle; 0 after a complete one. */
  #firstPhase = 0;

  constructor(parts: PlannerParts) {
    this.#parts = parts;
    this.#long = new LongCommands(parts.limits.longCommandsMax);
  }

  /** Whether a cycle at this monotonic time would have work even without a queued request. */
  hasWork(nowUs: number): boolean {
    if (this.#firstPhase > 0) return true;
    return (
      this.#parts.parked.hasDueLists || this.#needsEmptyEntry(nowUs) || this.nextHoldEndUs <= nowUs
    );
  }

  /** When a pop stops waiting for a fuller batch, in monotonic time; Infinity when none does. */
  get nextHoldEndUs(): number {
    return this.#nextHoldEndUs;
  }

  /** Deleted data leaves a full disk only after two newer checkpoints, and those need new entries. */
  #needsEmptyEntry(nowUs: number): boolean {
    return this.#emptyEntryUs <= nowUs && this.#parts.isDiskFull();
  }

  /**
   * The number of commands that wait for their next step. A step may have no effect and so no disk
   * write, so cycles that run only for these commands must yield to other events.
   */
  get longCommandCount(): number {
    return this.#long.size;
  }

  /** Whether the last cycle did so much work that other events should run before the next one. */
  get isCostly(): boolean {
    return this.#isCostly;
  }

  /** Fails the requests of long commands whose deadline is at or before `nowUs`. */
  expire(nowUs: number): void {
    this.#long.expire(nowUs);
  }

  /** Removes and returns the requests of long commands, when leadership ends or the node stops. */
  drain(): Request[] {
    return this.#long.drain();
  }

  /** Queues a long poll that has reached its deadline during a search, and so cannot say `empty` yet. */
  finishSearch(pop: PopRequest): void {
    pop.stopWaiting();
    this.#parts.queue.add(pop);
  }

  /**
   * Runs one cycle on the engine. Returns undefined if an exception ended it: its requests are then queued again, and
   * the caller must discard the engine. Throws only when the node must stop.
   */
  cycle(engine: Engine, time: CycleTime): PlannedCycle | undefined {
    const { guard } = this.#parts;
    this.#cycleEngine = engine;
    guard.startCycle(time.stampUs);
    try {
      const planned = this.#runCycle(engine, time);
      guard.endCycle();
      return planned;
    } catch (error) {
      this.#retry(guard.cycleFailed(error));
      return undefined;
    } finally {
      this.#cycleEngine = undefined;
    }
  }

  /** Queues the requests of a dropped cycle again. */
  #retry(requests: readonly Request[]): void {
    const { queue, parked } = this.#parts;
    // The next step of a long command may name rows of the discarded engine, so the command starts again.
    const begun = this.#long.drain();
    for (const request of requests) {
      if (request instanceof PopRequest) parked.remove(request);
    }
    queue.putBack([...begun, ...requests, ...this.#parts.loading.drain()]);
    parked.notifyAll();
  }

  #runCycle(engine: Engine, time: CycleTime): PlannedCycle {
    const { versions, activity, clock, pacer, limits } = this.#parts;
    const { quarantine } = this.#parts.guard;
    this.#settlements = [];
    this.#monotonicUs = time.monotonicUs;
    this.#isCostly = false;
    const payloadSizeHint = this.payloadSizeHint();
    this.#isTurnOfLarge = this.#mayTakeLarge;
    this.#hasTakenLarge = false;
    const isDiskFull = this.#parts.isDiskFull();
    const { index, stampUs: nowUs, payloadBuffer } = time;
    engine.openCycle({
      index,
      nowUs,
      dateUs: Math.floor(clock.wallUs()),
      payloadSizeHint,
      payloadBuffer,
      isDiskFull,
      activity,
      quarantine,
      clock,
    });
    if (time.genesis !== undefined) engine.planGenesis(time.genesis);
    if (time.promotion !== undefined) {
      engine.planPromotion(time.promotion);
      startVersionsAtFounding(engine);
      // A raise must be the first effect of its entry, and no command may be planned before it.
      if (engine.clusterVersion < CLUSTER_VERSION_MIN)
        return { entry: engine.closeCycle(), settlements: [] };
    } else {
      const version = versions.raiseFrom(engine.clusterVersion);
      if (version !== undefined) engine.planClusterVersion(version);
    }
    if (engine.site.fence !== undefined) return this.#runFencedCycle(engine);
    engine.planProtections();
    engine.advanceTo(time.stampUs);
    this.#runPhases();
    if (engine.isCycleStalled) this.pausedUntilUs = clock.monotonicUs() + STALL_PAUSE_US;
    if (engine.hasCycleRetention) pacer.noteStep('retention');
    const isEntryWanted = this.#needsEmptyEntry(time.monotonicUs);
    if (isEntryWanted) this.#emptyEntryUs = time.monotonicUs + limits.fullDiskCheckpointUs;
    return { entry: engine.closeCycle(isEntryWanted), settlements: this.#settlements };
  }

  /**
   * Stands in for all phases, so that the writes and the background work of every feature stop without knowing of the
   * fence (ADR 0097). Holds concern only the log, and keep backups working.
   */
  #runFencedCycle(engine: Engine): PlannedCycle {
    const { queue, parked, loading } = this.#parts;
    const waiting = [...this.#long.drain(), ...loading.drain(), ...parked.drain()];
    for (const request of [...waiting, ...queue.expire(() => true)]) {
      const { kind } = request.command;
      if (kind === 'setFence' || kind === 'setLogHold') this.#planRequest(request);
      else request.refuse(fenced());
    }
    return { entry: engine.closeCycle(), settlements: this.#settlements };
  }

  /** Room for the waiting bodies, and an eighth for the tables of their blocks. A buffer that grows is copied. */
  payloadSizeHint(): number {
    const { queue, limits } = this.#parts;
    const waitingLarge = queue.sizeBytesOf('large');
    const small = Math.min(queue.sizeBytes - waitingLarge, limits.cycleBytesMax);
    const largeMax = Math.max(limits.cycleBytesMax, queue.nextSizeBytes('large'));
    const large = this.#mayTakeLarge ? Math.min(waitingLarge, largeMax) : 0;
    return Math.ceil((small + large) * 1.125);
  }

  /** Small commands that have waited for an entry of large ones get an entry without any. */
  get #mayTakeLarge(): boolean {
    return !this.#hasTakenLarge || this.#parts.queue.sizeBytesOf('store') === 0;
  }

  #planLarge(): void {
    if (!this.#isTurnOfLarge || this.#parts.queue.sizeBytesOf('large') === 0) return;
    this.#hasTakenLarge = true;
    this.#planLane('large');
  }

  /** Runs the phases until the cycle is full. The next cycle resumes there, so no phase starves. */
  #runPhases(): void {
    const phases = this.#phases;
    const first = this.#firstPhase;
    this.#firstPhase = 0;
    for (let i = 0; i < phases.length; i += 1) {
      phases[(first + i) % phases.length]!();
      if (!this.#isFull) continue;
      this.#firstPhase = (first + i + 1) % phases.length;
      this.#isCostly = true;
      break;
    }
    // The phases that wake parked pops may have run too early, or not at all.
    if (first > 0 || this.#firstPhase > 0) this.#notifySignals();
  }

  /** Whether the cycle has reached its size or cost limit. */
  get #isFull(): boolean {
    if (this.#parts.guard.isCycleFull || this.#engine.isCycleStalled) return true;
    const { cycleEntryBytesMax, cycleCostBytesMax } = this.#parts.limits;
    const { cycleEntryBytes, cycleCostBytes } = this.#engine;
    return cycleEntryBytes >= cycleEntryBytesMax || cycleCostBytes >= cycleCostBytesMax;
  }

  /** Returns a function that tells whether the phase that begins now has used up its budget. */
  #phaseBudget(): () => boolean {
    const costEnd = this.#engine.cycleCostBytes + this.#parts.limits.laneCostBytesMax;
    return () => this.#engine.cycleCostBytes >= costEnd || this.#isFull;
  }

  #advanceLong(): void {
    const { guard } = this.#parts;
    this.#long.advance(
      (step, request) => {
        const outcome = guard.enter(request) ? guard.plan(this.#engine, request, step) : undefined;
        return outcome === undefined || this.#waitsForDisk(request, outcome) ? undefined : outcome;
      },
      (request, outcome) => this.#settle(request, outcome),
      this.#phaseBudget(),
    );
    guard.leave();
  }

  get #engine(): Engine {
    assert(this.#cycleEngine !== undefined, 'planning outside a cycle');
    return this.#cycleEngine;
  }

  #planLane(lane: Lane): void {
    const { queue, limits } = this.#parts;
    const isEnough = this.#phaseBudget();
    let bytes = 0;
    for (let count = 0; count < limits.cycleCommandsMax; count += 1) {
      if (bytes > 0 && bytes + queue.nextSizeBytes(lane) > limits.cycleBytesMax) return;
      const request = queue.take(lane);
      if (request === undefined) return;
      bytes += request.sizeBytes;
      this.#planRequest(request);
      if (!isEnough()) continue;
      this.#isCostly = true;
      return;
    }
  }

  #planRequest(request: Request): void {
    if (request.state === 'finished') return;
    const { guard } = this.#parts;
    if (guard.enter(request)) this.#planEntered(request);
    guard.leave();
  }

  #planEntered(request: Request): void {
    if (request.lastPlanUs <= this.#monotonicUs) {
      request.refuse(notPlanned(true));
      return;
    }
    const required = clusterVersionOf(request.command);
    if (required > this.#engine.clusterVersion) {
      request.fail(
        this.#parts.versions.refusal({ required, current: this.#engine.clusterVersion }),
      );
      return;
    }
    if (this.#long.refuse(request)) return;
    if (request instanceof PopRequest) {
      request.anchorAtArrival(this.#engine.nowUs, this.#monotonicUs);
      if (this.#isHeld(request)) return this.#park(request, emptyOutcome(request.command));
    }
    const { command } = request;
    const wouldWait = command.kind === 'pop' && command.prefersFullBatch === true;
    if (wouldWait && this.#engine.holdUs(command) > 0) {
      this.#settle(request, emptyOutcome(command));
      return;
    }
    const outcome = this.#parts.guard.plan(this.#engine, request, command);
    if (outcome === undefined) return;
    if (this.#waitsForDisk(request, outcome)) return;
    if (request instanceof PopRequest && request.wait && isEmptyPop(outcome)) {
      this.#park(request, outcome);
      return;
    }
    if (this.#long.keep(request, outcome)) return;
    this.#settle(request, outcome);
  }

  /** Plans the pops that stand in for long polls. Like parked ones, they get the messages that this cycle has stored. */
  #planPolls(): void {
    if (this.#parts.queue.sizeBytesOf('poll') === 0) return;
    this.#planLane('poll');
    this.#notifySignals();
  }

  /** Sets a pop aside that has claimed nothing because its segments are being loaded. */
  #waitsForDisk(request: Request, outcome: Outcome): boolean {
    const isLoading = outcome.kind === 'pop' && outcome.isCut && this.#engine.isPopLoading;
    if (!isLoading || !(request instanceof PopRequest)) return false;
    request.anchorAt(this.#engine.nowUs);
    this.#parts.loading.add(request);
    return true;
  }

  #park(pop: PopRequest, outcome: Outcome): void {
    const { parked, limits } = this.#parts;
    if (!parked.hasRoomFor(pop)) {
      pop.fail(tooManyLongPolls(limits.parkedPopsMax));
      return;
    }
    pop.anchorAt(this.#engine.nowUs);
    parked.park(pop);
    this.#noteEmpty(pop, outcome);
  }

  /** Records an empty result. A pop whose search was cut short by its work budget is retried. */
  #noteEmpty(pop: PopRequest, outcome: Outcome): void {
    pop.lastEmpty = outcome;
    if (pop.isSearching) this.#parts.parked.notifyListOf(pop);
  }

  #settle(request: Request, outcome: Outcome): void {
    if (request.state !== 'finished') request.state = 'planned';
    this.#settlements.push({ request, outcome });
  }

  /** Offers newly claimable messages to the parked pops, whose claims may make more claimable. */
  #wakeParked(): void {
    const { parked } = this.#parts;
    const isEnough = this.#phaseBudget();
    for (let round = 0; ; round += 1) {
      this.#notifySignals();
      if (!parked.hasDueLists) return;
      if (round === WAKE_ROUNDS_MAX || isEnough()) break;
      parked.wake((pop) => this.#attempt(pop), isEnough);
    }
    this.#isCostly = true;
  }

  #notifySignals(): void {
    notifySignals(this.#engine, this.#parts.parked);
  }

  /**
   * Whether a long poll should wait for a fuller batch (`minPopWaitTime`). The hold starts when it
   * could first have claimed a message, and ends before its deadline.
   */
  #isHeld(pop: PopRequest): boolean {
    const holdUs = pop.wait ? this.#engine.holdUs(pop.command) : 0;
    if (holdUs === 0) {
      pop.heldUntilUs = undefined;
      this.#held.delete(pop);
      return false;
    }
    // The margin is doubled so that the final attempt still has time to claim.
    const latestUs = pop.deadlineUs - 2 * this.#parts.limits.popReplyMarginUs;
    pop.heldUntilUs ??= Math.min(this.#monotonicUs + holdUs, latestUs);
    const isHeld = pop.heldUntilUs > this.#monotonicUs;
    if (isHeld) {
      this.#held.add(pop);
      this.#nextHoldEndUs = Math.min(this.#nextHoldEndUs, pop.heldUntilUs);
    } else this.#held.delete(pop);
    return isHeld;
  }

  /** Retries the held pops whose hold has ended. */
  #releaseHeld(): void {
    if (this.#nextHoldEndUs > this.#monotonicUs) return;
    this.#nextHoldEndUs = Infinity;
    for (const pop of this.#held) {
      const endUs = pop.heldUntilUs ?? 0;
      if (pop.state !== 'parked') this.#held.delete(pop);
      else if (endUs > this.#monotonicUs || this.#isFull) {
        this.#nextHoldEndUs = Math.min(this.#nextHoldEndUs, endUs);
      } else if (this.#attempt(pop)) {
        this.#held.delete(pop);
        this.#parts.parked.remove(pop);
      }
    }
  }

  /** Retries a parked pop; returns true when it is no longer parked. */
  #attempt(pop: PopRequest): boolean {
    if (pop.state === 'finished') return true;
    const { guard } = this.#parts;
    const isOver = !guard.enter(pop) || this.#attemptEntered(pop);
    guard.leave();
    return isOver;
  }

  #attemptEntered(pop: PopRequest): boolean {
    // The deadline is too close: the pop gets its empty response, and another gets the messages.
    if (pop.deadlineUs - this.#parts.limits.popReplyMarginUs <= this.#monotonicUs) {
      if (pop.isSearching) this.finishSearch(pop);
      else this.#settle(pop, pop.lastEmpty as Outcome);
      return true;
    }
    if (this.#isHeld(pop)) return false;
    const outcome = this.#engine.plan(pop.command, pop.id);
    if (this.#waitsForDisk(pop, outcome)) return true;
    if (isEmptyPop(outcome)) {
      this.#noteEmpty(pop, outcome);
      return false;
    }
    pop.sinceUs = this.#monotonicUs;
    this.#settle(pop, outcome);
    return true;
  }
}
