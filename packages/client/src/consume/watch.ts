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

/** Renews claims, and resolves with the time that each has from now on: 0 if it can be renewed no more. */
export type Renew = (
  claims: readonly Claim[],
  leaseMs: number,
  timeoutMs: number,
) => Promise<readonly number[]>;

/** The timers of claims that were delivered together and have the same lease length. */
export class Watch {
  readonly #connection: Connection;
  readonly #claims: readonly Claim[];
  readonly #settings: RenewalSettings;
  readonly #renew: Renew;
  readonly #deliveredAtMs: number;
  /** When each claim ends, and those whose end no renewal can move. Empty until the lease length is known. */
  readonly #endsAtMs = new Map<Claim, number>();
  readonly #capped = new Set<Claim>();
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
    for (const claim of this.#claims) this.#endsAtMs.set(claim, this.#deliveredAtMs + leaseMs);
    this.#armExpiry();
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

  /** Sets the one timer to the earliest end of a claim that is still held. */
  #armExpiry(): void {
    this.#cancelExpiry?.();
    let nextMs = Infinity;
    for (const [claim, endMs] of this.#endsAtMs) if (claim.isHeld) nextMs = Math.min(nextMs, endMs);
    if (nextMs === Infinity) return;
    this.#cancelExpiry = this.#at(nextMs, () => {
      const error = leaseLost('the lease expired before it could be renewed');
      for (const [claim, endMs] of this.#endsAtMs) {
        if (claim.isHeld && endMs <= nextMs) claim.lose(error);
      }
      this.#armExpiry();
    });
  }

  #renewAt(timeMs: number): void {
    if (!this.#settings.isEnabled) return;
    this.#cancelRenewal = this.#at(timeMs, () => void this.#renewNow());
  }

  async #renewNow(): Promise<void> {
    const held = this.#claims.filter((claim) => claim.isHeld && !this.#capped.has(claim));
    if (held.length === 0) return;
    const { timers } = this.#connection.settings;
    const sentAtMs = timers.now();
    try {
      const timeoutMs = Math.max(RETRY_MS, this.#intervalMs);
      const remainingMs = await this.#renew(held, this.#leaseMs, timeoutMs);
      for (const [i, claim] of held.entries()) {
        if (remainingMs[i] === 0) this.#capped.add(claim);
        else this.#endsAtMs.set(claim, sentAtMs + remainingMs[i]!);
      }
      this.#armExpiry();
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
