// Warnings that clients can cause. Clients reconnect many times a second, so each kind is logged at a bounded rate.

import type { Host } from './host.ts';

const INTERVAL_US = 10_000_000;

/** A rate-limited log. */
export class Warnings {
  readonly #host: Pick<Host, 'clock' | 'log'>;
  readonly #loggedUs = new Map<string, number>();

  constructor(host: Pick<Host, 'clock' | 'log'>) {
    this.#host = host;
  }

  /** Logs a warning, or a debug line if this kind was logged recently. `kind` must not come from a request. */
  warn(kind: string, fields: object, message: string): void {
    const nowUs = this.#host.clock.monotonicUs();
    const isDue = nowUs - (this.#loggedUs.get(kind) ?? -Infinity) >= INTERVAL_US;
    if (isDue) this.#loggedUs.set(kind, nowUs);
    this.#host.log[isDue ? 'warn' : 'debug'](fields, message);
  }
}
