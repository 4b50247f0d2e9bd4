// One queue of a worker over several queues (ADR 0062). While the queue may have messages it is `ready`, and
// is popped without waiting whenever it is given slots. Once a pop finds it empty, one long poll watches it.

import type { Listeners } from '../../consume/events.ts';
import type { Handler, WorkerSettings } from '../../consume/handler.ts';
import { EMPTY_PAUSE_MS, JobOwner } from '../../consume/job-owner.ts';
import type { WorkerServices } from '../../consume/job-owner.ts';
import type { Job } from '../../consume/job.ts';
import type { Polling } from '../../consume/polling.ts';
import { pop } from '../../consume/pop.ts';
import type { SuspectPop, Suspects } from '../../consume/suspects.ts';
import { PREFETCH_WAIT_MS_MAX } from '../../consume/prefetch.ts';
import { toQueenError } from '../../errors.ts';
import type { QueenError } from '../../errors.ts';
import { sleep } from '../../platform/time.ts';

/** What a source needs of its worker. */
export interface SourceHost {
  readonly services: WorkerServices;
  readonly handler: Handler<never>;
  readonly listeners: Listeners;
  readonly polling: Polling;
  readonly suspects: Suspects;
  consumes(queue: string): boolean;
  pumpSoon(): void;
  stop(error: QueenError): void;
}

/** The polls and jobs of one queue. */
export class Source extends JobOwner {
  isReady = true;
  /** Slots that are kept for pops in flight. */
  reservedCount = 0;
  /** Messages that were started so far. */
  takenCount = 0;
  /** What one message costs: the inverse of the queue's weight, or 0 in strict order. */
  readonly stride: number;
  /** The cost of the messages that were started. */
  pass = 0;
  readonly #host: SourceHost;
  /** Jobs without a slot, oldest first, each with the function that cancels its release. */
  readonly #waiting = new Map<Job, () => void>();
  /** Jobs with a slot. They keep it until their acks are confirmed, or the next pop would find their partition leased. */
  readonly #started = new Set<Job>();
  readonly #busyPartitions = new Set<string>();
  /** Grows whenever a partition may have become available. An empty pop from before that says nothing. */
  #epoch = 0;
  #isWatched = false;
  #isFailing = false;
  #retryAtMs = -Infinity;

  constructor(host: SourceHost, settings: WorkerSettings, stride: number) {
    super(host.services, settings, host.handler, host.listeners);
    this.stride = stride;
    this.#host = host;
  }

  /** Its pops are small. */
  get isBusy(): boolean {
    return false;
  }

  get usedSlots(): number {
    return this.#started.size - this.overrunCount + this.reservedCount;
  }

  get hasJobs(): boolean {
    return this.jobs.size > 0;
  }

  /** Whether nothing of it is running or in flight. */
  get isAtRest(): boolean {
    return !this.hasJobs && this.reservedCount === 0 && !this.#isWatched;
  }

