// Reads payload bytes by entry index. The entry being planned or applied is read from memory, and
// all others through the engine's `PayloadReader`.

import { assert, unshared } from '@queen-ts/base';
import type { BlockQuery, ByteWriter, FoundBlock, StoredBlocks, StoredRange } from '@queen-ts/base';
import type { BlockSource } from '../tables/block-index.ts';

const NOTHING = new Uint8Array(0);

/** The reader through which all stored messages are accessed. */
export class EntryPayloads implements BlockSource {
  readonly #older: BlockSource;
  readonly #stateIndex: () => number;
  #index = 0;
  #writer: ByteWriter | undefined = undefined;
  #bytes: Uint8Array = NOTHING;

  /** @param stateIndex returns the newest entry that the state contains. */
  constructor(older: BlockSource, stateIndex: () => number) {
    this.#older = older;
    this.#stateIndex = stateIndex;
  }

  get stored(): StoredBlocks | undefined {
    const { stored } = this.#older;
    if (stored === undefined || stored.movedIndex === 0) return undefined;
    return stored.judgedIndex <= this.#stateIndex() ? stored : undefined;
  }

  findBehind(query: BlockQuery): FoundBlock | undefined {
    const { stored } = this.#older;
    if (stored === undefined || stored.judgedIndex <= this.#stateIndex()) return undefined;
    const lastIndex = Math.min(query.lastIndex, stored.completeIndex(this.#stateIndex()));
    const block = stored.find({ ...query, lastIndex });
    return block !== undefined && block.entryIndex <= lastIndex ? block : undefined;
  }

  /** Reads entry `index` from a buffer that is being written. */
  openPlanned(index: number, writer: ByteWriter): void {
    this.#index = index;
    this.#writer = writer;
  }

  /** Reads entry `index` from its payload. */
  openApplied(index: number, payload: Uint8Array): void {
    this.#index = index;
    this.#bytes = payload;
  }

  /** The in-memory entry's payload, up to {@link size}. The next write may replace the array. */
  get bytes(): Uint8Array {
    return this.#writer === undefined ? this.#bytes : this.#writer.bytes;
  }

  /** Bytes of the payload of the entry in memory. */
  get size(): number {
    return this.#writer === undefined ? this.#bytes.length : this.#writer.length;
  }

  /** Detaches the in-memory entry. */
  close(): void {
    this.#index = 0;
    this.#writer = undefined;
    this.#bytes = NOTHING;
  }

  payload(range: StoredRange): Uint8Array {
    if (range.index !== this.#index) return this.#older.payload(range);
    const bytes = this.#writer === undefined ? this.#bytes : this.#writer.written();
    assert(
      range.from <= range.toExclusive && range.toExclusive <= bytes.length,
      () => `payload [${range.from}, ${range.toExclusive}) of ${bytes.length} bytes`,
    );
    return unshared(bytes.subarray(range.from, range.toExclusive));
  }
}

/**
 * Returns the written bytes. They are copied when the buffer is much larger, because the log would
 * keep all of it alive.
 */
export function finished(payload: ByteWriter): Uint8Array {
  const written = payload.written();
  return written.length * 2 < payload.bytes.length ? written.slice() : written;
}

/** The head and payload of an entry. The receiver owns both buffers. */
export interface EntryParts {
  readonly head: Uint8Array;
  readonly payload: Uint8Array;
}
