// Decompresses zstd frames from clients. Such frames may misstate their size, so they must never
// reach the log's decoder. The size of the target buffer bounds both memory and time.

import { createZstd } from './zstd.ts';
import type { Zstd } from './zstd.ts';

/** Inflates one complete frame to the start of `target`. True if it is valid and has `target.length - 1` bytes. */
export type Inflater = (frame: Uint8Array, target: Uint8Array) => boolean;

/** Creates an inflater, which keeps a decoder's context. */
export function createInflater(zstd: Zstd = createZstd()): Inflater {
  return (frame, target) => {
    try {
      return zstd.decompress(frame, target) === target.length - 1;
    } catch {
      // The decoder throws only for invalid input.
      return false;
    }
  };
}
