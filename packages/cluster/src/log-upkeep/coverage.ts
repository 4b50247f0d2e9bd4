// Dead data can be deleted only once both checkpoints are newer than its release. Under load, log
// growth triggers checkpoints anyway. On a quiet node they are requested here, if they would free
// enough space.

import type { Clock } from '@queen-ts/base';
import type { CheckpointStore } from '@queen-ts/raft';
import type { LogLimits } from './limits.ts';

/** Dependencies of a {@link Coverage}. */
export interface CoverageParts {
  readonly checkpoints: CheckpointStore;
  readonly clock: Clock;
  readonly limits: LogLimits;
  /** Makes both checkpoints cover a committed index. */
  readonly cover: (index: number) => void;
}

/** Counts the dead bytes that are waiting for checkpoints. */
export class Coverage {
  readonly #parts: CoverageParts;
  #deadBytes = 0;
  /** The index that checkpoints must reach to free enough space, and the monotonic time when it was set. */
  #wanted: { readonly index: number; readonly sinceUs: number } | undefined;

  constructor(parts: CoverageParts) {
    this.#parts = parts;
    // A replay counts only data that died after the newest checkpoint. The message store finds
    // older dead data, once a copy of that checkpoint has let the log start advance to it.
    const { checkpoints, clock } = parts;
    const index = checkpoints.newest?.index ?? 0;
    if (index > checkpoints.coveredIndex) this.#wanted = { index, sinceUs: clock.monotonicUs() };
  }

  /** Records that `bytes` more are dead in the state at `index`. */
  addDeadBytes(bytes: number, index: number): void {
    const { checkpoints, clock, limits } = this.#parts;
    if (index <= checkpoints.coveredIndex) return;
    this.#deadBytes += bytes;
    // Checkpoints are worthwhile only if they free more than they write.
    const bytesMin = Math.max(limits.coverBytesMin, checkpoints.newest?.sizeBytes ?? 0);
    if (this.#deadBytes < bytesMin || this.#wanted !== undefined) return;
    this.#deadBytes = 0;
    this.#wanted = { index, sinceUs: clock.monotonicUs() };
  }

  /** Requests checkpoints if none have come within `settleUs`. Called at the end of a turn. */
  poll(committedIndex: number): void {
    const { checkpoints, clock, limits, cover } = this.#parts;
    if (this.#wanted === undefined) return;
    const { index, sinceUs } = this.#wanted;
    if (index <= checkpoints.coveredIndex) {
      this.#wanted = undefined;
      // Data that died during the wait may already justify the next request.
      this.addDeadBytes(0, committedIndex);
    } else if (index <= committedIndex && clock.monotonicUs() - sinceUs >= limits.settleUs) {
      cover(index);
    }
  }
}
