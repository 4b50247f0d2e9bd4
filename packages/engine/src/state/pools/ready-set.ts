// The ready partitions of all flows of one group, as a sorted set. Each is one number: its flow times `ORDINALS`, plus
// its ordinal. A page that spans few flows holds them in 4 bytes each, and any other in 8.

import { firstWhere } from '@queen-ts/base';

export const ORDINALS = 2 ** 27;

const PAGE_SIZE_MAX = 1024;

/** A page has room for at least this many more numbers when it is allocated. */
const SLACK = 8;

interface Page {
  /** What to add to each item. */
  readonly base: number;
  readonly items: Uint32Array | Float64Array;
  size: number;
}

export class ReadySet {
  /** In order. Only a single page can be empty. */
  readonly #pages: Page[] = [];
  /** Where the last search ended: a page, and the first place in it whose number is not lower. */
  #page = 0;
  #at = 0;
  #count = 0;

  get count(): number {
    return this.#count;
  }

  /** Returns false if the number is in the set. */
  add(number: number): boolean {
    if (this.#pages.length === 0) this.#pages.push(pageOf([], number));
    if (this.#seek(number)) return false;
    const at = this.#at;
    let page = this.#pages[this.#page]!;
    this.#count += 1;
    if (page.size === PAGE_SIZE_MAX) return this.#split(page, number);
    const item = number - page.base;
    const isOutside = item < 0 || (item >= 2 ** 32 && page.items instanceof Uint32Array);
    if (isOutside) page = this.#pages[this.#page] = pageOf(numbersOf(page), number);
    else if (page.size === page.items.length) page = this.#pages[this.#page] = resized(page);
    if (at < page.size) page.items.copyWithin(at + 1, at, page.size);
    page.items[at] = number - page.base;
    page.size += 1;
    return true;
  }

  /** Returns false if the number is not in the set. */
  delete(number: number): boolean {
    if (this.#count === 0 || !this.#seek(number)) return false;
    const page = this.#pages[this.#page]!;
    page.items.copyWithin(this.#at, this.#at + 1, page.size);
    page.size -= 1;
    this.#count -= 1;
    if (page.size < PAGE_SIZE_MAX / 4) this.#shrink(page);
    return true;
  }

  /** The first number that is not below this one, or Infinity. */
  ceiling(number: number): number {
    if (this.#count === 0) return Infinity;
    this.#seek(number);
    const page = this.#pages[this.#page]!;
    if (this.#at < page.size) return page.base + page.items[this.#at]!;
    return firstOf(this.#pages[this.#page + 1]);
  }

  /** Returns whether the number is there. */
  #seek(number: number): boolean {
    const pages = this.#pages;
    // Consecutive searches usually end in the same page.
    if (number < firstOf(pages[this.#page]) || number >= firstOf(pages[this.#page + 1]))
      this.#page = firstWhere(pages.length - 1, (i) => firstOf(pages[i + 1]) > number);
    const { base, items, size } = pages[this.#page]!;
    const item = number - base;
    // A walk adds its partitions in order.
    let low = size > 0 && items[size - 1]! < item ? size : 0;
    for (let high = size; low < high;) {
      const middle = (low + high) >>> 1;
      if (items[middle]! < item) low = middle + 1;
      else high = middle;
    }
    this.#at = low;
    return low < size && items[low] === item;
  }

  /** Adds a number to a full page. At the end of the set it starts a new one, so that the others stay full. */
  #split(page: Page, number: number): true {
    if (this.#at === page.size && page === this.#pages.at(-1)) {
      this.#pages.push(pageOf([number]));
      return true;
    }
    const numbers = numbersOf(page).toSpliced(this.#at, 0, number);
    const halves = [numbers.slice(0, page.size / 2), numbers.slice(page.size / 2)];
    this.#pages.splice(this.#page, 1, ...halves.map((it) => pageOf(it)));
    return true;
  }

  /** Joins a small page with its neighbour, or gives up its unused room. */
  #shrink(page: Page): void {
    const pages = this.#pages;
    const index = Math.max(0, this.#page - 1);
    const [left, right] = [pages[index]!, pages[index + 1]];
    if (right !== undefined && page.size === 0) pages.splice(this.#page, 1);
    else if (right !== undefined && left.size + right.size <= PAGE_SIZE_MAX / 2)
      pages.splice(index, 2, pageOf([...numbersOf(left), ...numbersOf(right)]));
    else if (page.items.length > 4 * (page.size + SLACK)) pages[this.#page] = resized(page);
    this.#page = index;
  }
}

function firstOf(page: Page | undefined): number {
  return page === undefined || page.size === 0 ? Infinity : page.base + page.items[0]!;
}

function numbersOf({ base, items, size }: Page): number[] {
  const numbers: number[] = [];
  for (let i = 0; i < size; i += 1) numbers.push(base + items[i]!);
  return numbers;
}

function capacityFor(size: number): number {
  return Math.min(PAGE_SIZE_MAX, size + SLACK + (size >> 2));
}

/** A page of sorted numbers that can also hold `other`. */
function pageOf(numbers: readonly number[], other = numbers[0]!): Page {
  const size = numbers.length;
  const base = Math.floor(Math.min(other, numbers[0] ?? other) / ORDINALS) * ORDINALS;
  const isNarrow = Math.max(other, numbers.at(-1) ?? other) - base < 2 ** 32;
  const items = new (isNarrow ? Uint32Array : Float64Array)(capacityFor(size));
  for (let i = 0; i < size; i += 1) items[i] = numbers[i]! - base;
  return { base, items, size };
}

function resized({ base, items: old, size }: Page): Page {
  const items = new (old instanceof Uint32Array ? Uint32Array : Float64Array)(capacityFor(size));
  items.set(old.subarray(0, size));
  return { base, items, size };
}
