// The worker: polls for as many partitions as it has free slots, so that a leased partition does not wait behind
// a slow one, and for more only while its handlers are fast. A pop carries the acks that are due.

import { invalidArgument, toQueenError } from '../errors.ts';
import type { QueenError } from '../errors.ts';
import { sleep } from '../platform/time.ts';
import type { Delivery } from './attempts.ts';
import type { Listeners } from './events.ts';
import type { Handler, WorkerSettings } from './handler.ts';
import { EMPTY_PAUSE_MS, JobOwner, newWorkerId } from './job-owner.ts';
import type { WorkerServices } from './job-owner.ts';
import type { Job } from './job.ts';
import { Polling } from './polling.ts';
import { BROKER_BATCH, pop, POP_DEFAULTS } from './pop.ts';
import { Prefetch } from './prefetch.ts';
import { Slots } from './slots.ts';
import type { SlotsHost } from './slots.ts';
import { Suspects } from './suspects.ts';
import type { SuspectPop } from './suspects.ts';
import { Pace } from './turns.ts';

/** Pops in flight at once. Browsers allow six connections to a host, and acks need one. */
const POLLS_MAX = 4;

/** Batch of a worker that prefetches and has no batch size of its own. */
const PREFETCH_BATCH = 1000;

/** Messages after which a worker asks for binary responses. With fewer they save nothing, and a proxy may damage one. */
const BUSY_MESSAGES_MIN = 1000;

