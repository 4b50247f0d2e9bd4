// Lets the ByteBudgets of several threads enforce one limit. Each thread publishes what it holds in its own
// row of shared memory, and adds up the other rows. No thread ever waits for a lock.

/** Sizes are kept in KiB, so that the largest budget fits into 32 bits. */
const UNIT_BYTES = 1024;

const COLUMN = { SMALL: 0, LARGE: 1, WAITERS: 2, LARGE_WAITERS: 3, WIDTH: 4 } as const;

/** The first cell holds 1 + the thread that overdraws the budget, or 0. The rows follow. */
const OVERDRAFT = 0;
const ROWS_START = 1;

/** What some threads hold of a budget, and how many of their requests wait for it. */
export interface Usage {
  readonly smallBytes: number;
  readonly largeBytes: number;
  readonly waiterCount: number;
  readonly largeWaiterCount: number;
}

/** One thread's view of a budget's shared memory. */
export class SharedUsage {
  readonly threadCount: number;
  readonly #cells: Int32Array;
  readonly #thread: number;

  /** @param thread from 0, and unique among the living threads that use `memory`. */
  constructor(memory: SharedArrayBuffer, thread: number) {
    this.#cells = new Int32Array(memory);
    this.#thread = thread;
    this.threadCount = (this.#cells.length - ROWS_START) / COLUMN.WIDTH;
  }

  /** The memory of one budget. */
  static allocate(threadCount: number): SharedArrayBuffer {
    const cellCount = ROWS_START + threadCount * COLUMN.WIDTH;
    return new SharedArrayBuffer(cellCount * Int32Array.BYTES_PER_ELEMENT);
  }

  /** Replaces this thread's row. */
  publish(usage: Usage): void {
    const cells = this.#cells;
    const row = ROWS_START + this.#thread * COLUMN.WIDTH;
    Atomics.store(cells, row + COLUMN.SMALL, Math.ceil(usage.smallBytes / UNIT_BYTES));
    Atomics.store(cells, row + COLUMN.LARGE, Math.ceil(usage.largeBytes / UNIT_BYTES));
    Atomics.store(cells, row + COLUMN.WAITERS, usage.waiterCount);
    Atomics.store(cells, row + COLUMN.LARGE_WAITERS, usage.largeWaiterCount);
  }

  /** The usage of all other threads together. */
  others(): Usage {
    return {
      smallBytes: this.#sum(COLUMN.SMALL) * UNIT_BYTES,
      largeBytes: this.#sum(COLUMN.LARGE) * UNIT_BYTES,
      waiterCount: this.#sum(COLUMN.WAITERS),
      largeWaiterCount: this.#sum(COLUMN.LARGE_WAITERS),
    };
  }

  /** Takes the right to go beyond the budget; false while another thread has it. */
  claimOverdraft(): boolean {
    return Atomics.compareExchange(this.#cells, OVERDRAFT, 0, this.#thread + 1) === 0;
  }

  /** Gives that right back, if this thread has it. */
  releaseOverdraft(): void {
    Atomics.compareExchange(this.#cells, OVERDRAFT, this.#thread + 1, 0);
  }

  /** Gives back everything, on behalf of a thread that has exited. */
  clear(): void {
    this.publish(NO_USAGE);
    this.releaseOverdraft();
  }

  #sum(column: number): number {
    let sum = 0;
    for (let thread = 0; thread < this.threadCount; thread += 1) {
      if (thread === this.#thread) continue;
      sum += Atomics.load(this.#cells, ROWS_START + thread * COLUMN.WIDTH + column);
    }
    return sum;
  }
}

/** Nothing held, nobody waiting. */
export const NO_USAGE: Usage = {
  smallBytes: 0,
  largeBytes: 0,
  waiterCount: 0,
  largeWaiterCount: 0,
};
