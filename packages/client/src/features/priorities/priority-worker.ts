// A worker over several queues. The queues share its slots, and each free slot goes to the first queue in
// strict order, or to the one that is furthest behind its weight (ADR 0062).

import { Listeners } from '../../consume/events.ts';
import type { Handler, WorkerSettings } from '../../consume/handler.ts';
import { newWorkerId } from '../../consume/job-owner.ts';
import type { WorkerServices } from '../../consume/job-owner.ts';
import { Polling } from '../../consume/polling.ts';
import { Suspects } from '../../consume/suspects.ts';
import type { QueenError } from '../../errors.ts';
import { Source } from './source.ts';
import type { SourceHost } from './source.ts';

/** Queues in order of priority. Without a weight the order is strict. */
export type Priorities = readonly { readonly queue: string; readonly weight?: number }[];

/** One call of `queues().consume()`. Its settings may change until {@link PriorityWorker.start}. */
export class PriorityWorker implements SourceHost {
  readonly services: WorkerServices;
  readonly settings: WorkerSettings;
  readonly handler: Handler<never>;
  readonly listeners: Listeners;
  /** Resolves when the worker has ended, with the error that ended it, if any. */
  readonly ended: Promise<QueenError | undefined>;
  readonly polling: Polling;
  readonly suspects: Suspects;
  readonly #priorities: Priorities;
  #sources: readonly Source[] = [];
  /** The lowest pass among the queues with work. A queue that was idle rejoins here, so it has saved up nothing. */
  #currentPass = 0;
  #isStopping = false;
  #finish!: (error: QueenError | undefined) => void;
  #error: QueenError | undefined;
  #cancelIdleTimer: (() => void) | undefined;
  #isPumpDue = false;

  constructor(
    services: WorkerServices,
    settings: WorkerSettings,
    handler: Handler<never>,
    priorities: Priorities,
    listeners = new Listeners(services.connection.log),
  ) {
    this.services = services;
    this.settings = settings;
    this.handler = handler;
    this.listeners = listeners;
    this.polling = new Polling(services.connection.platform);
    this.suspects = new Suspects(services.connection, {
      isIdle: () => this.#sources.every((it) => !it.isWorking),
      pop: (changes) => {
        const source = this.#sources.find((it) => it.settings.queue === changes.queue)!;
        source.reservedCount += 1;
        return source.fill(1, changes);
      },
      pumpSoon: () => this.pumpSoon(),
    });
    this.#priorities = priorities;
    this.ended = new Promise((resolve) => (this.#finish = resolve));
  }

  start(): void {
    this.settings.workerId ??= newWorkerId(this.services.connection);
    this.#sources = this.#priorities.map(
      ({ queue, weight = Infinity }) => new Source(this, { ...this.settings, queue }, 1 / weight),
    );
    this.#pump();
  }

  /** Begins a graceful stop. `error` is what the worker ends with. */
  stop(error?: QueenError): void {
    if (this.#isStopping) return;
    this.#isStopping = true;
    this.#error = error;
    for (const source of this.#sources) source.isStopping = true;
    this.polling.stop(this.#sources.some((it) => !it.isAtRest));
    this.pumpSoon();
  }

  /** Gives up on running handlers: aborts their signals, stops renewing, and ends at once. */
  abandon(reason: QueenError): void {
    this.stop();
    for (const source of this.#sources) source.abandonJobs(reason);
    this.suspects.end();
    this.#finish(this.#error);
  }

  consumes(queue: string): boolean {
    return this.#priorities.some((it) => it.queue === queue);
  }

  /** Slots that become free in the same turn share one pop. */
  pumpSoon(): void {
    if (this.#isPumpDue) return;
    this.#isPumpDue = true;
    this.services.connection.platform.defer(() => {
      this.#isPumpDue = false;
      this.#pump();
    });
  }

  #pump(): void {
    if (!this.#isStopping) this.suspects.advance();
    const sources = this.#sources;
    const { concurrency = 1, limit = Infinity } = this.settings;
    const sum = (count: (source: Source) => number): number =>
      sources.reduce((total, source) => total + count(source), 0);
    const usedSlots = sum((it) => it.usedSlots);
    const remainingCount = limit * concurrency - sum((it) => it.takenCount);
    if (remainingCount <= 0 && usedSlots === 0) this.stop();
    if (this.#isStopping) {
      for (const source of sources) source.releaseWaiting();
      if (sources.every((it) => it.isAtRest)) {
        this.polling.end();
        this.suspects.end();
        this.#finish(this.#error);
      }
    } else if (!this.suspects.isIsolating) {
      this.#assign(
        Math.min(concurrency - usedSlots, remainingCount - sum((it) => it.reservedCount)),
      );
      for (const source of sources) void source.watch();
    } else if (usedSlots === 0) {
      // What a long poll has brought, a suspect included, runs one at a time.
      const source = sources.find((it) => it.nextJob !== undefined);
      if (source !== undefined) void source.run(source.nextJob!);
    }
    this.#watchIdleness(this.#isStopping || sources.some((it) => it.hasJobs));
    for (const source of sources) source.leaseAcks.flush();
  }

  /** Gives each free slot to a job that has arrived, or keeps it for a pop. */
  #assign(freeSlots: number): void {
    const slotsBySource = new Map<Source, number>();
    for (let left = freeSlots; left > 0 && !this.#isStopping; left -= 1) {
      const source = this.#nextSource();
      if (source === undefined) break;
      const job = source.nextJob;
      if (job !== undefined) void source.run(job);
      else {
        source.reservedCount += 1;
        slotsBySource.set(source, (slotsBySource.get(source) ?? 0) + 1);
      }
    }
    for (const [source, slots] of slotsBySource) void source.fill(slots);
  }

  /** The queue with work that has the lowest pass. A tie, and so every choice in strict order, goes to the earlier one. */
  #nextSource(): Source | undefined {
    let next: Source | undefined;
    let nextPass = Infinity;
    let lowestPass = Infinity;
    for (const source of this.#sources) {
      if (!source.isReady && source.nextJob === undefined) continue;
      source.pass = Math.max(source.pass, this.#currentPass);
      lowestPass = Math.min(lowestPass, source.pass);
      // A pop in flight will bring about one message for each of its slots.
      const pass = source.pass + source.reservedCount * source.stride;
      if (pass < nextPass) [next, nextPass] = [source, pass];
    }
    if (next !== undefined) this.#currentPass = lowestPass;
    return next;
  }

  #watchIdleness(isActive: boolean): void {
    const { idleMillis } = this.settings;
    if (isActive) {
      this.#cancelIdleTimer?.();
      this.#cancelIdleTimer = undefined;
    } else if (idleMillis !== undefined) {
      const { timers } = this.services.connection.settings;
      this.#cancelIdleTimer ??= timers.schedule(idleMillis, () => this.stop());
    }
  }
}
