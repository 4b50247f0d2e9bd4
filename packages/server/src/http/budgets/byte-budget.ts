// Admission control by bytes. A request reserves budget as its body arrives and releases it after its response, so
// memory is bounded and a large declared size costs nothing. When the budget is full, a request waits for a while and
// is then refused.
//
// Small and large requests wait in separate queues. Large ones leave a share to small ones, and small ones keep to
// that share while large ones wait, so neither kind starves. Among small requests, partly read bodies go first.
// Otherwise a flood would fill the budget with first chunks, and each request would wait again for every chunk
// instead of being refused.
//
// Each caller has its own share and queues, and never waits behind another caller.

import { shareOf, Shares } from '@queen-ts/base';
import type { Caller } from '@queen-ts/base';
import { BrokerError } from '@queen-ts/protocol';
import { SharedUsage } from './shared-usage.ts';

/** Requests that may wait in line; more are refused at once. */
const WAITERS_MAX = 10_000;

/** A request that has taken more counts as large. */
export const SMALL_BYTES_MAX = 256 * 1024;

/** One part in this many is what large requests leave to small ones. */
const SMALL_SHARE = 8;

/** How often waiters look whether another thread has given something back. */
const POLL_MS = 2;

const BODIES_FULL =
  'the memory budget for request bodies on this node is full; nothing was stored, try again later';

/** What one caller holds on this thread, and its requests that wait. */
class Account {
  readonly begunLine = new Set<Waiter>();
  readonly smallLine = new Set<Waiter>();
  readonly largeLine = new Set<Waiter>();
  bytes = 0;

  get waiterCount(): number {
    return this.begunLine.size + this.smallLine.size + this.largeLine.size;
  }
}

interface Waiter {
  readonly reservation: Reservation;
  /** The total size of its reservation once it is admitted. */
  readonly bytes: number;
  readonly line: Set<Waiter>;
  readonly admit: () => void;
  readonly timer: NodeJS.Timeout | undefined;
}

/** Numbers for the metrics, in requests. */
export interface BudgetCounts {
  /** Took room for a body. */
  admitted: number;
  /** Of these, how many had to wait. */
  waited: number;
  refused: number;
}

/** A number of bytes that requests share. First come, first served among those of a kind and caller. */
export class ByteBudget {
  readonly counts: BudgetCounts = { admitted: 0, waited: 0, refused: 0 };
  readonly #bytesMax: number;
  readonly #smallBytesMax: number;
  readonly #holdMs: number;
  readonly #refusal: string;
  readonly #isForResponses: boolean;
  readonly #usage: SharedUsage;
  #poll: NodeJS.Timeout | undefined;
  /** The callers that hold something or wait, and always the unnamed one. */
  readonly #accounts = new Map<Caller, Account>();
  /** Those of them that wait. */
  readonly #waiting = new Set<Account>();
  readonly #waiters = new Shares(WAITERS_MAX);
  /** The waiters that already hold a part of their body. */
  readonly #holders = new Set<Waiter>();
  #usedBytes = 0;
  /** The one request that may go beyond the budget. */
  #overdrawn: Reservation | undefined;

  /**
   * @param options `bytesMax` 0 means no limit; `holdMs` is how long a request waits for room. With `shared`,
   *   `bytesMax` limits the budgets of all threads together. `refusal` is the message of `overloaded`.
   *   `isForResponses`: a holder may stay for long, so one that exceeds the budget neither waits for small ones nor stops them.
   */
  constructor(options: {
    readonly bytesMax: number;
    readonly holdMs: number;
    readonly shared?: SharedUsage | undefined;
    readonly refusal?: string;
    readonly isForResponses?: boolean;
  }) {
    this.#usage = options.shared ?? new SharedUsage();
    this.#bytesMax = options.bytesMax === 0 ? Infinity : options.bytesMax;
    this.#smallBytesMax = Math.min(SMALL_BYTES_MAX, this.#bytesMax / SMALL_SHARE);
    this.#holdMs = options.holdMs;
    this.#isForResponses = options.isForResponses === true;
    this.#refusal = options.refusal ?? BODIES_FULL;
  }

