// The payload chunks that were read and verified last: whoever reads many small spans of one record,
// such as a pop over many partitions, reads each chunk once.

import type { Slice } from './packing/slice.ts';

/** Chunks kept: 2 MiB at most. */
const CHUNKS_MAX = 32;

interface KeptChunk {
  readonly index: number;
  readonly chunk: number;
  readonly slice: Slice;
}

/** A few verified chunks. */
export class ChunkCache {
  /**
   * In the order of use, oldest first. Not a Map: the tables that it leaves behind would keep every chunk
   * that passed through it until a full collection (ADR 0021).
   */
  #kept: KeptChunk[] = [];

  get(index: number, chunk: number): Slice | undefined {
    const kept = this.#kept;
    const at = kept.findLastIndex((other) => other.index === index && other.chunk === chunk);
    if (at === -1) return undefined;
    if (at < kept.length - 1) kept.push(...kept.splice(at, 1));
    return kept.at(-1)?.slice;
  }

  /** Keeps a chunk that is not kept yet and never written again, and drops the least recently used one. */
  add(index: number, chunk: number, slice: Slice): void {
    if (this.#kept.length === CHUNKS_MAX) this.#kept.shift();
    this.#kept.push({ index, chunk, slice });
  }

  /** Drops the chunks of the records in [from, toExclusive). */
  forget(from: number, toExclusive: number): void {
    this.#kept = this.#kept.filter(({ index }) => index < from || index >= toExclusive);
  }
}
