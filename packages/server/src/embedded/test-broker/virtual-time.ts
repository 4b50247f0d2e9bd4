// The time of a test broker: a clock and timers that move only in `advance`, by whole milliseconds.
// Work without a delay runs on the real event loop, so requests are served while the clock stands still.

import type { Clock } from '@queen-ts/base';
import type { Scheduler } from '@queen-ts/cluster';
// Named imports of built-in modules are not replaced by the fake timers of test frameworks.
import { setImmediate } from 'node:timers';
import { awaitBackgroundCalls } from '../../system/background-calls.ts';

/** Turns of the event loop without any activity after which the broker and its clients are idle. */
const IDLE_TURNS = 3;

/** Turns after which work that never ends is reported instead of awaited. */
const BUSY_TURNS_MAX = 100_000;

/**
 * One `advance` stops at the exact time of this many timers. It then lets periodic ones run late, by up
 * to this fraction of its duration. Otherwise the long polls of one idle worker would make a month take
 * a minute. The engine's deadlines and the sleeps of a test are always exact.
 */
const EXACT_STEPS_MAX = 1000;

interface Timer {
  readonly atMs: number;
  readonly run: () => void;
  readonly isExact: boolean;
}

/** The node that runs on virtual time. All times are those of its clock. */
export interface TimedNode {
  /** The time stamp of the newest planning cycle. */
  stampUs(): number;
  /** When the engine's next lease or delay may end, rounded up to 1 ms; Infinity if none runs. */
  nextTimerUs(): number;
  /** When a feature has work next, such as a timer to fire or a key to expire; Infinity if none has. */
  nextDeadlineUs(): number;
  /** Ends what is due by `untilUs`, which is the current time rounded up to 1 ms. */
  expire(untilUs: number): void;
}

/** Clock and scheduler in one. Wall time and monotonic time are the same number. */
export class VirtualTime implements Clock, Scheduler {
  readonly #onError: (error: unknown) => void;
  /** In the order of their creation, which breaks ties. */
  readonly #timers = new Set<Timer>();
  #nowMs: number;
  /**
   * Stamps increase strictly, so each planning cycle puts the log 1 µs ahead of a clock that stands
   * still. The node's clock catches up by this much; otherwise advancing by exactly a lease time would
   * stop just short of the lease's end.
   */
  #skewUs = 0;
  #activityCount = 0;

  /** @param onError receives what a timer throws. */
  constructor(startMs: number, onError: (error: unknown) => void) {
    this.#nowMs = startMs;
    this.#onError = onError;
  }

  /** Milliseconds since the epoch, as the test sees them. */
  get nowMs(): number {
    return this.#nowMs;
  }

  wallUs(): number {
    return this.#nowMs * 1000 + this.#skewUs;
  }

  monotonicUs(): number {
    return this.wallUs();
  }

  after(delayUs: number, run: () => void, { isExact = false } = {}): () => void {
    const timer = { atMs: this.#nowMs + Math.ceil(delayUs / 1000), run, isExact };
    this.#timers.add(timer);
    if (delayUs <= 0) this.defer(() => this.#fire(timer));
    return () => void this.#timers.delete(timer);
  }

  defer(run: () => void): void {
    this.noteActivity();
    setImmediate(() => this.#run(run));
  }

  /** Tells `advance` that something happened which may have further consequences. */
  noteActivity(): void {
    this.#activityCount += 1;
  }

  /**
   * Runs the timers of the next `durationMs` in order, and waits for the idle state after each. Rejects
   * if that never comes. One call at a time.
   */
  async advance(durationMs: number, node: TimedNode): Promise<void> {
    const untilMs = this.#nowMs + durationMs;
    const jumpMs = Math.ceil(durationMs / EXACT_STEPS_MAX);
    await this.#runDue(node);
    for (let steps = 0; this.#nowMs < untilMs; steps += 1) {
      const stepMs = this.#stepMs(node, steps < EXACT_STEPS_MAX ? 1 : jumpMs);
      this.#nowMs = Math.min(untilMs, this.#nowMs + stepMs);
      this.#run(() => node.expire(Math.ceil(this.wallUs() / 1000) * 1000));
      await this.#runDue(node);
    }
  }

  /** The time until the next stop. Timers that need not be exact may wait for up to `jumpMs`. */
  #stepMs(node: TimedNode, jumpMs: number): number {
    const engineMs = [node.nextTimerUs(), node.nextDeadlineUs()].map(
      (us) => Math.ceil(us / 1000) - Math.ceil(this.#skewUs / 1000) - this.#nowMs,
    );
    let exactMs = Math.min(...engineMs.filter((ms) => ms > 0));
    for (const { atMs, isExact } of this.#timers) {
      if (isExact) exactMs = Math.min(exactMs, atMs - this.#nowMs);
    }
    const dueMs = Math.min(engineMs[0]!, (this.#earliest()?.atMs ?? Infinity) - this.#nowMs);
    // A jump covers at most half of the time to a deadline, so that a worker can still renew its lease.
    return Math.min(exactMs, Math.max(dueMs, Math.min(jumpMs, Math.ceil(exactMs / 2))));
  }

  async #runDue(node: TimedNode): Promise<void> {
    for (;;) {
      await this.#untilIdle();
      this.#skewUs = Math.max(this.#skewUs, node.stampUs() - this.#nowMs * 1000);
      const timer = this.#earliest();
      if (timer === undefined || timer.atMs > this.#nowMs) return;
      this.#fire(timer);
    }
  }

  async #untilIdle(): Promise<void> {
    for (let turns = 0, idleTurns = 0; idleTurns < IDLE_TURNS; turns += 1) {
      if (turns === BUSY_TURNS_MAX) {
        throw new Error(
          'the test broker never became idle: a worker or a loop keeps sending requests without waiting',
        );
      }
      const before = this.#activityCount;
      await new Promise((resolve) => setImmediate(resolve));
      if (await awaitBackgroundCalls()) this.noteActivity();
      idleTurns = this.#activityCount === before ? idleTurns + 1 : 0;
    }
  }

  #earliest(): Timer | undefined {
    let earliest: Timer | undefined;
    for (const timer of this.#timers) {
      if (earliest === undefined || timer.atMs < earliest.atMs) earliest = timer;
    }
    return earliest;
  }

  #fire(timer: Timer): void {
    if (this.#timers.delete(timer)) this.#run(timer.run);
  }

  #run(task: () => void): void {
    this.noteActivity();
    try {
      task();
    } catch (error) {
      this.#onError(error);
    }
  }
}
