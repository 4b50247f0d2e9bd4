// Finds the row of a partition or dead letter by its number. Numbers are given out in order and never reused, so most
// live ones lie close together, in pages. The last few of a page move to a sparse map, so memory follows the numbers
// that exist. Freezing is copy-on-write, by page.

import { assert, firstWhere } from '@queen-ts/base';
import { U48_MAX } from './chunked-columns.ts';
import { SparseNumbers } from './sparse-numbers.ts';

const PAGE_BITS = 10;
const PAGE_SIZE = 1 << PAGE_BITS;
const PAGE_MASK = PAGE_SIZE - 1;

/** A page with fewer numbers is given up, unless it is the newest or there are only {@link FEW_PAGES}. */
const PAGE_LIVE_MIN = 32;
const FEW_PAGES = 16;

interface Page {
  /** Its first number, a multiple of the page size. */
  readonly start: number;
  readonly rows: Uint32Array;
  live: number;
  /** How often the index had been frozen when the page was made. */
  readonly freezes: number;
}

const NO_PAGE: Page = { start: -1, rows: new Uint32Array(PAGE_SIZE), live: 0, freezes: 0 };

/** The rows of an index at the moment it was frozen. */
export type FrozenNumbers = Pick<NumberIndex, 'size' | 'get' | 'next' | 'rows' | 'list'>;

/** Map from number (1 to 2^48 - 1) to row (>= 1); row 0 means absent. */
export class NumberIndex {
  /** Ascending. */
  #pages: Page[] = [];
  /** A direct-mapped cache that saves the search in `#pages`. Its length is a power of two. */
  #cache: Page[] = [NO_PAGE];
  #sparse = new SparseNumbers();
  #freezes = 0;
  #isFrozen = false;
  #size = 0;

  /** Numbers present. */
  get size(): number {
    return this.#size;
  }

  /** Pages in use, of 4 KiB each. */
  get pageCount(): number {
    return this.#pages.length;
  }

  /** The row of a number, or 0. Any integer may be asked for. */
  get(number: number): number {
    return this.#pageOf(number).rows[number & PAGE_MASK]! || this.#sparse.get(number);
  }

