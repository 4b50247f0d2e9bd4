// Partitions whose next messages are in segments, visited in the order of their numbers. Segments are sorted the same
// way, so each is read front to back. A partition that is added behind the position waits for the next round.

import type { StoredBlocks } from '@queen-ts/base';
import { NumberSet } from '../tables/number-set.ts';

/** After this many loads without progress, the cache is too small for the work, which then reads synchronously. */
const STALLS_MAX = 16;

/** Decides whether work that needs segments should wait for them. */
export class LoadWait {
  /** The reads that had begun at the last miss. */
  #awaitedReads = 0;
  #stalls = 0;

  /** Whether the reads of the last miss are still running. */
  isLoading({ reads }: StoredBlocks): boolean {
    return reads.ended < this.#awaitedReads;
  }

  /** Runs a round of prefetching, which returns whether all is cached. Returns whether the work must wait. */
  mustWait(stored: StoredBlocks, prefetch: () => boolean): boolean {
    stored.startPrefetch();
    const isCached = prefetch();
    if (!isCached && this.isLoading(stored)) return true;
    this.#stalls = isCached || this.#stalls === STALLS_MAX ? 0 : this.#stalls + 1;
    this.#awaitedReads = this.#stalls > 0 ? stored.reads.begun : 0;
    return this.#stalls > 0;
  }
}

/** A circular pass over a set of partition numbers. It is derived, like the ready rings. */
export class ColdSweep {
  readonly partitions = new NumberSet();
  readonly wait = new LoadWait();
  /** The partition that was taken last. */
  position = 0;
  /** Whether a pop takes its next partition from here and not from the ready ring. */
  hasTurn = false;

  /** The partition that follows `number` in the pass. The set must not be empty. */
  after(number: number): number {
    const next = this.partitions.next(number + 1);
    return next < 0 ? this.partitions.next(0) : next;
  }

  /** Removes and returns the next partition. */
  take(): number {
    this.position = this.after(this.position);
    this.partitions.delete(this.position);
    return this.position;
  }
}