/** One call of `consume()`. Its settings may change until {@link Worker.start}. */
export class Worker extends JobOwner implements SlotsHost {
  /** Resolves when the worker has ended, with the error that ended it, if any. */
  readonly ended: Promise<QueenError | undefined>;
  #finish!: (error: QueenError | undefined) => void;
  #error: QueenError | undefined;
  readonly #polling: Polling;
  /** Jobs that may have outlasted their lease. A pop that overtook their acks would get their messages again. */
  readonly #lateJobs = new Set<Job>();
  /** Aborts when the acks of the next job are confirmed. */
  #confirmation: AbortController | undefined;
  readonly #slots: Slots;
  readonly #prefetch = new Prefetch();
  /** Whether its last delivery came from a pool in which keys compete. */
  #sharesSlots = false;
  /** Such jobs that have ended. Until their acks arrive the pool counts their slots, and would favour the slower keys. */
  readonly #endingJobs = new Set<Job>();
  readonly #onDelivery = (delivery: Delivery): void => {
    if (delivery.messages?.length) this.#sharesSlots = delivery.sharesSlots === true;
    this.#prefetch.noteDelivery(delivery, this.connection.settings.timers.now());
  };
  readonly #pace = new Pace();
  readonly #suspects = new Suspects(this.connection, {
    isIdle: () => !this.isWorking,
    pop: (changes) => this.#poll(1, changes),
    pumpSoon: () => this.#pumpSoon(),
  });
  #pollCount = 0;
  #polledSlots = 0;
  /** Messages that count against the limit: handled, or held and not yet started. */
  #takenCount = 0;
  /** Whether the last pop brought as many messages as it asked for partitions. */
  #wasFull = false;
  /** From then on any job may find the slots taken. */
  #hasPrefetched = false;
  #isPumpDue = false;

  constructor(
    services: WorkerServices,
    settings: WorkerSettings,
    handler: Handler<never>,
    listeners?: Listeners,
  ) {
    super(services, settings, handler, listeners);
    this.#polling = new Polling(services.connection.platform);
    this.#slots = new Slots(this, services.connection.settings.timers);
    this.ended = new Promise((resolve) => (this.#finish = resolve));
  }

  start(): void {
    const { settings } = this;
    settings.workerId ??= newWorkerId(this.connection);
    if (settings.autopilot === false) settings.batch ??= POP_DEFAULTS.batch;
    this.#slots.activeAtMs = this.connection.settings.timers.now();
    if (settings.commitOnDelivery) {
      this.stop(invalidArgument('commitOnDelivery works only with pop(): a worker acks messages'));
    }
    this.#pump();
  }

  /** Begins a graceful stop. `error` is what the worker ends with. */
  stop(error?: QueenError): void {
    if (this.isStopping) return;
    this.isStopping = true;
    this.#error = error;
    this.#polling.stop(this.#pollCount > 0);
    this.#pumpSoon();
  }

  /** Gives up on running handlers: aborts their signals, stops renewing, and ends at once. */
  abandon(reason: QueenError): void {
    this.stop();
    this.abandonJobs(reason);
    this.#suspects.end();
    this.#finish(this.#error);
  }

  onConfirmed(job: Job): void {
    this.jobs.delete(job);
    if (this.#lateJobs.size > 0) this.#lateJobs.delete(job);
    if (this.#endingJobs.size > 0) this.#endingJobs.delete(job);
    this.#confirmation?.abort();
    this.#confirmation = undefined;
    this.#pumpSoon();
  }

  onJobEnd(job: Job, durationMs: number): void {
    const isLate = job.claims.some((claim) => claim.neededLeaseMs !== undefined);
    if (isLate && this.jobs.has(job)) this.#lateJobs.add(job);
    // An ack by lease travels with the next pop.
    if (this.#sharesSlots && !job.claims[0]!.isAckedByLease && this.jobs.has(job))
      this.#endingJobs.add(job);
    this.#takenCount -= job.messageCount - job.startedCount;
    this.#prefetch.noteJob(durationMs);
    this.#pace.noteJob(job.startedCount, durationMs);
    this.#pumpSoon();
  }

  onOverdue(): void {
    this.#prefetch.reset();
  }

  onAcksDue(): void {
    this.#pumpSoon();
  }

  get isBusy(): boolean {
    return this.#takenCount >= BUSY_MESSAGES_MIN;
  }

  get capacity(): number {
    return (this.settings.concurrency ?? this.settings.partitions ?? 1) + this.overrunCount;
  }

  /** Partitions, or in pop mode messages, to lease beyond the capacity. Sizes that the application has chosen are kept. */
  get #aheadCount(): number {
    const { concurrency = 1, partitions, partition, limit, autopilot } = this.settings;
    const isSized = (partitions ?? partition ?? limit) !== undefined || autopilot === false;
    const { each, batch } = this.settings;
    const mayPrefetch = this.isOrdered
      ? this.connection.forms.leaseAcks.isUsable
      : each === true && batch === undefined;
    return isSized || concurrency === 1 || !mayPrefetch ? 0 : this.#prefetch.count(concurrency);
  }

  get #freeSlots(): number {
    return this.capacity - this.#slots.runningCount - this.#slots.waitingCount - this.#polledSlots;
  }

  /** The limit is per unit of concurrency, as in Queen MQ's client. */
  get #remainingCount(): number {
    const { limit = Infinity, concurrency = 1 } = this.settings;
    return limit * concurrency - this.#takenCount;
  }

  /** Slots that become free in the same turn share one pop. */
  #pumpSoon(): void {
    if (this.#isPumpDue) return;
    this.#isPumpDue = true;
    this.connection.platform.defer(() => {
      this.#isPumpDue = false;
      this.#pump();
    });
  }

  #pump(): void {
    this.#slots.start(this.isStopping);
    if (this.jobs.size === 0 && this.#remainingCount <= 0) this.stop();
    if (!this.isStopping) {
      this.#suspects.advance();
      for (let slots = this.#slotsToPoll(); slots > 0; slots = this.#slotsToPoll()) {
        void this.#poll(slots);
      }
    } else if (this.jobs.size === 0 && this.#pollCount === 0) {
      this.#polling.end();
      this.#suspects.end();
      this.#finish(this.#error);
    }
    this.leaseAcks.flush();
  }

  /** The number of slots that a further pop should fill, or 0. */
  #slotsToPoll(): number {
    const ahead = this.#aheadCount;
    const capacity = this.capacity + ahead;
    const free = this.#freeSlots + (ahead > 0 ? ahead : -this.#endingJobs.size);
    // While acks are stuck, more messages would only pile up behind them.
    if (free <= 0 || this.jobs.size >= 2 * capacity || this.#remainingCount <= 0) return 0;
    if (this.#lateJobs.size > 0 || this.#suspects.isIsolating) return 0;
    const {
      batch = ahead > 0 ? PREFETCH_BATCH : Infinity,
      partitions = Infinity,
      limit,
    } = this.settings;
    const fullSize = Math.min(capacity, batch, this.isOrdered ? partitions : Infinity);
    if (this.#pollCount === 0) return Math.min(free, fullSize);
    // Without a backlog, a second pop for prefetching would only halve the batches.
    if (ahead > 0 && !this.#wasFull) return 0;
    return this.#pollCount < POLLS_MAX && limit === undefined && free >= fullSize ? fullSize : 0;
  }

  async #poll(slots: number, changes?: SuspectPop): Promise<void> {
    const { timers } = this.connection.settings;
    const { signal } = this.#polling;
    const settings = Object.assign(this.#popSettings(slots), changes);
    this.#hasPrefetched ||= slots > this.#freeSlots;
    const startedAtMs = timers.now();
    this.#pollCount += 1;
    this.#polledSlots += slots;
    this.#polling.noteStart();
    // A pop that does not wait may overtake an ack and find its partition still leased.
    const confirmed =
      settings.wait === false && this.jobs.size > 0
        ? (this.#confirmation ??= new AbortController()).signal
        : undefined;
    let pauseMs = 0;
    let wake = signal;
    try {
      const lostId = this.leaseAcks.lostPopIds.pop();
      const hasAcks = lostId === undefined && this.leaseAcks.canCarryPop;
      const messages = hasAcks
        ? await this.leaseAcks.sendWithPop(settings, this.#onDelivery)
        : (
            await pop(this.connection, settings, signal, {
              isBusy: this.isBusy,
              lostId,
              onDelivery: this.#onDelivery,
            })
          ).messages;
      if (!hasAcks || messages.length > 0) this.persistence.succeeded();
      this.#wasFull = messages.length >= slots;
      const jobs = this.#suspects.admit(messages, settings, changes !== undefined, () =>
        this.jobsOf(messages, settings, this.#hasPrefetched ? timers.now() : undefined),
      );
      if (jobs.length > 0) {
        // A long poll that comes back full has hardly waited.
        if (hasAcks || (this.#wasFull && this.messageAcks.hasCompleted))
          this.#prefetch.notePop(timers.now() - startedAtMs);
        this.#takenCount += messages.length;
        for (const job of jobs) this.#slots.add(job);
      } else if (messages.length > 0 || hasAcks || changes !== undefined) {
        // That pop was given back, or did not wait and may have been refused: an ordinary one follows at once.
      } else if (this.#isIdle()) this.stop();
      else {
        pauseMs = startedAtMs + EMPTY_PAUSE_MS - timers.now();
        wake = confirmed ?? signal;
      }
    } catch (error) {
      pauseMs = this.#onPollFailure(toQueenError(error, 'internal'));
    }
    if (pauseMs > 0 && !this.isStopping) await sleep(timers, pauseMs, wake);
    this.#pollCount -= 1;
    this.#polledSlots -= slots;
    this.#slots.start(this.isStopping);
    // The acks of handlers that wait for nothing leave before this process handles other responses.
    this.connection.platform.afterContinuations?.(() => this.#pump());
    this.#pumpSoon();
  }

  #popSettings(slots: number): WorkerSettings {
    const { settings } = this;
    let batch = settings.batch ?? (settings.each ? this.#turnBatch(slots) : undefined);
    if (this.#aheadCount > 0) batch ??= PREFETCH_BATCH;
    if (settings.each && settings.limit !== undefined) {
      batch = Math.min(batch!, this.#remainingCount);
    }
    const { timeoutMillis = POP_DEFAULTS.timeoutMillis, idleMillis = Infinity } = settings;
    const idleMs = this.jobs.size > 0 ? 0 : this.#sinceActiveMs();
    return {
      ...settings,
      batch,
      partitions: Math.min(slots, settings.partitions ?? Infinity),
      timeoutMillis: Math.max(1, Math.ceil(Math.min(timeoutMillis, idleMillis - idleMs))),
    };
  }

  /** The batch of an `each()` worker that has none of its own. */
  #turnBatch(slots: number): number {
    // In pop mode each message takes a slot, and one that waited here would be kept from other workers.
    if (!this.isOrdered) return slots;
    const { turnSize } = this.#pace;
    if (this.#aheadCount > 0) return Math.min(PREFETCH_BATCH, slots * turnSize);
    // The first partition may fill the whole batch.
    return Math.min(BROKER_BATCH, Math.max(slots, turnSize));
  }

  /** Returns the pause before the next pop. */
  #onPollFailure(error: QueenError): number {
    const pauseMs = this.persistence.failed(error);
    if (pauseMs === undefined || this.#isIdle()) this.stop(error);
    if (this.isStopping || !pauseMs) return 0;
    this.logPollFailure(error);
    return pauseMs;
  }

  #sinceActiveMs(): number {
    return this.connection.settings.timers.now() - this.#slots.activeAtMs;
  }

  #isIdle(): boolean {
    const { idleMillis = Infinity } = this.settings;
    const isWorking = this.#slots.runningCount > 0 || this.#slots.waitingCount > 0;
    return !isWorking && this.#sinceActiveMs() >= idleMillis;
  }
}
