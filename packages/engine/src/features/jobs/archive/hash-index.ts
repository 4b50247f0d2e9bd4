// Finds the pages that may hold a name, in five bytes for each. A row of the table has the entries whose hashes share
// their upper half. An entry is the lower half, and the low 24 bits of the page's number.

import { OrderedTable } from '../../../tables/ordered-table.ts';

export const ENTRY_BYTES = 5;

/** Page numbers this far apart have the same entries. */
export const PAGE_PERIOD = 2 ** 24;

const NONE: readonly number[] = [];

export class HashIndex {
  readonly table: OrderedTable;
  readonly #key = new Uint8Array(2);
  #scratch = new Uint8Array(0);

  constructor(budget: { usedBytes: number }) {
    this.table = new OrderedTable(budget);
  }

  /** The numbers of the pages, modulo {@link PAGE_PERIOD}. */
  pagesOf(hash: number): readonly number[] {
    const entries = this.#entriesOf(hash);
    let found = NONE;
    for (let at = 0; entries !== undefined && at < entries.length; at += ENTRY_BYTES)
      if (lowHalfAt(entries, at) === (hash & 0xffff)) found = [...found, pageAt(entries, at)];
    return found;
  }

  has(hash: number, page: number): boolean {
    return this.pagesOf(hash).includes(page % PAGE_PERIOD);
  }

  add(hash: number, page: number): void {
    const entries = this.#entriesOf(hash);
    const at = entries?.length ?? 0;
    const row = this.#room(at + ENTRY_BYTES);
    if (entries !== undefined) row.set(entries);
    row[at] = hash;
    row[at + 1] = hash >>> 8;
    for (let i = 0; i < 3; i += 1) row[at + 2 + i] = (page % PAGE_PERIOD) >>> (8 * i);
    this.table.set(this.#key, row);
  }

  /** Removes one entry, if it exists. */
  delete(hash: number, page: number): void {
    const entries = this.#entriesOf(hash);
    for (let at = 0; entries !== undefined && at < entries.length; at += ENTRY_BYTES) {
      if (lowHalfAt(entries, at) !== (hash & 0xffff) || pageAt(entries, at) !== page % PAGE_PERIOD)
        continue;
      if (entries.length === ENTRY_BYTES) return void this.table.delete(this.#key);
      const row = this.#room(entries.length);
      row.set(entries);
      this.table.set(this.#key, row.copyWithin(at, at + ENTRY_BYTES).subarray(0, -ENTRY_BYTES));
      return;
    }
  }

  /** Every entry, as a hash and a page's number modulo {@link PAGE_PERIOD}. */
  *entries(): Generator<[hash: number, page: number]> {
    for (const { key, value } of this.table.rows())
      for (let at = 0; at < value.length; at += ENTRY_BYTES)
        yield [key[0]! * 2 ** 24 + key[1]! * 2 ** 16 + lowHalfAt(value, at), pageAt(value, at)];
  }

  /** It leaves the row's key in `#key`. */
  #entriesOf(hash: number): Uint8Array | undefined {
    this.#key[0] = hash >>> 24;
    this.#key[1] = hash >>> 16;
    return this.table.get(this.#key)?.value;
  }

  #room(size: number): Uint8Array {
    if (this.#scratch.length < size) this.#scratch = new Uint8Array(2 * size);
    return this.#scratch.subarray(0, size);
  }
}

function lowHalfAt(entries: Uint8Array, at: number): number {
  return entries[at]! | (entries[at + 1]! << 8);
}

function pageAt(entries: Uint8Array, at: number): number {
  return entries[at + 2]! | (entries[at + 3]! << 8) | (entries[at + 4]! << 16);
}
