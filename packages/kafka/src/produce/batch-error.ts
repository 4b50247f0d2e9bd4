// Why a record batch is refused. The other batches of its request are not affected.

import { ERROR } from '../wire/error-codes.ts';

/** A refusal with Kafka's error code, and a message that newer clients show. */
export class BatchError extends Error {
  override readonly name = 'BatchError';
  readonly code: number;

  constructor(code: number, message: string) {
    super(message);
    this.code = code;
  }
}

/** The batch is malformed although it arrived intact, so a retry would not help. */
export function invalidBatch(message: string): BatchError {
  return new BatchError(ERROR.INVALID_RECORD, message);
}

/** The batch exceeds a limit. The Java client then splits it and tries again. */
export function batchTooLarge(cause: string, fix = 'send smaller batches'): BatchError {
  return new BatchError(ERROR.MESSAGE_TOO_LARGE, `${cause}: ${fix}`);
}
