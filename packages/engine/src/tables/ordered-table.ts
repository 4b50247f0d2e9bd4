// A map from byte keys to byte values in key order, with an optional deadline per row (ADR 0036). Rows live in
// pages of bytes under one sorted directory, so there is no object per row. What a caller can observe
// never depends on where the pages are cut.

import { assert, CodecError } from '@queen-ts/base';
import { equalBytes } from './bytes.ts';
import { DeadlineOrder } from './deadline-order.ts';
import { FrozenPages } from './frozen-pages.ts';
import { Page, PAGE_BYTES_MAX, ROW_OVERHEAD_BYTES, rowSize } from './page.ts';
import type { Row } from './page.ts';
import { PagePool } from './page-pool.ts';
import { prefixRange } from './table-keys.ts';

const KEY_BYTES_MAX = 0xffff;
const VALUE_BYTES_MAX = 0xff_ffff;

/** Two neighbours are merged when they fit in this size together. */
const MERGED_BYTES_MAX = PAGE_BYTES_MAX / 2;

const NO_BYTES = new Uint8Array(0);

/** Which rows to walk. */
export interface KeyRange {
  readonly prefix?: Uint8Array | undefined;
  /** Only keys greater than this one. */
  readonly after?: Uint8Array | undefined;
}

/** A part of the rows with one prefix. */
interface MeasuredRows {
  readonly count: number;
  readonly usedBytes: number;
  /** How many pages were added up. */
  readonly pages: number;
  /** Where the next part starts, unless this is the last. */
  readonly next: Uint8Array | undefined;
}

/** One table. Keys compare as unsigned bytes. */
export class OrderedTable {
  readonly #budget: { usedBytes: number };
  /** In key order; none is empty. */
  readonly #pages: Page[] = [];
  readonly #deadlines = new DeadlineOrder();
  readonly #pool = new PagePool();
  /**
   * The page of the last search. It is tried first, because a write usually follows a read of its
   * key.
   */
  #lastIndex = 0;
  #count = 0;
  #usedBytes = 0;

  /** @param budget the sum to which {@link usedBytes} is added. */
  constructor(budget: { usedBytes: number }) {
    this.#budget = budget;
  }

  /** Number of rows. */
  get count(): number {
    return this.#count;
  }

  /** Keys, values and a fixed overhead per row, in bytes. Equal on all replicas. */
  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** The earliest deadline in microseconds, or Infinity. */
  get nextDeadlineUs(): number {
    return this.#deadlines.deadlineUs;
  }

  get(key: Uint8Array): Row | undefined {
    const page = this.#pages[this.#pageOf(key)];
    const position = page?.search(key) ?? -1;
    return position < 0 ? undefined : page?.row(position);
  }

  /** The first row whose key is not below `key`. */
  ceiling(key: Uint8Array): Row | undefined {
    const index = this.#pageOf(key);
    const page = this.#pages[index];
    if (page === undefined) return undefined;
    const position = page.lowerBound(key);
    return position < page.count ? page.row(position) : this.#pages[index + 1]?.row(0);
  }

  /** The last row whose key is not above `key`. */
  floor(key: Uint8Array): Row | undefined {
    const page = this.#pages[this.#pageOf(key)];
    const found = page?.search(key) ?? -1;
    return found === -1 ? undefined : page!.row(found < 0 ? ~found - 1 : found);
  }

