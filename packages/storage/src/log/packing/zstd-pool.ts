// Compresses values on libuv's thread pool. A context is a stream that ends a frame with every write.

import zlib from 'node:zlib';
import { PAYLOAD_CHUNK_BYTES } from '../keys.ts';
import { frameBytesMax, optionsOf } from './zstd.ts';
import type { Level } from './zstd.ts';

/**
 * The most values in libuv's queue at once. Its four threads serve that queue in order, so a file
 * operation waits for at most two slices on each.
 */
const CONTEXTS = 8;

/** Returns the contexts of a pool. */
export function createZstdPool(level: Level): PooledZstd[] {
  return Array.from({ length: CONTEXTS }, () => new PooledZstd(level));
}

/** One context, which takes memory from its first use on. */
export class PooledZstd {
  readonly #level: Level;
  #stream: zlib.ZstdCompress | undefined;
  #reject: ((error: Error) => void) | undefined;

  constructor(level: Level) {
    this.#level = level;
  }

  /**
   * Compresses at most one slice. The frame is valid until the next call. Calls must not overlap,
   * and `value` must not change until the result has settled.
   */
  compress(value: Uint8Array): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      const stream = (this.#stream ??= this.#open());
      this.#reject = reject;
      // This undocumented field rewinds the output buffer. If a frame ended exactly at the end of
      // the buffer, the stream would add an empty frame to it.
      Object.assign(stream, { _outOffset: 0 });
      stream.write(value, (error) => (error ? reject(error) : resolve(stream.read() as Buffer)));
    });
  }

  #open(): zlib.ZstdCompress {
    const options = {
      ...optionsOf(this.#level),
      flush: zlib.constants.ZSTD_e_end,
      chunkSize: frameBytesMax(PAYLOAD_CHUNK_BYTES),
      // With a lower mark, the callback of a write would wait until its frame is read.
      highWaterMark: frameBytesMax(PAYLOAD_CHUNK_BYTES),
    };
    return zlib.createZstdCompress(options).on('error', (error) => this.#reject?.(error));
  }
}
