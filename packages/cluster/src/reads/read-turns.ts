// Runs reads of the state in round-robin slices, within a time budget per turn of the event loop,
// so that neither one long read nor many reads hold up planning.

import type { Caller, Clock } from '@queen-ts/base';
import { Shares, Turns } from '@queen-ts/base';
import type { Read } from '@queen-ts/engine';
import { readLate, tooManyReads } from '../broker/refusals.ts';
import type { BrokerLimits } from '../limits.ts';
import type { Scheduler } from '../node/scheduler.ts';

/** The deadline, validity check and caller of a read. */
export interface ReadRules {
  /** Monotonic microseconds. */
  readonly deadlineUs: number;
  /** Called before every slice; throws when the state that is read is no longer the node's. */
  readonly check: () => void;
  readonly caller?: Caller;
  /** Called after every slice but the last. The next slice waits for a returned promise, which must not reject. */
  readonly pause?: () => Promise<void> | undefined;
}

/** Dependencies of {@link ReadTurns}. */
export interface ReadTurnParts {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly limits: Pick<BrokerLimits, 'readsMax' | 'readTurnUs'>;
}

interface Running {
  readonly caller: Caller;
  readonly pause: ReadRules['pause'];
  /** Does one slice; true when the read has ended. */
  step(): boolean;
  fail(error: Error): void;
}

/** Reads in progress. Callers take turns, and so do the reads of one caller. */
export class ReadTurns {
  readonly #parts: ReadTurnParts;
  readonly #running = new Turns<Running>(({ caller }) => caller);
  readonly #shares: Shares;
  #isScheduled = false;
  #closed: Error | undefined;

  constructor(parts: ReadTurnParts) {
    this.#parts = parts;
    this.#shares = new Shares(parts.limits.readsMax);
  }

  /**
   * Runs a read to its end. Rejects at the deadline, if `check` throws, or if too many reads run.
   */
  async run<T>(read: Read<T>, rules: ReadRules): Promise<T> {
    if (this.#closed !== undefined) throw this.#closed;
    const { caller } = rules;
    if (!this.#shares.fits(caller)) throw tooManyReads();
    this.#shares.take(caller);
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    const step = (): boolean => {
      rules.check();
      if (rules.deadlineUs <= this.#parts.clock.monotonicUs()) throw readLate();
      const slice = read.next();
      if (slice.done === true) resolve(slice.value);
      return slice.done === true;
    };
    this.#running.add({ caller, step, fail: reject, pause: rules.pause });
    this.#schedule();
    return promise;
  }

  /** Rejects all running and future reads with `reason`. */
  close(reason: Error): void {
    this.#closed = reason;
    for (const read of this.#running.drain()) read.fail(reason);
  }

  #schedule(): void {
    if (this.#isScheduled || this.#running.size === 0) return;
    this.#isScheduled = true;
    this.#parts.scheduler.defer(() => {
      this.#isScheduled = false;
      this.#turn();
      this.#schedule();
    });
  }

  #turn(): void {
    const { clock, limits } = this.#parts;
    const endUs = clock.monotonicUs() + limits.readTurnUs;
    do {
      const read = this.#running.shift();
      if (read === undefined) return;
      if (this.#step(read)) this.#shares.giveBack(read.caller);
      else this.#resume(read, read.pause?.());
    } while (clock.monotonicUs() < endUs);
  }

  #resume(read: Running, pause: Promise<void> | undefined): void {
    if (pause === undefined) return this.#running.add(read);
    void pause.then(() => {
      this.#running.add(read);
      this.#schedule();
    });
  }

  #step(read: Running): boolean {
    try {
      return read.step();
    } catch (error) {
      read.fail(error instanceof Error ? error : new Error(String(error)));
      return true;
    }
  }
}
