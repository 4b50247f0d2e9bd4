// A host for the message store whose state follows a history, and whose time passes only when a test says so.

import { setImmediate as nextTurn } from 'node:timers/promises';

import { Pacer } from '@queen-ts/base';
import type { Judge, StoreHost } from '@queen-ts/base';

import { STORE_LIMITS_DEFAULT } from '../messages/limits.ts';
import type { StoreLimits } from '../messages/limits.ts';
import { queueOf } from './store-history.ts';
import type { StoreHistory } from './store-history.ts';

const TICK_US = 1000;

/** Limits under which a few kilobytes make many segments of many pages. */
export const TINY_LIMITS: StoreLimits = {
  ...STORE_LIMITS_DEFAULT,
  moveBytes: 2048,
  pageBytes: 64,
  directoryRows: 4,
  mergeCount: 2,
  pollUs: TICK_US,
  dropUs: TICK_US,
  surveyUs: 3 * TICK_US,
  moveAgeUs: 6 * TICK_US,
};

/** The host of one process. */
export class ManualHost implements StoreHost {
  /** The index of the state, and that of the older checkpoint. */
  index: number;
  covered: number;
  /** The highest index that the store wants checkpoints for, and that it wants out of the log. */
  wantedIndex = 0;
  isFull = false;
  readonly queueOf = queueOf;
  readonly clock = { monotonicUs: () => this.#nowUs, wallUs: () => 1.7e15 + this.#nowUs };
  readonly pacer = new Pacer(this.clock);
  readonly scheduler: StoreHost['scheduler'] = {
    defer: queueMicrotask,
    after: (delayUs, task) => {
      const timer = { atUs: this.#nowUs + delayUs, task };
      this.#timers.add(timer);
      return () => void this.#timers.delete(timer);
    },
  };
  readonly #history: StoreHistory;
  readonly #timers = new Set<{ readonly atUs: number; readonly task: () => void }>();
  readonly #errors: unknown[] = [];
  #nowUs = 0;

  constructor(history: StoreHistory, checkpointIndex: number) {
    this.#history = history;
    this.index = this.covered = checkpointIndex;
  }

  judge = (): Judge => this.#history.judge(() => this.index);
  committedIndex = (): number => this.index;
  coveredIndex = (): number => this.covered;
  cover = (index: number): void => void (this.wantedIndex = Math.max(this.wantedIndex, index));
  releaseLog = this.cover;
  isDiskFull = (): boolean => this.isFull;
  peers: StoreHost['peers'] = () => [];
  ask: StoreHost['ask'] = () => Promise.reject(new Error('no peers'));
  mayConvert = (): boolean => true;
  onError = (error: unknown): void => void this.#errors.push(error);

  /** Lets one poll interval pass. Throws what the store has reported. */
  async tick(): Promise<void> {
    this.#nowUs += TICK_US;
    for (const timer of this.#timers)
      if (timer.atUs <= this.#nowUs && this.#timers.delete(timer)) timer.task();
    await nextTurn();
    if (this.#errors.length > 0) throw this.#errors[0];
  }
}
