// The retry schedule of one request. Each round tries every node once without a pause; between
// rounds there is exponential backoff. A 429 and a 401 have budgets of their own and stay on their node.

import type { Settings } from '../core/options.ts';
import type { QueenError } from '../errors.ts';
import { backoffMs } from '../platform/time.ts';
import { askedPauseMs } from './failures.ts';
import type { Nodes } from './nodes.ts';

const BACKOFF_MS_MAX = 30_000;

/** After a 401, a `bearerToken` function is asked again at once, and once more after a pause. */
const TOKEN_RETRIES_MAX = 2;

/** An ephemeral partition gets a new owner 4 s after a crash, or after the election that follows it. */
const TAKEOVER_CODES: readonly string[] = ['owner_moved', 'ephemeral_forward_failed'];
const TAKEOVER_PAUSE_MS = 500;
const TAKEOVER_ROUNDS_MAX = 30;

/** Counts the failed attempts of one request. */
export class Retries {
  readonly #settings: Settings;
  readonly #nodes: Nodes;
  readonly #urls: readonly string[];
  #position = 0;
  #roundCount = 0;
  #takeoverCount = 0;
  /** Whether a node has said in this round that the partition's owner is away. */
  #awaitsOwner = false;
  #throttledCount = 0;
  #unauthorizedCount = 0;

  constructor(
    settings: Settings,
    nodes: Nodes,
    keys: { readonly affinityKey?: string; readonly stickyKey?: string },
  ) {
    this.#settings = settings;
    this.#nodes = nodes;
    this.#urls = nodes.order(keys.affinityKey, keys.stickyKey);
  }

  /** The node of the next attempt. */
  get baseUrl(): string {
    return this.#urls[this.#position]!;
  }

  /** Records a failure. Returns the pause before the next attempt, or undefined if there is none. */
  next(error: QueenError): number | undefined {
    const { retryAttempts, retryDelayMillis, retry429 } = this.#settings;
    if (!error.retryable) return error.status === 401 ? this.#nextToken() : undefined;
    if (error.status === 429) {
      this.#throttledCount += 1;
      if (this.#throttledCount >= retry429.maxAttempts) return undefined;
      if (error.retryAfterSeconds !== null) return askedPauseMs(error);
      return backoffMs(this.#throttledCount, retry429);
    }
    this.#awaitsOwner ||= error.outcomeKnown && TAKEOVER_CODES.includes(error.code);
    if (this.#moveTo(this.#position + 1)) return 0;
    if (this.#awaitsOwner && retryAttempts > 1 && this.#takeoverCount < TAKEOVER_ROUNDS_MAX) {
      this.#awaitsOwner = false;
      this.#takeoverCount += 1;
      this.#moveTo(0);
      return TAKEOVER_PAUSE_MS;
    }
    this.#roundCount += 1;
    if (this.#roundCount >= retryAttempts) return undefined;
    this.#moveTo(0);
    const backoff = { baseMs: retryDelayMillis, capMs: BACKOFF_MS_MAX };
    return Math.max(askedPauseMs(error), backoffMs(this.#roundCount, backoff));
  }

  #nextToken(): number | undefined {
    const { bearerToken, retryAttempts, retryDelayMillis } = this.#settings;
    this.#unauthorizedCount += 1;
    const retriesMax = Math.min(TOKEN_RETRIES_MAX, retryAttempts - 1);
    if (typeof bearerToken !== 'function' || this.#unauthorizedCount > retriesMax) return undefined;
    return this.#unauthorizedCount === 1 ? 0 : retryDelayMillis;
  }

  /** Goes to the first node from `position` on that is worth an attempt. False if there is none. */
  #moveTo(position: number): boolean {
    const urls = this.#urls;
    const found = urls.findIndex((url, i) => i >= position && !this.#nodes.shouldSkip(url, urls));
    if (found >= 0) this.#position = found;
    return found >= 0;
  }
}
