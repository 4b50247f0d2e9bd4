// Checks and decodes record batches. Inputs and results are plain data, so this runs on any thread.

import type { HashKey } from '@queen-ts/base';
import type { PushCommand } from '@queen-ts/protocol';
import { failure } from '../port/errors.ts';
import type { BatchTarget } from './batch-decoder.ts';
import { BatchError } from './batch-error.ts';
import type { BatchFailure } from './batch-error.ts';
import { isCompressed, readBatchHeader } from './batch-header.ts';
import type { BatchHeader } from './batch-header.ts';
import type { Decoding } from './decoding.ts';
import { nextRoomBytes } from './inflation-room.ts';

/** The memory of a record in a command's columns. */
const RECORD_BYTES = 48;

/** A task decodes no further batch once its results have this size. */
const RESULT_BYTES_MAX = 1024 * 1024;

/** A batch as its producer sent it. */
export interface DecodeInput {
  readonly batch: Uint8Array;
  readonly transactionalId: string | null;
  readonly target: Required<BatchTarget>;
}

/** A batch as a push. */
export interface DecodedBatch
  extends Pick<BatchHeader, 'producer'>, Pick<BatchTarget, 'usesAppendTime'> {
  readonly push: PushCommand;
}

/** With `roomBytes`, the batch must be decoded again with that much room. */
export type DecodeResult = DecodedBatch | BatchFailure | { readonly roomBytes: number };

/** Batches of one connection, in their order. */
export interface DecodeTask {
  readonly hashKey: HashKey;
  readonly inputs: readonly DecodeInput[];
}

/** The memory that a result holds, in bytes. */
export function heldBytesOf(result: DecodeResult): number {
  if (!('push' in result)) return 0;
  const { body, text, itemCount } = result.push;
  return body.length + text.length + itemCount * RECORD_BYTES;
}

/** Decodes one batch. It returns a promise only if that takes several steps. */
export function decodeInput(
  decoding: Decoding,
  { batch, transactionalId, target }: DecodeInput,
): DecodeResult | Promise<DecodeResult> {
  const failed = (error: unknown): DecodeResult => {
    if (!(error instanceof BatchError)) throw error;
    const roomBytes = nextRoomBytes(error, target);
    if (roomBytes !== undefined) return { roomBytes };
    return { ...failure(error.code, error.message), recordIndex: error.recordIndex };
  };
  try {
    const header = readBatchHeader(batch, transactionalId);
    const { producer } = header;
    const { usesAppendTime } = target;
    const decoded = (push: PushCommand): DecodedBatch => ({ push, producer, usesAppendTime });
    const push = decoding.decode(header, target);
    return push instanceof Promise ? push.then(decoded, failed) : decoded(push);
  } catch (error) {
    return failed(error);
  }
}

/** Resolves with the results of the first batches: at least one, and all unless they inflate a lot. */
export async function decodeTask(decoding: Decoding, task: DecodeTask): Promise<DecodeResult[]> {
  const results: DecodeResult[] = [];
  let bytes = 0;
  for (const input of task.inputs) {
    const result = await decodeInput(decoding, input);
    results.push(result);
    bytes += heldBytesOf(result);
    // A compressed batch may have filled all its room before it failed.
    if (bytes >= RESULT_BYTES_MAX || (!('push' in result) && isCompressed(input.batch))) break;
  }
  return results;
}
