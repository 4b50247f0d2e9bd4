// Why a record batch is refused. The other batches of its request are not affected.

import type { Failure } from '../port/errors.ts';
import { ERROR } from '../wire/error-codes.ts';

/** Why a batch has failed, with the position of the record at fault if there is one. */
export interface BatchFailure extends Failure {
  readonly recordIndex?: number | undefined;
}

/** A refusal with Kafka's error code, and a message that newer clients show. */
export class BatchError extends Error {
  override readonly name = 'BatchError';
  readonly code: number;
  /** The position in the batch of the record at fault. */
  readonly recordIndex: number | undefined;

  constructor(code: number, message: string, recordIndex?: number) {
    super(message);
    this.code = code;
    this.recordIndex = recordIndex;
  }
}

/** The batch is malformed although it arrived intact, so a retry would not help. */
export function invalidBatch(message: string, recordIndex?: number): BatchError {
  return new BatchError(ERROR.INVALID_RECORD, message, recordIndex);
}

/** The batch exceeds a limit. The Java client then splits it and tries again. */
export function batchTooLarge(cause: string, fix = 'send smaller batches'): BatchError {
  return new BatchError(ERROR.MESSAGE_TOO_LARGE, `${cause}: ${fix}`);
}
