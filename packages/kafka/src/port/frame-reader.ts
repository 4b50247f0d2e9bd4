// Cuts a byte stream into frames. Memory is taken from the budget as the bytes arrive, so a client that announces a
// large frame and sends little holds little.

import type { Reservation } from './host.ts';

const SIZE_BYTES = 4;

/** Charged for each frame on top of its bytes. */
const FRAME_OVERHEAD_BYTES = 512;

/** A whole frame without its size. */
export interface Frame {
  readonly bytes: Uint8Array;
  readonly reservation: Reservation;
  /** What `reservation` holds. */
  readonly reservedBytes: number;
}

/** What the reader needs before it can continue: more bytes, room in the budget, or nothing, since the size is bad. */
export type Pause = 'bytes' | Promise<void> | { readonly badSize: number };

/** Reads the frames of one connection. */
export class FrameReader {
  readonly #open: () => Reservation;
  /** Received and not yet moved into a frame. */
  #input: Buffer = Buffer.alloc(0);
  #partial: { size: number; filled: number; bytes: Buffer; reservation: Reservation } | undefined;

  constructor(open: () => Reservation) {
    this.#open = open;
  }

  /** Whether a part of a frame has arrived. */
  get hasBegun(): boolean {
    return this.#partial !== undefined || this.#input.length > 0;
  }

  /** Adds received bytes. Call it only after `next` asked for bytes. */
  push(chunk: Buffer): void {
    this.#input = this.#input.length === 0 ? chunk : Buffer.concat([this.#input, chunk]);
  }

  /** The next frame, of at most `sizeMax` bytes. */
  next(sizeMax: number): Frame | Pause {
    if (this.#partial === undefined) {
      if (this.#input.length < SIZE_BYTES) return 'bytes';
      const size = this.#input.readInt32BE(0);
      if (size < 0 || size > sizeMax) return { badSize: size };
      this.#input = this.#input.subarray(SIZE_BYTES);
      const reservation = this.#open();
      reservation.waitsIndefinitely = true;
      this.#partial = { size, filled: 0, bytes: Buffer.alloc(0), reservation };
    }
    const partial = this.#partial;
    const { size, filled, reservation } = partial;
    const taken = Math.min(size - filled, this.#input.length);
    if (filled + taken > partial.bytes.length) {
      // Growing by a factor bounds the copying, also when the bytes arrive one by one.
      const capacity = Math.min(size, 4 * (filled + taken));
      const room = reservation.widen(FRAME_OVERHEAD_BYTES + capacity);
      if (room !== undefined) return room;
      const grown = Buffer.allocUnsafe(capacity);
      partial.bytes.copy(grown, 0, 0, filled);
      partial.bytes = grown;
    }
    partial.filled += this.#input.copy(partial.bytes, filled, 0, taken);
    // An empty view would keep its chunk alive while the connection is idle.
    this.#input = taken === this.#input.length ? Buffer.alloc(0) : this.#input.subarray(taken);
    if (partial.filled < size) return 'bytes';
    this.#partial = undefined;
    reservation.waitsIndefinitely = false;
    return { bytes: partial.bytes, reservation, reservedBytes: FRAME_OVERHEAD_BYTES + size };
  }

  /** Gives the memory of an unfinished frame back. */
  release(): void {
    this.#partial?.reservation.release();
    this.#partial = undefined;
  }
}
