// Sums of bytes for any number of names, in fixed memory (a count-min sketch with two rows).

import { hashBytes } from './hash.ts';

const WIDTH = 4096;

/** A sum is never too small. It is too large only if other names share both of its counters. */
export class SizeSketch {
  readonly #seed: number;
  #counters: Float64Array | undefined = undefined;

  constructor(seed: number) {
    this.#seed = seed;
  }

  /** The name is the first `length` bytes of `key`. A name's sum must not become negative. */
  add(key: Uint8Array, length: number, bytes: number): void {
    const counters = (this.#counters ??= new Float64Array(2 * WIDTH));
    const hash = hashBytes(this.#seed, key, 0, length);
    counters[hash % WIDTH]! += bytes;
    counters[WIDTH + ((hash >>> 16) % WIDTH)]! += bytes;
  }

  get(name: Uint8Array): number {
    const counters = this.#counters;
    if (counters === undefined) return 0;
    const hash = hashBytes(this.#seed, name, 0, name.length);
    return Math.min(counters[hash % WIDTH]!, counters[WIDTH + ((hash >>> 16) % WIDTH)]!);
  }
}
