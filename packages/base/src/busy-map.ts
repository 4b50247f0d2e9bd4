// A map of things that come and go at the rate of requests. Once a `Map` is in V8's old generation, so are its later
// tables, and each keeps its deleted values until a full collection (ADR 0021). This map moves to a new `Map` before that.

/** Fewest deletions before the map is copied. */
const DELETIONS_MIN = 32;

/** The part of `Map` that such tables need. It keeps the order of insertion. */
export class BusyMap<K, V> {
  #map = new Map<K, V>();
  #deletions = 0;

  get size(): number {
    return this.#map.size;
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

  /** An iteration follows deletions, but none that come after a {@link set}. */
  values(): IterableIterator<V> {
    return this.#map.values();
  }
}
