// Small typed arrays that are cut from a shared buffer. An array with a buffer of its own costs a malloc, a
// free and bookkeeping in the garbage collector, ten times what a view costs, and a request needs dozens.

import { copyBytes, unclearedBytes } from './bytes.ts';

const SLAB_BYTES = 32 * 1024;

/** A larger array gets a buffer of its own, so that at most an eighth of a slab is left over. */
const PIECE_BYTES_MAX = SLAB_BYTES / 8;

/** Up to this many, a loop beats `set` of a `subarray`. */
const LOOP_WORDS_MAX = 32;

const ALIGNMENT = Float64Array.BYTES_PER_ELEMENT;

/**
 * Gives out zeroed arrays. No byte is given out twice, so an array is its taker's for good. But it keeps up
 * to 32 KiB alive: take from one slab what dies at about the same time, and nothing that is kept.
 */
export class Slab {
  #buffer = new ArrayBuffer(SLAB_BYTES);
  #usedBytes = 0;

  /** `count` bytes. */
  bytes(count: number): Uint8Array {
    const at = this.#take(count);
    return at < 0 ? new Uint8Array(count) : new Uint8Array(this.#buffer, at, count);
  }

  /** `count` bytes with any content; see {@link unclearedBytes}. */
  uncleared(count: number): Uint8Array {
    return count > PIECE_BYTES_MAX ? unclearedBytes(count) : this.bytes(count);
  }

  /** `count` unsigned 32-bit words. */
  words(count: number): Uint32Array {
    const at = this.#take(count * Uint32Array.BYTES_PER_ELEMENT);
    return at < 0 ? new Uint32Array(count) : new Uint32Array(this.#buffer, at, count);
  }

  /** `count` 64-bit floats. */
  floats(count: number): Float64Array {
    const at = this.#take(count * Float64Array.BYTES_PER_ELEMENT);
    return at < 0 ? new Float64Array(count) : new Float64Array(this.#buffer, at, count);
  }

  /** A copy of the first `count` bytes of `source`. */
  copyBytes(source: Uint8Array, count: number): Uint8Array {
    const copy = this.bytes(count);
    copyBytes(source, 0, count, copy, 0);
    return copy;
  }

  /** A copy of the first `count` words of `source`. */
  copyWords(source: Uint32Array, count: number): Uint32Array {
    const copy = this.words(count);
    if (count > LOOP_WORDS_MAX) copy.set(source.subarray(0, count));
    else for (let i = 0; i < count; i += 1) copy[i] = source[i]!;
    return copy;
  }

  /** Where `size` bytes begin in the buffer, which may be a new one; -1 when they are too many. */
  #take(size: number): number {
    if (size > PIECE_BYTES_MAX) return -1;
    if (this.#usedBytes + size > SLAB_BYTES) {
      this.#buffer = new ArrayBuffer(SLAB_BYTES);
      this.#usedBytes = 0;
    }
    const at = this.#usedBytes;
    this.#usedBytes = at + ((size + ALIGNMENT - 1) & -ALIGNMENT);
    return at;
  }
}
