// The error of the KV, lock and timer routes, whose envelope has a finer `reason` beside the code.

import { BrokerError } from '../errors.ts';
import type { ErrorCode } from '../errors.ts';

/** Rendered as `{"error": code, "code", "reason", "detail"}`: Queen MQ's clients read the code from `error`. */
export class InputError extends BrokerError {
  readonly reason: string;
  /** What was wrong and what to do instead. */
  readonly detail: string;

  constructor(code: ErrorCode, reason: string, detail: string) {
    super(code, code, { details: { reason, detail } });
    this.reason = reason;
    this.detail = detail;
  }
}
