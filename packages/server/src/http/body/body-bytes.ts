// Collects a body while it arrives. A body in one chunk is never copied. Otherwise the buffer grows to at most four
// times the received size, whatever size was declared.

/** Size of the first buffer. */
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
    const most = this.#declaredSize ?? this.sizeBytesMax;
    const wanted = Math.max(FIRST_BUFFER_BYTES, needed, this.#sizeBytes * GROWTH);
    const bytes = Buffer.allocUnsafeSlow(Math.max(needed, Math.min(most, wanted)));
    bytes.set(this.#bytes.subarray(0, this.#sizeBytes));
    this.#bytes = bytes;
  }
}
