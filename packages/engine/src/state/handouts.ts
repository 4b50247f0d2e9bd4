// The hand-out table: messages that pop mode groups have received and not settled. Each has a row,
// and each cursor lists its rows in offset order. An offset between the cursor and the first fresh
// (never delivered) offset is settled if it has no row, so acked ranges need no memory and cannot
// be forgotten. A cursor without hand-outs has no rows here.

import { assert, decodeUtf8, encodeUtf8 } from '@queen-ts/base';
import { HELD_US, ZERO_ID } from '@queen-ts/protocol';
import type { HandoutPutEffect, Id128 } from '@queen-ts/protocol';
import { ByteArena } from '../tables/byte-arena.ts';
import { F64Column, U32Column, U48Column } from '../tables/chunked-columns.ts';
import type { FrozenColumn } from '../tables/chunked-columns.ts';
import { hashPair } from '../tables/hash.ts';
import { LeaseIndex } from '../tables/lease-index.ts';
import type { FrozenLeases } from '../tables/lease-index.ts';
import { RowAllocator } from '../tables/row-allocator.ts';
import { homeOf, RowTable } from '../tables/row-table.ts';
import { HandoutPhases, PHASE } from './handout-phases.ts';
import type { Phase } from './handout-phases.ts';

const U32_RANGE = 2 ** 32;

/** The fields of a hand-out, without its partition, group and offset. */
export type HandoutFields = Omit<
  HandoutPutEffect,
  'kind' | 'partition' | 'group' | 'offset' | 'count'
>;

/** The hand-outs at the moment they were frozen. */
export interface FrozenHandouts {
  readonly count: number;
  /** Indexed by cursor row; 0 for a cursor that never had hand-outs. */
  readonly turn: (cursorRow: number) => number;
  readonly fresh: (cursorRow: number) => number;
  /** Iterates a cursor's hand-outs; 0 marks the end. */
  readonly first: (cursorRow: number) => number;
  readonly next: (row: number) => number;
  readonly offset: FrozenColumn;
  readonly fields: (row: number) => HandoutFields;
}

/** All hand-outs, indexed by (cursor row, offset), by claim id and by the client's attempt id. */
export class Handouts {
  /** Columns by cursor row. Only the cursors of pop mode groups touch this memory. */
  readonly #turn = new U32Column();
  readonly #fresh = new U48Column();
  readonly #first = new U32Column();
  readonly #last = new U32Column();
  readonly #open = new U32Column();
  /** Columns by hand-out row. */
  readonly #cursor = new U32Column();
  readonly offset = new U48Column();
  readonly #before = new U32Column();
  readonly #after = new U32Column();
  readonly attempt = new U32Column();
  readonly charged = new U32Column();
  readonly generation = new U32Column();
  readonly failures = new U32Column();
  readonly visibleUs = new F64Column();
  readonly deliveredUs = new F64Column();
  readonly firstUs = new F64Column();
  readonly worker = new U32Column();
  readonly #error = new U32Column();
  readonly phases: HandoutPhases;
  /** How many are those of jobs that wait for their children. */
  heldCount = 0;
  readonly #errors = new ByteArena();
  readonly #claims: LeaseIndex;
  readonly #attempts: LeaseIndex;
  readonly #table = new RowTable();
  readonly #rows = new RowAllocator();
  readonly #seed: number;

  constructor(seed: number) {
    this.#seed = seed;
    this.phases = new HandoutPhases(this.offset, seed);
    this.#claims = new LeaseIndex({ seed });
    this.#attempts = new LeaseIndex({ seed });
  }

  /** Live hand-outs. */
  get count(): number {
    return this.#rows.liveCount;
  }

  /** Allocated size in bytes, excluding the reserved memory of unused per-cursor columns. */
  get bytes(): number {
    const words = this.#cursor.bytes * 9 + this.phases.bytes;
    const columns = words + this.offset.bytes + this.visibleUs.bytes * 3;
    const cursors = this.#first.bytes * 4 + this.#fresh.bytes;
    const names = this.#claims.bytes + this.#attempts.bytes;
    const others = this.#table.bytes + this.#errors.bytes + this.#rows.bytes;
    return columns + cursors + names + others;
  }

  /** How many times the cursor's receipts were revoked. */
  turn(cursorRow: number): number {
    return this.#has(cursorRow) ? this.#turn.get(cursorRow) : 0;
  }

  /**
   * First offset that was never handed out. For a cursor without hand-outs that is its offset,
   * `next`.
   */
  fresh(cursorRow: number, next: number): number {
    return this.open(cursorRow) === 0 ? next : this.#fresh.get(cursorRow);
  }

