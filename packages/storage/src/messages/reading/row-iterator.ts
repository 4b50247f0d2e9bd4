// A position in the directory of a segment.

import { ROW } from '@queen-ts/base';
import type { BlockQuery } from '@queen-ts/base';

import type { Segment } from '../format/manifest.ts';
import { endOf } from '../format/row-table.ts';
import type { RowTable } from '../format/row-table.ts';
import type { PageCache } from './page-cache.ts';

/** Finds rows of one series at a time. Its row is valid only after a move that returned true. */
export class RowIterator {
  /** Counts the pages that a move needed and did not wait for. Such a move returns false. */
  misses = 0;
  /** How many more directory pages it may request. */
  requestsLeft = Infinity;
  segment!: Segment;
  readonly #pages: PageCache;
  readonly #mayBlock: boolean;
  #index!: RowTable;
  #page = 0;
  #rows!: RowTable;
  #row = 0;
  #isValid = false;
  /** What is sought: an address if `#entry` is above 0, and otherwise an offset and a time. */
  #series = 0;
  #entry = 0;
  #at = 0;
  #us = 0;

  constructor(pages: PageCache, mayBlock: boolean) {
    this.#pages = pages;
    this.#mayBlock = mayBlock;
  }

  get(column: number): number {
    return this.#rows.get(this.#row, column);
  }

  /** Whether the iterator is at a row of this series. */
  isIn(series: number): boolean {
    return this.#isValid && this.#series === series;
  }

  /** Forgets the position, whose segment may be gone. */
  reset(): void {
    this.#isValid = false;
  }

  /** Moves to the first row of the queried block, or of a later one of its series. */
  seekBlock(
    segment: Segment,
    { series, offset, us }: Pick<BlockQuery, 'series' | 'offset' | 'us'>,
  ): boolean {
    this.#series = series;
    this.#entry = 0;
    this.#at = offset;
    this.#us = us;
    return (this.#isValid = this.#seek(segment));
  }

  /** Moves to the row that holds a byte of an entry. */
  seekAddress(segment: Segment, series: number, index: number, at: number): boolean {
    this.#series = series;
    this.#entry = index;
    this.#at = at;
    this.#isValid = this.#seek(segment);
    return this.#isValid && this.holds(index, at);
  }

  /** Whether the row holds, or points to, a byte of an entry. */
  holds(index: number, at: number): boolean {
    return (
      this.get(ROW.INDEX) === index && this.get(ROW.FROM) <= at && at < endOf(this.#rows, this.#row)
    );
  }

  /** Moves to the series' next row in this segment. */
  next(): boolean {
    this.#isValid = false;
    this.#row += 1;
    if (this.#row === this.#rows.count && !this.#open(this.#page + 1)) return false;
    return (this.#isValid = this.get(ROW.SERIES) === this.#series);
  }

  #seek(segment: Segment): boolean {
    this.#isValid = false;
    this.segment = segment;
    const index = this.#read(segment.indexAt, segment.fileBytes - segment.indexAt);
    if (index === undefined) return false;
    this.#index = index;
    if (!this.#open(this.#lowerBound(index))) return false;
    this.#row = this.#lowerBound(this.#rows);
    return this.get(ROW.SERIES) === this.#series;
  }

  #open(page: number): boolean {
    const index = this.#index;
    if (page === index.count) return false;
    const rows = this.#read(index.get(page, ROW.PAGE_AT), index.get(page, ROW.PAGE_SIZE));
    if (rows === undefined) return false;
    this.#page = page;
    this.#rows = rows;
    this.#row = 0;
    return true;
  }

  #read(at: number, size: number): RowTable | undefined {
    if (this.requestsLeft === 0) return undefined;
    const rows = this.#pages.rows(this.segment, at, size, this.#mayBlock);
    if (rows !== undefined) return rows;
    this.misses += 1;
    this.requestsLeft -= 1;
    return undefined;
  }

  #lowerBound(rows: RowTable): number {
    let low = 0;
    for (let high = rows.count; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.#isBefore(rows, middle)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #isBefore(rows: RowTable, row: number): boolean {
    const series = rows.get(row, ROW.SERIES);
    if (series !== this.#series) return series < this.#series;
    if (this.#entry === 0) {
      const end = rows.get(row, ROW.OFFSET) + rows.get(row, ROW.COUNT);
      return end <= this.#at || rows.get(row, ROW.CREATED_US) < this.#us;
    }
    const index = rows.get(row, ROW.INDEX);
    return index === this.#entry ? endOf(rows, row) <= this.#at : index < this.#entry;
  }
}
