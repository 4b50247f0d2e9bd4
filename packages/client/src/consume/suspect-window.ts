// Limits how many suspects run at once in a client, like TCP's slow start: one at first, and more with each that ends
// without a crash. A culprit thus takes few other suspects with it, and healthy ones are soon done.

import type { Job } from './job.ts';

/** Each suspect that ends widens the window by this much: 1, 4, 16 and so on run together. */
const GROWTH = 3;

/** After this long without a suspect, the next ones come from another crash. */
const RESET_MS = 60_000;

/** A full window admits one more suspect this long after the last, because those that run may be waiting for it. */
const STALL_MS = 60_000;

/** A suspect that finds no room comes back after a share of the time that the newest has run, within these bounds. */
const DELAY = { share: 1 / 8, minMs: 250, maxMs: 30_000 };

/** Postponed suspects come back at least this far apart, so that thousands of them do not crowd out other messages. */
const SPACING_MS = 20;

/** The suspects that the workers of one client are running. */
export class SuspectWindow {
  readonly #running = new Set<Job>();
  #size = 1;
  #startedAtMs = 0;
  #dueAtMs = 0;

  /** Whether another suspect may start. `isAlone` means that it tolerates no other. */
  hasRoom(nowMs: number, isAlone: boolean): boolean {
    for (const job of this.#running) {
      const { isEnded, overrun } = job.claims[0]!;
      // A handler that ignores its cancellation may never end.
      if (!isEnded && overrun === undefined) continue;
      this.#running.delete(job);
      this.#size += GROWTH * job.startedCount;
    }
    if (nowMs > Math.max(this.#startedAtMs, this.#dueAtMs) + RESET_MS) this.#size = 1;
    if (isAlone) return this.#running.size === 0;
    return this.#running.size < this.#size || nowMs >= this.#startedAtMs + STALL_MS;
  }

  add(job: Job, nowMs: number): void {
    this.#running.add(job);
    this.#startedAtMs = nowMs;
  }

  /** Gives a suspect back for a while. If it waited here, a crash would count against it. */
  postpone(job: Job, nowMs: number): void {
    const shareMs = this.#running.size === 0 ? 0 : (nowMs - this.#startedAtMs) * DELAY.share;
    const delayMs = Math.min(Math.max(shareMs, DELAY.minMs), DELAY.maxMs);
    this.#dueAtMs = Math.max(nowMs + delayMs, this.#dueAtMs + SPACING_MS);
    job.postpone(Math.ceil(this.#dueAtMs - nowMs));
  }
}
