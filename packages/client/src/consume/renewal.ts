// Renews the leases and receipts of a worker, and reports claims lost when the broker says so.

import type { Connection } from '../core/connection.ts';
import { api } from '../http/paths.ts';
import { lookUpOptions } from '../queue/queue-options.ts';
import type { Claim, Claims } from './claims.ts';
import type { RenewResult } from './message.ts';
import type { PopSettings } from './pop.ts';
import { FALLBACK_LEASE_MS, leaseLost, Watch } from './watch.ts';
import type { Renew, RenewalSettings } from './watch.ts';

/** How long a worker trusts the `leaseTime` that it has read. */
const LEASE_TIME_TRUST_MS = 60_000;

const RECEIPT_WINDOW_MS_MIN = 100;

interface ReceiptRenewal {
  readonly success: boolean;
  readonly code: string;
  readonly receipt: string;
  readonly visibleAt: string;
  readonly remainingMs: number;
}

/** Renewal for one worker. */
export class Renewals {
  readonly #connection: Connection;
  readonly #claims: Claims;
  readonly #pop: PopSettings;
  readonly #settings: RenewalSettings;
  #leaseTime: { readonly readAtMs: number; readonly ms: Promise<number | undefined> } | undefined;

  constructor(
    { connection, claims }: { readonly connection: Connection; readonly claims: Claims },
    pop: PopSettings,
    settings: RenewalSettings,
  ) {
    this.#connection = connection;
    this.#claims = claims;
    this.#pop = pop;
    this.#settings = settings;
  }

  /** Watches the claims of a pop that has just arrived, until each has ended. `pop` is what it asked for. */
  keep(claims: readonly Claim[], { leaseSeconds }: PopSettings = this.#pop): void {
    const ordered = claims.filter((claim) => claim.messages[0]!.receipt === undefined);
    if (ordered.length > 0) this.#keepLease(ordered, leaseSeconds);
    // A pop over several queues may bring windows of different lengths.
    const byWindow = new Map<number, Claim[]>();
    for (const claim of ordered.length === claims.length ? [] : claims) {
      const { receipt, remainingMs = FALLBACK_LEASE_MS } = claim.messages[0]!;
      if (receipt === undefined) continue;
      const group = byWindow.get(remainingMs);
      if (group === undefined) byWindow.set(remainingMs, [claim]);
      else group.push(claim);
    }
    for (const [remainingMs, group] of byWindow) {
      const renew: Renew = (...args) => this.#renewReceipts(...args);
      new Watch(this.#connection, group, this.#settings, renew).start(remainingMs);
    }
  }

  /** The response of a pop does not say how long its lease is. */
  #keepLease(claims: readonly Claim[], leaseSeconds: number | undefined): void {
    const renew: Renew = (...args) => this.#extend(...args);
    const watch = new Watch(this.#connection, claims, this.#settings, renew);
    if (leaseSeconds === undefined) watch.startLater(() => this.#readLeaseTime());
    else watch.start(leaseSeconds * 1000);
  }

  #readLeaseTime(): Promise<number | undefined> {
    const { queue } = this.#pop;
    if (queue === undefined) return Promise.resolve(undefined);
    const nowMs = this.#connection.settings.timers.now();
    if (this.#leaseTime === undefined || nowMs - this.#leaseTime.readAtMs > LEASE_TIME_TRUST_MS) {
      const ms = lookUpOptions(this.#connection.http, queue).then((options) =>
        options === undefined ? undefined : Math.max(1, options.leaseTime) * 1000,
      );
      this.#leaseTime = { readAtMs: nowMs, ms };
    }
    return this.#leaseTime.ms;
  }

  async #extend(claims: readonly Claim[], leaseMs: number, timeoutMs: number): Promise<number[]> {
    const { renewed } = await this.#connection.http.send<RenewResult>({
      method: 'POST',
      path: api`/lease/${claims[0]!.token}/extend`,
      body: JSON.stringify({ seconds: Math.ceil(leaseMs / 1000) }),
      repeat: 'safe',
      acceptsLate: true,
      timeoutMs,
    });
    const expected = claims.filter((claim) => claim.isHeld && claim.settling === undefined);
    if (renewed < expected.length) {
      // The broker does not say which partitions it took away, so none of them can be trusted.
      const error = leaseLost('the broker no longer holds the lease');
      for (const claim of expected) claim.lose(error);
      this.#leaseTime = undefined;
    }
    return claims.map(() => leaseMs);
  }

  async #renewReceipts(
    all: readonly Claim[],
    leaseMs: number,
    timeoutMs: number,
  ): Promise<number[]> {
    // A receipt that an ack is using must not be replaced under it.
    const claims = all.filter((claim) => claim.settling === undefined);
    if (claims.length === 0) return all.map(() => leaseMs);
    const invisibleMs = Math.max(RECEIPT_WINDOW_MS_MIN, this.#pop.invisibleMs ?? leaseMs);
    const items = claims.map(({ token }) => ({ receipt: token, invisibleMs }));
    const renewal = this.#connection.http
      .send<{ results: ReceiptRenewal[] }>({
        method: 'POST',
        path: api`/receipt/renew`,
        body: JSON.stringify({ items }),
        repeat: 'safe',
        timeoutMs,
      })
      .then(({ results }) => {
        const left = new Map(claims.map((it, i) => [it, this.#follow(it, results[i]!)]));
        return all.map((claim) => Math.min(leaseMs, left.get(claim) ?? leaseMs));
      });
    const clear = (): void => claims.forEach((claim) => (claim.renewing = undefined));
    const renewing = renewal.then(clear, clear);
    for (const claim of claims) claim.renewing = renewing;
    return renewal;
  }

  /** Applies the result of a renewal, and returns the time that the claim has left. */
  #follow(claim: Claim, result: ReceiptRenewal): number {
    // The delivery has reached `maxInvisibleMs`: its receipt holds until the window ends.
    if (result.code === 'invisible_limit') return 0;
    if (!result.success) {
      claim.lose(leaseLost(`the receipt could not be renewed: ${result.code}`));
      return Infinity;
    }
    const { receipt, visibleAt, remainingMs } = result;
    Object.assign(claim.messages[0]!, { receipt, leaseId: receipt, visibleAt, remainingMs });
    this.#claims.replaceToken(claim, receipt);
    return remainingMs;
  }
}
