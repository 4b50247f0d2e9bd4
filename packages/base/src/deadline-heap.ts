// A binary min-heap by deadline from which any item can be removed in logarithmic time.

/** What the heap holds. It owns `heapPosition` while the item is in it. */
export interface HeapItem {
  /** In any unit; it must not change while the item is in the heap. */
  readonly deadline: number;
  heapPosition: number;
}

/** Items by deadline, earliest first. */
export class DeadlineHeap<T extends HeapItem> {
  readonly #items: T[] = [];

  /** The item with the earliest deadline; undefined when there is none. */
  get first(): T | undefined {
    return this.#items[0];
  }

  /** Adds an item that is not in the heap. */
  add(item: T): void {
    this.#siftUp(item, this.#items.length);
  }

  /** Removes an item that is in the heap. */
  remove(item: T): void {
    const last = this.#items.pop()!;
    if (last !== item) this.#siftUp(last, this.#sink(last, item.heapPosition));
  }

  /** Moves the gap at `position` down to where `item` is not later than its children. */
  #sink(item: T, position: number): number {
    const items = this.#items;
    for (let gap = position; ;) {
      const [left, right] = [items[gap * 2 + 1], items[gap * 2 + 2]];
      const child = right !== undefined && right.deadline < left!.deadline ? right : left;
      if (child === undefined || child.deadline >= item.deadline) return gap;
      const next = child.heapPosition;
      this.#place(child, gap);
      gap = next;
    }
  }

  /** Puts `item` into the gap at `position`, or above it where it is earlier than the parent. */
  #siftUp(item: T, position: number): void {
    let gap = position;
    while (gap > 0) {
      const parent = this.#items[(gap - 1) >> 1]!;
      if (parent.deadline <= item.deadline) break;
      this.#place(parent, gap);
      gap = (gap - 1) >> 1;
    }
    this.#place(item, gap);
  }

  #place(item: T, position: number): void {
    this.#items[position] = item;
    item.heapPosition = position;
  }
}
