// The output of a decompressor, with the two operations that Snappy and LZ4 consist of. Every bound is checked here.

import { CodecError, copyBytes } from '@queen-ts/base';
import { batchTooLarge } from '../batch-error.ts';
import type { BatchError } from '../batch-error.ts';
import { STEP_BYTES } from '../steps.ts';

/** Below this size a loop is faster than a call. */
const LOOP_BYTES_MAX = 24;

const CAPACITY_KEPT_MAX = 8 * STEP_BYTES;

/** The refusal of a batch that inflates beyond the limit. */
export function inflatesBeyond(sizeMax: number): BatchError {
  return batchTooLarge(`the batch has more than ${sizeMax} bytes when it is decompressed`);
}

/** A buffer that grows up to a limit, and serves one batch after another. */
export class Output {
  length = 0;
  sizeMax = 0;
  #bytes = new Uint8Array(0);
  #stepEnd = 0;

  /** Starts a batch. */
  reset(sizeMax: number): void {
    this.length = 0;
    this.sizeMax = sizeMax;
    this.#stepEnd = STEP_BYTES;
    if (this.#bytes.length > CAPACITY_KEPT_MAX) this.#bytes = new Uint8Array(0);
  }

  /** Whether the current step has done its work. `inputAt` is the position in the input. */
  isStepOver(inputAt: number): boolean {
    return this.length + inputAt >= this.#stepEnd;
  }

  /** Starts the next step. */
  beginStep(inputAt: number): void {
    this.#stepEnd = this.length + inputAt + STEP_BYTES;
  }

  /** Appends `size` bytes of `input`, which must lie before `end`. */
  literal(input: Uint8Array, from: number, size: number, end: number): void {
    if (size > end - from) throw new CodecError('a literal is truncated');
    const at = this.#reserve(size);
    copyBytes(input, from, from + size, this.#bytes, at);
  }

  /** Appends `size` bytes that repeat the output from `distance` bytes before its end. */
  match(distance: number, size: number): void {
    if (distance === 0 || distance > this.length) {
      throw new CodecError('a match lies outside the data');
    }
    let at = this.#reserve(size);
    const bytes = this.#bytes;
    const from = at - distance;
    if (size <= LOOP_BYTES_MAX) {
      for (let i = 0; i < size; i += 1) bytes[at + i] = bytes[from + i]!;
      return;
    }
    // A match may overlap its own output. Each copy doubles what the next one can take.
    for (const end = at + size; at < end; at += at - from) {
      bytes.copyWithin(at, from, from + Math.min(at - from, end - at));
    }
  }

  /** The output so far. It is valid until the next {@link reset}. */
  written(): Uint8Array {
    return this.#bytes.subarray(0, this.length);
  }

  #reserve(size: number): number {
    const at = this.length;
    const end = at + size;
    if (end > this.sizeMax) throw inflatesBeyond(this.sizeMax);
    if (end > this.#bytes.length) this.#grow(end);
    this.length = end;
    return at;
  }

  #grow(size: number): void {
    const bytes = new Uint8Array(Math.min(Math.max(2 * size, STEP_BYTES), this.sizeMax));
    bytes.set(this.written());
    this.#bytes = bytes;
  }
}

/** Reads an unsigned little-endian number of up to 4 bytes, which must lie before `end`. */
export function unsignedAt(input: Uint8Array, at: number, size: number, end: number): number {
  if (size > end - at) throw new CodecError('the data is truncated');
  let value = 0;
  for (let i = 0; i < size; i += 1) value |= input[at + i]! << (8 * i);
  return value >>> 0;
}
