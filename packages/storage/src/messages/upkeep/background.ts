// What the store's background tasks share: their dependencies, and their way to wait and stop.

import type { StoreHost, TaskName } from '@queen-ts/base';

import { StorageError } from '../../errors.ts';
import type { Segment } from '../format/manifest.ts';
import type { Pace } from '../segment-work/runner.ts';
import type { StoreParts } from '../parts.ts';
import { BadWrite } from '../repair/damage.ts';
import { isShortage } from '../segment-files.ts';

/** How long a task may compute in one turn of the event loop. */
const TURN_US = 2000;

/** Runs the tasks from one start of a store to its stop. Every wait rejects once it is stopped. */
export class Background {
  readonly host: StoreHost;
  readonly parts: StoreParts;
  /** Whether somebody waits for the store, so that its tasks neither rest nor wait for this member's turn. */
  isUrgent = (): boolean => false;
  /** For a segment that a move has written, the releases of its family when all its rows were live. */
  readonly liveAt = new WeakMap<Segment, number>();
  readonly #tasks = new Set<Promise<void>>();
  readonly #sleepers = new Set<() => void>();
  #isStopped = false;
  #turnEndUs = 0;

  constructor(parts: StoreParts, host: StoreHost) {
    this.parts = parts;
    this.host = host;
  }

  /** Monotonic microseconds. */
  get nowUs(): number {
    return this.host.clock.monotonicUs();
  }

  /** Calls `step` again and again: at once if it returns true, and otherwise after a pause. */
  repeat(step: () => Promise<boolean>): void {
    this.#tasks.add(this.#repeat(step));
  }

  /** Starts work that a stop waits for, and reports its failure. */
  once(work: () => Promise<void>): void {
    const task = work()
      .catch((error: unknown) => {
        if (!this.parts.damage.report(error)) this.#failed(error);
      })
      .finally(() => this.#tasks.delete(task));
    this.#tasks.add(task);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    for (const wake of this.#sleepers) wake();
    await Promise.all(this.#tasks);
  }

  /** Throws once the store is stopped or the directory has failed. */
  readonly check = (): void => {
    this.parts.latch.check();
    if (this.#isStopped)
      throw new StorageError({ code: 'STORE_CLOSED', message: 'the message store is stopped' });
  };

  async sleep(delayUs: number): Promise<void> {
    this.check();
    await new Promise<void>((resolve) => {
      const wake = (): void => {
        cancel();
        this.#sleepers.delete(wake);
        resolve();
      };
      const cancel = this.host.scheduler.after(delayUs, wake);
      this.#sleepers.add(wake);
    });
    this.check();
  }

  /** Awaits what a stop must not wait for, such as a commit, which may depend on the snapshot that stops the store. */
  async unlessStopped<T>(promise: Promise<T>): Promise<T> {
    this.check();
    const stopped = Promise.withResolvers<undefined>();
    const wake = (): void => stopped.resolve(undefined);
    this.#sleepers.add(wake);
    const value = await Promise.race([promise, stopped.promise]);
    this.#sleepers.delete(wake);
    this.check();
    return value as T;
  }

  mayBegin(name: TaskName): boolean {
    return this.isUrgent() || this.host.pacer.mayBegin(name, this.parts.limits.moveAgeUs);
  }

  /** Runs work under the node's pacer. */
  async run<T>(name: TaskName, work: (pace: Pace) => Promise<T>): Promise<T> {
    const task = this.host.pacer.begin(name);
    try {
      return await work(async () => {
        if (this.isUrgent() || !task.isPaced()) return false;
        const restUs = task.restUs();
        if (restUs > 0) await this.sleep(restUs);
        return true;
      });
    } finally {
      task.end();
    }
  }

  /** Whether the running task has computed long enough for one turn of the event loop. */
  get isTurnOver(): boolean {
    return this.nowUs >= this.#turnEndUs;
  }

  async nextTurn(): Promise<void> {
    await new Promise<void>((resolve) => this.host.scheduler.defer(resolve));
    this.check();
    this.#turnEndUs = this.nowUs + TURN_US;
  }

  /** Runs steps to their end, and gives other work a turn whenever they have taken long enough. */
  async paced<T>(steps: Generator<undefined, T>): Promise<T> {
    for (;;) {
      if (this.isTurnOver) await this.nextTurn();
      const step = steps.next();
      if (step.done === true) return step.value;
    }
  }

  /** Runs a change of the manifest until the disk has room for it. The new files may be listed even after a failure. */
  async commit(change: () => Promise<void>): Promise<void> {
    for (;;) {
      this.check();
      try {
        return await change();
      } catch (error) {
        if (!isShortage(error)) throw error;
      }
      await this.sleep(this.parts.limits.pollUs);
    }
  }

  async #repeat(step: () => Promise<boolean>): Promise<void> {
    const { latch, limits, damage } = this.parts;
    for (let pauseUs = limits.pollUs; !this.#isStopped && latch.failure === undefined;) {
      try {
        if (pauseUs > 0) await this.sleep(pauseUs);
        pauseUs = (await step()) ? 0 : limits.pollUs;
      } catch (error) {
        const isRepairable = error instanceof BadWrite || damage.report(error);
        pauseUs = isRepairable ? limits.pollUs : limits.surveyUs;
        if (!isRepairable) this.#failed(error);
      }
    }
  }

  #failed(error: unknown): void {
    const code = error instanceof StorageError ? error.code : undefined;
    if (code === 'STORE_CLOSED' || isShortage(error)) return;
    const isOfDisk = code !== undefined || (error instanceof Error && 'syscall' in error);
    if (isOfDisk) this.parts.latch.trip('maintaining the message store', error);
    else this.host.onError(error);
  }
}
