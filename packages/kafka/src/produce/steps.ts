// Decoding works in steps, between which the thread can serve others.

/** Work that yields after each step. It yields a promise to wait for another thread. */
export type Steps<T> = Generator<Promise<unknown> | undefined, T, undefined>;

/** The bytes that one step reads or writes: about a millisecond of work. */
export const STEP_BYTES = 256 * 1024;
