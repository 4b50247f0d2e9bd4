// The cursor table: what each group has acked and leased in each partition. A row exists from the
// first delivery on. An expired lease stays in its row until the next claim or ack, because expiry
// is not an effect. Fields that only some rows need are in `deliveries.ts` and `retries.ts`.

import { EFFECT, HELD_US, ID_WORDS, ZERO_ID } from '@queen-ts/protocol';
import type { CursorPutEffect, Id128 } from '@queen-ts/protocol';
import { CursorIndex } from '../tables/cursor-index.ts';
import type { FrozenCursorKeys } from '../tables/cursor-index.ts';
import { PackedRows } from '../tables/packed-rows.ts';
import type { PackedColumn } from '../tables/packed-rows.ts';
import { RowAllocator } from '../tables/row-allocator.ts';
import { Deliveries } from './deliveries.ts';
import type { CursorDraft, FrozenDeliveries } from './deliveries.ts';
import { Retries } from './retries.ts';
import type { RetriesReader } from './retries.ts';

/** The cursors at the moment they were frozen; columns by row. */
export interface FrozenCursors {
  readonly count: number;
  readonly keys: FrozenCursorKeys;
  readonly deliveries: FrozenDeliveries;
  readonly retries: RetriesReader;
  readonly next: PackedColumn;
  readonly settledFrom: PackedColumn;
  readonly settledToExclusive: PackedColumn;
  /** The id of the most recently settled lease, as four words. */
  readonly settledWords: readonly PackedColumn[];
}

/** The row of a cursor that does not exist yet. */
export function newCursor(partition: number, group: number, next: number): CursorDraft {
  return {
    kind: EFFECT.CURSOR_PUT,
    partition,
    group,
    next,
    retryCount: 0,
    leaseId: ZERO_ID,
    leaseExpiresUs: 0,
    leaseFrom: 0,
    leaseToExclusive: 0,
    leasedUs: 0,
    worker: 0,
    attemptFrom: 0,
    attemptCount: 0,
    settledLeaseId: ZERO_ID,
    settledFrom: 0,
    settledToExclusive: 0,
    retries: undefined,
  };
}