  /** Bytes taken and not given back. */
  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** The limit; Infinity without one. */
  get bytesMax(): number {
    return this.#bytesMax;
  }

  /** Requests in line. */
  get waiterCount(): number {
    return this.#waiters.used;
  }

  /** A reservation for a request that has taken nothing yet. */
  open(caller?: Caller): Reservation {
    return new Reservation(this, caller);
  }

  /** Called by {@link Reservation}: takes room now, or waits for it; rejects with `overloaded`. */
  take(reservation: Reservation, bytes: number): Promise<void> | undefined {
    const account = this.#accountOf(reservation);
    const line = this.#lineOf(reservation, bytes);
    const isFirst =
      reservation.goesFirst ||
      (line.size === 0 && (line !== account.smallLine || account.begunLine.size === 0));
    if ((isFirst && this.#fits(reservation, bytes)) || this.#overdraws(reservation, bytes)) {
      this.#move(reservation, bytes);
      return undefined;
    }
    const mayWait =
      reservation.waitsIndefinitely || (this.#holdMs > 0 && this.#waiters.fits(reservation.caller));
    if (mayWait) return this.#wait(reservation, bytes, line);
    this.#closeIfUnused(reservation);
    return Promise.reject(this.#refuse());
  }

  /** Called by {@link Reservation}: takes room ahead of all lines, if the caller's share has it. */
  takeNow(reservation: Reservation, bytes: number): boolean {
    const own = this.#heldBy(reservation.caller) - reservation.countedBytes;
    const fits = own + bytes <= this.#shareOf(reservation.caller) || this.#isAlone(reservation);
    if (!fits && !this.#overdraws(reservation, bytes)) return false;
    this.#move(reservation, bytes);
    return true;
  }

  /** Called by {@link Reservation}. Admits whoever fits now, in order. */
  giveBack(reservation: Reservation): void {
    if (reservation.waiter !== undefined) this.#leave(reservation.waiter);
    if (this.#overdrawn === reservation) {
      this.#overdrawn = undefined;
      this.#usage.releaseOverdraft();
    }
    this.#move(reservation, 0);
    this.#closeIfUnused(reservation);
    if (this.#waiting.size > 0) this.#admitWaiters();
  }

  /** Called by {@link Reservation}: gives a part back. */
  shrink(reservation: Reservation, bytes: number): void {
    this.#move(reservation, bytes);
    if (this.#waiting.size > 0) this.#admitWaiters();
  }

  #admitWaiters(): void {
    for (const account of this.#waiting) {
      this.#admitSmall(account);
      this.#admitLine(account.largeLine);
    }
    for (const waiter of this.#holders) {
      if (!this.#overdraws(waiter.reservation, waiter.bytes)) break;
      this.#admit(waiter);
    }
    for (const account of this.#waiting) {
      const [first] = account.largeLine;
      if (first !== undefined && this.#overdraws(first.reservation, first.bytes))
        this.#admit(first);
      // The large waiters that blocked small ones, or held them to their share, may be gone now.
      this.#admitSmall(account);
    }
  }

  #admitSmall({ begunLine, smallLine }: Account): void {
    this.#admitLine(begunLine);
    if (begunLine.size === 0) this.#admitLine(smallLine);
  }

  #admitLine(line: Set<Waiter>): void {
    for (const waiter of line) {
      if (!this.#fits(waiter.reservation, waiter.bytes)) return;
      this.#admit(waiter);
    }
  }

  #admit(waiter: Waiter): void {
    this.#leave(waiter);
    this.#move(waiter.reservation, waiter.bytes);
    waiter.admit();
  }

  #leave(waiter: Waiter): void {
    clearTimeout(waiter.timer);
    waiter.line.delete(waiter);
    this.#holders.delete(waiter);
    waiter.reservation.waiter = undefined;
    this.#waiters.giveBack(waiter.reservation.caller);
    this.#countWaiter(waiter, -1);
  }

  #accountOf({ caller }: Reservation): Account {
    let account = this.#accounts.get(caller);
    if (account === undefined) {
      account = new Account();
      this.#accounts.set(caller, account);
    }
    return account;
  }

  #closeIfUnused(reservation: Reservation): void {
    if (reservation.caller === undefined) return;
    const { bytes, waiterCount } = this.#accountOf(reservation);
    if (bytes === 0 && waiterCount === 0) this.#accounts.delete(reservation.caller);
  }

  #lineOf(reservation: Reservation, bytes: number): Set<Waiter> {
    const account = this.#accountOf(reservation);
    if (this.#isLarge(bytes)) return account.largeLine;
    return reservation.bytes > 0 ? account.begunLine : account.smallLine;
  }

  #isLarge(bytes: number): boolean {
    return bytes > this.#smallBytesMax;
  }

  /** On all threads, as are the next two. */
  #heldBy(caller: Caller): number {
    return this.#usage.smallBytes.of(caller) + this.#usage.largeBytes.of(caller);
  }

