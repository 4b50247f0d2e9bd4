// Who may take the next room of a key, or of the pool's total (ADR 0106). Each has one of these states, and one timer:
//
//   CONTESTED ── room is freed for a waiting group ──▶ KEPT ── the timer fires ──▶ OPEN
//       ▲ ◀────── that group has had its chance ───────┘                            │
//       └──────────────────────────────── any claim ────────────────────────────────┘
//
// Outside KEPT, the timer is for the end of a pause or the next token.

import { SortedRows } from '../../tables/sorted-rows.ts';
import { KEY } from './rows.ts';
import type { Rows } from './rows.ts';

/** The values of `KEY.RESERVATION`. Any higher one is KEPT, for the member whose position is 1 less. */
const CONTESTED = 0;
const OPEN = -1;

/** One slot and one token that are kept for a group. */
export interface Kept {
  /** The position of its member. */
  readonly position: number;
  /** That of the flow that it was kept for. */
  readonly priority: number;
}

/** Each method takes the row of a key, or `TOTAL`. */
export class Reservations {
  /** (time, key). */
  readonly #timers = new SortedRows(2);
  readonly #rows: Rows;
  readonly #onFirstTimer: (dueUs: number) => void;

  constructor(rows: Rows, onFirstTimer: (dueUs: number) => void) {
    this.#rows = rows;
    this.#onFirstTimer = onFirstTimer;
  }

  /** The time and the key of the first timer. */
  get firstTimer(): readonly number[] | undefined {
    return this.#timers.first([]);
  }

  /** Undefined unless the state is KEPT. */
  keptOf(key: number): Kept | undefined {
    const position = this.#rows.get(key, KEY.RESERVATION) - 1;
    return position < 0
      ? undefined
      : { position, priority: this.#rows.get(key, KEY.KEPT_PRIORITY) };
  }

  isOpen(key: number): boolean {
    return this.#rows.get(key, KEY.RESERVATION) === OPEN;
  }

  keep(key: number, { position, priority }: Kept, untilUs: number): void {
    this.reset(key, untilUs);
    this.#rows.set(key, KEY.RESERVATION, position + 1);
    this.#rows.set(key, KEY.KEPT_PRIORITY, priority);
  }

  /** Ends a reservation if it is for this member. */
  release(key: number, position: number): void {
    if (this.#rows.get(key, KEY.RESERVATION) === position + 1) this.reset(key);
  }

  /** Call it when the timer fires. Returns the reservation that has stayed unused. */
  expire(key: number): Kept | undefined {
    const kept = this.keptOf(key);
    this.reset(key);
    if (kept !== undefined) this.#rows.set(key, KEY.RESERVATION, OPEN);
    return kept;
  }

  noteClaim(key: number): void {
    if (this.isOpen(key)) this.#rows.set(key, KEY.RESERVATION, CONTESTED);
  }

  /** Ends any reservation, and replaces the timer. 0 stands for none. */
  reset(key: number, dueUs = 0): void {
    if (!this.isOpen(key)) this.#rows.set(key, KEY.RESERVATION, CONTESTED);
    const oldUs = this.#rows.get(key, KEY.DUE_US);
    if (oldUs === dueUs) return;
    this.#rows.set(key, KEY.DUE_US, dueUs);
    if (oldUs !== 0) this.#timers.delete([oldUs, key]);
    if (dueUs === 0) return;
    this.#timers.add([dueUs, key]);
    if (this.firstTimer![0] === dueUs) this.#onFirstTimer(dueUs);
  }
}
