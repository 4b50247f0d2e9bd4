// The pages of a table as a treap in key order, in which each page knows the earliest deadline of its subtree. With it the
// table finds the due rows of any range of keys without an index entry per row.

import type { Page } from './page.ts';

/** Finds pages by deadline and key. A bound is a key, and compares with a page's first key. */
export class DeadlineOrder {
  #root: Page | undefined = undefined;
  #random = 1;

  /** The earliest deadline of all pages, or Infinity. */
  get deadlineUs(): number {
    return earliestIn(this.#root);
  }

  /** The first page with the earliest deadline. There must be a page. */
  get first(): Page {
    return earliestPageIn(this.#root!);
  }

  /** Adds a page behind `previous`, or as the first one. */
  insert(page: Page, previous: Page | undefined): void {
    this.#random = (Math.imul(this.#random, 1_664_525) + 1_013_904_223) >>> 0;
    page.priority = this.#random >>> 2;
    let parent = previous === undefined ? this.#root : previous.right;
    while (parent?.left !== undefined) parent = parent.left;
    if (parent !== undefined) parent.left = page;
    else if (previous !== undefined) previous.right = page;
    else this.#root = page;
    page.parent = parent ?? previous;
    this.update(page);
    while (page.parent !== undefined && page.parent.priority < page.priority) this.#raise(page);
  }

  remove(page: Page): void {
    while (page.left !== undefined && page.right !== undefined)
      this.#raise(page.left.priority > page.right.priority ? page.left : page.right);
    this.#replace(page, page.left ?? page.right);
    if (page.parent !== undefined) this.update(page.parent);
    page.parent = page.left = page.right = undefined;
  }

  /** Call it after the deadline of a page has changed, and before any other page changes. */
  update(page: Page): void {
    for (let it: Page | undefined = page; it !== undefined && refresh(it);) it = it.parent;
  }

  /** The first page that starts after `after` and has a deadline at or before `nowUs`. */
  nextDue(after: Uint8Array, nowUs: number, top = this.#root): Page | undefined {
    for (let page = top; page !== undefined && page.subtreeUs <= nowUs; page = page.right) {
      if (page.compareFirst(after) <= 0) continue;
      const found = page.left && this.nextDue(after, nowUs, page.left);
      if (found !== undefined) return found;
      if (page.deadlineUs <= nowUs) return page;
    }
    return undefined;
  }

  /** The first page with the earliest deadline among those strictly between two pages, if any has a deadline. */
  earliestBetween(low: Page, high: Page): Page | undefined {
    return earliestWithin(this.#root, low.row(0).key, high.row(0).key);
  }

  /** Rotates a page above its parent. */
  #raise(page: Page): void {
    const parent = page.parent!;
    const isLeft = parent.left === page;
    const inner = isLeft ? page.right : page.left;
    this.#replace(parent, page);
    if (isLeft) [parent.left, page.right] = [inner, parent];
    else [parent.right, page.left] = [inner, parent];
    if (inner !== undefined) inner.parent = parent;
    parent.parent = page;
    refresh(parent);
    refresh(page);
  }

  /** Puts `other` in the place of `page` below that page's parent. */
  #replace(page: Page, other: Page | undefined): void {
    const { parent } = page;
    if (parent === undefined) this.#root = other;
    else if (parent.left === page) parent.left = other;
    else parent.right = other;
    if (other !== undefined) other.parent = parent;
  }
}

function earliestIn(top: Page | undefined): number {
  return top === undefined ? Infinity : top.subtreeUs;
}

/** Returns whether the earliest deadline of the page's subtree has changed. */
function refresh(page: Page): boolean {
  const before = page.subtreeUs;
  page.subtreeUs = Math.min(earliestIn(page.left), page.deadlineUs, earliestIn(page.right));
  return page.subtreeUs !== before;
}

function earliestPageIn(top: Page): Page {
  for (let page = top; ;) {
    if (page.left?.subtreeUs === top.subtreeUs) page = page.left;
    else if (page.deadlineUs === top.subtreeUs) return page;
    else page = page.right!;
  }
}

/** Both bounds are exclusive, and one that the whole subtree meets is undefined. */
function earliestWithin(
  top: Page | undefined,
  low: Uint8Array | undefined,
  high: Uint8Array | undefined,
): Page | undefined {
  if (top === undefined || top.subtreeUs === Infinity) return undefined;
  if (low === undefined && high === undefined) return earliestPageIn(top);
  if (low !== undefined && top.compareFirst(low) <= 0) return earliestWithin(top.right, low, high);
  if (high !== undefined && top.compareFirst(high) >= 0) return earliestWithin(top.left, low, high);
  const left = earliestWithin(top.left, low, undefined);
  const best = left !== undefined && left.deadlineUs <= top.deadlineUs ? left : top;
  const right = earliestWithin(top.right, undefined, high);
  return right !== undefined && right.deadlineUs < best.deadlineUs ? right : best;
}
