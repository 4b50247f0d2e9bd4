// Reuses the buffers of decoded batches. Fresh ones cost page faults and full garbage collections.

/** Smaller buffers are cheap, and larger ones are rare. */
const SIZE = { MIN: 4096, MAX: 1024 * 1024 } as const;

const FREE_BYTES_MAX = 8 * 1024 * 1024;

/** Buffers whose sizes are powers of two. One that is never given back is simply collected. */
export class BodyPool {
  /** By the logarithm of their size. */
  readonly #free: (ArrayBufferLike[] | undefined)[] = [];
  readonly #own = new WeakSet<ArrayBufferLike>();
  #freeBytes = 0;

  /** A copy of `bytes`. */
  copyOf(bytes: Uint8Array): Uint8Array {
    if (!isPooled(bytes.length)) return Buffer.from(bytes);
    const log = logOf(bytes.length);
    const reused = this.#free[log]?.pop();
    this.#freeBytes -= reused?.byteLength ?? 0;
    const copy = new Uint8Array(reused ?? new ArrayBuffer(2 ** log), 0, bytes.length);
    if (reused === undefined) this.#own.add(copy.buffer);
    copy.set(bytes);
    return copy;
  }

  /** Takes back a result of {@link copyOf} that nothing reads any more. It ignores other buffers. */
  giveBack({ buffer }: Uint8Array): void {
    if (!this.#own.has(buffer) || this.#freeBytes + buffer.byteLength > FREE_BYTES_MAX) return;
    this.#freeBytes += buffer.byteLength;
    (this.#free[logOf(buffer.byteLength)] ??= []).push(buffer);
  }
}

function isPooled(size: number): boolean {
  return size >= SIZE.MIN && size <= SIZE.MAX;
}

function logOf(size: number): number {
  return 32 - Math.clz32(size - 1);
}
