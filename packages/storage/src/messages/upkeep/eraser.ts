// Keeps the deadline for removed data. Twice in each period, or on request, it takes every entry up to the commit
// index out of the log, and every dead row out of the segments.

import type { Background } from './background.ts';
import type { Compactor } from './compactor.ts';
import type { Mover } from './mover.ts';

/** How long a hold on the log may delay an erasure that somebody waits for. */
const REQUESTED_WAIT_US = 60_000_000;

/** Rests and turns add a few minutes to an erasure at most. A shorter deadline than this has no room for them. */
const PACED_DEADLINE_US_MIN = 3_600_000_000;

/** Runs one erasure at a time. Its steps must not overlap those of the compactor. */
export class Eraser {
  readonly #background: Background;
  readonly #mover: Mover;
  readonly #compactor: Compactor;
  #run: { readonly erasedIndex: number; readonly erasedAtUs: number; isMoved: boolean } | undefined;

  constructor(background: Background, mover: Mover, compactor: Compactor) {
    this.#background = background;
    this.#mover = mover;
    this.#compactor = compactor;
  }

  /** Whether a request waits for an erasure, or its deadline is near. */
  isUrgent(requestedIndex: number): boolean {
    const { catalog, limits } = this.#background.parts;
    const isRequested = requestedIndex > catalog.manifest.erasedIndex;
    return isRequested || limits.eraseWithinUs < PACED_DEADLINE_US_MIN;
  }

  /** @param requestedIndex an erasure is due at once while none has reached this index. */
  async step(requestedIndex: number): Promise<void> {
    const { catalog } = this.#background.parts;
    const run = this.#run;
    if (run === undefined) return this.#begin(requestedIndex);
    const { erasedIndex, erasedAtUs } = run;
    // A request may have arrived since the start.
    this.#releaseLog(erasedIndex, requestedIndex);
    if (catalog.manifest.movedIndex < erasedIndex) return;
    // A move that was running at the start may have copied data that has died since.
    if (!run.isMoved) this.#compactor.eraseAll();
    run.isMoved = true;
    if (
      this.#compactor.toErase.size > 0 ||
      catalog.hasObsolete ||
      this.#mover.clearedIndex < erasedIndex
    )
      return;
    await this.#background.commit(() => catalog.commit(() => ({ erasedIndex, erasedAtUs })));
    this.#run = undefined;
  }

  #begin(requestedIndex: number): void {
    const { host, parts } = this.#background;
    const { erasedIndex, erasedAtUs } = parts.catalog.manifest;
    const [index, wallUs] = [host.committedIndex(), host.clock.wallUs()];
    // A wall clock that was set back must not postpone the deadline.
    const isDue = Math.abs(wallUs - erasedAtUs) >= parts.limits.eraseWithinUs / 2;
    const isRequested = requestedIndex > erasedIndex && requestedIndex <= index;
    if (erasedAtUs === 0 || index <= erasedIndex || !(isDue || isRequested)) return;
    this.#run = { erasedIndex: index, erasedAtUs: wallUs, isMoved: false };
    this.#mover.urgentIndex = index;
    this.#releaseLog(index, requestedIndex);
  }

  /** Half of the period may have passed before an erasure begins. Holds get a quarter, and the rest is for the work. */
  #releaseLog(index: number, requestedIndex: number): void {
    const { host, parts } = this.#background;
    const isRequested = requestedIndex > parts.catalog.manifest.erasedIndex;
    const waitUs = isRequested ? REQUESTED_WAIT_US : Infinity;
    const waitUsMax = parts.limits.eraseWithinUs / 4;
    host.releaseLog(index, Math.min(waitUs, waitUsMax), waitUsMax);
  }
}
