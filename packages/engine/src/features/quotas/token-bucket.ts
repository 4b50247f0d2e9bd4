// A token bucket that holds one second of its rate and may go into debt. One token admits a request of any
// size, so small requests cannot starve a large one; later requests wait until the debt is repaid.

/** The balance is kept in millionths of a token: a microsecond adds a whole number of them. */
const TOKEN = 1_000_000;

/** The bucket starts full. Times are in microseconds and never decrease. */
export class TokenBucket {
  readonly #perSecond: number;
  #balance: number;
  #refilledUs = 0;

  /** @param perSecond at least 1. */
  constructor(perSecond: number) {
    this.#perSecond = perSecond;
    this.#balance = perSecond * TOKEN;
  }

  /** Seconds until a token is available, rounded up; 0 when one is. */
  waitSeconds(nowUs: number): number {
    return Math.ceil(this.waitMs(nowUs) / 1000);
  }

  /** The same in milliseconds. */
  waitMs(nowUs: number): number {
    this.#refill(nowUs);
    if (this.#balance >= TOKEN) return 0;
    return Math.ceil((TOKEN - this.#balance) / (this.#perSecond * 1000));
  }

  /** Takes tokens, going into debt if there are too few. */
  take(count: number, nowUs: number): void {
    this.#refill(nowUs);
    this.#balance -= count * TOKEN;
  }

  #refill(nowUs: number): void {
    const refilled = this.#balance + (nowUs - this.#refilledUs) * this.#perSecond;
    this.#balance = Math.min(refilled, this.#perSecond * TOKEN);
    this.#refilledUs = nowUs;
  }
}
