// A ring buffer that holds the most recent bytes of an unbounded stream.

import { assert, Slab } from '@queen-ts/base';

/**
 * A ring buffer addressed by stream position. The caller tracks which positions were overwritten.
 */
export class ByteRing {
  readonly #sizeBytes: number;
  /**
   * The buffer is allocated whole, but the operating system commits its pages only as they are
   * written. V8 counts its full size from the start, which lets more short-lived buffers be
   * allocated between two full garbage collections (ADR 0021).
   */
  readonly #bytes: Uint8Array;
  readonly #copies = new Slab();

  constructor(sizeBytes: number) {
    this.#sizeBytes = sizeBytes;
    this.#bytes = new Uint8Array(sizeBytes);
  }

  /** Stores `bytes` at stream `position`, overwriting the bytes that are one ring size older. */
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
    const copy = this.#copies.uncleared(size);
    copy.set(this.#bytes.subarray(at, at + size));
    if (size > room) copy.set(this.#bytes.subarray(0, size - room), room);
    return copy;
  }
}
