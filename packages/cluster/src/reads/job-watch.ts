// Wakes the reads that wait for jobs. The engine names each job that changes or ends, on every member, so a wait costs
// nothing until then.

import type { EngineView } from '@queen-ts/engine';
import { Jobs } from '@queen-ts/engine';
import type { JobMark } from '../broker/broker.ts';

type Wake = () => void;
type Waits = Map<number, Set<Wake>>;

export class JobWatch {
  readonly #ends: Waits = new Map();
  readonly #changes: Waits = new Map();
  readonly #listeners = new Map<Wake, (serial: number) => void>();
  /** Weak, because a state that was replaced must be freed. */
  readonly #followed = new WeakSet<Jobs>();

  get isEmpty(): boolean {
    return this.#ends.size + this.#changes.size + this.#listeners.size === 0;
  }

  /** Calls `wake` when the mark is reached, which may be at once. */
  add(
    view: EngineView | undefined,
    { jobs: serials, anyChange, onEnded }: JobMark,
    wake: Wake,
  ): void {
    this.follow(view);
    if (onEnded !== undefined) this.#listeners.set(wake, onEnded);
    const jobs = view?.state.feature(Jobs);
    if (!serials.every((serial) => jobs?.isPending(serial))) return wake();
    const waits = anyChange ? this.#changes : this.#ends;
    for (const serial of serials)
      waits.set(serial, (waits.get(serial) ?? new Set<Wake>()).add(wake));
  }

  remove({ jobs: serials, anyChange }: JobMark, wake: Wake): void {
    this.#listeners.delete(wake);
    const waits = anyChange ? this.#changes : this.#ends;
    for (const serial of serials) {
      const own = waits.get(serial);
      if (own?.delete(wake) === true && own.size === 0) waits.delete(serial);
    }
  }

  /** Listens to the current state. One from a rebuild or a snapshot has told nobody of its jobs, so all waits end. */
  follow(view: EngineView | undefined): void {
    const jobs = view?.state.feature(Jobs);
    if (jobs === undefined || this.#followed.has(jobs)) return;
    this.#followed.add(jobs);
    jobs.onEnded = (serial) => {
      wakeAll(this.#ends, serial);
      for (const listener of this.#listeners.values()) listener(serial);
    };
    jobs.onChanged = (serial, parent) => {
      if (this.#changes.size === 0) return;
      wakeAll(this.#changes, serial);
      wakeAll(this.#changes, parent);
    };
    for (const waits of [this.#ends, this.#changes])
      for (const serial of waits.keys()) wakeAll(waits, serial);
    for (const wake of this.#listeners.keys()) wake();
  }
}

function wakeAll(waits: Waits, serial: number): void {
  waits.get(serial)?.forEach((wake) => wake());
}