  /** Adds a number that is not present. */
  set(number: number, row: number): void {
    if (number < 1 || number > U48_MAX || !Number.isInteger(number) || row < 1)
      assert(false, `number ${number} row ${row}`);
    if (this.get(number) !== 0) assert(false, `number ${number} is present already`);
    const page = this.#writablePage(number);
    page.rows[number & PAGE_MASK] = row;
    page.live += 1;
    this.#size += 1;
    if (page.live === 1 && this.#pages.length > 1) this.#dropIfThin(this.#pages.at(-2)!);
  }

  /** Removes a number that is present. */
  delete(number: number): void {
    assert(this.get(number) !== 0, () => `number ${number}`);
    this.#size -= 1;
    if (this.#pageOf(number).rows[number & PAGE_MASK] === 0) return this.#sparse.delete(number);
    const page = this.#writablePage(number);
    page.rows[number & PAGE_MASK] = 0;
    page.live -= 1;
    this.#dropIfThin(page);
  }

  /** Returns a copy-on-write snapshot of the index. */
  freeze(): FrozenNumbers {
    const frozen = new NumberIndex();
    frozen.#pages = this.#pages.slice();
    frozen.#cache = this.#cache.slice();
    frozen.#sparse = this.#sparse.copy();
    frozen.#size = this.#size;
    this.#freezes += 1;
    this.#isFrozen = true;
    return frozen;
  }

  /** Lets pages be written in place again. The snapshot must not be read afterwards. */
  thaw(): void {
    this.#isFrozen = false;
  }

  /** Every row, in ascending order of numbers. The index must not change meanwhile. */
  *rows(): Generator<number> {
    for (let number = this.next(0); number !== 0; number = this.next(number))
      yield this.get(number);
  }

  /** The smallest number present above `number`, or 0. */
  next(number: number): number {
    if (this.get(number + 1) !== 0) return number + 1;
    const sparse = this.#sparse.next(number);
    for (let position = this.#positionOf(number); position < this.#pages.length; position += 1) {
      const { start, rows } = this.#pages[position]!;
      if (start > sparse) break;
      for (let i = Math.max(0, number + 1 - start); i < PAGE_SIZE; i += 1)
        if (rows[i] !== 0) return Math.min(start + i, sparse);
    }
    return sparse === Infinity ? 0 : sparse;
  }

  /** Writes the smallest numbers above `after` to `numbers` and their rows to `rows`, until those are full. Returns how many. */
  list(after: number, numbers: Float64Array, rows: Uint32Array): number {
    let count = 0;
    for (let number = after; count < rows.length;) {
      number = this.next(number);
      if (number === 0) break;
      numbers[count] = number;
      rows[count++] = this.get(number);
      // Most numbers follow each other in a page.
      const page = this.#pageOf(number).rows;
      for (
        let i = (number & PAGE_MASK) + 1;
        i < PAGE_SIZE && page[i] !== 0 && count < rows.length;
        i += 1
      ) {
        numbers[count] = ++number;
        rows[count++] = page[i]!;
      }
    }
    return count;
  }

  /** The largest number present below `number`, or 0. */
  previous(number: number): number {
    if (this.get(number - 1) !== 0) return number - 1;
    const sparse = this.#sparse.previous(number);
    for (let position = this.#positionOf(number + PAGE_SIZE) - 1; position >= 0; position -= 1) {
      const { start, rows } = this.#pages[position]!;
      if (start + PAGE_SIZE <= sparse) break;
      for (let i = Math.min(PAGE_SIZE, number - start) - 1; i >= 0; i -= 1)
        if (rows[i] !== 0) return Math.max(start + i, sparse);
    }
    return sparse;
  }

  /** Visits every number in ascending order. */
  forEach(visit: (number: number, row: number) => void): void {
    for (let number = this.next(0); number !== 0; number = this.next(number))
      visit(number, this.get(number));
  }

  #pageOf(number: number): Page {
    const cached = this.#cache[this.#slotOf(number)]!;
    return cached.start === number - (number & PAGE_MASK) ? cached : this.#search(number);
  }

  #search(number: number): Page {
    const page = this.#pages[this.#positionOf(number)];
    if (page === undefined || page.start > number) return NO_PAGE;
    return (this.#cache[this.#slotOf(number)] = page);
  }

  #slotOf(number: number): number {
    return (number >>> PAGE_BITS) & (this.#cache.length - 1);
  }

  /** The position of the first page that ends after a number. */
  #positionOf(number: number): number {
    return firstWhere(this.#pages.length, (i) => this.#pages[i]!.start + PAGE_SIZE > number);
  }

  /** The page of a number. It is created if it is absent, and copied if a snapshot shares it. */
  #writablePage(number: number): Page {
    const known = this.#pageOf(number);
    if (known !== NO_PAGE && (!this.#isFrozen || known.freezes === this.#freezes)) return known;
    const start = number - (number & PAGE_MASK);
    const page = { start, rows: known.rows.slice(), live: known.live, freezes: this.#freezes };
    this.#pages.splice(this.#positionOf(number), known === NO_PAGE ? 0 : 1, page);
    if (this.#cache.length < 4 * this.#pages.length)
      this.#cache = Array.from({ length: 2 * this.#cache.length }, () => NO_PAGE);
    return (this.#cache[this.#slotOf(number)] = page);
  }

  #dropIfThin(page: Page): void {
    const { start, rows, live } = page;
    const mayBeThin = this.#pages.length <= FEW_PAGES || page === this.#pages.at(-1);
    if (live >= (mayBeThin ? 1 : PAGE_LIVE_MIN)) return;
    this.#pages.splice(this.#positionOf(start), 1);
    this.#cache[this.#slotOf(start)] = NO_PAGE;
    for (let i = 0; i < PAGE_SIZE; i += 1) if (rows[i] !== 0) this.#sparse.set(start + i, rows[i]!);
  }
}
