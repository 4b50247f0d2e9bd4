// Decides for each value whether compressing it pays, and stops trying for a while where it does not.

import { createZstd, frameBytesMax } from './zstd.ts';
import type { Level, Zstd } from './zstd.ts';

/** Smaller values are stored uncompressed. */
const VALUE_BYTES_MIN = 512;
/** Compressing a larger value would block the thread for more than a few milliseconds. */
const VALUE_BYTES_MAX = 1_048_576;
/** The highest ratio of compressed to original size at which compression is worth its time. */
const SHARE_MAX = 0.7;
/** The limit of the backoff, which doubles with each value that does not compress well. */
const SKIPPED_MAX = 128;
/** The frames that are kept share buffers of this size. */
const FRAME_BUFFER_BYTES = 65_536;

/** Gives the frames of values; see {@link Compressor.compress}. */
export type FrameSource = Pick<Compressor, 'compress'>;

let shared: Zstd | undefined;

/** Returns this thread's Zstandard implementation. */
function zstd(): Zstd {
  return (shared ??= createZstd());
}

/** Compresses one kind of values, with exponential backoff while they are incompressible. */
export class Compressor {
  readonly #level: Level;
  #scratch = new Uint8Array(0);
  #backoff = 0;
  #toSkip = 0;

  constructor(level: Level) {
    this.#level = level;
  }

  /** The compressed value, valid until the next call; `undefined` if it is to be stored as it is. */
  compress(value: Uint8Array): Uint8Array | undefined {
    if (!this.#shouldTry(value)) return undefined;
    // Running out of space would discard the zstd context.
    const sizeMax = frameBytesMax(value.length);
    if (this.#scratch.length < sizeMax) this.#scratch = new Uint8Array(sizeMax);
    const size = zstd().compress(value, this.#scratch, this.#level) ?? Infinity;
    return this.#judge(value, size) ? this.#scratch.subarray(0, size) : undefined;
  }

  /** Like {@link compress} for each value, but the frames stay valid. */
  compressAll(values: readonly Uint8Array[]): (Uint8Array | undefined)[] {
    let free = new Uint8Array(0);
    return values.map((value) => {
      const frame = this.compress(value);
      if (frame === undefined) return undefined;
      if (free.length < frame.length)
        free = Buffer.allocUnsafeSlow(Math.max(frame.length, FRAME_BUFFER_BYTES));
      free.set(frame);
      const kept = free.subarray(0, frame.length);
      free = free.subarray(frame.length);
      return kept;
    });
  }

  #shouldTry({ length }: Uint8Array): boolean {
    if (length < VALUE_BYTES_MIN || length > VALUE_BYTES_MAX) return false;
    if (this.#toSkip === 0) return true;
    this.#toSkip -= 1;
    return false;
  }

  /** Returns whether a frame of `size` bytes is worth storing, and updates the backoff. */
  #judge(value: Uint8Array, size: number): boolean {
    const isWorthwhile = size <= value.length * SHARE_MAX;
    this.#backoff = isWorthwhile ? 0 : Math.min(SKIPPED_MAX, this.#backoff * 2 + 1);
    this.#toSkip = this.#backoff >> 1;
    return isWorthwhile;
  }
}

/**
 * Decompresses at most `sizeMax` bytes. Returns a string if the frame is invalid.
 * @param target the buffer to write to. Its one extra byte means that a full buffer is always an overflow.
 */
export function decompress(
  frame: Uint8Array,
  sizeMax: number,
  target: Uint8Array = Buffer.allocUnsafe(sizeMax + 1),
): Uint8Array | string {
  try {
    const size = zstd().decompress(frame, target);
    if (size > sizeMax) return `more than ${sizeMax} bytes of content`;
    return new Uint8Array(target.buffer, target.byteOffset, size);
  } catch (error) {
    return `cannot be decompressed: ${(error as Error).message}`;
  }
}