  /** The row with the earliest deadline, if that is at or before `nowUs`; of several, the first by key. */
  firstDue(nowUs: number): Row | undefined {
    if (this.#count === 0 || this.nextDeadlineUs > nowUs) return undefined;
    const page = this.#deadlines.first;
    return earliestOf(page, 0, page.count);
  }

  /** As {@link firstDue}, among the rows with keys in [from, toExclusive). */
  firstDueIn(nowUs: number, from: Uint8Array, toExclusive: Uint8Array): Row | undefined {
    const first = this.firstDue(nowUs);
    if (first === undefined) return undefined;
    if (compareBytes(from, first.key) <= 0 && compareBytes(first.key, toExclusive) < 0)
      return first;
    const [low, high] = [this.#pages[this.#pageOf(from)]!, this.#pages[this.#pageOf(toExclusive)]!];
    const [start, end] = [low.lowerBound(from), high.lowerBound(toExclusive)];
    let row = earliestOf(low, start, low === high ? end : low.count);
    if (low !== high) {
      const inner = this.#deadlines.earliestBetween(low, high);
      row = earlier(row, inner && earliestOf(inner, 0, inner.count));
      row = earlier(row, earliestOf(high, 0, end));
    }
    return row !== undefined && row.deadlineUs <= nowUs ? row : undefined;
  }

  /** The first row by key, from `from` on, whose deadline is at or before `nowUs`. */
  nextDue(nowUs: number, from: Uint8Array): Row | undefined {
    if (this.#count === 0 || this.nextDeadlineUs > nowUs) return undefined;
    const page = this.#pages[this.#pageOf(from)]!;
    const position = page.nextDue(page.lowerBound(from), nowUs);
    if (position >= 0) return page.row(position);
    const next = this.#deadlines.nextDue(from, nowUs);
    return next?.row(next.nextDue(0, nowUs));
  }

  /** Walks rows in key order. The table must not be written meanwhile: resume with `after` instead. */
  *rows({ prefix = NO_BYTES, after }: KeyRange = {}): Generator<Row, void, undefined> {
    const isResumed = after !== undefined && compareBytes(after, prefix) >= 0;
    const from = isResumed ? after : prefix;
    let index = this.#pageOf(from);
    const found = this.#pages[index]?.search(from) ?? 0;
    let position = found < 0 ? ~found : found + Number(isResumed);
    for (; index < this.#pages.length; index += 1, position = 0) {
      const page = this.#pages[index]!;
      for (; position < page.count; position += 1) {
        const row = page.row(position);
        if (!equalBytes(row.key, 0, prefix, 0, prefix.length)) return;
        yield row;
      }
    }
  }

  /** The number of rows whose key starts with `prefix`. It adds up one number per page. */
  countOf(prefix: Uint8Array): number {
    return this.measure(prefix).count;
  }

  /**
   * Sums the rows whose key starts with `prefix`, over at most `pagesMax` pages. Only the sum of all parts is
   * equal on all replicas, so a limit is for reads alone.
   * @param from the `next` of the previous part.
   */
  measure(prefix: Uint8Array, from = prefix, pagesMax = Infinity): MeasuredRows {
    const pages = this.#pages;
    if (pages.length === 0) return { count: 0, usedBytes: 0, pages: 0, next: undefined };
    const { toExclusive } = prefixRange(prefix);
    const isBounded = toExclusive.length > 0;
    const first = this.#pageOf(from);
    const last = isBounded ? this.#pageOf(toExclusive) : pages.length - 1;
    const stop = Math.min(last, first + pagesMax);
    const [low, high] = [pages[first]!, pages[stop]!];
    const start = low.lowerBound(from);
    const lastEnd = isBounded ? high.lowerBound(toExclusive) : high.count;
    const end = stop < last ? 0 : lastEnd;
    let count = end - start;
    let size = high.startOf(end) - low.startOf(start);
    for (let index = first; index < stop; index += 1) {
      count += pages[index]!.count;
      size += pages[index]!.size;
    }
    const next = stop < last ? high.row(0).key.slice() : undefined;
    return { count, usedBytes: usedBytesOf({ size, count }), pages: stop - first, next };
  }

  /** What {@link set} would add to {@link usedBytes}; negative when the row would shrink. */
  growthOf(key: Uint8Array, valueLength: number): number {
    const old = this.get(key);
    if (old === undefined) return ROW_OVERHEAD_BYTES + key.length + valueLength;
    return valueLength - old.value.length;
  }

  /**
   * Inserts or replaces a row; true when the key is new. Copies the arguments, which must not be views
   * into this table.
   * @param deadlineUs a positive integer, or Infinity.
   */
  set(key: Uint8Array, value: Uint8Array, deadlineUs = Infinity): boolean {
    const isDeadline = deadlineUs === Infinity || Number.isSafeInteger(deadlineUs);
    assert(
      key.length <= KEY_BYTES_MAX &&
        value.length <= VALUE_BYTES_MAX &&
        isDeadline &&
        deadlineUs > 0,
      () => `a row of ${key.length} and ${value.length} bytes with deadline ${deadlineUs}`,
    );
    const row = { key, value, deadlineUs };
    const size = rowSize(key.length, value.length);
    for (;;) {
      const index = this.#pageOf(key);
      const page = this.#pages[index];
      if (page === undefined) return this.#insert(this.#addPage(0, new Page(this.#pool)), 0, row);
      const position = page.search(key);
      const growth = position < 0 ? size : size - page.sizeOf(position);
      const fits = page.size + growth <= PAGE_BYTES_MAX;
      if (position >= 0 && (fits || page.count === 1)) {
        page.replace(position, row);
        this.#changed(page, 0, growth);
        if (growth < 0) this.#mergeAround(index);
        return false;
      }
      if (fits) return this.#insert(page, ~position, row);
      if (page.count === 1) return this.#insertBeside(index + ~position, row);
      const upper = page.split();
      this.#deadlines.update(page);
      this.#addPage(index + 1, upper);
    }
  }

  /** Removes a row; false when there is none. `key` may be a view into this table. */
  delete(key: Uint8Array): boolean {
    const index = this.#pageOf(key);
    const page = this.#pages[index];
    const position = page?.search(key) ?? -1;
    if (page === undefined || position < 0) return false;
    const bytes = ROW_OVERHEAD_BYTES + page.sizeOf(position) - rowSize(0, 0);
    page.remove(position);
    this.#changed(page, -1, -bytes);
    if (page.count === 0) this.#removePage(index);
    this.#mergeAround(index);
    return true;
  }

  /** Removes the rows whose key starts with `prefix`, in time proportional to their pages. */
  deletePrefix(prefix: Uint8Array): void {
    const isInside = (page: Page | undefined): boolean =>
      page !== undefined && equalBytes(page.row(page.count - 1).key, 0, prefix, 0, prefix.length);
    const from = this.#pageOf(prefix) + 1;
    let end = from;
    while (isInside(this.#pages[end])) end += 1;
    for (const page of this.#pages.splice(from, end - from)) {
      this.#changed(page, -page.count, -usedBytesOf(page));
      this.#deadlines.remove(page);
      page.dispose();
    }
    for (const key of Array.from(this.rows({ prefix }), (row) => row.key.slice())) this.delete(key);
  }

  /** Takes a copy-on-write snapshot, in time proportional to the number of pages. One at a time. */
  freeze(): FrozenPages {
    return new FrozenPages(this.#pages);
  }

  /**
   * Appends a page of {@link freeze}. Throws CodecError when it is malformed or out of order.
   * @param visit gets each row, to rebuild what the owner derives from them.
   */
  load(rows: Uint8Array, visit?: (row: Row) => void): void {
    const page = new Page(this.#pool);
    page.append(rows);
    const last = this.#pages.at(-1);
    if (last !== undefined && page.compareFirst(last.row(last.count - 1).key) <= 0) {
      throw new CodecError('the pages of a table are out of order');
    }
    this.#addPage(this.#pages.length, page);
    this.#changed(page, page.count, usedBytesOf(page));
    for (let i = 0; visit !== undefined && i < page.count; i += 1) visit(page.row(i));
  }

  /** Allocated size in bytes. It looks at every page. */
  allocatedBytes(): number {
    return this.#pages.reduce((sum, page) => sum + page.allocatedBytes, this.#pool.freeBytes);
  }

  /** The last page whose first key is at most `key`, or 0. */
  #pageOf(key: Uint8Array): number {
    let low = 0;
    let high = this.#pages.length - 1;
    const last = this.#lastIndex;
    if (last <= high && this.#pages[last]!.compareFirst(key) <= 0) {
      if (last === high || this.#pages[last + 1]!.compareFirst(key) > 0) return last;
    }
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if (this.#pages[middle]!.compareFirst(key) <= 0) low = middle;
      else high = middle - 1;
    }
    this.#lastIndex = low;
    return low;
  }

  #insert(page: Page, position: number, row: Row): true {
    page.insert(position, row);
    this.#changed(page, 1, ROW_OVERHEAD_BYTES + row.key.length + row.value.length);
    return true;
  }

  /**
   * Inserts a row that cannot share a large row's page, at the start of page `index` or in a new
   * page before it.
   */
  #insertBeside(index: number, row: Row): true {
    const next = this.#pages[index];
    const size = rowSize(row.key.length, row.value.length);
    const fits = next !== undefined && next.size + size <= PAGE_BYTES_MAX;
    return this.#insert(fits ? next : this.#addPage(index, new Page(this.#pool)), 0, row);
  }

  #addPage(index: number, page: Page): Page {
    this.#deadlines.insert(page, index === 0 ? undefined : this.#pages[index - 1]);
    this.#pages.splice(index, 0, page);
    return page;
  }

  #removePage(index: number): void {
    const page = this.#pages.splice(index, 1)[0]!;
    this.#deadlines.remove(page);
    page.dispose();
  }

  #mergeAround(index: number): void {
    this.#mergeWithNext(index);
    if (index > 0) this.#mergeWithNext(index - 1);
  }

  #mergeWithNext(index: number): void {
    const page = this.#pages[index];
    const next = this.#pages[index + 1];
    if (page === undefined || next === undefined || page.size + next.size > MERGED_BYTES_MAX)
      return;
    page.merge(next);
    this.#deadlines.update(page);
    this.#removePage(index + 1);
  }

  #changed(page: Page, rows: number, bytes: number): void {
    this.#deadlines.update(page);
    this.#count += rows;
    this.#usedBytes += bytes;
    this.#budget.usedBytes += bytes;
  }
}

function earliestOf(page: Page, from: number, toExclusive: number): Row | undefined {
  const position = page.earliestIn(from, toExclusive);
  return position < 0 ? undefined : page.row(position);
}

/** Of two rows with the same deadline, the left one. */
function earlier(left: Row | undefined, right: Row | undefined): Row | undefined {
  return left === undefined || (right !== undefined && right.deadlineUs < left.deadlineUs)
    ? right
    : left;
}

function usedBytesOf({ size, count }: Pick<Page, 'size' | 'count'>): number {
  return size + count * (ROW_OVERHEAD_BYTES - rowSize(0, 0));
}

/** Negative, zero or positive, in the order of a table's keys. */
export function compareBytes(left: Uint8Array, right: Uint8Array): number {
  const common = Math.min(left.length, right.length);
  for (let i = 0; i < common; i += 1) if (left[i] !== right[i]) return left[i]! - right[i]!;
  return left.length - right.length;
}
