// Cuts a stream of byte arrays into chunks of one size, without copying them.

/** A chunk is a list of views, so the added arrays must not change. */
export class ChunkPacker {
  readonly #size: number;
  #views: Uint8Array[] = [];
  #pendingBytes = 0;

  constructor(size: number) {
    this.#size = size;
  }

  /** Yields the chunks that `bytes` completes. */
  *add(bytes: Uint8Array): Generator<Uint8Array[]> {
    for (let at = 0; at < bytes.length;) {
      const view = bytes.subarray(at, at + this.#size - this.#pendingBytes);
      this.#views.push(view);
      this.#pendingBytes += view.length;
      at += view.length;
      if (this.#pendingBytes === this.#size) yield* this.flush();
    }
  }

  /** Yields the pending bytes as a chunk, if there are any. */
  *flush(): Generator<Uint8Array[]> {
    const views = this.#views;
    this.#views = [];
    this.#pendingBytes = 0;
    if (views.length > 0) yield views;
  }
}
