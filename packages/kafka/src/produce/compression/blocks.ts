// What Snappy and LZ4 share: a native library that is loaded on first use, and a series of blocks that it decompresses.

import { CodecError, isError } from '@queen-ts/base';
import { ERROR } from '../../wire/error-codes.ts';
import { BatchError, batchTooLarge } from '../batch-error.ts';
import { STEP_BYTES } from '../steps.ts';
import type { Steps } from '../steps.ts';
import type { Output } from './output.ts';

/** Clients fill blocks of 32 KiB or more. Each block costs a call, however small it is. */
export const BLOCKS_MAX = 16_384;

/** A call into a library takes about as long as this many bytes. */
const CALL_BYTES = 2048;

/** One block. Both methods throw the library's error if it is malformed. */
export interface Block {
  /** Returns the content, or `undefined` if that may take more than a step. */
  inflateNow(): Uint8Array | undefined;
  inflateOnThreadPool(): Promise<Uint8Array>;
}

/** Returns a function that loads a library once. It throws BatchError if the library cannot be loaded. */
export function onFirstUse<T>(codec: string, load: () => Promise<T>): () => Steps<T> {
  let library: T | null | undefined;
  return function* () {
    if (library === undefined) {
      yield load().then(
        (loaded) => (library = loaded),
        () => (library = null),
      );
    }
    if (library) return library;
    const cause = `the broker cannot load its ${codec} library on ${process.platform} ${process.arch}`;
    const fix = 'use gzip or zstd, or install the broker with its optional dependencies';
    throw new BatchError(ERROR.UNSUPPORTED_COMPRESSION_TYPE, `${cause}: ${fix}`);
  };
}

/** Appends the content of `blocks` to `output`. Throws CodecError, and BatchError at a limit. */
export function* inflateBlocks(blocks: Iterable<Block>, output: Output): Steps<void> {
  let count = 0;
  let work = 0;
  for (const block of blocks) {
    count += 1;
    if (count > BLOCKS_MAX) throw batchTooLarge(`the batch has more than ${BLOCKS_MAX} blocks`);
    const content = yield* contentOf(block);
    work += CALL_BYTES;
    let at = 0;
    do {
      const piece = content.subarray(at, at + STEP_BYTES);
      output.append(piece);
      at += piece.length;
      work += piece.length;
      if (work >= STEP_BYTES) {
        yield;
        work = 0;
      }
    } while (at < content.length);
  }
}

function* contentOf(block: Block): Steps<Uint8Array> {
  try {
    const content = block.inflateNow();
    if (content !== undefined) return content;
  } catch (error) {
    throw malformed(error);
  }
  return yield* onThreadPool(() => block.inflateOnThreadPool(), malformed);
}

/** Waits for work on Node's thread pool, and throws `refusalOf` its error. */
export function* onThreadPool(
  start: () => Promise<Uint8Array>,
  refusalOf: (error: unknown) => Error,
): Steps<Uint8Array> {
  // The first step must start nothing, because its caller may abandon the work after it.
  yield;
  let result!: Uint8Array | Error;
  yield start().then(
    (content) => (result = content),
    (error: unknown) => (result = refusalOf(error)),
  );
  if (isError(result)) throw result;
  return result;
}

/** Turns a decompressor's error into ours. */
export function malformed(error: unknown): CodecError {
  return new CodecError(isError(error) ? error.message : String(error));
}
