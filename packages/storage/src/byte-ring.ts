// The last bytes of an endless stream, in one buffer that is written over and over.

import { assert } from '@queen-ts/base';

/** Addressed by positions in the stream. The owner knows which of them have not been overwritten. */
export class ByteRing {
  readonly #sizeBytes: number;
  /** Made at the first write; the system gives it pages as they are written. */
  #bytes: Uint8Array | undefined;

  constructor(sizeBytes: number) {
    this.#sizeBytes = sizeBytes;
  }

  /** Stores `bytes` from `position` on, over those that lie one size of the ring before. */
  write(position: number, bytes: Uint8Array): void {
    assert(bytes.length <= this.#sizeBytes, 'more bytes than the ring has');
    this.#bytes ??= new Uint8Array(this.#sizeBytes);
    const at = position % this.#sizeBytes;
    const room = this.#sizeBytes - at;
    this.#bytes.set(bytes.subarray(0, room), at);
    if (bytes.length > room) this.#bytes.set(bytes.subarray(room));
  }

  /** A copy of the stream's bytes [from, toExclusive). */
  read(from: number, toExclusive: number): Uint8Array {
    assert(this.#bytes !== undefined, 'nothing was written to the ring');
    const size = toExclusive - from;
    const at = from % this.#sizeBytes;
    const room = this.#sizeBytes - at;
    if (size <= room) return this.#bytes.slice(at, at + size);
    const copy = new Uint8Array(size);
    copy.set(this.#bytes.subarray(at));
    copy.set(this.#bytes.subarray(0, size - room), room);
    return copy;
  }
}
