// Keeps the client token (`qt_…`) that a `bearerToken` function has returned until shortly before it expires, because
// each new one costs a request to the application's server. Any other token is asked for before every attempt.

import type { Timers } from '../platform/time.ts';
import { ISOLATES_REQUESTS } from '../platform/isolation.ts';

const RENEW_BEFORE_MS = 30_000;

/** The current client token of one client. */
export class KeptToken {
  readonly #timers: Timers;
  #token: string | undefined;
  #untilMs = 0;
  /** The call that other attempts wait for, once the function is known to return client tokens. */
  #renewal: Promise<string> | undefined;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** The kept token, or else the one that `ask` returns. */
  get(ask: () => Promise<string>): string | Promise<string> {
    if (this.#token === undefined) return this.#renew(ask);
    if (this.#timers.now() < this.#untilMs) return this.#token;
    if (ISOLATES_REQUESTS) return this.#renew(ask);
    return (this.#renewal ??= this.#renew(ask).finally(() => (this.#renewal = undefined)));
  }

  /** The broker has refused `token`. */
  drop(token: string | null): void {
    if (token === this.#token) this.#untilMs = 0;
  }

  async #renew(ask: () => Promise<string>): Promise<string> {
    const token = await ask();
    const lifeMs = lifeMsOf(token);
    this.#token = lifeMs > 0 ? token : undefined;
    this.#untilMs = this.#timers.now() + Math.max(lifeMs - RENEW_BEFORE_MS, lifeMs / 2);
    return token;
  }
}

/** A duration, as a browser's clock may be wrong. 0 for anything but a client token. */
function lifeMsOf(token: unknown): number {
  if (typeof token !== 'string' || !token.startsWith('qt_')) return 0;
  try {
    const claims = atob(token.split('.')[1]!.replaceAll('-', '+').replaceAll('_', '/'));
    const { iat, exp } = JSON.parse(claims) as { iat: number; exp: number };
    return (exp - iat) * 1000 || 0;
  } catch {
    // The broker says what is wrong with it.
    return 0;
  }
}
