// How many messages a tenant may push through one node: a bucket that fills steadily.

/** A rate; 0 messages a second mean no limit. */
export interface RateLimit {
  readonly perSecond: number;
  /** Most that can be pushed at once after a pause. */
  readonly burst: number;
}

/** A token bucket that limits ephemeral pushes through one node. */
export class PushRate {
  readonly #limit: RateLimit;
  #tokens: number;
  #filledMs = 0;

  constructor(limit: RateLimit) {
    this.#limit = limit;
    this.#tokens = limit.burst;
  }

  /** Takes `count` messages, or nothing and returns false. */
  take(count: number, nowMs: number): boolean {
    const { perSecond, burst } = this.#limit;
    if (perSecond === 0) return true;
    const filled = ((nowMs - this.#filledMs) / 1000) * perSecond;
    this.#tokens = Math.min(burst, this.#tokens + filled);
    this.#filledMs = nowMs;
    if (count > this.#tokens) return false;
    this.#tokens -= count;
    return true;
  }
}
