// Block headers are read from the log synchronously. Budgets count such a read as if it were cached, but on a log that
// is larger than memory it takes much longer. So a cycle also ends when it has waited too long for the disk.

import type { Clock } from '@queen-ts/base';

/** A read that takes this long was not cached. */
const SLOW_READ_US = 500;

/** A cycle is stalled when it has so many slow reads and has waited so long. One pause of the process is not enough. */
const STALL = { READS: 8, US: 25_000 } as const;

/** It is also stalled after it has read or changed so many pages of finished jobs, which takes 15 ms even if they are cached. */
export const JOB_PAGES_PER_CYCLE = 256;

/** The slow reads of one planning cycle. */
export class ReadWaits {
  #clock: Clock | undefined;
  #reads = 0;
  #us = 0;
  /** How often it has read or changed a page of finished jobs. */
  jobPages = 0;

  /** Whether the cycle should read no more than it must. */
  get isStalled(): boolean {
    if (this.jobPages >= JOB_PAGES_PER_CYCLE) return true;
    return this.#reads >= STALL.READS && this.#us >= STALL.US;
  }

  /** Starts again from zero. Without a clock, no read is slow. */
  reset(clock?: Clock): void {
    this.#clock = clock;
    this.#reads = 0;
    this.#us = 0;
    this.jobPages = 0;
  }

  timed<T>(read: () => T): T {
    const startUs = this.#clock?.monotonicUs() ?? 0;
    const value = read();
    const us = (this.#clock?.monotonicUs() ?? 0) - startUs;
    if (us >= SLOW_READ_US) {
      this.#reads += 1;
      this.#us += us;
    }
    return value;
  }
}
