// How many partitions, or in pop mode messages, a worker leases beyond its free slots. With handlers that are faster than a pop, the slots
// would otherwise be idle for most of each round trip. With slow handlers the result is 0, which leaves the
// partitions to other workers.

import type { Delivery } from './attempts.ts';

/** A worker takes no more ahead than it finishes in this time, and none if one job takes as long. */
const HORIZON_MS_MAX = 50;

/** A job that has waited this long for a slot is given back. */
export const PREFETCH_WAIT_MS_MAX = 250;

/** A pool may limit only some keys, so one delivery without its slots does not show that the next has none. */
const SLOTS_MEMORY_MS = 10_000;

const PARTITIONS_MAX = 2048;

/** Weight of a new sample in the moving averages. */
const JOB_WEIGHT = 1 / 64;
const POP_WEIGHT = 1 / 8;

/** The measurements of one worker. */
export class Prefetch {
  #jobMs = 0;
  #popMs = 0;
  /** Jobs since the start or the last {@link reset}. A worker takes no more ahead than it has seen finish. */
  #jobCount = 0;
  /** When a delivery last took slots of a pool, which a prefetched partition would keep from other workers. */
  #slotsAtMs: number | undefined;

  noteDelivery({ holdsSlots, messages }: Delivery, nowMs: number): void {
    if (holdsSlots) this.#slotsAtMs = nowMs;
    else if (messages?.length && nowMs - (this.#slotsAtMs ?? nowMs) > SLOTS_MEMORY_MS)
      this.#slotsAtMs = undefined;
  }

  noteJob(durationMs: number): void {
    this.#jobCount += 1;
    this.#jobMs += (durationMs - this.#jobMs) * Math.max(JOB_WEIGHT, 1 / this.#jobCount);
  }

  /** Only for pops that have not waited for messages, of a worker that sends the acks itself. */
  notePop(durationMs: number): void {
    this.#popMs +=
      (Math.min(durationMs, HORIZON_MS_MAX) - this.#popMs) * (this.#popMs === 0 ? 1 : POP_WEIGHT);
  }

  /** The handlers have become slower than the measurements say. */
  reset(): void {
    this.#jobCount = 0;
  }

  /** What `slots` handlers finish during two pops. */
  count(slots: number): number {
    if (this.#popMs === 0 || this.#jobMs >= HORIZON_MS_MAX || this.#slotsAtMs !== undefined)
      return 0;
    const horizonMs = Math.min(HORIZON_MS_MAX, 2 * this.#popMs);
    return Math.min(PARTITIONS_MAX, this.#jobCount, Math.floor((slots * horizonMs) / this.#jobMs));
  }
}
