// How long room is kept for a group. Workers that sleep between pops miss a short reservation every time, so after
// several misses they get one that outlasts their sleep. The room is then idle for a small part of the time.

/** How long room is usually kept for a group, whose workers may have left. */
const RESERVED_US = 100_000;

/** After so many unused reservations, the next is a long one. Each of them has followed a pop. */
const MISSES_MAX = 10;

const LONG_RESERVED_US_MAX = 60_000_000;

export class PopRhythm {
  #lastPopUs = Infinity;
  /** The latest time between two pops that a usual reservation would not have covered. */
  #sleepUs = 0;

  notePop(nowUs: number): void {
    if (nowUs - this.#lastPopUs > RESERVED_US) this.#sleepUs = nowUs - this.#lastPopUs;
    this.#lastPopUs = nowUs;
  }

  /** @param misses as {@link afterMiss} counts them. */
  reservedUs(misses: number): number {
    if (misses < MISSES_MAX) return RESERVED_US;
    return Math.max(RESERVED_US, Math.min(2 * this.#sleepUs, LONG_RESERVED_US_MAX));
  }
}

/** Counts an unused reservation. A long one starts the count again. */
export function afterMiss(misses: number): number {
  return misses < MISSES_MAX ? misses + 1 : 0;
}
