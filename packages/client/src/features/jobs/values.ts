// The JSON of a job's progress and result. The limit of a result is a setting of the broker, which checks it.

import { NonRetryableError } from '../../consume/failure.ts';
import { invalidArgument } from '../../errors.ts';
import type { QueenError } from '../../errors.ts';
import { encodePayload } from '../../produce/items.ts';

const PROGRESS_BYTES_MAX = 1024;

/** A longer result does not travel in a shared ack. */
const SHORT_RESULT_BYTES = 56 * 1024;

/** A member of a JSON object with a comma in front, as in `,"result":1`. Throws for what is not JSON, and for long progress. */
export function memberOf(name: 'result' | 'progress', value: unknown): string {
  const text = encodePayload(value);
  if (name === 'progress' && exceeds(text, PROGRESS_BYTES_MAX))
    throw invalidArgument(`the progress must have at most ${PROGRESS_BYTES_MAX} bytes as JSON`);
  return `,"${name}":${text}`;
}

/** Whether the member of a result needs a request of its own. */
export function isLongResult(member: string): boolean {
  return exceeds(member, SHORT_RESULT_BYTES + ',"result":'.length);
}

function exceeds(text: string, bytesMax: number): boolean {
  // A UTF-16 unit takes one to three bytes.
  if (text.length > bytesMax || text.length * 3 <= bytesMax) return text.length > bytesMax;
  return new TextEncoder().encode(text).length > bytesMax;
}

/** The failure of an attempt whose result the broker has refused. One that is too large would be so again. */
export function refusedResult(cause: QueenError): Error {
  return cause.status === 413
    ? new NonRetryableError("the job's result is too large: return a reference to the data", {
        cause,
      })
    : new Error("the job's result was not stored", { cause });
}
