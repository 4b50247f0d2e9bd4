// Collects a body while it arrives. A body in one chunk is never copied. Otherwise the buffer grows to at most four
// times the received size, whatever size was declared.

/** A buffer may have this size, however little has arrived. */
const FIRST_BUFFER_BYTES = 256 * 1024;

const GROWTH = 4;

const NO_BYTES = new Uint8Array(0);

/** Collects the pieces of a body. */
export class BodyBytes {
  /** Most bytes that the body may have. */
  readonly sizeBytesMax: number;
  readonly #declaredSize: number | undefined;
  #bytes: Uint8Array = NO_BYTES;
  #sizeBytes = 0;

  /** @param declaredSize undefined when it is not known; else at most `sizeBytesMax`. */
  constructor(declaredSize: number | undefined, sizeBytesMax: number) {
    this.#declaredSize = declaredSize;
    this.sizeBytesMax = sizeBytesMax;
  }

  /** Bytes so far. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** False when fewer bytes came than were declared. */
  get isComplete(): boolean {
    return this.#declaredSize === undefined || this.#sizeBytes === this.#declaredSize;
  }

  /** Adds a chunk, and takes ownership of it. */
  add(piece: Uint8Array): void {
    const end = this.#sizeBytes + piece.byteLength;
    if (this.#sizeBytes === 0) this.#bytes = piece;
    else {
      if (end > this.#bytes.byteLength) this.#grow(end);
      this.#bytes.set(piece, this.#sizeBytes);
    }
    this.#sizeBytes = end;
  }

  /** The whole body. It is never a Buffer, which has a slower `subarray` and would make its readers polymorphic. */
  finish(): Uint8Array {
    return new Uint8Array(this.#bytes.buffer, this.#bytes.byteOffset, this.#sizeBytes);
  }

  #grow(needed: number): void {
    const allowed = Math.max(FIRST_BUFFER_BYTES, needed * GROWTH);
    // Sizes are fractions of the final one. A buffer just short of it would have the whole body copied twice.
    let capacity = Math.max(needed, this.#declaredSize ?? this.sizeBytesMax);
    while (capacity > allowed) capacity = Math.ceil(capacity / GROWTH);
    const bytes = Buffer.allocUnsafeSlow(capacity);
    bytes.set(this.#bytes.subarray(0, this.#sizeBytes));
    this.#bytes = bytes;
  }
}