  #shareOf(caller: Caller): number {
    const total = this.#usage.smallBytes.total + this.#usage.largeBytes.total;
    return shareOf(caller, this.#bytesMax, total - this.#heldBy(caller));
  }

  /** A request without a caller may have any number of bytes while it is the only one. */
  #isAlone({ caller, countedBytes }: Reservation): boolean {
    const { smallBytes, largeBytes } = this.#usage;
    return caller === undefined && smallBytes.total + largeBytes.total === countedBytes;
  }

  /** Whether there is room for a reservation to have `bytes` in all. */
  #fits(reservation: Reservation, bytes: number): boolean {
    if (this.#bytesMax === Infinity || this.#isAlone(reservation)) return true;
    const { caller, countedBytes } = reservation;
    const { largeBytes, waiters, largeWaiters } = this.#usage;
    const share = this.#shareOf(caller);
    const own = this.#heldBy(caller) - countedBytes;
    if (own + bytes > share) return false;
    // A thread sees its own releases first. While another one waits, it keeps to an equal part.
    const account = this.#accountOf(reservation);
    const local = account.bytes - reservation.bytes;
    const isContended = local > 0 && waiters.of(caller) > account.waiterCount;
    if (isContended && local + bytes > share / waiters.threadCount) return false;
    const large = largeBytes.of(caller) - (this.#isLarge(countedBytes) ? countedBytes : 0);
    if (this.#isLarge(bytes)) return large + bytes <= share - share / SMALL_SHARE;
    return largeWaiters.of(caller) === 0 || own - large + bytes <= share / SMALL_SHARE;
  }

  /**
   * One request at a time may exceed the budget until it has its response. It qualifies if it holds a part of its
   * body, because such requests could otherwise deadlock. It also qualifies if its caller holds nothing, because a
   * body may be larger than any share. A large response qualifies beside its caller's small ones.
   */
  #overdraws(reservation: Reservation, wanted: number): boolean {
    if (this.#overdrawn === reservation) return true;
    if (this.#overdrawn !== undefined) return false;
    const { bytes, caller } = reservation;
    const qualifies =
      bytes > 0 ||
      (caller !== undefined && this.#heldBy(caller) === 0) ||
      (this.#isForResponses && this.#isLarge(wanted) && this.#usage.largeBytes.of(caller) === 0);
    if (!qualifies) return false;
    if (!this.#usage.claimOverdraft()) return false;
    this.#overdrawn = reservation;
    return true;
  }

  #move(reservation: Reservation, bytes: number): void {
    if (reservation.bytes === 0 && bytes > 0) this.counts.admitted += 1;
    this.#accountOf(reservation).bytes += bytes - reservation.bytes;
    this.#usedBytes += bytes - reservation.bytes;
    reservation.bytes = bytes;
    // What a caller takes beyond its share must not come out of the shares of others.
    if (reservation === this.#overdrawn && reservation.caller !== undefined) return;
    this.#countBytes(reservation, -1);
    reservation.countedBytes = this.#countedOf(reservation, bytes);
    this.#countBytes(reservation, 1);
  }

  /** A response beyond the budget counts as all that large ones may have, which leaves small ones their part. */
  #countedOf({ caller }: Reservation, bytes: number): number {
    if (!this.#isForResponses || !this.#isLarge(bytes) || this.#bytesMax === Infinity) return bytes;
    const share = this.#shareOf(caller);
    return Math.min(
      bytes,
      Math.max(this.#smallBytesMax + 1, Math.floor(share - share / SMALL_SHARE)),
    );
  }

  #countBytes({ caller, countedBytes }: Reservation, sign: 1 | -1): void {
    const { smallBytes, largeBytes } = this.#usage;
    (this.#isLarge(countedBytes) ? largeBytes : smallBytes).add(caller, sign * countedBytes);
  }

  /** Tells the other threads who waits here, and polls for their releases while anybody does. */
  #countWaiter({ reservation, bytes }: Waiter, sign: 1 | -1): void {
    const { waiters, largeWaiters } = this.#usage;
    waiters.add(reservation.caller, sign);
    if (this.#isLarge(bytes)) largeWaiters.add(reservation.caller, sign);
    const account = this.#accountOf(reservation);
    if (account.waiterCount > 0) this.#waiting.add(account);
    else this.#waiting.delete(account);
    if (this.#waiting.size > 0 && waiters.threadCount > 1) {
      this.#poll ??= setInterval(() => this.#admitWaiters(), POLL_MS);
    } else {
      clearInterval(this.#poll);
      this.#poll = undefined;
    }
  }

  #wait(reservation: Reservation, bytes: number, line: Set<Waiter>): Promise<void> {
    if (!reservation.hasWaited) this.counts.waited += 1;
    reservation.hasWaited = true;
    return new Promise((resolve, reject) => {
      const refuse = (): void => {
        this.#leave(waiter);
        this.#closeIfUnused(reservation);
        reject(this.#refuse());
        // The waiters behind it may fit now.
        this.#admitWaiters();
      };
      const timer = reservation.waitsIndefinitely ? undefined : setTimeout(refuse, this.#holdMs);
      const waiter: Waiter = { reservation, bytes, line, admit: resolve, timer };
      reservation.waiter = waiter;
      const behind = reservation.goesFirst ? [...line] : [];
      if (reservation.goesFirst) line.clear();
      for (const it of [waiter, ...behind]) line.add(it);
      if (reservation.bytes > 0) this.#holders.add(waiter);
      this.#waiters.take(reservation.caller);
      this.#countWaiter(waiter, 1);
    });
  }

  #refuse(): BrokerError {
    this.counts.refused += 1;
    return new BrokerError('overloaded', this.#refusal);
  }
}

/** What one request has taken. */
export class Reservation {
  readonly caller: Caller;
  /** Whether it waits until it gets room or is released, and is never refused. */
  waitsIndefinitely = false;
  /** Whether it goes to the front of its line, because its request has had its turn. */
  goesFirst = false;
  readonly #budget: ByteBudget;
  /** Written by {@link ByteBudget} only, as are the others. */
  bytes = 0;
  /** `bytes` without an overdraft. */
  countedBytes = 0;
  hasWaited = false;
  waiter: Waiter | undefined = undefined;

  /** Only {@link ByteBudget} makes reservations. */
  constructor(budget: ByteBudget, caller: Caller) {
    this.caller = caller;
    this.#budget = budget;
  }

  /**
   * Grows the reservation to `bytes`. Returns undefined if that succeeds at once, else a promise. The promise rejects
   * with `overloaded`, and never settles if the reservation is released first.
   */
  widen(bytes: number): Promise<void> | undefined {
    return bytes <= this.bytes ? undefined : this.#budget.take(this, bytes);
  }

  /** Takes up to `bytes` in all without waiting; false when the caller's share has no room for them. */
  widenNow(bytes: number): boolean {
    return bytes <= this.bytes || this.#budget.takeNow(this, bytes);
  }

  /** Gives back what it has beyond `bytes`. */
  narrow(bytes: number): void {
    if (bytes === 0) this.release();
    else if (bytes < this.bytes) this.#budget.shrink(this, bytes);
  }

  /** Whether it holds nothing and does not wait. */
  get isReleased(): boolean {
    return this.bytes === 0 && this.waiter === undefined;
  }

  /** Gives everything back. Idempotent. */
  release(): void {
    if (!this.isReleased) this.#budget.giveBack(this);
  }
}
