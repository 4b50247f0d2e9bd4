// Zstandard for values of a few KiB. Node's one-shot functions create a stream and a context for each call, which
// costs several times the compression itself, so one context of each kind is kept (ADR 0038).

import zlib from 'node:zlib';

/**
 * How hard to compress. Negative levels leave literals without Huffman coding: a fifth more bytes, but half the time
 * to compress and to decompress. Node takes -1 for "not set".
 */
export const LEVEL = { FAST: -2, SMALL: 1 } as const;
export type Level = (typeof LEVEL)[keyof typeof LEVEL];

/** Compresses and decompresses whole frames, synchronously. */
export interface Zstd {
  /** Writes a frame to the start of `target` and returns its size; `undefined` if it does not fit. */
  compress(source: Uint8Array, target: Uint8Array, level: Level): number | undefined;
  /** Writes the content of a frame to the start of `target` and returns its size. Throws if it does not fit. */
  decompress(frame: Uint8Array, target: Uint8Array): number;
}

/** The part of a zlib stream that its own synchronous functions use. It is not documented. */
interface Context {
  readonly _handle: { writeSync(flush: number, ...inputAndOutput: (Uint8Array | number)[]): void };
  /** After a write: bytes left in the output, then in the input. */
  readonly _writeState: Uint32Array;
  readonly errored: Error | null;
  on(event: 'error', listener: () => void): unknown;
  destroy(): void;
}

type Transform = (input: Uint8Array, output: Uint8Array) => number | undefined;

/** The fastest implementation that works in this version of Node. */
export function createZstd(): Zstd {
  const reusing = reusingContexts();
  return roundTrips(reusing) ? reusing : ONE_SHOT;
}

/** An implementation that uses only Node's documented one-shot functions. */
export const ONE_SHOT: Zstd = {
  compress: (source, target, level) =>
    copyInto(zlib.zstdCompressSync(source, optionsOf(level)), target),
  decompress: (frame, target) => {
    const options = { maxOutputLength: Math.max(1, target.length) };
    return fitted(copyInto(zlib.zstdDecompressSync(frame, options), target));
  },
};

function reusingContexts(): Zstd {
  const fast = reusing(() => zlib.createZstdCompress(optionsOf(LEVEL.FAST)));
  const small = reusing(() => zlib.createZstdCompress(optionsOf(LEVEL.SMALL)));
  const decompress = reusing(() => zlib.createZstdDecompress());
  // The reused context cannot tell whether a completely full output is complete; the one-shot call
  // can.
  return {
    compress: (source, target, level) => (level === LEVEL.FAST ? fast : small)(source, target),
    decompress: (frame, target) => decompress(frame, target) ?? ONE_SHOT.decompress(frame, target),
  };
}

/**
 * Reuses one context across calls. It is replaced after an unfinished frame, which makes it
 * unusable.
 */
function reusing(create: () => unknown): Transform {
  let context: Context | undefined;
  return (input, output) => {
    if (context === undefined) {
      context = create() as Context;
      // The error is read from `errored` below.
      context.on('error', () => undefined);
    }
    const { _handle: handle, _writeState: left } = context;
    handle.writeSync(zlib.constants.ZSTD_e_end, input, 0, input.length, output, 0, output.length);
    if (context.errored === null && left[0]! > 0 && left[1] === 0) return output.length - left[0]!;
    context.destroy();
    context = undefined;
    return undefined;
  };
}

/**
 * Whether a reused context's frames decode correctly, both with it and with the documented
 * function.
 */
function roundTrips(zstd: Zstd): boolean {
  const [frame, content] = [Buffer.alloc(256), Buffer.alloc(256)];
  try {
    return ['first value '.repeat(8), 'second '.repeat(16)].every((text) => {
      const written = frame.subarray(0, zstd.compress(Buffer.from(text), frame, LEVEL.FAST) ?? 0);
      const read = content.toString('utf8', 0, zstd.decompress(written, content));
      return read === text && zlib.zstdDecompressSync(written).toString() === text;
    });
  } catch {
    return false;
  }
}

/** More bytes than any frame with `size` bytes of content has. */
export function frameBytesMax(size: number): number {
  return size + (size >> 7) + 512;
}

/** Node's options for a level. */
function optionsOf(level: Level): zlib.ZstdOptions {
  const params = { [zlib.constants.ZSTD_c_compressionLevel]: level };
  // Fewer and longer matches: a sixth less time for 4% more bytes.
  if (level === LEVEL.FAST) return { params: { ...params, [zlib.constants.ZSTD_c_minMatch]: 7 } };
  return { params };
}

function copyInto(bytes: Uint8Array, target: Uint8Array): number | undefined {
  if (bytes.length > target.length) return undefined;
  target.set(bytes);
  return bytes.length;
}

function fitted(size: number | undefined): number {
  if (size === undefined) throw new Error('a compressed value is larger than announced');
  return size;
}
