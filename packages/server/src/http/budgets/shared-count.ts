// What each caller holds of a budget, summed over the threads of a node. Each thread writes its own row of shared
// memory without a lock, so threads that admit at the same moment may each exceed a limit by one request.
//
// Callers are not stored. A row is a count-min sketch: a caller has one cell in each of two tables, and holds the
// smaller of the two sums. Two callers have both cells in common once in a million, and then have one share.

import type { Caller, Tally } from '@queen-ts/base';
import { crc32 } from 'node:zlib';

const TABLE_CELLS = 1024;

const CELL = { TOTAL: 0, UNNAMED: 1, TABLES: 2, WIDTH: 2 + 2 * TABLE_CELLS } as const;

/** One thread's view of a count. */
export class SharedCount implements Tally {
  readonly #cells: Float64Array;
  readonly #row: number;

  /** @param thread from 0, and unique among the living threads that use `memory`. */
  constructor(memory: SharedArrayBuffer = SharedCount.allocate(1), thread = 0) {
    this.#cells = new Float64Array(memory);
    this.#row = thread * CELL.WIDTH;
  }

  /** The memory of one count. */
  static allocate(threadCount: number): SharedArrayBuffer {
    return new SharedArrayBuffer(threadCount * CELL.WIDTH * Float64Array.BYTES_PER_ELEMENT);
  }

  get threadCount(): number {
    return this.#cells.length / CELL.WIDTH;
  }

  get total(): number {
    return this.#sum(CELL.TOTAL);
  }

  of(caller: Caller): number {
    if (caller === undefined) return this.#sum(CELL.UNNAMED);
    const { first, second } = cellsOf(caller);
    return Math.min(this.#sum(first), this.#sum(second));
  }

  add(caller: Caller, amount: number): void {
    this.#cells[this.#row + CELL.TOTAL]! += amount;
    if (caller === undefined) {
      this.#cells[this.#row + CELL.UNNAMED]! += amount;
      return;
    }
    const { first, second } = cellsOf(caller);
    this.#cells[this.#row + first]! += amount;
    this.#cells[this.#row + second]! += amount;
  }

  /** Gives back this thread's part, on behalf of a thread that has exited. */
  clear(): void {
    this.#cells.fill(0, this.#row, this.#row + CELL.WIDTH);
  }

  #sum(cell: number): number {
    let sum = 0;
    for (let at = cell; at < this.#cells.length; at += CELL.WIDTH) sum += this.#cells[at]!;
    return sum;
  }
}

/** One admission asks for the same caller several times. */
let last = { caller: '', first: CELL.TABLES as number, second: CELL.TABLES + TABLE_CELLS };

function cellsOf(caller: string): typeof last {
  if (caller !== last.caller) {
    const hash = crc32(caller);
    const first = CELL.TABLES + (hash % TABLE_CELLS);
    last = { caller, first, second: CELL.TABLES + TABLE_CELLS + ((hash >>> 16) % TABLE_CELLS) };
  }
  return last;
}