/** Rows of all cursors, by (partition row, group number) and by lease id. */
export class Cursors {
  readonly #packed = new PackedRows();
  readonly index: CursorIndex;
  /** Lease, attempts and retries. */
  readonly deliveries: Deliveries;
  readonly retries = new Retries();
  /** First offset that is not acked. */
  readonly next = this.#packed.u48();
  readonly settledFrom = this.#packed.u48();
  readonly settledToExclusive = this.#packed.u48();
  /** The id of the most recently settled lease, as four words. */
  readonly settledWords = Array.from({ length: ID_WORDS }, () => this.#packed.u32());
  readonly #rows = new RowAllocator();

  /** @param partitionRows gets a column of the index. */
  constructor(seed: number, partitionRows: PackedRows) {
    this.index = new CursorIndex({ seed, partitionRows, cursorRows: this.#packed });
    this.deliveries = new Deliveries(seed, this.#packed);
  }

  /** Live cursors. */
  get count(): number {
    return this.#rows.liveCount;
  }

  /** Allocated size in bytes. */
  get bytes(): number {
    const columns = this.#packed.bytes + this.retries.bytes;
    return columns + this.index.bytes + this.deliveries.bytes + this.#rows.bytes;
  }

  /** The row of a cursor, or 0. */
  find(partitionRow: number, group: number): number {
    return this.index.find(partitionRow, group);
  }

  /** The first unsettled offset of a lease. It is beyond the cursor if the pop passed removed messages. */
  heldFrom(row: number): number {
    return Math.max(this.next.get(row), this.deliveries.leaseFrom.get(row));
  }

  /** See `PackedRows.prefetch`. */
  prefetch(rows: Uint32Array, count: number): void {
    this.#packed.prefetch(rows, count);
  }

  /** Adds an empty row and returns it. */
  add(partitionRow: number, group: number): number {
    const row = this.#allocate();
    this.index.insert(partitionRow, group, row);
    return row;
  }

  /** Adds an empty row that cannot be found before {@link CursorIndex.indexRestored}; returns it. */
  restore(partitionRow: number, group: number): number {
    const row = this.#allocate();
    this.index.restore(partitionRow, group, row);
    return row;
  }

  /** Replaces all columns of a row. */
  put(row: number, effect: CursorPutEffect): void {
    this.next.set(row, effect.next);
    this.putSettled(row, effect.settledLeaseId, effect.settledFrom, effect.settledToExclusive);
    this.deliveries.put(row, effect);
    if (effect.retries !== undefined || this.retries.count > 0)
      this.retries.put(row, effect.retries);
  }

  /** Replaces the lease that a row settled last, and its range. */
  putSettled(row: number, leaseId: Id128, from: number, toExclusive: number): void {
    const chunk = this.#packed.chunkToWrite(row);
    const start = this.#packed.startOf(row);
    this.settledFrom.put(chunk, start, from);
    this.settledToExclusive.put(chunk, start, toExclusive);
    for (let word = 0; word < ID_WORDS; word += 1) {
      this.settledWords[word]!.put(chunk, start, leaseId[word]!);
    }
  }

  /** Whether the row has no lease, not even an expired one, and counts no attempts or failures. */
  isIdle(row: number): boolean {
    return !this.deliveries.has(row) && !this.hasRetries(row);
  }

  /** Whether the row has a retry record. */
  hasRetries(row: number): boolean {
    return this.retries.count > 0 && this.retries.get(row) !== undefined;
  }

  /** Removes a row. */
  remove(row: number): void {
    this.deliveries.remove(row);
    this.retries.put(row, undefined);
    this.index.remove(row);
    this.#rows.free(row);
  }

  /** Whether the row has a lease, expired or not. */
  hasLease(row: number): boolean {
    return this.deliveries.leaseToExclusive.get(row) > 0;
  }

  /** Whether the row carries a lease that ends after `nowUs`. */
  isLeased(row: number, nowUs: number): boolean {
    return this.deliveries.leaseExpiresUs.get(row) > nowUs;
  }

  /** End of the row's backoff in microseconds, which may have passed; 0 without one, and for row 0. */
  backoffUntilUs(row: number): number {
    return this.retries.count === 0 ? 0 : (this.retries.get(row)?.backoffUntilUs ?? 0);
  }

  /** Whether it has stopped at a held offset. */
  isStopped(row: number): boolean {
    return this.backoffUntilUs(row) === HELD_US;
  }

  /** The row as an effect, which the caller may change and emit. */
  read(row: number, partition: number): CursorPutEffect {
    const cursor = newCursor(partition, this.index.groupOf(row), this.next.get(row));
    cursor.settledLeaseId = this.settledLeaseId(row);
    cursor.settledFrom = this.settledFrom.get(row);
    cursor.settledToExclusive = this.settledToExclusive.get(row);
    if (this.retries.count > 0) cursor.retries = this.retries.get(row);
    this.deliveries.read(row, cursor);
    return cursor;
  }

  /** Id of the row's lease, or {@link ZERO_ID}. */
  leaseId(row: number): Id128 {
    return this.deliveries.leaseId(row);
  }

  /** Id of the lease settled last, or {@link ZERO_ID}. */
  settledLeaseId(row: number): Id128 {
    const words = this.settledWords;
    return [words[0]!.get(row), words[1]!.get(row), words[2]!.get(row), words[3]!.get(row)];
  }

  /** Returns the rows as they are now; they stay so until {@link thaw}. */
  freeze(): FrozenCursors {
    const frozen = this.#packed.freeze();
    return {
      count: this.count,
      keys: this.index.freeze(),
      deliveries: this.deliveries.freeze(),
      retries: this.retries.freeze(),
      next: this.next.of(frozen),
      settledFrom: this.settledFrom.of(frozen),
      settledToExclusive: this.settledToExclusive.of(frozen),
      settledWords: this.settledWords.map((column) => column.of(frozen)),
    };
  }

  /** Releases the snapshot taken by {@link freeze}. It must not be read afterwards. */
  thaw(): void {
    this.#packed.thaw();
    this.deliveries.thaw();
    this.retries.thaw();
  }

  #allocate(): number {
    const row = this.#rows.allocate();
    this.#packed.ensure(row + 1);
    return row;
  }
}
