// The last bytes of an endless stream, in one buffer that is written over and over.

import { assert, Slab } from '@queen-ts/base';

/** Addressed by positions in the stream. The owner knows which of them have not been overwritten. */
export class ByteRing {
  readonly #sizeBytes: number;
  /**
   * The system gives it pages as they are written. V8 counts all of it from the start, and so allows more
   * young buffers between two full collections (ADR 0021).
   */
  readonly #bytes: Uint8Array;
  readonly #copies = new Slab();

  constructor(sizeBytes: number) {
    this.#sizeBytes = sizeBytes;
    this.#bytes = new Uint8Array(sizeBytes);
  }

  /** Stores `bytes` from `position` on, over those that lie one size of the ring before. */
  write(position: number, bytes: Uint8Array): void {
    assert(bytes.length <= this.#sizeBytes, 'more bytes than the ring has');
    const at = position % this.#sizeBytes;
    const room = this.#sizeBytes - at;
    if (bytes.length <= room) return this.#bytes.set(bytes, at);
    this.#bytes.set(bytes.subarray(0, room), at);
    this.#bytes.set(bytes.subarray(room));
  }

  /** A copy of the stream's bytes [from, toExclusive). */
  read(from: number, toExclusive: number): Uint8Array {
    const size = toExclusive - from;
    const at = from % this.#sizeBytes;
    const room = this.#sizeBytes - at;
    const copy = this.#copies.bytes(size);
    copy.set(this.#bytes.subarray(at, at + size));
    if (size > room) copy.set(this.#bytes.subarray(0, size - room), room);
    return copy;
  }
}
