// Many sorted sets of rows in shared columns. Each set is a treap whose priorities are a seeded hash
// of the row, so every operation takes logarithmic time. A row is in at most one set, and its key
// must not change while it is. Row 0 means none.

import { U32Column } from './chunked-columns.ts';
import { hashPair } from './hash.ts';

/** The sort key of each row. */
interface Keys {
  get(row: number): number;
}

/** Numbered sets of rows, each ordered by key and then by row. Columns grow on the first insert. */
export class RowTrees {
  /** By set. */
  readonly #root = new U32Column();
  /** By row. */
  readonly #left = new U32Column();
  readonly #right = new U32Column();
  readonly #size = new U32Column();
  readonly #keys: Keys;
  readonly #seed: number;

  constructor(keys: Keys, seed: number) {
    this.#keys = keys;
    this.#seed = seed;
  }

  /** Allocated size in bytes. */
  get bytes(): number {
    return this.#root.bytes + this.#size.bytes * 3;
  }

  /** Number of rows in a set. */
  count(set: number): number {
    return this.#sizeOf(this.#rootOf(set));
  }

  /** Number of rows in a set whose key is at most `key`. */
  countUpTo(set: number, key: number): number {
    let count = 0;
    for (let it = this.#rootOf(set); it !== 0;) {
      const isCounted = this.#keys.get(it) <= key;
      if (isCounted) count += this.#sizeOf(this.#left.get(it)) + 1;
      it = (isCounted ? this.#right : this.#left).get(it);
    }
    return count;
  }

  /** The first row of a set whose key is above `key`, or 0. */
  firstAbove(set: number, key: number): number {
    let found = 0;
    for (let it = this.#rootOf(set); it !== 0;) {
      const isAbove = this.#keys.get(it) > key;
      if (isAbove) found = it;
      it = (isAbove ? this.#left : this.#right).get(it);
    }
    return found;
  }

  /** Adds a row that is in no set. */
  insert(set: number, row: number): void {
    this.#root.ensure(set + 1);
    if (row >= this.#size.rowCount) {
      for (const column of [this.#left, this.#right, this.#size]) column.ensure(row + 1);
    }
    const priority = this.#priorityOf(row);
    let links = this.#root;
    let parent = set;
    let it = links.get(parent);
    for (; it !== 0 && this.#priorityOf(it) > priority; it = links.get(parent)) {
      this.#size.set(it, this.#size.get(it) + 1);
      links = this.#isBefore(row, it) ? this.#left : this.#right;
      parent = it;
    }
    links.set(parent, row);
    this.#split(it, row);
    this.#resize(row);
  }

  /** Removes a row from the set that holds it. */
  remove(set: number, row: number): void {
    let links = this.#root;
    let parent = set;
    for (let it = links.get(parent); it !== row; it = links.get(parent)) {
      this.#size.set(it, this.#size.get(it) - 1);
      links = this.#isBefore(row, it) ? this.#left : this.#right;
      parent = it;
    }
    links.set(parent, this.#merge(this.#left.get(row), this.#right.get(row)));
  }

  /** Divides a subtree into the left and the right child of `row`. */
  #split(subtree: number, row: number): void {
    if (subtree === 0) {
      this.#left.set(row, 0);
      this.#right.set(row, 0);
      return;
    }
    const isBefore = this.#isBefore(subtree, row);
    const inner = isBefore ? this.#right : this.#left;
    const outer = isBefore ? this.#left : this.#right;
    this.#split(inner.get(subtree), row);
    inner.set(subtree, outer.get(row));
    outer.set(row, subtree);
    this.#resize(subtree);
  }

  /** Joins two subtrees, and returns the root. All rows of `low` come before those of `high`. */
  #merge(low: number, high: number): number {
    if (low === 0 || high === 0) return low + high;
    const root = this.#priorityOf(low) > this.#priorityOf(high) ? low : high;
    if (root === low) this.#right.set(low, this.#merge(this.#right.get(low), high));
    else this.#left.set(high, this.#merge(low, this.#left.get(high)));
    this.#resize(root);
    return root;
  }

  #resize(row: number): void {
    this.#size.set(row, this.#sizeOf(this.#left.get(row)) + this.#sizeOf(this.#right.get(row)) + 1);
  }

  #isBefore(a: number, b: number): boolean {
    return (this.#keys.get(a) - this.#keys.get(b) || a - b) < 0;
  }

  #priorityOf(row: number): number {
    return hashPair(this.#seed, row, 0) | 0;
  }

  #rootOf(set: number): number {
    return set < this.#root.rowCount ? this.#root.get(set) : 0;
  }

  #sizeOf(row: number): number {
    return row === 0 ? 0 : this.#size.get(row);
  }
}
