// The hand-outs of each cursor by phase, so that no pop or read walks past those that it does not
// want. Every replica derives this from the hand-outs and their timers; no checkpoint holds it.

import { HELD_US } from '@queen-ts/protocol';
import { F64Column, U32Column, U8Column } from '../tables/chunked-columns.ts';
import type { U48Column } from '../tables/chunked-columns.ts';
import { RowTrees } from '../tables/row-trees.ts';

/** The phase of a hand-out, as of the last timer that fired. */
export const PHASE = {
  /** A free row, or one that is being written. */
  NONE: 0,
  /** It has a lease whose expiry has not been processed. */
  LEASED: 1,
  /** It waits for the end of a backoff or delay. */
  WAITING: 2,
  /** It may be delivered again. */
  READY: 3,
  /** It waits for the sweep, which ends it. */
  SPENT: 4,
} as const;
export type Phase = (typeof PHASE)[keyof typeof PHASE];

/** Leased hand-outs form a list, which `maxInFlight` bounds. Only the others enter sorted sets. */
export class HandoutPhases {
  /** Columns by cursor row. */
  readonly #firstLeased = new U32Column();
  readonly #leased = new U32Column();
  /** Columns by hand-out row. */
  readonly #phase = new U8Column();
  readonly #previousLeased = new U32Column();
  readonly #nextLeased = new U32Column();
  /** The end of a waiting row's wait, or the offset of a ready one. */
  readonly #key = new F64Column();
  /** Two sets for each cursor: its waiting rows, and its ready rows. */
  readonly #due: RowTrees;
  /** Two sets for each cursor, by offset: its stopped rows, and its other waiting, ready and spent ones. */
  readonly #unleased: RowTrees;
  readonly #offset: U48Column;

  constructor(offset: U48Column, seed: number) {
    this.#offset = offset;
    this.#due = new RowTrees(this.#key, seed);
    this.#unleased = new RowTrees(offset, seed);
  }

  /** Allocated size in bytes. */
  get bytes(): number {
    const words = (this.#leased.bytes + this.#nextLeased.bytes) * 2;
    return words + this.#phase.bytes + this.#key.bytes + this.#due.bytes + this.#unleased.bytes;
  }

  /** Makes the cursor rows below `rowCount` usable. */
  ensureCursors(rowCount: number): void {
    for (const column of [this.#firstLeased, this.#leased]) column.ensure(rowCount);
  }

  /** Makes the hand-out rows below `rowCount` usable. */
  ensure(rowCount: number): void {
    for (const column of [this.#phase, this.#previousLeased, this.#nextLeased]) {
      column.ensure(rowCount);
    }
  }

  /** The phase of a hand-out. */
  of(row: number): Phase {
    return this.#phase.get(row) as Phase;
  }

  /** Moves a hand-out to a phase. `untilUs` is the end of the wait, for `WAITING`. */
  set(cursorRow: number, row: number, phase: Phase, untilUs = 0): void {
    const before = this.of(row);
    const from = unleasedSetOf(
      cursorRow,
      before,
      before === PHASE.WAITING ? this.#key.get(row) : 0,
    );
    const to = unleasedSetOf(cursorRow, phase, untilUs);
    this.#phase.set(row, phase);
    if (before === PHASE.LEASED) this.#unlink(cursorRow, row);
    else if (isDue(before)) this.#due.remove(setOf(cursorRow, before), row);
    if (from !== to && from >= 0) this.#unleased.remove(from, row);
    if (from !== to && to >= 0) this.#unleased.insert(to, row);
    if (phase === PHASE.LEASED) this.#link(cursorRow, row);
    else if (isDue(phase)) {
      this.#key.ensure(row + 1);
      this.#key.set(row, phase === PHASE.READY ? this.#offset.get(row) : untilUs);
      this.#due.insert(setOf(cursorRow, phase), row);
    }
  }

  /** Number of a cursor's leased hand-outs. */
  leased(cursorRow: number): number {
    return cursorRow < this.#leased.rowCount ? this.#leased.get(cursorRow) : 0;
  }

  /** Iterates a cursor's leased hand-outs in no particular order; 0 marks the end. */
  firstLeased(cursorRow: number): number {
    return cursorRow < this.#firstLeased.rowCount ? this.#firstLeased.get(cursorRow) : 0;
  }
  nextLeased(row: number): number {
    return this.#nextLeased.get(row);
  }

  /** Number of a cursor's ready hand-outs. */
  ready(cursorRow: number): number {
    return this.#due.count(setOf(cursorRow, PHASE.READY));
  }

  /** A cursor's first ready hand-out after an offset, or 0. */
  readyAfter(cursorRow: number, offset: number): number {
    return this.#due.firstAbove(setOf(cursorRow, PHASE.READY), offset);
  }

  /** A cursor's first hand-out after an offset that is not leased, or 0. */
  unleasedAfter(cursorRow: number, offset: number): number {
    const other = this.movingAfter(cursorRow, offset);
    const stopped = this.#unleased.firstAbove(cursorRow * 2 + 1, offset);
    const isStoppedFirst =
      stopped !== 0 && (other === 0 || this.#offset.get(stopped) < this.#offset.get(other));
    return isStoppedFirst ? stopped : other;
  }

  /** The same without those that are stopped at a held offset. */
  movingAfter(cursorRow: number, offset: number): number {
    return this.#unleased.firstAbove(cursorRow * 2, offset);
  }

  /**
   * Divides a cursor's waiting hand-outs into those whose wait is over at `nowUs` and the others.
   * `endUs` is the first end among the others, or Infinity.
   */
  waitsAt(cursorRow: number, nowUs: number): { over: number; running: number; endUs: number } {
    const set = setOf(cursorRow, PHASE.WAITING);
    const over = this.#due.countUpTo(set, nowUs);
    const first = this.#due.firstAbove(set, nowUs);
    const endUs = first === 0 ? Infinity : this.#key.get(first);
    return { over, running: this.#due.count(set) - over, endUs };
  }

  #link(cursorRow: number, row: number): void {
    const next = this.#firstLeased.get(cursorRow);
    this.#previousLeased.set(row, 0);
    this.#nextLeased.set(row, next);
    if (next !== 0) this.#previousLeased.set(next, row);
    this.#firstLeased.set(cursorRow, row);
    this.#leased.set(cursorRow, this.#leased.get(cursorRow) + 1);
  }

  #unlink(cursorRow: number, row: number): void {
    const previous = this.#previousLeased.get(row);
    const next = this.#nextLeased.get(row);
    if (previous === 0) this.#firstLeased.set(cursorRow, next);
    else this.#nextLeased.set(previous, next);
    if (next !== 0) this.#previousLeased.set(next, previous);
    this.#leased.set(cursorRow, this.#leased.get(cursorRow) - 1);
  }
}

function isDue(phase: Phase): boolean {
  return phase === PHASE.WAITING || phase === PHASE.READY;
}

/** -1 for none. */
function unleasedSetOf(cursorRow: number, phase: Phase, untilUs: number): number {
  return phase <= PHASE.LEASED ? -1 : cursorRow * 2 + Number(untilUs === HELD_US);
}

function setOf(cursorRow: number, phase: Phase): number {
  return cursorRow * 2 + (phase === PHASE.READY ? 1 : 0);
}
