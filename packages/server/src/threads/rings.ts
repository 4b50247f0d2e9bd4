// The shared memory through which the threads of a node pass payloads (ADR 0076).

import { provideNativeCopy, SharedRing } from '@queen-ts/base';
import type { RingMemory } from '@queen-ts/base';

/** Entries are cached for long and requests are not, so one ring for both would fragment. */
export interface Rings<Ring = SharedRing> {
  /** The payloads of entries, which the planner or the peer thread writes. */
  readonly entries: Ring;
  /** The pushes that a follower's workers have encoded for the leader. */
  readonly calls: Ring;
}

/** Creates the rings for a log cache of this size. */
export function createRings(cacheBytes: number): Rings {
  useNativeCopy();
  return { entries: SharedRing.ofSize(cacheBytes), calls: SharedRing.ofSize(cacheBytes / 8) };
}

/** What another thread needs to open them. */
export function memoryOf({ entries, calls }: Rings): Rings<RingMemory> {
  return { entries: entries.memory, calls: calls.memory };
}

/** Reverses {@link memoryOf}. */
export function openRings({ entries, calls }: Rings<RingMemory>): Rings {
  useNativeCopy();
  return { entries: new SharedRing(entries), calls: new SharedRing(calls) };
}

/** Speeds up this thread's copies of shared memory. Node's `fill` is a `memcpy` when the pattern is as long as the range. */
export function useNativeCopy(): void {
  provideNativeCopy((target, source, at) => {
    Buffer.prototype.fill.call(target, source, at, at + source.length);
  });
}
