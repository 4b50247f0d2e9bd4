// A set whose items belong to owners, such as tenants. The owners take turns, and so do the items of one owner. So an
// owner with a thousand items gets no more turns than an owner with one.

export class Turns<T> implements Iterable<T> {
  readonly #ownerOf: (item: T) => unknown;
  /** Both levels are in the order of their turns. An owner without items has no entry. */
  readonly #byOwner = new Map<unknown, Set<T>>();
  #size = 0;

  /** @param ownerOf must give the same result for as long as an item is in the set. */
  constructor(ownerOf: (item: T) => unknown) {
    this.#ownerOf = ownerOf;
  }

  get size(): number {
    return this.#size;
  }

  /** The items of one owner. */
  of(owner: unknown): ReadonlySet<T> {
    return this.#byOwner.get(owner) ?? new Set();
  }

  has(item: T): boolean {
    return this.#byOwner.get(this.#ownerOf(item))?.has(item) === true;
  }

  /** Adds an item behind the others of its owner. An item that is in the set keeps its place. */
  add(item: T): void {
    const owner = this.#ownerOf(item);
    let items = this.#byOwner.get(owner);
    if (items === undefined) this.#byOwner.set(owner, (items = new Set()));
    this.#size -= items.size;
    this.#size += items.add(item).size;
  }

  delete(item: T): boolean {
    const owner = this.#ownerOf(item);
    const items = this.#byOwner.get(owner);
    if (items?.delete(item) !== true) return false;
    if (items.size === 0) this.#byOwner.delete(owner);
    this.#size -= 1;
    return true;
  }

  clear(): void {
    this.#byOwner.clear();
    this.#size = 0;
  }

  /** Removes and returns the item whose turn it is. */
  shift(): T | undefined {
    const { value } = this.#byOwner.entries().next();
    if (value === undefined) return undefined;
    const [owner, items] = value;
    const item = items.values().next().value!;
    items.delete(item);
    this.#size -= 1;
    if (items.size === 0 || this.#byOwner.size > 1) this.#byOwner.delete(owner);
    if (items.size > 0) this.#byOwner.set(owner, items);
    return item;
  }

  /** Removes and returns all items. */
  drain(): T[] {
    const items = [...this];
    this.clear();
    return items;
  }

  /** Every item once, without using up a turn. */
  *[Symbol.iterator](): Generator<T, void, undefined> {
    for (const items of this.#byOwner.values()) yield* items;
  }

  /**
   * Yields the item whose turn it is, again and again, until none is left that `isReady`. The next call goes on where
   * this one was left. Items may be added and deleted meanwhile. An item that is not ready is asked only once.
   */
  *take(isReady: (item: T) => boolean = () => true): Generator<T, undefined, undefined> {
    const cursors = new Map<Set<T>, Iterator<T, undefined>>();
    for (const [owner, items] of this.#byOwner) {
      const cursor = cursors.get(items) ?? items.values();
      cursors.set(items, cursor);
      let next = cursor.next();
      while (next.done !== true && !isReady(next.value)) next = cursor.next();
      if (next.done === true) continue;
      // The iterators of sets and maps also visit what is added again.
      items.delete(next.value);
      items.add(next.value);
      this.#byOwner.delete(owner);
      this.#byOwner.set(owner, items);
      yield next.value;
    }
    return undefined;
  }
}
