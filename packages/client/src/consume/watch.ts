// Decides when claims are renewed, and reports them lost when their time runs out unrenewed.
// There is one set of timers per pop, not per message.

import type { Connection } from '../core/connection.ts';
import { messageOf, QueenError } from '../errors.ts';
import { api } from '../http/paths.ts';
import { inMicrotask } from '../platform/time.ts';
import type { Claim } from './claims.ts';

/** The shortest lease of an ordered group. */
const LEASE_MS_MIN = 1000;

/** A third of the shortest lease. Claims that end sooner cause no request at all. */
const FIRST_CHECK_MS = 300;

/** Length of a renewal when the queue's `leaseTime` cannot be read. */
export const FALLBACK_LEASE_MS = 60_000;

/** Longest pause after a renewal that failed, and shortest time that an attempt is given. */
const RETRY_MS = 1000;

/** A timer that is this late shows that the event loop was blocked or the process was paused. */
const LATE_TIMER_MS = 100;

/** How long a renewal after the end of its lease may take before the claims count as lost. */
const LATE_RENEWAL_MS = 2000;

/** What a blocked worker asks for while it does not know the length of its lease. An extension never shortens one. */
const BLIND_LEASE_MS = 5000;

/** Bounds one increase of the lease length, so that a machine that slept does not ask for hours. */
const LEASE_GROWTH_MAX = 4;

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
  /** The claims whose end no renewal can move. */
  readonly #capped = new Set<Claim>();
  /** Whether the claims have their `endsAtMs`. */
  #areEndsKnown = false;
  #openCount: number;
  #leaseMs = FALLBACK_LEASE_MS;
  #renewedAtMs: number;
  #extendedAtMs = -Infinity;
  /** The earliest end of a claim that is held; while the lease length is unknown, the earliest possible one. */
  #nextEndMs: number;
  #readLeaseMs: (() => Promise<number | undefined>) | undefined;
  #lookup: Promise<void> | undefined;
  #renewal: Promise<void> | undefined;
  #lateRenewal: Promise<void> | undefined;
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
    this.#deliveredAtMs = this.#now();
    this.#renewedAtMs = this.#deliveredAtMs;
    this.#nextEndMs = this.#deliveredAtMs + LEASE_MS_MIN;
    this.#openCount = claims.length;
    const onEnd = (): void => {
      if (this.#now() >= this.#nextEndMs + LATE_TIMER_MS) this.#noteBlocked();
      this.#openCount -= 1;
      if (this.#openCount > 0) return;
      this.#cancelRenewal?.();
      this.#cancelExpiry?.();
    };
    // No timer has run if the last handler blocked the event loop, so this looks at the clock.
    const confirm = (): Promise<void> | undefined =>
      this.#lateRenewal ?? (this.#now() < this.#nextEndMs ? undefined : this.#renewLate());
    const leaseMs = (): number => {
      void this.#findLeaseMs();
      return this.#areEndsKnown ? this.#leaseMs : Infinity;
    };
    const awaitRenewal = async (): Promise<void> => {
      await this.#lookup;
      await (this.#lateRenewal ?? this.#renewal);
    };
    for (const claim of claims) {
      claim.awaitRenewal = awaitRenewal;
      claim.leaseMs = leaseMs;
      claim.renewer = this;
      claim.onEnd = onEnd;
      claim.confirm = confirm;
    }
  }

  start(leaseMs: number): void {
    this.#leaseMs = leaseMs;
    this.#areEndsKnown = true;
    for (const claim of this.#claims) claim.endsAtMs = this.#deliveredAtMs + leaseMs;
    this.#armExpiry();
    this.#renewAt(this.#deliveredAtMs + this.#intervalMs);
  }

  /** Starts once the claims have lasted long enough to make `readLeaseMs` worth a request. */
  startLater(readLeaseMs: () => Promise<number | undefined>): void {
    this.#readLeaseMs = readLeaseMs;
    const delayMs = Math.min(FIRST_CHECK_MS, this.#settings.intervalMs ?? Infinity);
    this.#cancelRenewal = this.#at(this.#deliveredAtMs + delayMs, () => {
      if (this.#now() >= this.#nextEndMs) void this.#renewLate();
      else void this.#findLeaseMs();
    });
  }

  /** Extends the leases if that is due, without the event loop. The timers renew them as usual once they run again. */
  extendAside(): void {
    const nowMs = this.#now();
    const sinceMs = nowMs - Math.max(this.#renewedAtMs, this.#extendedAtMs);
    const blindMs = this.#extendedAtMs === -Infinity ? FIRST_CHECK_MS : BLIND_LEASE_MS / 3;
    if (!this.#settings.isEnabled || sinceMs < (this.#areEndsKnown ? this.#intervalMs : blindMs))
      return;
    this.#extendedAtMs = nowMs;
    const leaseMs = this.#areEndsKnown ? this.#leaseMs : BLIND_LEASE_MS;
    const body = JSON.stringify({ seconds: Math.ceil(leaseMs / 1000) });
    const held = this.#claims.filter((claim) => claim.isHeld);
    for (const token of new Set(held.map((claim) => claim.token)))
      this.#connection.http.postAside(api`/lease/${token}/extend`, body);
  }

  /**
   * Finds the lease length out, once. Not `this.field = () => …`: V8 allocates such a function in the old generation,
   * from where it would keep every message of the pop alive until the next full collection.
   */
  #findLeaseMs(): Promise<void> | undefined {
    return (this.#lookup ??= this.#readLeaseMs?.().then((leaseMs) => {
      if (leaseMs === undefined) this.#renewAt(this.#deliveredAtMs);
      else this.start(leaseMs);
    }));
  }

  get #intervalMs(): number {
    return Math.min(this.#settings.intervalMs ?? this.#leaseMs / 3, this.#leaseMs / 2);
  }

  #now(): number {
    return this.#connection.settings.timers.now();
  }

  /** Sets the one timer to the earliest end of a claim that is still held. */
  #armExpiry(): void {
    this.#cancelExpiry?.();
    let nextMs = Infinity;
    const nowMs = this.#now();
    for (const claim of this.#claims) {
      const endMs = claim.endsAtMs;
      if (!claim.isHeld || Number.isNaN(endMs)) continue;
      nextMs = Math.min(nextMs, endMs);
      if (endMs > nowMs) claim.neededLeaseMs = undefined;
    }
    this.#nextEndMs = nextMs;
    if (nextMs === Infinity || this.#lateRenewal !== undefined) return;
    this.#cancelExpiry = this.#at(nextMs, () => {
      if (this.#lateRenewal !== undefined) return;
      const wasBlocked =
        this.#now() >= nextMs + LATE_TIMER_MS || this.#extendedAtMs > this.#renewedAtMs;
      if (wasBlocked) void this.#renewLate();
      else this.#loseEnded(nextMs);
    });
  }

  #loseEnded(nowMs: number): void {
    const error = leaseLost('the lease expired before it could be renewed');
    for (const claim of this.#claims)
      if (claim.isHeld && claim.endsAtMs <= nowMs) claim.lose(error);
    this.#armExpiry();
  }

  /**
   * The lease may have ended while no timer could run. The broker renews it all the same if nobody else has
   * been given its messages, so one renewal decides.
   */
  #renewLate(): Promise<void> {
    return (this.#lateRenewal ??= new Promise<void>((resolve) => {
      this.#noteBlocked();
      const cancel = this.#connection.settings.timers.schedule(LATE_RENEWAL_MS, resolve);
      void this.#renewIfEnded().finally(cancel).then(resolve);
    }).then(() => {
      this.#lateRenewal = undefined;
      this.#loseEnded(this.#now());
    }));
  }

  async #renewIfEnded(): Promise<void> {
    await this.#findLeaseMs();
    await this.#renewal;
    const hasEnded = !this.#areEndsKnown || this.#now() >= this.#nextEndMs;
    if (hasEnded && this.#settings.isEnabled) await this.#renewNow();
  }

  #noteBlocked(): void {
    if (!this.#settings.isEnabled) return;
    const unrenewedMs = this.#now() - this.#renewedAtMs;
    const neededMs = Math.min(2 * unrenewedMs, LEASE_GROWTH_MAX * this.#leaseMs);
    for (const claim of this.#claims) claim.neededLeaseMs = neededMs;
  }

  #renewAt(timeMs: number): void {
    if (!this.#settings.isEnabled) return;
    this.#cancelRenewal?.();
    this.#cancelRenewal = this.#at(timeMs, () => void this.#renewNow());
  }

  /** Joins a renewal in progress: a second one would use a receipt that the first replaces. */
  #renewNow(): Promise<void> {
    return (this.#renewal ??= this.#sendRenewal().then((nextAtMs) => {
      this.#renewal = undefined;
      if (nextAtMs !== undefined) this.#renewAt(nextAtMs);
    }));
  }

  /** Resolves with the time of the next renewal, if there is one. */
  async #sendRenewal(): Promise<number | undefined> {
    const held = this.#claims.filter((claim) => claim.isHeld && !this.#capped.has(claim));
    if (held.length === 0) return undefined;
    const sentAtMs = this.#now();
    try {
      const timeoutMs = Math.max(RETRY_MS, this.#intervalMs);
      const remainingMs = await this.#renew(held, this.#leaseMs, timeoutMs);
      for (const [i, claim] of held.entries()) {
        if (remainingMs[i] === 0) this.#capped.add(claim);
        else claim.endsAtMs = sentAtMs + remainingMs[i]!;
      }
      this.#areEndsKnown = true;
      this.#renewedAtMs = sentAtMs;
      this.#armExpiry();
      return sentAtMs + this.#intervalMs;
    } catch (error) {
      this.#connection.log('warn', `a lease was not renewed: ${messageOf(error)}`, {});
      return this.#now() + Math.min(RETRY_MS, this.#intervalMs);
    }
  }

  /** A time that has already come does not wait for the clock, which may be a manual one. */
  #at(timeMs: number, callback: () => void): (() => void) | undefined {
    if (this.#openCount === 0) return undefined;
    const { timers } = this.#connection.settings;
    const delayMs = timeMs - timers.now();
    if (delayMs > 0) return timers.schedule(delayMs, callback);
    inMicrotask(callback);
    return undefined;
  }
}

/** The reason with which a handler's signal aborts. */
export function leaseLost(why: string): QueenError {
  return new QueenError('lease_lost', `${why}: the message may be delivered again`);
}
