// The payload chunks that were read and verified last: whoever reads many small spans of one record,
// such as a pop over many partitions, reads each chunk once.

import type { Slice } from './packing/slice.ts';

/** Chunks kept: 2 MiB at most. */
const CHUNKS_MAX = 32;

const NONE = -1;

/** A few verified chunks. Every cold read looks here first, so the search allocates nothing. */
export class ChunkCache {
  readonly #indexes = new Float64Array(CHUNKS_MAX);
  readonly #chunks = new Int32Array(CHUNKS_MAX).fill(NONE);
  /** When each slot was used last, counted in uses; 0 for a free one. */
  readonly #usedAt = new Float64Array(CHUNKS_MAX);
  /** Not a Map: the tables that it leaves behind would keep every chunk until a full collection (ADR 0021). */
  readonly #slices = Array.from<Slice | undefined>({ length: CHUNKS_MAX });
  #uses = 0;

  get(index: number, chunk: number): Slice | undefined {
    const indexes = this.#indexes;
    const chunks = this.#chunks;
    for (let slot = 0; slot < CHUNKS_MAX; slot += 1) {
      if (chunks[slot] !== chunk || indexes[slot] !== index) continue;
      this.#usedAt[slot] = ++this.#uses;
      return this.#slices[slot];
    }
    return undefined;
  }

  /** Keeps a chunk that is not kept yet and never written again, and drops the least recently used one. */
  add(index: number, chunk: number, slice: Slice): void {
    const usedAt = this.#usedAt;
    let oldest = 0;
    for (let slot = 1; slot < CHUNKS_MAX; slot += 1) {
      if (usedAt[slot]! < usedAt[oldest]!) oldest = slot;
    }
    usedAt[oldest] = ++this.#uses;
    this.#indexes[oldest] = index;
    this.#chunks[oldest] = chunk;
    this.#slices[oldest] = slice;
  }

  /** Drops the chunks of the records in [from, toExclusive). */
  forget(from: number, toExclusive: number): void {
    for (const [slot, index] of this.#indexes.entries()) {
      if (index < from || index >= toExclusive) continue;
      this.#chunks[slot] = NONE;
      this.#usedAt[slot] = 0;
      this.#slices[slot] = undefined;
    }
  }
}
