// The leader's request loop: it plans queued commands, proposes the entry, and responds once every
// entry that an outcome depends on is committed.

import { assert } from '@queen-ts/base';
import type { Clock, Pacer } from '@queen-ts/base';
import type { ClusterIdentity, SetAside } from '@queen-ts/engine';
import type { Id128, Outcome } from '@queen-ts/protocol';
import type { Entry, LogStore, RaftNode, ReadState } from '@queen-ts/raft';
import { inDoubt, notLeading, queueFull } from '../broker/refusals.ts';
import { claimOf } from '../broker/request.ts';
import type { PopRequest, Request } from '../broker/request.ts';
import type { BrokerLimits } from '../limits.ts';
import type { ReportInternalError } from '../node/internal-errors.ts';
import type { Lifecycle } from '../node/lifecycle.ts';
import type { Scheduler } from '../node/scheduler.ts';
import type { VersionGate } from '../node/version-gate.ts';
import { ReadBarrier } from '../reads/read-barrier.ts';
import type { LeaderClock } from '../replication/leader-clock.ts';
import type { Leadership } from '../replication/leadership.ts';
import type { RaftDriver } from '../replication/raft-driver.ts';
import type { Replica } from '../replication/replica.ts';
import type { SharedEntries } from '../replication/shared-entries.ts';
import type { Mirror } from '../standby/mirror.ts';
import type { Telemetry } from '../telemetry/telemetry.ts';
import { CommandQueue } from './command-queue.ts';
import { CycleGuard } from './cycle-guard.ts';
import { Deadlines } from './deadlines.ts';
import type { InFlight } from './in-flight.ts';
import { LoadingPops } from './loading-pops.ts';
import { ParkedPops } from './parked-pops.ts';
import { Planner } from './planner.ts';
import type { Settlement } from './planner.ts';
import { PopTimes } from './pop-times.ts';
import type { PopTimesView } from './pop-times.ts';

/** Dependencies of a {@link PlanLoop}, all owned by the broker. */
export interface PlanLoopParts {
  readonly raft: RaftNode;
  readonly log: Pick<LogStore, 'messages'>;
  readonly replica: Replica;
  readonly leadership: Leadership;
  readonly inFlight: InFlight;
  readonly sharedEntries?: SharedEntries | undefined;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly pacer: Pacer;
  readonly limits: BrokerLimits;
  readonly genesis: ClusterIdentity;
  readonly mirror?: Mirror | undefined;
  readonly versions: VersionGate;
  readonly isDiskFull: () => boolean;
  readonly telemetry?: Telemetry | undefined;
  readonly lifecycle: Lifecycle;
  readonly driver: RaftDriver;
  readonly report: ReportInternalError;
  /** Discards the engine after a failed cycle, and rebuilds it from the log. */
  readonly rebuild: () => void;
  /** Releases a claim that no client will receive. */
  readonly release: (leaseId: Id128) => void;
}

/** Queues, plans and responds to one node's requests. */
export class PlanLoop {
  readonly #parts: PlanLoopParts;
  readonly #queue: CommandQueue;
  readonly #parked: ParkedPops;
  #endsParked = false;
  readonly #planner: Planner;
  readonly #loading: LoadingPops;
  readonly #guard: CycleGuard;
  readonly #barrier: ReadBarrier<Settlement>;
  readonly #deadlines: Deadlines;
  readonly #popTimes = new PopTimes();
  #entriesTotal = 0;
  #entryBytesTotal = 0;

