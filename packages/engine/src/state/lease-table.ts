// What the cursors of one pop have in common: the id and the times of their lease, its worker and its timer.
// A lease row serves one group. An id has several rows when its pop took from several queues, or while an
// extension moves its cursors to a new end.

import { ID_WORDS } from '@queen-ts/protocol';
import type { CursorPutEffect, Id128 } from '@queen-ts/protocol';
import { LeaseIndex } from '../tables/lease-index.ts';
import type { FrozenLeases } from '../tables/lease-index.ts';
import { PackedRows } from '../tables/packed-rows.ts';
import { RowAllocator } from '../tables/row-allocator.ts';

/** The values of a lease row. */
export type LeaseTerms = Pick<
  CursorPutEffect,
  'group' | 'leaseId' | 'leaseExpiresUs' | 'leasedUs' | 'worker'
>;

/** The leases that cursors hold, live or expired. Row 0 reads as zeros. */
export class LeaseTable {
  readonly #rows = new RowAllocator();
  readonly #packed = new PackedRows();
  readonly #words = new Uint32Array(ID_WORDS);
  /** Lease rows by id, oldest first. */
  readonly ids: LeaseIndex;
  readonly group = this.#packed.u48();
  readonly expiresUs = this.#packed.f64();
  readonly leasedUs = this.#packed.f64();
  readonly worker = this.#packed.u32();
  /** The head, tail and length of the lease's list of deliveries, which `Deliveries` maintains. */
  readonly first = this.#packed.u32();
  readonly last = this.#packed.u32();
  readonly size = this.#packed.u32();

  constructor(seed: number) {
    this.ids = new LeaseIndex({ seed });
    this.#packed.ensure(1);
  }

  /** The highest row so far. */
  get highWater(): number {
    return this.#rows.highWater;
  }

  /** Allocated size in bytes. */
  get bytes(): number {
    return this.#packed.bytes + this.ids.bytes + this.#rows.bytes;
  }

  /** Returns the newest row of the id if it has these terms, and otherwise a new, empty row. */
  open(terms: LeaseTerms): number {
    const newest = this.ids.last(terms.leaseId);
    if (this.has(newest, terms)) return newest;
    const row = this.#rows.allocate();
    this.#packed.ensure(row + 1);
    this.group.set(row, terms.group);
    this.expiresUs.set(row, terms.leaseExpiresUs);
    this.leasedUs.set(row, terms.leasedUs);
    this.worker.set(row, terms.worker);
    this.ids.add(terms.leaseId, row);
    return row;
  }

  /** Frees a row whose last delivery has left. */
  remove(row: number): void {
    this.ids.remove(row);
    this.#rows.free(row);
  }

  /** Whether a row has exactly these terms. */
  has(row: number, terms: LeaseTerms): boolean {
    return (
      this.ids.holds(row, terms.leaseId) &&
      this.group.get(row) === terms.group &&
      this.expiresUs.get(row) === terms.leaseExpiresUs &&
      this.leasedUs.get(row) === terms.leasedUs &&
      this.worker.get(row) === terms.worker
    );
  }

  /** The rows of an id, oldest first. */
  rowsOf(leaseId: Id128): number[] {
    const rows: number[] = [];
    for (let row = this.ids.first(leaseId); row !== 0; row = this.ids.next(row)) rows.push(row);
    return rows;
  }

  /** The id of a live row. */
  id(row: number): Id128 {
    const words = this.#words;
    this.ids.copyLease(row, words, 0);
    return [words[0]!, words[1]!, words[2]!, words[3]!];
  }

  /** Returns the ids and the packed rows as they are now. They stay so until {@link thaw}. */
  freeze(): { readonly ids: FrozenLeases; readonly rows: PackedRows } {
    return { ids: this.ids.freeze(), rows: this.#packed.freeze() };
  }

  /** Ends {@link freeze}. */
  thaw(): void {
    this.#packed.thaw();
    this.ids.thaw();
  }
}
