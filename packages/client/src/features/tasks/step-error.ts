// The error of a step, and what the history keeps of anything that was thrown.

import { isError, messageOf, shareClass } from '../../errors.ts';
import type { StepFailure } from './entries.ts';

/** Of the message and the stack of a stored error. */
const TEXT_LENGTH_MAX = 2048;

/** Causes may form a cycle. */
const CAUSES_MAX = 3;
const CAUSE_LENGTH_MAX = 256;

/**
 * A step has failed for good, or its job was cancelled. It has the `name`, `message`, `code`, `status` and `cause` of
 * the original error, in the first run and in every replay.
 *
 * @example
 * catch (error) {
 *   if (!(error instanceof StepError) || error.status !== 404) throw error;
 * }
 */
export class StepError extends Error {
  /** `job_cancelled` or `job_deadline` after a cancellation. */
  readonly code: string | number | undefined;
  /** The `status` or `statusCode` of the original error, if that is a number. */
  readonly status: number | undefined;
  /** The name of the step. Undefined in the reason of a signal. */
  readonly step: string | undefined;

  static {
    shareClass(this, 'StepError');
  }

  constructor({ name, message, code, status, stack, cause }: StepFailure, step?: string) {
    super(message, cause && { cause: causeOf(cause) });
    this.name = name;
    this.code = code;
    this.status = status;
    this.step = step;
    if (stack !== undefined) this.stack = stack;
  }
}

/** It has no stack, since the stack of this call would mislead. */
function causeOf({ message, cause, ...members }: StepFailure): Error {
  const error = new Error(message, cause && { cause: causeOf(cause) });
  return Object.assign(error, members, { stack: '' });
}

/** What is stored of anything that was thrown. */
export function failureOf(error: unknown, depth = 0): StepFailure {
  const cut = (text: string): string =>
    text.slice(0, depth === 0 ? TEXT_LENGTH_MAX : CAUSE_LENGTH_MAX).toWellFormed();
  const message = cut(messageOf(error));
  if (!isError(error)) return { name: 'Error', message };
  const { name, code, stack, cause, statusCode, status = statusCode } = error as Thrown;
  const hasCause = cause !== undefined && cause !== null && depth < CAUSES_MAX;
  return {
    name: cut(String(name as unknown)),
    message,
    ...(typeof code === 'string' ? { code: cut(code) } : Number.isSafeInteger(code) && { code }),
    ...(Number.isSafeInteger(status) && { status }),
    ...(typeof stack === 'string' && depth === 0 && { stack: cut(stack) }),
    ...(hasCause && { cause: failureOf(cause, depth + 1) }),
  } as StepFailure;
}

type Thrown = Error & { code?: unknown; status?: unknown; statusCode?: unknown };
