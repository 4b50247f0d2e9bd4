// A set of integers that finds the next one in order. It takes one bit per number, in pages that exist only
// while they hold any.

import { firstWhere } from '@queen-ts/base';

const PAGE_SHIFT = 12;
const PAGE_WORDS = 2 ** PAGE_SHIFT / 32;

/** Numbers in [0, 2^53). */
export class NumberSet {
  size = 0;
  /** The bits of each page, followed by a word that counts them. */
  readonly #pages = new Map<number, Uint32Array>();
  /** The keys of `#pages`, ascending. */
  readonly #keys: number[] = [];

  add(number: number): void {
    const key = Math.floor(number / 2 ** PAGE_SHIFT);
    let page = this.#pages.get(key);
    if (page === undefined) {
      this.#pages.set(key, (page = new Uint32Array(PAGE_WORDS + 1)));
      this.#keys.splice(this.#positionOf(key), 0, key);
    }
    const word = (number >>> 5) % PAGE_WORDS;
    if ((page[word]! & (1 << number)) !== 0) return;
    page[word]! |= 1 << number;
    page[PAGE_WORDS]! += 1;
    this.size += 1;
  }

  /** Returns whether the set held the number. */
  delete(number: number): boolean {
    const key = Math.floor(number / 2 ** PAGE_SHIFT);
    const page = this.#pages.get(key);
    const word = (number >>> 5) % PAGE_WORDS;
    if (page === undefined || (page[word]! & (1 << number)) === 0) return false;
    page[word]! &= ~(1 << number);
    this.size -= 1;
    if (--page[PAGE_WORDS]! > 0) return true;
    this.#pages.delete(key);
    this.#keys.splice(this.#positionOf(key), 1);
    return true;
  }

  /** The least number from `from` on, or -1. */
  next(from: number): number {
    const fromKey = Math.floor(from / 2 ** PAGE_SHIFT);
    for (let position = this.#positionOf(fromKey); position < this.#keys.length; position += 1) {
      const key = this.#keys[position]!;
      const page = this.#pages.get(key)!;
      let mask = key === fromKey ? -1 << from : -1;
      for (
        let word = key === fromKey ? (from >>> 5) % PAGE_WORDS : 0;
        word < PAGE_WORDS;
        word += 1, mask = -1
      ) {
        const bits = page[word]! & mask;
        if (bits !== 0) return (key * PAGE_WORDS + word) * 32 + 31 - Math.clz32(bits & -bits);
      }
    }
    return -1;
  }

  #positionOf(key: number): number {
    return firstWhere(this.#keys.length, (position) => this.#keys[position]! >= key);
  }
}
