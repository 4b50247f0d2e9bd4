// Collections of things that come and go at the rate of requests. Once a `Map` or `Set` is in V8's old generation, so
// are its later tables, and each keeps its deleted entries alive. Every request would then survive the young
// collections, which pause the application for tens of milliseconds. These collections move to a new `Map` before that.

/** Fewest deletions before the map is copied. */
const DELETIONS_MIN = 32;

/** The part of `Map` that the client needs. An iteration follows deletions, but none that come after an insertion. */
export class BusyMap<K, V> {
  #map = new Map<K, V>();
  #deletions = 0;

  get size(): number {
    return this.#map.size;
  }

  has(key: K): boolean {
    return this.#map.has(key);
  }

  get(key: K): V | undefined {
    return this.#map.get(key);
  }

  set(key: K, value: V): void {
    if (this.#deletions >= Math.max(DELETIONS_MIN, this.#map.size)) {
      this.#map = new Map(this.#map);
      this.#deletions = 0;
    }
    this.#map.set(key, value);
  }

  delete(key: K): boolean {
    const wasPresent = this.#map.delete(key);
    if (wasPresent) this.#deletions += 1;
    return wasPresent;
  }

  keys(): IterableIterator<K> {
    return this.#map.keys();
  }

  values(): IterableIterator<V> {
    return this.#map.values();
  }
}

/** The same for `Set`. */
export class BusySet<T> extends BusyMap<T, undefined> {
  add(value: T): void {
    this.set(value, undefined);
  }

  [Symbol.iterator](): IterableIterator<T> {
    return this.keys();
  }
}
