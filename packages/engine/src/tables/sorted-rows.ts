// A sorted set of rows of a few numbers. It is for derived indexes: it has no deadlines and no snapshots, so it takes
// less memory and time than an `OrderedTable`.

import { assert } from '@queen-ts/base';

/** The most numbers in a page. */
const PAGE_NUMBERS = 1024;

/** A page has room for at least this many more rows when it is allocated. */
const SLACK_ROWS = 16;

/** A row, or its first numbers. */
export type Numbers = readonly number[];

interface Page {
  numbers: Float64Array;
  /** How many of them are in use. */
  size: number;
}

export class SortedRows {
  readonly #width: number;
  readonly #budget: { usedBytes: number };
  /** In order. Only a single page can be empty. */
  readonly #pages: Page[] = [];
  /** Where the last search ended: a page, and the start of a row in it. */
  #page = 0;
  #at = 0;
  #count = 0;

  /** @param budget the sum to which the size of the rows is added. */
  constructor(width: number, budget = { usedBytes: 0 }) {
    this.#width = width;
    this.#budget = budget;
  }

  get count(): number {
    return this.#count;
  }

  /** Returns false if the row exists. */
  add(row: Numbers): boolean {
    const width = this.#width;
    if (this.#pages.length === 0) this.#pages.push(this.#pageOf(new Float64Array(0)));
    if (this.#seek(row, 1) && this.#compare(this.#pages[this.#page]!, this.#at - width, row) === 0)
      return false;
    const page = this.#pages[this.#page]!;
    const at = this.#at;
    if (page.size === page.numbers.length) this.#refit(page);
    const { numbers } = page;
    if (at < page.size) numbers.copyWithin(at + width, at, page.size);
    for (let i = 0; i < width; i += 1) numbers[at + i] = row[i]!;
    page.size += width;
    if (page.size > PAGE_NUMBERS) this.#split(page);
    this.#counted(1);
    return true;
  }

  /** Returns false if there is no such row. */
  delete(row: Numbers): boolean {
    if (!this.#seek(row, 1)) return false;
    const page = this.#pages[this.#page]!;
    const at = this.#at - this.#width;
    if (this.#compare(page, at, row) !== 0) return false;
    if (this.#at < page.size) page.numbers.copyWithin(at, this.#at, page.size);
    page.size -= this.#width;
    if (page.size < PAGE_NUMBERS / 4) this.#shrink(page);
    this.#counted(-1);
    return true;
  }

  /** Adds a row if `change` is positive, and deletes one that must exist if it is negative. */
  toggle(row: Numbers, change: number): void {
    if (change > 0) this.add(row);
    else if (change < 0) assert(this.delete(row), 'an index lacks a row');
  }

  /** The first row that is not below `key`, and that shares its first `shared` numbers. */
  ceiling(key: Numbers, shared = 0): Numbers | undefined {
    if (this.#count === 0) return undefined;
    this.#seek(key, 0);
    const page = this.#pages[this.#page]!;
    return this.#at < page.size
      ? this.#rowAt(page, this.#at, key, shared)
      : this.#rowAt(this.#pages[this.#page + 1], 0, key, shared);
  }

  /** The last row that is not above `key`, and that shares its first `shared` numbers. */
  floor(key: Numbers, shared = 0): Numbers | undefined {
    if (!this.#seek(key, 1)) return undefined;
    return this.#rowAt(this.#pages[this.#page], this.#at - this.#width, key, shared);
  }

  /**
   * As {@link floor}, but it goes on downwards while `skips` holds for the row that starts at `at`. It stops after a few
   * hundred rows, so it may return one that `skips` would pass.
   */
  floorSkipping(
    key: Numbers,
    shared: number,
    skips: (numbers: Float64Array, at: number) => boolean,
  ): Numbers | undefined {
    if (!this.#seek(key, 1)) return undefined;
    const [page, prefix] = [this.#pages[this.#page]!, key.slice(0, shared)];
    let at = this.#at - this.#width;
    while (at > 0 && this.#compare(page, at, prefix) === 0 && skips(page.numbers, at))
      at -= this.#width;
    return this.#rowAt(page, at, key, shared);
  }

  /** The first row that starts with `prefix`. */
  first(prefix: Numbers): Numbers | undefined {
    return this.ceiling(prefix, prefix.length);
  }

  /** The rows of integers that start with `prefix`, in order. The index may change between two of them. */
  *rows(prefix: Numbers): Generator<Numbers, void, undefined> {
    for (let row = this.first(prefix); row !== undefined;) {
      yield row;
      row = this.ceiling(row.with(-1, row.at(-1)! + 1), prefix.length);
    }
  }

  /** The first `countMax` of {@link rows}. */
  firstRows(prefix: Numbers, countMax: number): Numbers[] {
    const found: Numbers[] = [];
    for (const row of this.rows(prefix)) if (found.push(row) >= countMax) break;
    return found;
  }

  /** The number of rows that start with `prefix`, in time proportional to their pages. */
  countOf(prefix: Numbers): number {
    if (this.#count === 0) return 0;
    this.#seek(prefix, 0);
    let [index, size] = [this.#page, -this.#at];
    this.#seek(prefix, 1);
    for (; index < this.#page; index += 1) size += this.#pages[index]!.size;
    return (size + this.#at) / this.#width;
  }

  /**
   * Moves to the end of the rows that compare with `key` as less than `order`: 0 passes the lower rows, and 1 the equal
   * ones too. Returns whether it has passed any.
   */
  #seek(key: Numbers, order: 0 | 1): boolean {
    const pages = this.#pages;
    this.#at = 0;
    if (this.#count === 0) return false;
    let [low, high] = [0, pages.length - 1];
    // Consecutive searches usually end in the same page.
    const last = Math.min(this.#page, high);
    if (this.#compare(pages[last]!, 0, key) < order) {
      low = last;
      if (last < high && this.#compare(pages[last + 1]!, 0, key) >= order) high = last;
    }
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if (this.#compare(pages[middle]!, 0, key) < order) low = middle;
      else high = middle - 1;
    }
    this.#page = low;
    const page = pages[low]!;
    const width = this.#width;
    for (low = 0, high = page.size / width; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.#compare(page, middle * width, key) < order) low = middle + 1;
      else high = middle;
    }
    this.#at = low * width;
    return low > 0;
  }

  #compare({ numbers }: Page, at: number, key: Numbers): number {
    for (let i = 0; i < key.length; i += 1) {
      const value = numbers[at + i]!;
      if (value !== key[i]) return value < key[i]! ? -1 : 1;
    }
    return 0;
  }

  #rowAt(page: Page | undefined, at: number, key: Numbers, shared: number): Numbers | undefined {
    if (page === undefined) return undefined;
    for (let i = 0; i < shared; i += 1) if (page.numbers[at + i] !== key[i]) return undefined;
    const row: number[] = [];
    for (let i = 0; i < this.#width; i += 1) row.push(page.numbers[at + i]!);
    return row;
  }

  #split(page: Page): void {
    const half = Math.floor(page.size / this.#width / 2) * this.#width;
    this.#pages.splice(this.#page + 1, 0, this.#pageOf(page.numbers.subarray(half, page.size)));
    page.size = half;
    this.#refit(page, 0);
  }

  /** Joins a small page with its neighbour, or gives up its unused room. */
  #shrink(page: Page): void {
    const index = Math.max(0, this.#page - 1);
    const [left, right] = [this.#pages[index]!, this.#pages[index + 1]];
    if (right === undefined) return;
    if (page.size === 0) this.#pages.splice(this.#page, 1);
    else if (left.size + right.size <= PAGE_NUMBERS / 2) {
      this.#refit(left, right.size / this.#width);
      left.numbers.set(right.numbers.subarray(0, right.size), left.size);
      left.size += right.size;
      this.#pages.splice(index + 1, 1);
    } else if (page.numbers.length > 4 * (page.size + SLACK_ROWS * this.#width)) this.#refit(page);
    this.#page = index;
  }

  /** Gives a page room for `rows` more. */
  #refit(page: Page, rows = SLACK_ROWS + ((page.size / this.#width) >> 3)): void {
    const numbers = new Float64Array(page.size + rows * this.#width);
    numbers.set(page.numbers.subarray(0, page.size));
    page.numbers = numbers;
  }

  #pageOf(numbers: Float64Array): Page {
    const page = { numbers, size: numbers.length };
    this.#refit(page);
    return page;
  }

  #counted(rows: number): void {
    this.#count += rows;
    this.#budget.usedBytes += rows * this.#width * Float64Array.BYTES_PER_ELEMENT;
  }
}
