// Shares of a budget that callers have in common (ADR 0046). A caller may hold three quarters of what the others
// leave free, so one caller can never take all of it and nothing is set aside for callers that are absent.

/** Names a tenant or token. Undefined is a request without either, which may use the whole budget. */
export type Caller = string | undefined;

const SHARE = 3 / 4;

/** The most that `caller` may hold of a budget of `max` while all other callers together hold `others`. */
export function shareOf(caller: Caller, max: number, others: number): number {
  const free = Math.max(0, max - others);
  return caller === undefined ? free : Math.ceil(free * SHARE);
}

/** How much each caller holds. */
export interface Tally {
  readonly total: number;
  of(caller: Caller): number;
  /** `amount` is negative for what is given back. */
  add(caller: Caller, amount: number): void;
}

/** A budget with a share for each caller. An amount larger than any share counts as the largest share. */
export class Shares {
  readonly #max: number;
  readonly #tally: Tally;

  /** @param tally by default one of this thread alone. */
  constructor(max: number, tally: Tally = new LocalTally()) {
    this.#max = max;
    this.#tally = tally;
  }

  /** What all callers hold. */
  get used(): number {
    return this.#tally.total;
  }

  /** Whether `caller` may take `amount` more. */
  fits(caller: Caller, amount = 1): boolean {
    const own = this.#tally.of(caller);
    const share = shareOf(caller, this.#max, this.#tally.total - own);
    return this.#max > 0 && own + this.#counted(caller, amount) <= share;
  }

  /** Takes `amount`, whether or not it {@link fits}. */
  take(caller: Caller, amount = 1): void {
    this.#tally.add(caller, this.#counted(caller, amount));
  }

  /** Undoes one {@link take} with the same arguments. */
  giveBack(caller: Caller, amount = 1): void {
    this.#tally.add(caller, -this.#counted(caller, amount));
  }

  #counted(caller: Caller, amount: number): number {
    return Math.min(amount, shareOf(caller, this.#max, 0));
  }
}

class LocalTally implements Tally {
  total = 0;
  /** Kept outside the map, which a broker without tenants and tokens then never uses. */
  #unnamed = 0;
  readonly #named = new Map<string, number>();

  of(caller: Caller): number {
    return caller === undefined ? this.#unnamed : (this.#named.get(caller) ?? 0);
  }

  add(caller: Caller, amount: number): void {
    const sum = this.of(caller) + amount;
    this.total += amount;
    if (caller === undefined) this.#unnamed = sum;
    else if (sum === 0) this.#named.delete(caller);
    else this.#named.set(caller, sum);
  }
}

/** Whom a client token stands for. */
export interface TokenHolder {
  readonly tenant: string;
  /** Its key and its subject. */
  readonly name: string;
}

/** One holder of client tokens may take this part of a budget. */
const HOLDER_SHARE = 1 / 32;

/**
 * {@link Shares} for waits, which client tokens can keep for long at no cost. Anybody may get such a token, so all of
 * a tenant's count as one caller apart from its servers, and each holder has a small part.
 */
export class WaitShares {
  readonly #shares: Shares;
  readonly #holders = new LocalTally();
  readonly #holderMax: number;

  constructor(max: number) {
    this.#shares = new Shares(max);
    this.#holderMax = max * HOLDER_SHARE;
  }

  fits(caller: Caller, holder: TokenHolder | undefined, amount: number): boolean {
    if (holder === undefined) return this.#shares.fits(caller, amount);
    const own = this.#holders.of(holder.name);
    const isWithinPart = own === 0 || amount === 0 || own + amount <= this.#holderMax;
    return isWithinPart && this.#shares.fits(callerOfTokens(holder), amount);
  }

  take(caller: Caller, holder: TokenHolder | undefined, amount: number): void {
    if (holder !== undefined) this.#holders.add(holder.name, amount);
    this.#shares.take(holder === undefined ? caller : callerOfTokens(holder), amount);
  }

  giveBack(caller: Caller, holder: TokenHolder | undefined, amount: number): void {
    if (holder !== undefined) this.#holders.add(holder.name, -amount);
    this.#shares.giveBack(holder === undefined ? caller : callerOfTokens(holder), amount);
  }
}

/** No other caller begins with a line feed. */
function callerOfTokens({ tenant }: TokenHolder): Caller {
  return `\n${tenant}`;
}
