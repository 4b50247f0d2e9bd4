// Dead data leaves the disk only once both checkpoints are newer than its death. Under load the log's growth brings
// checkpoints by itself. On a quiet node nothing does, so they are requested here, when that frees enough.

import type { Clock } from '@queen-ts/base';
import type { CheckpointStore } from '@queen-ts/raft';
import type { LogLimits } from './limits.ts';

/** Parts of a {@link Coverage}. */
export interface CoverageParts {
  readonly checkpoints: CheckpointStore;
  readonly clock: Clock;
  readonly limits: LogLimits;
  /** Makes both checkpoints cover a committed index. */
  readonly cover: (index: number) => void;
}

/** Collects the dead data that waits for checkpoints. */
export class Coverage {
  readonly #parts: CoverageParts;
  #deadBytes = 0;
  /** What frees enough once it is covered, and since when (monotonic). */
  #wanted: { readonly index: number; readonly sinceUs: number } | undefined;

  constructor(parts: CoverageParts) {
    this.#parts = parts;
    // A replay counts only what died after the newest checkpoint. What died before it is found by the sweep of the
    // archive, once a copy of that checkpoint has let the log's start move up to it.
    const { checkpoints, clock } = parts;
    const index = checkpoints.newest?.index ?? 0;
    if (index > checkpoints.coveredIndex) this.#wanted = { index, sinceUs: clock.monotonicUs() };
  }

  /** So many more bytes are dead in the state at `index`. */
  died(bytes: number, index: number): void {
    const { checkpoints, clock, limits } = this.#parts;
    if (index <= checkpoints.coveredIndex) return;
    this.#deadBytes += bytes;
    // Checkpoints are to write less than they free.
    const bytesMin = Math.max(limits.coverBytesMin, checkpoints.newest?.sizeBytes ?? 0);
    if (this.#deadBytes < bytesMin || this.#wanted !== undefined) return;
    this.#deadBytes = 0;
    this.#wanted = { index, sinceUs: clock.monotonicUs() };
  }

  /** Requests checkpoints if they have not come in time. Called at the end of a turn. */
  poll(committedIndex: number): void {
    const { checkpoints, clock, limits, cover } = this.#parts;
    if (this.#wanted === undefined) return;
    const { index, sinceUs } = this.#wanted;
    if (index <= checkpoints.coveredIndex) {
      this.#wanted = undefined;
      // What died during the wait may be enough for the next request.
      this.died(0, committedIndex);
    } else if (index <= committedIndex && clock.monotonicUs() - sinceUs >= limits.settleUs) {
      cover(index);
    }
  }
}
