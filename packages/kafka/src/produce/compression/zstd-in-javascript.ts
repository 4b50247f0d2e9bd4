// Decompresses a Zstandard frame on Node before 22.15, which has no decoder of its own. `fzstd` trusts its input, so
// it gets a header that we wrote, and then one block at a time under a timeout.

import { ByteReader, CodecError } from '@queen-ts/base';
import { isError } from '@queen-ts/base/internal';
import { readZstdHeader, skipZstdBlock } from '@queen-ts/protocol/internal';
import { Decompress } from 'fzstd';
import { createContext, Script } from 'node:vm';
import type { Context } from 'node:vm';
import { ERROR } from '../../wire/error-codes.ts';
import { BatchError, batchTooLarge } from '../batch-error.ts';
import type { Steps } from '../steps.ts';
import type { Output } from './output.ts';

/** The decoder moves its whole window after each block, however small the block is. */
const BLOCKS_MAX = 1024;
const BLOCK_BYTES_MAX = 128 * 1024;

/** A valid block takes a few milliseconds. An invalid one can take minutes. */
const BLOCK_TIMEOUT_MS = 200;

/** A script's timeout is the one way to stop synchronous code. */
const RUN = new Script('run()');
let scope: Context | undefined;

/** Appends the content of `input` to `output`. Throws CodecError, and BatchError at a limit. */
export function* inflateZstdInJavaScript(input: Uint8Array, output: Output): Steps<void> {
  const reader = new ByteReader(input);
  if (readZstdHeader(reader) === undefined) throw new CodecError('it is not a Zstandard frame');
  const blocks: Uint8Array[] = [];
  for (let isLast = false; !isLast;) {
    const from = reader.position;
    isLast = skipZstdBlock(reader);
    if (blocks.push(input.subarray(from, reader.position)) > BLOCKS_MAX) {
      throw batchTooLarge(`the batch has more than ${BLOCKS_MAX} Zstandard blocks`);
    }
  }
  const decoder = new Decompress((bytes) => output.append(bytes));
  decoder.push(headerFor(Math.min(blocks.length * BLOCK_BYTES_MAX, output.sizeMax)));
  for (const block of blocks) {
    if (block !== blocks[0]) yield;
    runWithTimeout(() => decoder.push(block, block === blocks.at(-1)));
  }
}

/** A frame header without a content size or checksum, whose window holds `size` bytes and one block. */
function headerFor(size: number): Uint8Array {
  const windowLog = Math.ceil(Math.log2(Math.max(size, BLOCK_BYTES_MAX)));
  return Uint8Array.of(0x28, 0xb5, 0x2f, 0xfd, 0, (windowLog - 10) << 3);
}

function runWithTimeout(run: () => void): void {
  scope ??= createContext();
  scope['run'] = run;
  try {
    RUN.runInContext(scope, { timeout: BLOCK_TIMEOUT_MS });
  } catch (error) {
    if (error instanceof BatchError) throw error;
    // A valid block can time out while the process is stalled, so the client gets a code that it retries.
    if (isError(error) && 'code' in error && error.code === 'ERR_SCRIPT_EXECUTION_TIMEOUT') {
      throw new BatchError(ERROR.CORRUPT_MESSAGE, 'a Zstandard block took too long to decompress');
    }
    throw new CodecError('a block is malformed');
  } finally {
    scope['run'] = undefined;
  }
}
