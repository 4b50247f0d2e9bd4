// The rows of a pool's keys and flows. A pool may have as many keys as partitions, so neither is an object.

import { RowAllocator } from '../../tables/row-allocator.ts';

/** A key exists while it has a slot, a flow or a timer. */
export const KEY = {
  HASH: 0,
  SLOTS: 1,
  /** Each claim advances it by its messages over the key's weight. */
  PASS: 2,
  FIRST_FLOW: 3,
  /** These two and `DUE_US` belong to `Reservations`. Row 0 has those of the pool's total. */
  RESERVATION: 4,
  KEPT_PRIORITY: 5,
  /** When the reservation, the pause or the lack of tokens ends, or 0. */
  DUE_US: 6,
  /** Its latest claim, or when it appeared. */
  SERVED_US: 7,
  /** `PoolKeys.levelOf` at the latest change of its slots or its weight, so that all its flows have the same. */
  LEVEL: 8,
  WIDTH: 9,
} as const;

/** A flow is the ready partitions of one group, key and priority. */
export const FLOW = {
  KEY: 0,
  MEMBER: 1,
  PRIORITY: 2,
  SIZE: 3,
  /** Its next partition is the first from this ordinal on. */
  POSITION: 4,
  NEXT_OF_KEY: 5,
  /** Its place in its member's order, or one of {@link OUTSIDE}. */
  PLACE: 6,
  /** Copies of its key's level and pass. */
  LEVEL: 7,
  PASS: 8,
  /** Its turn among the flows that wait for their key, or 0 if it has claimed since it last waited. */
  TURN: 9,
  /** The turns that it has taken beyond its share to read segments together with other flows. It may be negative. */
  DEBT: 10,
  /** The reservations that were kept for it in vain since its latest claim. */
  MISSES: 11,
  WIDTH: 12,
} as const;

/** Why a flow is not in its member's order. */
export const OUTSIDE = {
  /** Its key has refused a pop. */
  WAITING: -1,
  /** The current pop passes it, because its next partition is being read from disk. */
  LOADING: -2,
} as const;

/** The rows that the fixed memory of a pool covers. */
const ROWS_INCLUDED = 8;

/** What a row takes beside its fields, in a hash table or a heap. */
const INDEX_BYTES = 24;

const CHUNK_SHIFT = 10;
const CHUNK_MASK = 2 ** CHUNK_SHIFT - 1;

/** Rows of any numbers, unlike a column's. Row 0 stands for none. */
export class Rows {
  readonly allocator = new RowAllocator();
  /** The first chunk starts small, because most pools are. */
  readonly #chunks: Float64Array[];
  readonly #width: number;
  readonly #onGrowth: (bytes: number) => void;

  /** @param onGrowth is called for each row that no freed one could replace. */
  constructor(width: number, onGrowth: (bytes: number) => void) {
    this.#onGrowth = onGrowth;
    this.#width = width;
    this.#chunks = [new Float64Array(4 * width)];
  }

  /** A row of zeros. */
  add(): number {
    const { highWater } = this.allocator;
    const row = this.allocator.allocate();
    const [chunks, width] = [this.#chunks, this.#width];
    if (row > Math.max(highWater, ROWS_INCLUDED)) this.#onGrowth(8 * width + INDEX_BYTES);
    const start = (row & CHUNK_MASK) * width;
    let chunk = (chunks[row >>> CHUNK_SHIFT] ??= new Float64Array(width << CHUNK_SHIFT));
    if (start === chunk.length) {
      chunk = new Float64Array(2 * start);
      chunk.set(chunks[0]!);
      chunks[0] = chunk;
    }
    for (let at = start; at < start + width; at += 1) chunk[at] = 0;
    return row;
  }

  get(row: number, field: number): number {
    return this.#chunks[row >>> CHUNK_SHIFT]![(row & CHUNK_MASK) * this.#width + field]!;
  }

  set(row: number, field: number, value: number): void {
    this.#chunks[row >>> CHUNK_SHIFT]![(row & CHUNK_MASK) * this.#width + field] = value;
  }
}