  /**
   * Number of messages settled out of order, after the cursor's first hand-out. `next` is the
   * cursor's offset.
   */
  settledAhead(cursorRow: number, next: number): number {
    const open = this.open(cursorRow);
    return open === 0 ? 0 : this.#fresh.get(cursorRow) - next - open;
  }

  /** Number of hand-outs of a cursor. */
  open(cursorRow: number): number {
    return this.#has(cursorRow) ? this.#open.get(cursorRow) : 0;
  }

  /** Number of a cursor's hand-outs for which {@link isLeased} is true. */
  leased(cursorRow: number): number {
    return this.phases.leased(cursorRow);
  }

  /** Whether a hand-out has a lease whose expiry has not been processed. */
  isLeased(row: number): boolean {
    return this.phases.of(row) === PHASE.LEASED;
  }

  /**
   * Sets whether a hand-out counts as leased. Returns the change in the leased count: -1, 0 or 1.
   */
  setLeased(row: number, isLeased: boolean): number {
    if (isLeased === this.isLeased(row)) return 0;
    this.setPhase(row, isLeased ? PHASE.LEASED : PHASE.NONE);
    return isLeased ? 1 : -1;
  }

  /** Moves a hand-out to a phase. `untilUs` is the end of the wait, for `WAITING`. */
  setPhase(row: number, phase: Phase, untilUs = 0): void {
    this.phases.set(this.#cursor.get(row), row, phase, untilUs);
  }

  /** First hand-out of a cursor by offset, or 0. */
  first(cursorRow: number): number {
    return this.#has(cursorRow) ? this.#first.get(cursorRow) : 0;
  }

  /** The hand-out after this one in the same cursor, or 0. */
  next(row: number): number {
    return this.#after.get(row);
  }

  /** Iterates a cursor's hand-outs backwards by offset; 0 marks the end. */
  last(cursorRow: number): number {
    return this.#has(cursorRow) ? this.#last.get(cursorRow) : 0;
  }
  previous(row: number): number {
    return this.#before.get(row);
  }

  /** The first hand-out of a cursor at or after an offset, or 0. It walks past leased ones only. */
  firstFrom(cursorRow: number, offset: number): number {
    const first = this.first(cursorRow);
    if (first === 0 || this.offset.get(first) >= offset) return first;
    const exact = this.find(cursorRow, offset);
    if (exact !== 0) return exact;
    let found = this.phases.unleasedAfter(cursorRow, offset);
    let row = found === 0 ? this.last(cursorRow) : this.previous(found);
    for (; this.offset.get(row) > offset; row = this.previous(row)) found = row;
    return found;
  }

  /** The cursor row of a hand-out. */
  cursorOf(row: number): number {
    return this.#cursor.get(row);
  }

  /** Whether a row is a hand-out. */
  isLive(row: number): boolean {
    return this.#rows.isLive(row);
  }

  /** The highest row ever allocated. */
  get highWater(): number {
    return this.#rows.highWater;
  }

  /** The hand-out of an offset, or 0. */
  find(cursorRow: number, offset: number): number {
    const hash = this.#hash(cursorRow, offset);
    const { slots, slotCount } = this.#table.segmentOf(hash);
    let slot = homeOf(hash, slotCount);
    for (;;) {
      const row = slots[slot * 2 + 1]!;
      if (row === 0) return 0;
      const isSame = slots[slot * 2] === hash && this.offset.get(row) === offset;
      if (isSame && this.#cursor.get(row) === cursorRow) return row;
      slot = slot + 1 === slotCount ? 0 : slot + 1;
    }
  }

  /**
   * Whether a message belongs to a claim, even an expired one. Otherwise it waits for redelivery.
   */
  isClaimed(row: number): boolean {
    return this.#claims.has(row);
  }

  /** Whether it is set aside because its offset is held. */
  isStopped(row: number): boolean {
    return this.visibleUs.get(row) === HELD_US;
  }

  /** Whether a message is visible and unclaimed, with no counted delivery or failure. */
  isFree(row: number, nowUs: number): boolean {
    const isTried = this.charged.get(row) > 0 || this.failures.get(row) > 0;
    return !isTried && !this.isClaimed(row) && this.visibleUs.get(row) <= nowUs;
  }

  /** Iterates the hand-outs that a claim still holds; 0 marks the end. */
  firstOf(claimId: Id128): number {
    return this.#claims.first(claimId);
  }
  nextOf(row: number): number {
    return this.#claims.next(row);
  }

  /** Iterates the hand-outs with a client's attempt id; 0 marks the end. */
  firstNamed(attemptId: Id128): number {
    return this.#attempts.first(attemptId);
  }
  nextNamed(row: number): number {
    return this.#attempts.next(row);
  }

  /** The fields of a hand-out. */
  fields(row: number): HandoutFields {
    return {
      claimId: idOf(this.#claims, row),
      attemptId: idOf(this.#attempts, row),
      attempt: this.attempt.get(row),
      charged: this.charged.get(row),
      generation: this.generation.get(row),
      failures: this.failures.get(row),
      visibleUs: this.visibleUs.get(row),
      deliveredUs: this.deliveredUs.get(row),
      firstUs: this.firstUs.get(row),
      worker: this.worker.get(row),
      error: this.#textOf(this.#error.get(row)),
    };
  }

  /** Adds an empty hand-out at the end of its cursor's list, and returns its row. */
  append(cursorRow: number, offset: number): number {
    this.#ensureCursor(cursorRow);
    const last = this.#last.get(cursorRow);
    assert(
      last === 0 || this.offset.get(last) < offset,
      () => `hand-out ${offset} behind ${this.offset.get(last)}`,
    );
    const row = this.#rows.allocate();
    if (row >= this.#cursor.rowCount) this.#ensure(row + 1);
    this.#cursor.set(row, cursorRow);
    this.offset.set(row, offset);
    this.#before.set(row, last);
    this.#after.set(row, 0);
    this.#error.set(row, 0);
    if (last === 0) this.#first.set(cursorRow, row);
    else this.#after.set(last, row);
    this.#last.set(cursorRow, row);
    this.#open.set(cursorRow, this.#open.get(cursorRow) + 1);
    this.#table.insert(this.#hash(cursorRow, offset), row);
    return row;
  }

  /** Moves the first fresh offset of a cursor. */
  setFresh(cursorRow: number, offset: number): void {
    this.#ensureCursor(cursorRow);
    this.#fresh.set(cursorRow, offset);
  }

  /** Sets {@link turn}. */
  setTurn(cursorRow: number, turn: number): void {
    this.#ensureCursor(cursorRow);
    this.#turn.set(cursorRow, turn);
  }

  /** Replaces the fields of a hand-out. */
  put(row: number, fields: HandoutFields): void {
    this.attempt.set(row, fields.attempt);
    this.charged.set(row, fields.charged);
    this.generation.set(row, fields.generation);
    this.failures.set(row, fields.failures);
    this.visibleUs.set(row, fields.visibleUs);
    this.deliveredUs.set(row, fields.deliveredUs);
    this.firstUs.set(row, fields.firstUs);
    this.worker.set(row, fields.worker);
    this.#putError(row, fields.error);
    putId(this.#claims, row, fields.claimId);
    putId(this.#attempts, row, fields.attemptId);
  }

  /** Removes a hand-out. */
  remove(row: number): void {
    if (this.phases.of(row) !== PHASE.NONE) this.setPhase(row, PHASE.NONE);
    const cursorRow = this.#cursor.get(row);
    const before = this.#before.get(row);
    const after = this.#after.get(row);
    if (before === 0) this.#first.set(cursorRow, after);
    else this.#after.set(before, after);
    if (after === 0) this.#last.set(cursorRow, before);
    else this.#before.set(after, before);
    this.#open.set(cursorRow, this.#open.get(cursorRow) - 1);
    this.#table.remove(this.#hash(cursorRow, this.offset.get(row)), row);
    this.#claims.remove(row);
    this.#attempts.remove(row);
    this.#putError(row, '');
    this.#rows.free(row);
  }

  /** Returns the hand-outs as they are now; they stay so until {@link thaw}. */
  freeze(): FrozenHandouts {
    this.#errors.freeze();
    const claims = this.#claims.freeze();
    const attempts = this.#attempts.freeze();
    const [attempt, charged, generation] = [this.attempt, this.charged, this.generation].map(
      (column) => column.freeze(),
    );
    const [failures, worker, error] = [this.failures, this.worker, this.#error].map((column) =>
      column.freeze(),
    );
    const visibleUs = this.visibleUs.freeze();
    const deliveredUs = this.deliveredUs.freeze();
    const firstUs = this.firstUs.freeze();
    const after = this.#after.freeze();
    return {
      count: this.count,
      turn: byCursor(this.#turn.freeze()),
      fresh: byCursor(this.#fresh.freeze()),
      first: byCursor(this.#first.freeze()),
      next: (row) => after.get(row),
      offset: this.offset.freeze(),
      fields: (row) => ({
        claimId: frozenIdOf(claims, row),
        attemptId: frozenIdOf(attempts, row),
        attempt: attempt!.get(row),
        charged: charged!.get(row),
        generation: generation!.get(row),
        failures: failures!.get(row),
        visibleUs: visibleUs.get(row),
        deliveredUs: deliveredUs.get(row),
        firstUs: firstUs.get(row),
        worker: worker!.get(row),
        error: this.#textOf(error!.get(row)),
      }),
    };
  }

  /** Releases the snapshot taken by {@link freeze}. It must not be read afterwards. */
  thaw(): void {
    const byCursorRow = [this.#turn, this.#fresh, this.#first];
    const counts = [this.attempt, this.charged, this.generation, this.failures];
    const others = [this.#after, this.offset, this.worker, this.#error];
    const times = [this.visibleUs, this.deliveredUs, this.firstUs];
    for (const column of [...byCursorRow, ...counts, ...others, ...times]) column.thaw();
    this.#claims.thaw();
    this.#attempts.thaw();
    this.#errors.thaw();
  }

  #has(cursorRow: number): boolean {
    return cursorRow < this.#first.rowCount;
  }

  #hash(cursorRow: number, offset: number): number {
    const high = Math.floor(offset / U32_RANGE);
    return hashPair(this.#seed ^ high, cursorRow, offset >>> 0) >>> 0;
  }

  #putError(row: number, error: string): void {
    const known = this.#error.get(row);
    if (known === 0 && error === '') return;
    if (known !== 0) this.#errors.free(known);
    const bytes = encodeUtf8(error);
    this.#error.set(row, bytes.length === 0 ? 0 : this.#errors.add(bytes, 0, bytes.length));
  }

  #textOf(ref: number): string {
    if (ref === 0) return '';
    const start = this.#errors.startOf(ref);
    const bytes = this.#errors.chunkOf(ref);
    return decodeUtf8(bytes, start, start + this.#errors.lengthOf(ref)) ?? '';
  }

  #ensureCursor(cursorRow: number): void {
    if (this.#has(cursorRow)) return;
    const columns = [this.#turn, this.#fresh, this.#first, this.#last, this.#open];
    for (const column of columns) column.ensure(cursorRow + 1);
    this.phases.ensureCursors(this.#first.rowCount);
  }

  #ensure(rowCount: number): void {
    const links = [this.#cursor, this.offset, this.#before, this.#after, this.#error];
    const counts = [this.attempt, this.charged, this.generation, this.failures, this.worker];
    const times = [this.visibleUs, this.deliveredUs, this.firstUs];
    for (const column of [...links, ...counts, ...times]) column.ensure(rowCount);
    this.phases.ensure(this.#cursor.rowCount);
  }
}

/**
 * The next range of unsettled messages at or after `offset`: a run of consecutive hand-outs, or
 * everything from the first fresh offset on. A run is cut after `countMax` hand-outs.
 */
export function unsettledRun(
  handouts: Handouts,
  cursorRow: number,
  offset: number,
  countMax = 1,
): { readonly from: number; readonly toExclusive: number } {
  const fresh = handouts.fresh(cursorRow, offset);
  let row = handouts.firstFrom(cursorRow, offset);
  if (row === 0) return { from: Math.max(offset, fresh), toExclusive: Infinity };
  const from = handouts.offset.get(row);
  let toExclusive = from;
  for (; row !== 0 && handouts.offset.get(row) === toExclusive; row = handouts.next(row)) {
    if (toExclusive - from >= countMax) break;
    toExclusive += 1;
  }
  return { from, toExclusive: toExclusive === fresh ? Infinity : toExclusive };
}

function byCursor(column: FrozenColumn): (cursorRow: number) => number {
  return (cursorRow) => (cursorRow < column.rowCount ? column.get(cursorRow) : 0);
}

function idOf(ids: LeaseIndex, row: number): Id128 {
  if (!ids.has(row)) return ZERO_ID;
  const words = new Uint32Array(4);
  ids.copyLease(row, words, 0);
  return [words[0]!, words[1]!, words[2]!, words[3]!];
}

function putId(ids: LeaseIndex, row: number, id: Id128): void {
  if (ids.holds(row, id)) return;
  ids.remove(row);
  if ((id[0] | id[1] | id[2] | id[3]) !== 0) ids.add(id, row);
}

function frozenIdOf(ids: FrozenLeases, row: number): Id128 {
  if (!ids.has(row)) return ZERO_ID;
  return [ids.word(row, 0), ids.word(row, 1), ids.word(row, 2), ids.word(row, 3)];
}
