// A stretch of the archive while it is judged. Its records lie together in the files of the log, and deleting
// any of them makes LevelDB merge, and so rewrite, all that lie around them. Entries of pops and acks are dead at
// once and tiny: purged as they are found, a few hundred KB of them cost gigabytes.

import type { ArchivedRecord } from '@queen-ts/raft';
import { storedBytesOf } from './dead-part.ts';
import type { DeadPart } from './dead-part.ts';

/** Part of a stretch that must be dead before it is purged: a byte that is given back costs three others. */
const DEAD_SHARE_MIN = 0.25;

/** What was found in the records since the last {@link take}. */
export class SweepStretch {
  #dead: DeadPart[] = [];
  #deadBytes = 0;
  #bytes = 0;

  /** Size of its records, in bytes. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Records that could be purged. */
  get deadCount(): number {
    return this.#dead.length;
  }

  /** Adds the next record. @param dead what could be purged of it, if anything. */
  add(record: ArchivedRecord, dead: DeadPart | undefined): void {
    this.#bytes += storedBytesOf(record);
    if (dead === undefined) return;
    this.#dead.push(dead);
    this.#deadBytes += dead.deadBytes;
  }

  /** Whether enough is dead to purge it now. @param bytesMin a shorter stretch is judged as if it were so long. */
  isWorthIt(bytesMin = 0): boolean {
    const isEnough = this.#deadBytes >= Math.max(this.#bytes, bytesMin) * DEAD_SHARE_MIN;
    return this.#dead.length > 0 && isEnough;
  }

  /** Ends the stretch: returns what is to be purged of it, nothing if that is not worth it. */
  take(): readonly DeadPart[] {
    const dead = this.isWorthIt() ? this.#dead : [];
    this.#dead = [];
    this.#deadBytes = 0;
    this.#bytes = 0;
    return dead;
  }
}
