// Lets several threads enforce one limit on a count. Each publishes its own part in shared memory, without a
// lock, so threads that admit at the same moment may each exceed the limit by one.

/** One thread's view of a count. */
export class SharedCount {
  readonly #cells: Int32Array;
  readonly #thread: number;

  /** @param thread from 0, and unique among the living threads that use `memory`. */
  constructor(memory: SharedArrayBuffer, thread: number) {
    this.#cells = new Int32Array(memory);
    this.#thread = thread;
  }

  /** The memory of one count. */
  static allocate(threadCount: number): SharedArrayBuffer {
    return new SharedArrayBuffer(threadCount * Int32Array.BYTES_PER_ELEMENT);
  }

  /** The parts of all other threads together. */
  others(): number {
    let sum = 0;
    for (let thread = 0; thread < this.#cells.length; thread += 1) {
      if (thread !== this.#thread) sum += Atomics.load(this.#cells, thread);
    }
    return sum;
  }

  /** Replaces this thread's part. */
  publish(count: number): void {
    Atomics.store(this.#cells, this.#thread, count);
  }

  /** Gives back this thread's part, on behalf of a thread that has exited. */
  clear(): void {
    this.publish(0);
  }
}
