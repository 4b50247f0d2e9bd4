// Decompresses the records of a batch with any of Kafka's four codecs, up to a limit and in steps (ADR 0065).

import { CodecError, isError } from '@queen-ts/base';
import { promisify } from 'node:util';
import zlib from 'node:zlib';
import { ERROR } from '../../wire/error-codes.ts';
import { BatchError, invalidBatch } from '../batch-error.ts';
import { STEP_BYTES } from '../steps.ts';
import type { Steps } from '../steps.ts';
import { malformed, onThreadPool } from './blocks.ts';
import { inflateLz4 } from './lz4.ts';
import { InflatesBeyond } from './output.ts';
import type { Output } from './output.ts';
import { inflateSnappy } from './snappy.ts';

/** The codecs, by the number that a batch's attributes hold. */
export const CODECS = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const;

/** Larger input goes to Node's thread pool at once. Its time does not follow from the size of the output. */
const SYNC_INPUT_BYTES_MAX = 64 * 1024;

interface Limit {
  readonly maxOutputLength: number;
  readonly chunkSize?: number;
}

/** One of Node's decompressors, in its two forms. */
interface Native {
  sync(input: Uint8Array, limit: Limit): Uint8Array;
  readonly async: (input: Uint8Array, limit: Limit, done: zlib.CompressCallback) => void;
}

/**
 * Returns the records of a batch, which may be a view of `output`. Throws BatchError when they are malformed
 * or exceed `output.sizeMax`.
 */
export function* inflate(codec: number, input: Uint8Array, output: Output): Steps<Uint8Array> {
  const name = CODECS[codec];
  if (name === undefined) {
    const message = `compression type ${codec} is unknown: use one of ${CODECS.join(', ')}`;
    throw new BatchError(ERROR.UNSUPPORTED_COMPRESSION_TYPE, message);
  }
  try {
    if (name === 'none') return input;
    if (name === 'gzip') {
      return yield* inflateNatively({ sync: zlib.gunzipSync, async: zlib.gunzip }, input, output);
    }
    if (name === 'zstd') {
      const native = { sync: zlib.zstdDecompressSync, async: zlib.zstdDecompress };
      return yield* inflateNatively(native, input, output);
    }
    yield* (name === 'snappy' ? inflateSnappy : inflateLz4)(input, output);
    return output.written();
  } catch (error) {
    if (!(error instanceof CodecError)) throw error;
    throw invalidBatch(`the records are not valid ${name}: ${error.message}`);
  }
}

function* inflateNatively(
  native: Native,
  input: Uint8Array,
  { sizeMax }: Output,
): Steps<Uint8Array> {
  if (input.length <= SYNC_INPUT_BYTES_MAX) {
    try {
      return native.sync(input, { maxOutputLength: Math.min(STEP_BYTES, sizeMax) });
    } catch (error) {
      if (!isTooLarge(error)) throw malformed(error);
    }
  }
  return yield* onThreadPool(
    () => promisify(native.async)(input, { maxOutputLength: sizeMax, chunkSize: STEP_BYTES }),
    (error) => (isTooLarge(error) ? new InflatesBeyond(sizeMax) : malformed(error)),
  );
}

function isTooLarge(error: unknown): boolean {
  return isError(error) && 'code' in error && error.code === 'ERR_BUFFER_TOO_LARGE';
}
