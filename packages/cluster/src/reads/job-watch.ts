// Wakes the reads that wait for jobs. The engine names each job that ends, on every member, so a wait costs
// nothing until then.

import type { EngineView } from '@queen-ts/engine';
import { Jobs } from '@queen-ts/engine/internal';

type Wake = () => void;

export class JobWatch {
  readonly #waits = new Map<number, Set<Wake>>();
  /** Weak, because a state that was replaced must be freed. */
  readonly #followed = new WeakSet<Jobs>();

  get isEmpty(): boolean {
    return this.#waits.size === 0;
  }

  /** Calls `wake` when one of the jobs is not open, which may be at once. */
  add(view: EngineView | undefined, serials: readonly number[], wake: Wake): void {
    this.follow(view);
    const jobs = view?.state.feature(Jobs);
    if (!serials.every((serial) => jobs?.isPending(serial))) return wake();
    for (const serial of serials)
      this.#waits.set(serial, (this.#waits.get(serial) ?? new Set<Wake>()).add(wake));
  }

  remove(serials: readonly number[], wake: Wake): void {
    for (const serial of serials) {
      const waits = this.#waits.get(serial);
      if (waits?.delete(wake) === true && waits.size === 0) this.#waits.delete(serial);
    }
  }

  /** Listens to the current state. One from a rebuild or a snapshot has told nobody of its jobs, so all waits end. */
  follow(view: EngineView | undefined): void {
    const jobs = view?.state.feature(Jobs);
    if (jobs === undefined || this.#followed.has(jobs)) return;
    this.#followed.add(jobs);
    jobs.onEnded = (serial) => this.#waits.get(serial)?.forEach((wake) => wake());
    for (const serial of this.#waits.keys()) jobs.onEnded(serial);
  }
}
