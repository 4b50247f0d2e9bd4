// The rows of a pool's keys and flows. A pool may have as many keys as partitions, so neither is an object.

import { F64Column } from '../../tables/chunked-columns.ts';
import { RowAllocator } from '../../tables/row-allocator.ts';

/** Passes are whole numbers: one message at the weight 1 counts this much. A pool is built anew before they overflow. */
export const PASS = { PER_MESSAGE: 2 ** 16, MAX: 2 ** 52 } as const;

/** A key exists while it has a slot, a flow or a timer. */
export const KEY = {
  HASH: 0,
  SLOTS: 1,
  /** Each claim advances it by its messages over the key's weight. */
  PASS: 2,
  FIRST_FLOW: 3,
  /** 1 plus the position of the member for which one slot and one token are kept, or 0. */
  RESERVED_FOR: 4,
  RESERVED_PRIORITY: 5,
  /** When the reservation, the pause or the lack of tokens ends, or 0. */
  DUE_US: 6,
  /** Its latest claim, or when it appeared. */
  SERVED_US: 7,
  /** 1 from the end of an unused reservation until its next claim. */
  IS_OPEN: 8,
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
  /** Copies of its key's slots over its weight, rounded down, and of its key's pass. */
  LEVEL: 7,
  PASS: 8,
  /** Its turn among the flows that wait for their key, or 0 if it has claimed since it last waited. */
  TURN: 9,
  WIDTH: 10,
} as const;

/** Why a flow is not in its member's order. */
export const OUTSIDE = {
  /** Its key has refused a pop. */
  WAITING: -1,
  /** The current pop passes it, because its next partition is being read from disk. */
  LOADING: -2,
} as const;

/** Rows of numbers. Row 0 stands for none. */
export class Rows {
  readonly allocator = new RowAllocator();
  readonly #numbers = new F64Column();
  readonly #width: number;

  constructor(width: number) {
    this.#width = width;
  }

  /** A row of zeros. */
  add(): number {
    const row = this.allocator.allocate();
    this.#numbers.ensure((row + 1) * this.#width);
    for (let field = 0; field < this.#width; field += 1) this.set(row, field, 0);
    return row;
  }

  get(row: number, field: number): number {
    return this.#numbers.get(row * this.#width + field);
  }

  set(row: number, field: number, value: number): void {
    this.#numbers.set(row * this.#width + field, value);
  }
}