  constructor(parts: PlanLoopParts) {
    this.#parts = parts;
    const { raft, clock, scheduler, limits, inFlight, isDiskFull, versions } = parts;
    const parked = new ParkedPops(limits.parkedPopsMax);
    this.#parked = parked;
    const queue = new CommandQueue({
      commands: limits.queuedCommandsMax,
      bytes: limits.queuedBytesMax,
    });
    this.#queue = queue;
    const activity = parts.telemetry?.activity;
    parts.telemetry?.consumers.watch(parked);
    const guard = new CycleGuard(parts.report, () => parts.log.messages?.isDamaged === true);
    this.#guard = guard;
    const loading = new LoadingPops({ ...parts, queue });
    this.#loading = loading;
    this.#planner = new Planner({
      queue,
      parked,
      loading,
      guard,
      clock,
      limits,
      pacer: parts.pacer,
      isDiskFull,
      versions,
      activity,
    });
    this.#barrier = new ReadBarrier(raft, 0);
    const onTimer = (): void => parts.lifecycle.pump();
    const onParkedOver = (pops: readonly PopRequest[]): void => this.#parkedOver(pops);
    this.#deadlines = new Deadlines({
      clock,
      scheduler,
      limits,
      queue,
      parked,
      inFlight,
      onTimer,
      onParkedOver,
    });
  }

  /** Queue sizes and planning totals, for the status. */
  counters(): {
    readonly parkedPops: number;
    readonly queuedCommands: number;
    readonly queuedBytes: number;
    readonly entriesTotal: number;
    readonly entryBytesTotal: number;
    readonly popTimes: PopTimesView;
    readonly setAside: readonly SetAside[];
  } {
    const { clock } = this.#parts.leadership;
    return {
      setAside: clock === undefined ? [] : this.#guard.quarantine.list(clock.nowUs()),
      parkedPops: this.#parked.size,
      queuedCommands: this.#queue.commandCount,
      queuedBytes: this.#queue.sizeBytes,
      entriesTotal: this.#entriesTotal,
      entryBytesTotal: this.#entryBytesTotal,
      popTimes: this.#popTimes.view(),
    };
  }

  /** Whether any request other than a parked pop is waiting for its response. */
  get isBusy(): boolean {
    const isPlanning =
      this.#queue.commandCount + this.#loading.size > 0 || this.#planner.longCommandCount > 0;
    return isPlanning || this.#parts.inFlight.size > 0 || !this.#barrier.isIdle;
  }

  /**
   * Whether planning waits for the running disk write, so that more requests share the next entry. A full entry gains
   * nothing by waiting. Large commands do not count, because small ones could no longer pass them.
   */
  get waitsForDisk(): boolean {
    const { driver, raft, limits, versions } = this.#parts;
    if (!driver.isPersisting) return false;
    if (this.#queue.sizeBytesOf('store') < limits.cycleBytesMax) return true;
    // An entry is sent at once, but older peers are refused only when the write of a raise begins.
    if (versions.raiseFrom(versions.range.min) !== undefined) return true;
    const { lastIndex, persistedIndex } = raft.status;
    return lastIndex - persistedIndex >= (limits.entriesUnwrittenMax ?? 0);
  }

  /** Queues a request; false when the queue of its priority is full. */
  offer(request: Request): boolean {
    request.sinceUs = this.#parts.clock.monotonicUs();
    const { command, sinceUs } = request;
    if (command.kind === 'pop') this.#parts.telemetry?.consumers.notePop(command, sinceUs);
    return this.#queue.offer(request);
  }

  /** The client of a parked pop has left: its long-poll slot is freed. */
  parkedPopFinished(pop: PopRequest): void {
    this.#parked.remove(pop);
    this.#armDeadlines();
  }

  /** Ends all parked pops as if their deadline had passed, and from now on those that a cycle parks. */
  endParked(): void {
    this.#endsParked = true;
    this.#parkedOver(this.#parked.drain());
  }

  /**
   * Plans cycles while there is work and Raft accepts entries. Returns true when work remains that
   * can be planned after the pending I/O events.
   */
  run(): boolean {
    const { driver, scheduler, sharedEntries } = this.#parts;
    driver.pump();
    if (this.#parts.clock.monotonicUs() < this.#planner.pausedUntilUs) {
      this.#deadlines.arm(this.#planner.pausedUntilUs);
      return false;
    }
    // Due timers and long commands get one cycle per call. The next timer handles what is still
    // due, and the next step runs after the pending I/O events.
    // Every feature is asked for its deadline, so that is done only if the answer matters.
    const isWaiting = !this.#isHeldUp && this.#queue.commandCount === 0;
    let isDue = (isWaiting && this.#isTimerDue()) || this.#planner.longCommandCount > 0;
    for (; this.#mayPlan(isDue); isDue = false) {
      if (scheduler.shouldYield?.() === true) return true;
      const buffer = sharedEntries?.ring.allocate(this.#planner.payloadSizeHint());
      this.#planCycle(this.#parts.leadership.clock, buffer);
      if (buffer !== undefined) sharedEntries!.ring.release(buffer);
      if (this.#endsParked) this.endParked();
      driver.pump();
      // A costly cycle may produce no entry, and then no disk write ends this loop: yield to I/O.
      if (this.#planner.isCostly) break;
    }
    this.#armDeadlines();
    const isLeft = this.#planner.longCommandCount > 0 || this.#planner.isCostly;
    return isLeft && this.#mayPlan(this.#planner.longCommandCount > 0);
  }

  /**
   * Removes and returns a committed entry's settlements; undefined if this node did not plan it.
   */
  take(entry: Entry): readonly Settlement[] | undefined {
    const planned = this.#parts.inFlight.take(entry.index);
    assert(
      planned === undefined || planned.term === entry.term,
      () => `entry ${entry.index} of term ${planned?.term} became one of term ${entry.term}`,
    );
    return planned?.settlements;
  }

  /** Sends the responses of settlements that depend only on committed entries. */
  respond(settlements: readonly Settlement[]): void {
    if (settlements.length === 0) return;
    const nowUs = this.#parts.clock.monotonicUs();
    for (const { request, outcome } of settlements) {
      if (request.state !== 'finished') {
        this.#measure(request, outcome, nowUs);
        request.respond(outcome);
        continue;
      }
      // The client left or timed out before its claim was committed.
      const leaseId = claimOf(outcome);
      if (leaseId !== undefined) this.#parts.release(leaseId);
    }
  }

  /** Sends the responses without effects once a ReadIndex round has confirmed the leadership. */
  confirmed(read: ReadState): void {
    this.respond(this.#barrier.confirm(read));
  }

  /** Starts the next ReadIndex round if responses are waiting for one. */
  startBarrier(): void {
    this.#barrier.start();
  }

  /**
   * Handles the loss of leadership: planned requests fail as in doubt, and parked pops are queued
   * again. Returns whether the state tables were ahead of the committed log.
   */
  leadershipLost(): boolean {
    const { inFlight, raft, replica } = this.#parts;
    const planned = inFlight.drain();
    const open = planned.flatMap((entry) => entry.settlements);
    // Entries without a request count too, such as the genesis or the effects of a timer.
    const isAhead = planned.length > 0 || raft.status.lastIndex > replica.appliedIndex;
    for (const settlement of this.#barrier.abort()) open.push(settlement);
    for (const request of [...open.map((it) => it.request), ...this.#planner.drain()]) {
      if (request.state !== 'finished') request.fail(inDoubt(request));
    }
    this.#unpark();
    this.#loading.requeue();
    return isAhead;
  }

  /** Fails the unplanned requests, including parked pops, because another node leads. */
  handBack(): void {
    for (const request of [...this.#queue.expire(() => true), ...this.#parked.drain()]) {
      request.refuse(notLeading());
    }
  }

  /** Fails the requests whose deadline has passed. Called once per tick. */
  expire(isLeaderKnown: boolean): void {
    // The queue enforces their deadlines, however slow the disk is.
    this.#loading.requeue();
    this.#deadlines.expireRequests(isLeaderKnown);
    this.#planner.expire(this.#parts.clock.monotonicUs());
  }

  /** Cancels the timer. */
  cancelTimer(): void {
    this.#deadlines.cancel();
  }

  /**
   * Fails every open request and forgets the planned entries. No entry may be committed to this
   * engine afterwards.
   */
  rejectAll(reason: () => Error): void {
    const planned = this.#parts.inFlight.drain().flatMap((entry) => entry.settlements);
    const open = [
      ...[...planned, ...this.#barrier.abort()].map((settlement) => settlement.request),
      ...this.#planner.drain(),
      ...this.#loading.drain(),
      ...this.#queue.expire(() => true),
      ...this.#parked.drain(),
    ];
    for (const request of open) request.refuse(reason());
  }

  #measure(request: Request, outcome: Outcome, nowUs: number): void {
    const { telemetry, replica, report } = this.#parts;
    try {
      this.#popTimes.note(outcome, nowUs - request.sinceUs);
      telemetry?.noteResponse(replica.engine, request, outcome, nowUs);
    } catch (error) {
      report({ site: 'background', work: 'telemetry', error });
    }
  }

  #mayPlan(isDue: boolean): boolean {
    const { leadership, clock, replica, versions } = this.#parts;
    if (!leadership.isReadyToPlan() || this.#isHeldUp) return false;
    if (this.#parts.mirror?.awaitsPromotion(replica.engine) === true) return true;
    if (versions.raiseFrom(replica.engine.clusterVersion) !== undefined) return true;
    if (replica.engine.site.fence !== undefined)
      return this.#queue.commandCount + this.#parked.size + this.#planner.longCommandCount > 0;
    return (
      this.#queue.commandCount > 0 ||
      this.#planner.hasWork(clock.monotonicUs()) ||
      replica.engine.identity === undefined ||
      isDue
    );
  }

  /**
   * Whether planning waits for a disk write, a commit or a leadership transfer to end. Each of
   * these runs the loop again.
   */
  get #isHeldUp(): boolean {
    const { leadership, inFlight, limits } = this.#parts;
    if (this.waitsForDisk || leadership.isTransferring) return true;
    if (inFlight.size === 0) return false;
    const isFull = inFlight.size >= limits.entriesInFlightMax;
    return isFull || this.#queue.sizeBytes < limits.pipelinedBytesMin;
  }

  #planCycle(clock: LeaderClock | undefined, payloadBuffer: Uint8Array | undefined): void {
    assert(clock !== undefined, 'planning without leadership');
    const { raft, replica, inFlight, genesis } = this.#parts;
    const { engine } = replica;
    const monotonicUs = this.#parts.clock.monotonicUs();
    const index = raft.status.lastIndex + 1;
    const planned = this.#planner.cycle(engine, {
      index,
      stampUs: clock.stampUs(),
      monotonicUs,
      payloadBuffer,
      genesis: engine.identity === undefined ? genesis : undefined,
      promotion: this.#parts.mirror?.promotion(),
    });
    if (planned === undefined) return this.#parts.rebuild();
    const { entry, settlements } = planned;
    if (entry === undefined) {
      this.#settleWithoutEntry(settlements);
      return;
    }
    this.#parts.sharedEntries?.hold({ index, payload: entry.payload });
    const proposal = raft.propose(entry);
    assert(proposal.ok, () => `entry ${index} was refused: ${JSON.stringify(proposal)}`);
    assert(proposal.index === index, () => `planned ${index}, proposed ${proposal.index}`);
    this.#entriesTotal += 1;
    this.#entryBytesTotal += entry.head.length + entry.payload.length;
    inFlight.add({ index, term: proposal.term, payload: entry.payload, settlements });
  }

  /**
   * Responses without effects may depend on entries in flight. They then wait for the newest one,
   * whose commit also confirms the leadership. Otherwise they wait for a ReadIndex round.
   */
  #settleWithoutEntry(settlements: readonly Settlement[]): void {
    if (settlements.length === 0) return;
    const { newest } = this.#parts.inFlight;
    if (newest !== undefined) {
      for (const settlement of settlements) newest.settlements.push(settlement);
      return;
    }
    this.#barrier.add(settlements);
    this.#barrier.start();
  }

  /**
   * Ends parked pops with their empty response, which needs confirmed leadership like any other.
   */
  #parkedOver(pops: readonly PopRequest[]): void {
    const settlements: Settlement[] = [];
    for (const request of pops) {
      if (request.state === 'finished') continue;
      assert(request.lastEmpty !== undefined, 'a parked pop was tried before');
      if (request.isSearching) {
        this.#planner.finishSearch(request);
        continue;
      }
      request.state = 'planned';
      settlements.push({ request, outcome: request.lastEmpty });
    }
    this.#settleWithoutEntry(settlements);
  }

  /** Queues the parked pops again, because their results depend on state that may be discarded. */
  #unpark(): void {
    for (const pop of this.#parked.drain()) {
      if (pop.state === 'finished') continue;
      pop.state = 'queued';
      if (!this.offer(pop)) pop.fail(queueFull());
    }
  }

  #isTimerDue(): boolean {
    const { leadership, replica } = this.#parts;
    const { clock } = leadership;
    if (clock === undefined) return false;
    const deadlineUs = replica.engine.nextDeadlineUs();
    if (deadlineUs !== Infinity && deadlineUs <= clock.nowUs()) return true;
    if (this.#parked.size === 0) return false;
    if (this.#planner.nextHoldEndUs <= this.#parts.clock.monotonicUs()) return true;
    return replica.engine.nextTimerUs() <= clock.nowUs();
  }

  #armDeadlines(): void {
    const { leadership, replica } = this.#parts;
    // While planning is held up no engine timer is needed: the loop checks them when it resumes.
    const clock = this.#isHeldUp ? undefined : leadership.clock;
    if (clock === undefined || replica.engine.site.fence !== undefined) {
      this.#deadlines.arm(Infinity);
      return;
    }
    const { engine } = replica;
    let dueUs = engine.nextDeadlineUs();
    if (dueUs !== Infinity) dueUs = clock.monotonicAtUs(dueUs);
    // The end of a lease or a delay has no effect of its own, so it matters only to parked pops.
    if (this.#parked.size > 0) {
      dueUs = Math.min(
        dueUs,
        clock.monotonicAtUs(engine.nextTimerUs()),
        this.#planner.nextHoldEndUs,
      );
    }
    this.#deadlines.arm(dueUs);
  }
}
