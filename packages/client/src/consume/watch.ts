// Decides when claims are renewed, and reports them lost when their time runs out unrenewed.
// There is one set of timers per pop, not per message.

import type { Connection } from '../connection.ts';
import { messageOf, QueenError } from '../errors.ts';
import type { Claim } from './claims.ts';

/** A third of the shortest lease. Claims that end sooner cause no request at all. */
const FIRST_CHECK_MS = 300;

/** Length of a renewal when the queue's `leaseTime` cannot be read. */
export const FALLBACK_LEASE_MS = 60_000;

/** Longest pause after a renewal that failed, and shortest time that an attempt is given. */
const RETRY_MS = 1000;

/** Whether and how often a worker renews. */
export interface RenewalSettings {
  readonly isEnabled: boolean;
  /** Default: a third of the lease. */
  readonly intervalMs: number | undefined;
}

/** Renews claims, and resolves with the time that they have from now on, or 0 if they can be renewed no more. */
export type Renew = (
  claims: readonly Claim[],
  leaseMs: number,
  timeoutMs: number,
) => Promise<number>;

/** The timers of claims that were delivered together and have the same lease length. */
export class Watch {
  readonly #connection: Connection;
  readonly #claims: readonly Claim[];
  readonly #settings: RenewalSettings;
  readonly #renew: Renew;
  readonly #deliveredAtMs: number;
  #openCount: number;
  #leaseMs = FALLBACK_LEASE_MS;
  #cancelRenewal: (() => void) | undefined;
  #cancelExpiry: (() => void) | undefined;

  constructor(
    connection: Connection,
    claims: readonly Claim[],
    settings: RenewalSettings,
    renew: Renew,
  ) {
    this.#connection = connection;
    this.#claims = claims;
    this.#settings = settings;
    this.#renew = renew;
    this.#deliveredAtMs = connection.settings.timers.now();
    this.#openCount = claims.length;
    const onEnd = (): void => {
      this.#openCount -= 1;
      if (this.#openCount > 0) return;
      this.#cancelRenewal?.();
      this.#cancelExpiry?.();
    };
    for (const claim of claims) claim.onEnd = onEnd;
  }

  start(leaseMs: number): void {
    this.#leaseMs = leaseMs;
    this.#expireAt(this.#deliveredAtMs + leaseMs);
    this.#renewAt(this.#deliveredAtMs + this.#intervalMs);
  }

  /** Starts once the claims have lasted long enough to make `readLeaseMs` worth a request. */
  startLater(readLeaseMs: () => Promise<number | undefined>): void {
    const delayMs = Math.min(FIRST_CHECK_MS, this.#settings.intervalMs ?? Infinity);
    this.#cancelRenewal = this.#at(this.#deliveredAtMs + delayMs, () => {
      void readLeaseMs().then((leaseMs) => {
        if (leaseMs === undefined) this.#renewAt(this.#deliveredAtMs);
        else this.start(leaseMs);
      });
    });
  }

  get #intervalMs(): number {
    return Math.min(this.#settings.intervalMs ?? this.#leaseMs / 3, this.#leaseMs / 2);
  }

  #expireAt(timeMs: number): void {
    this.#cancelExpiry?.();
    this.#cancelExpiry = this.#at(timeMs, () => {
      const error = leaseLost('the lease ran out before it could be renewed');
      for (const claim of this.#claims) if (claim.isHeld) claim.lose(error);
    });
  }

  #renewAt(timeMs: number): void {
    if (!this.#settings.isEnabled) return;
    this.#cancelRenewal = this.#at(timeMs, () => void this.#renewNow());
  }

  async #renewNow(): Promise<void> {
    const held = this.#claims.filter((claim) => claim.isHeld);
    if (held.length === 0) return;
    const { timers } = this.#connection.settings;
    const sentAtMs = timers.now();
    try {
      const timeoutMs = Math.max(RETRY_MS, this.#intervalMs);
      const remainingMs = await this.#renew(held, this.#leaseMs, timeoutMs);
      if (remainingMs === 0) return;
      this.#expireAt(sentAtMs + remainingMs);
      this.#renewAt(sentAtMs + this.#intervalMs);
    } catch (error) {
      this.#connection.log('warn', `a lease was not renewed: ${messageOf(error)}`, {});
      this.#renewAt(timers.now() + Math.min(RETRY_MS, this.#intervalMs));
    }
  }

  /** A time that has already come does not wait for the clock, which may be a manual one. */
  #at(timeMs: number, callback: () => void): (() => void) | undefined {
    if (this.#openCount === 0) return undefined;
    const { timers } = this.#connection.settings;
    const delayMs = timeMs - timers.now();
    if (delayMs > 0) return timers.schedule(delayMs, callback);
    queueMicrotask(callback);
    return undefined;
  }
}

/** The reason with which a handler's signal aborts. */
export function leaseLost(why: string): QueenError {
  return new QueenError('lease_lost', `${why}: the message may be delivered again`);
}
