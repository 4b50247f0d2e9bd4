// Runs the jobs of a worker: no more at once than its concurrency, and never two of one ordered partition.

import { BusyMap } from '../platform/busy-map.ts';
import type { Timers } from '../platform/time.ts';
import type { Job } from './job.ts';
import { PREFETCH_WAIT_MS_MAX } from './prefetch.ts';

/** Handlers that never wait for I/O may follow each other this long before acks and pops get the event loop. */
const TIME_SLICE_MS = 10;

/** What the slots need of their worker. */
export interface SlotsHost {
  readonly capacity: number;
  /** The handler is done with a job. Its acks may still be in flight. */
  onJobEnd(job: Job, durationMs: number): void;
  /** Prefetched jobs have waited too long, and were given back. */
  onOverdue(): void;
}

/** The running and waiting jobs of one worker. */
export class Slots {
  /** When a job last ended. */
  activeAtMs = 0;
  runningCount = 0;
  readonly #host: SlotsHost;
  readonly #timers: Timers;
  /** Jobs that wait for a slot, oldest first, from `#next` on. */
  #waiting: Job[] = [];
  #next = 0;
  /** Jobs that wait for an earlier handler of their partition, whose lease was lost. */
  #blocked: Job[] = [];
  readonly #busyPartitions = new BusyMap<string, Job>();
  #sliceEndMs = 0;
  #cancelTimer: (() => void) | undefined;

  constructor(host: SlotsHost, timers: Timers) {
    this.#host = host;
    this.#timers = timers;
  }

  get waitingCount(): number {
    return this.#waiting.length - this.#next + this.#blocked.length;
  }

  /** The job waits until {@link start}, or until a slot has become free. */
  add(job: Job): void {
    this.#waiting.push(job);
  }

  /** Fills the free slots. With `isStopping` every job starts, since all it does then is give its messages back. */
  start(isStopping: boolean): void {
    const nowMs = this.#timers.now();
    this.#sliceEndMs = nowMs + TIME_SLICE_MS;
    if (this.#blocked.length > 0 || this.#next > 0) {
      this.#waiting = this.#blocked.concat(this.#waiting.slice(this.#next));
      this.#blocked = [];
      this.#next = 0;
    }
    this.#releaseOverdue(isStopping ? Infinity : nowMs);
    while (isStopping || this.runningCount < this.#host.capacity) {
      const job = this.#take();
      if (job === undefined) break;
      void this.#work(job, nowMs);
    }
    this.#watchOverdue(nowMs);
  }

  #take(): Job | undefined {
    while (this.#next < this.#waiting.length) {
      const job = this.#waiting[this.#next++]!;
      const partition = job.exclusivePartition;
      const earlier = partition === undefined ? undefined : this.#busyPartitions.get(partition);
      // The broker has given the partition away, and the handler of a cancelled job may never return.
      if (earlier === undefined || earlier.claims[0]!.overrun !== undefined) return job;
      this.#blocked.push(job);
    }
    return undefined;
  }

  /** Occupies one slot for as long as jobs wait and the time slice lasts. */
  async #work(first: Job, startMs: number): Promise<void> {
    this.runningCount += 1;
    for (let job: Job | undefined = first; job !== undefined;) {
      const partition = job.exclusivePartition;
      if (partition !== undefined) this.#busyPartitions.set(partition, job);
      await job.run();
      job.end();
      if (partition !== undefined && this.#busyPartitions.get(partition) === job)
        this.#busyPartitions.delete(partition);
      const nowMs = this.#timers.now();
      this.activeAtMs = nowMs;
      this.#host.onJobEnd(job, nowMs - startMs);
      startMs = nowMs;
      const mayGoOn = nowMs < this.#sliceEndMs && this.runningCount <= this.#host.capacity;
      job = mayGoOn && this.#blocked.length === 0 ? this.#take() : undefined;
    }
    this.runningCount -= 1;
  }

  #releaseOverdue(nowMs: number): void {
    const isOverdue = ({ prefetchedAtMs }: Job): boolean =>
      prefetchedAtMs !== undefined && nowMs >= prefetchedAtMs + PREFETCH_WAIT_MS_MAX;
    const oldest = this.#oldestPrefetched();
    if (oldest === undefined || !isOverdue(oldest)) return;
    const overdue = this.#waiting.filter(isOverdue);
    this.#waiting = this.#waiting.filter((job) => !isOverdue(job));
    for (const job of overdue) job.release();
    this.#host.onOverdue();
  }

  /** While all handlers are stuck, nothing but a timer would call {@link start}. */
  #watchOverdue(nowMs: number): void {
    this.#cancelTimer?.();
    const sinceMs = this.#oldestPrefetched()?.prefetchedAtMs;
    this.#cancelTimer =
      sinceMs === undefined
        ? undefined
        : this.#timers.schedule(sinceMs + PREFETCH_WAIT_MS_MAX - nowMs, () => this.start(false));
  }

  #oldestPrefetched(): Job | undefined {
    return this.#waiting.find((job, i) => i >= this.#next && job.prefetchedAtMs !== undefined);
  }
}