  /** The oldest job that can start. One whose partition still has a handler, after a lost lease, cannot. */
  get nextJob(): Job | undefined {
    for (const job of this.#waiting.keys()) {
      if (!this.#busyPartitions.has(job.exclusivePartition ?? '')) return job;
    }
    return undefined;
  }

  override consumes(queue: string): boolean {
    return this.#host.consumes(queue);
  }

  onAcksDue(): void {
    this.#host.pumpSoon();
  }

  onConfirmed(job: Job): void {
    this.jobs.delete(job);
    this.#started.delete(job);
    this.#epoch += 1;
    this.isReady = !this.#isFailing;
    this.#host.pumpSoon();
  }

  /** Gives a waiting job a slot. */
  async run(job: Job): Promise<void> {
    const partition = job.exclusivePartition;
    this.#stopWaiting(job);
    this.#started.add(job);
    this.takenCount += job.messageCount;
    this.pass += job.messageCount * this.stride;
    if (partition !== undefined) this.#busyPartitions.add(partition);
    await job.run();
    if (partition !== undefined) this.#busyPartitions.delete(partition);
    this.takenCount -= job.messageCount - job.startedCount;
    job.end();
  }

  /** Gives back every job that has no slot. */
  releaseWaiting(): void {
    for (const job of this.#waiting.keys()) this.#release(job);
  }

  /** Pops for slots that the caller has added to {@link reservedCount}, and starts the jobs in them. */
  async fill(slots: number, changes?: SuspectPop): Promise<void> {
    const epoch = this.#epoch;
    const isFilled = await this.#poll(slots, false, changes);
    if (!isFilled && (epoch === this.#epoch || this.#isFailing)) this.isReady = false;
    this.reservedCount -= slots;
    for (let left = this.isStopping ? 0 : slots; left > 0; left -= 1) {
      const job = this.nextJob;
      if (job === undefined) break;
      void this.run(job);
    }
    this.#host.pumpSoon();
  }

  /** Starts a long poll if the queue needs one. It keeps no slot. */
  async watch(): Promise<void> {
    if (this.isReady || this.#isWatched) return;
    const { timers } = this.connection.settings;
    const earliestEndMs = timers.now() + EMPTY_PAUSE_MS;
    this.#isWatched = true;
    await this.#backOff();
    if (await this.#poll(1, this.settings.wait ?? true)) this.isReady = true;
    else if (!this.#isFailing && !this.isStopping && timers.now() < earliestEndMs) {
      await sleep(timers, earliestEndMs - timers.now(), this.#host.polling.signal);
    }
    this.#isWatched = false;
    this.#host.pumpSoon();
  }

  async #backOff(): Promise<void> {
    const { timers } = this.connection.settings;
    const pauseMs = this.#retryAtMs - timers.now();
    if (pauseMs > 0) await sleep(timers, pauseMs, this.#host.polling.signal);
  }

  /** Resolves with whether the pop brought messages. Never rejects. */
  async #poll(slots: number, wait: boolean, changes?: SuspectPop): Promise<boolean> {
    const { settings, connection } = this;
    // A job cannot be interrupted, so by default it is short. In pop mode each message needs a slot.
    const batch = settings.each
      ? ((this.isOrdered ? settings.batch : undefined) ?? slots)
      : settings.batch;
    const asked = { ...settings, wait, batch, partitions: slots, ...changes };
    if (this.isStopping) return false;
    this.#host.polling.noteStart();
    try {
      const { messages } = await pop(connection, asked, this.#host.polling.signal);
      this.persistence.succeeded();
      this.#isFailing = false;
      for (const message of messages) Object.assign(message, { queue: asked.queue });
      const makeJobs = (): Job[] => this.jobsOf(messages, asked);
      this.#accept(this.#host.suspects.admit(messages, asked, changes !== undefined, makeJobs));
      return messages.length > 0;
    } catch (error) {
      if (!this.isStopping) this.#onPollFailure(toQueenError(error, 'internal'));
      return false;
    }
  }

  /** A queue that fails is only watched, so that it holds no slot during its outage. */
  #onPollFailure(error: QueenError): void {
    const pauseMs = this.persistence.failed(error);
    if (pauseMs === undefined) return this.#host.stop(error);
    this.#isFailing = true;
    this.#retryAtMs = this.connection.settings.timers.now() + pauseMs;
    if (pauseMs > 0) this.logPollFailure(error);
  }

  /** A job that gets no slot soon is given back, so that another worker can have it. */
  #accept(jobs: readonly Job[]): void {
    const { timers } = this.connection.settings;
    for (const job of jobs) {
      this.#waiting.set(
        job,
        timers.schedule(PREFETCH_WAIT_MS_MAX, () => this.#release(job)),
      );
    }
  }

  #release(job: Job): void {
    this.#stopWaiting(job);
    job.release();
  }

  #stopWaiting(job: Job): void {
    this.#waiting.get(job)?.();
    this.#waiting.delete(job);
  }
}
