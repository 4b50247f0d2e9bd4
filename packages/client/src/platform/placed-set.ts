// A set for objects that come and go at the rate of messages. Each knows its position, so nothing is hashed.

/** It can be in one set at a time. */
export interface Placed {
  /** -1 while it is in no set. */
  placeInSet: number;
}

/** The order is arbitrary, and the set must not change during an iteration. */
export class PlacedSet<T extends Placed> {
  readonly #items: T[] = [];

  get size(): number {
    return this.#items.length;
  }

  has(item: T): boolean {
    return item.placeInSet >= 0;
  }

  add(item: T): void {
    if (item.placeInSet < 0) item.placeInSet = this.#items.push(item) - 1;
  }

  delete(item: T): void {
    if (item.placeInSet < 0) return;
    const last = this.#items.pop()!;
    if (last !== item) this.#items[(last.placeInSet = item.placeInSet)] = last;
    item.placeInSet = -1;
  }

  [Symbol.iterator](): IterableIterator<T> {
    return this.#items.values();
  }
}
