// A cheaper form of request that a cluster in an upgrade or a proxy may refuse. Nothing is
// negotiated, since the next request may reach another node: the caller falls back whenever the form fails.

import type { QueenError } from '../errors.ts';
import type { Timers } from '../platform/time.ts';
import { isBrokerResponse } from './failures.ts';

/** How long a form rests after a failure. The time doubles with each failure in a row. */
const REST_MS = { first: 1000, max: 300_000 };

/** Whether one form is worth trying. */
export class OptionalForm {
  readonly #timers: Timers;
  #restMs = 0;
  #restsUntilMs: number | undefined;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  get isUsable(): boolean {
    if (this.#restsUntilMs === undefined) return true;
    if (this.#timers.now() >= this.#restsUntilMs) this.#restsUntilMs = undefined;
    return this.#restsUntilMs === undefined;
  }

  succeeded(): void {
    this.#restMs = 0;
  }

  /** Requests that were in flight together count as one failure. */
  failed(): void {
    if (!this.isUsable) return;
    this.#restMs = Math.min(REST_MS.max, 2 * this.#restMs || REST_MS.first);
    this.#restsUntilMs = this.#timers.now() + this.#restMs;
  }

  /** Ends the use of a form whose failure costs more than a request. */
  giveUp(): void {
    this.#restsUntilMs = Infinity;
  }
}

/** Whether the basic form might succeed where an optional one got `error`. */
export function mayBeCausedByForm(error: QueenError): boolean {
  if (error.status === 429) return false;
  return !(error.retryable && isBrokerResponse(error)) || error.code === 'cluster_version';
}

/** Whether a node that gave `error` to an optional form may be healthy all the same. */
export function isRefusalOfForm({ status, code }: QueenError): boolean {
  return code === 'cluster_version' || (status !== undefined && (status < 500 || status === 501));
}
