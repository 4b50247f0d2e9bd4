// Encodes a frozen state in slices of bounded time. With an encoder, the core thread only copies rows.

import type { Clock } from '@queen-ts/base';
import type { FrozenState, RowBatch } from '@queen-ts/engine';

/** Encodes the batches of one checkpoint on another thread. */
export interface BatchEncoder {
  /** The time that the other thread has worked so far. */
  readonly spentUs: number;
  /** Resolves with one piece for each batch. Calls must not overlap. */
  encode(batches: readonly RowBatch[]): Promise<Uint8Array[]>;
  close(): void;
}

/** Returns an encoder for a state with this many partitions and cursors, or undefined if none would pay. */
export type OpenEncoder = (rowCount: number) => BatchEncoder | undefined;

/** The encoding of one checkpoint. */
export class Encoding {
  isDone = false;
  #ownUs = 0;
  readonly #frozen: FrozenState;
  readonly #clock: Clock;
  readonly #open: OpenEncoder | undefined;
  #encoder: BatchEncoder | undefined;
  #steps: Iterator<Uint8Array | RowBatch> | undefined;

  constructor(frozen: FrozenState, clock: Clock, open: OpenEncoder | undefined) {
    this.#frozen = frozen;
    this.#clock = clock;
    this.#open = open;
  }

  /** The time that both threads have worked. Under load, replies wait several times as long for this thread. */
  get spentUs(): number {
    return this.#ownUs + (this.#encoder?.spentUs ?? 0);
  }

  /** Works on this thread for about `sliceUs`, and resolves with the next pieces. */
  async slice(sliceUs: number): Promise<Uint8Array[]> {
    const startUs = this.#clock.monotonicUs();
    const steps = (this.#steps ??= this.#begin());
    const slice: (Uint8Array | RowBatch)[] = [];
    do {
      const step = steps.next();
      this.isDone = step.done === true;
      if (step.done !== true && ('rows' in step.value || step.value.length > 0))
        slice.push(step.value);
    } while (!this.isDone && this.#clock.monotonicUs() - startUs < sliceUs);
    this.#ownUs += this.#clock.monotonicUs() - startUs;
    const batches = slice.filter((it) => 'rows' in it);
    const encoded = batches.length === 0 ? [] : await this.#encoder!.encode(batches);
    return slice.map((it) => ('rows' in it ? encoded.shift()! : it));
  }

  close(): void {
    this.#encoder?.close();
  }

  #begin(): Iterator<Uint8Array | RowBatch> {
    this.#encoder = this.#open?.(this.#frozen.rowCount);
    return this.#encoder === undefined ? this.#frozen.pieces() : this.#frozen.piecesAndBatches();
  }
}
