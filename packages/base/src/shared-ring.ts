// Reference-counted byte arrays in memory that threads share, so that a thread can pass bytes on without copying them.
// Allocation goes round a ring and skips what is still in use. It never waits: a caller that gets nothing uses a
// buffer of its own (ADR 0076).

import { assert } from './assert.ts';
import { isShared, setBytes } from './bytes.ts';

const PAGE_BYTES = 4096;

/** Fewer bytes are cheaper to copy. */
const SHARED_BYTES_MIN = 2 * PAGE_BYTES;

/** One allocation takes at most this part of a ring. */
const SHARE_MAX = 1 / 8;

/** The lock is 0, or the id of the owner that holds it. */
const CONTROL = { LOCK: 0, NEXT_PAGE: 1, LAST_OWNER: 2, WIDTH: 3 } as const;

const NO_OWNER = -1;

/** The memory of a ring, which can be sent to another thread. */
export interface RingMemory {
  readonly bytes: SharedArrayBuffer;
  readonly control: Int32Array;
  /** At the first page of an allocation: its reference count, and the page after its last. Other counts are 0. */
  readonly counts: Int32Array;
  readonly ends: Int32Array;
  /** At each page of an allocation: its first page. */
  readonly starts: Int32Array;
  /** See {@link SharedRing.forOwner}. `counts` has the owner's part of each reference count. */
  readonly owner?: { readonly id: number; readonly counts: Int32Array };
}

/** One thread's handle on a ring. An array from it may be used only while its user holds a reference. */
export class SharedRing {
  readonly memory: RingMemory;

  constructor(memory: RingMemory) {
    this.memory = memory;
  }

  /** A new ring. The operating system commits its memory only as it is written. */
  static ofSize(sizeBytes: number): SharedRing {
    const pageCount = Math.ceil(sizeBytes / PAGE_BYTES);
    return new SharedRing({
      bytes: new SharedArrayBuffer(pageCount * PAGE_BYTES),
      control: sharedWords(CONTROL.WIDTH),
      counts: sharedWords(pageCount),
      ends: sharedWords(pageCount),
      starts: sharedWords(pageCount),
    });
  }

  /**
   * Returns a handle for a thread that may die. References that are added through it must be released through it, by any
   * thread. The owner's count rises last and falls first, so a death between the two counts frees nothing too early.
   */
  forOwner(): SharedRing {
    const { control, counts } = this.memory;
    const id = Atomics.add(control, CONTROL.LAST_OWNER, 1) + 1;
    return new SharedRing({ ...this.memory, owner: { id, counts: sharedWords(counts.length) } });
  }

  /** Releases the owner's references, and the lock if the owner died with it. Call it after the thread has exited. */
  releaseOwned(): void {
    const { control, counts, owner } = this.memory;
    assert(owner !== undefined, 'this handle has no owner');
    for (let page = 0; page < counts.length; page += 1)
      Atomics.sub(counts, page, Atomics.exchange(owner.counts, page, 0));
    Atomics.compareExchange(control, CONTROL.LOCK, owner.id, 0);
  }

  /** The size of all allocations that have a reference. It reads every page's count. */
  get usedBytes(): number {
    const { counts, ends } = this.memory;
    return PAGE_BYTES * counts.reduce((sum, count, at) => sum + (count && ends[at]! - at), 0);
  }

  /** Whether an allocation may have this size. */
  takes(size: number): boolean {
    return size >= SHARED_BYTES_MIN && size <= this.memory.bytes.byteLength * SHARE_MAX;
  }

  /**
   * Returns an array with old content and one reference. Returns undefined if the size is too small or too large,
   * if there is no room, or if another thread is allocating.
   */
  allocate(size: number): Uint8Array | undefined {
    const { bytes, control, owner } = this.memory;
    if (!this.takes(size)) return undefined;
    if (Atomics.compareExchange(control, CONTROL.LOCK, 0, owner?.id ?? NO_OWNER) !== 0)
      return undefined;
    const page = this.#takePages(Math.ceil(size / PAGE_BYTES));
    Atomics.store(control, CONTROL.LOCK, 0);
    return page < 0 ? undefined : new Uint8Array(bytes, page * PAGE_BYTES, size);
  }

  /** As {@link allocate}, with a copy of `source`. */
  copyOf(source: Uint8Array): Uint8Array | undefined {
    const copy = this.allocate(source.length);
    if (copy !== undefined) setBytes(copy, source, 0);
    return copy;
  }

  /** Whether the array has bytes of this ring. The methods below take any such part of an allocation. */
  contains(view: Uint8Array): boolean {
    return view.length > 0 && view.buffer === this.memory.bytes;
  }

  /** Adds a reference to an allocation that has one. */
  retain(view: Uint8Array): void {
    const { counts, owner } = this.memory;
    const start = this.#startOf(view);
    const count = Atomics.add(counts, start, 1);
    if (owner !== undefined) Atomics.add(owner.counts, start, 1);
    assert(count > 0, 'shared bytes were retained after their release');
  }

  /** Removes a reference. After the last, any thread may overwrite the bytes. */
  release(view: Uint8Array): void {
    const { counts, owner } = this.memory;
    const start = this.#startOf(view);
    if (owner !== undefined) Atomics.sub(owner.counts, start, 1);
    const count = Atomics.sub(counts, start, 1);
    assert(count > 0, 'shared bytes were released twice');
  }

  /** The room that the whole allocation takes. */
  allocatedBytes(view: Uint8Array): number {
    const start = this.#startOf(view);
    return (this.memory.ends[start]! - start) * PAGE_BYTES;
  }

  #startOf(view: Uint8Array): number {
    assert(this.contains(view), 'these bytes are not in the ring');
    return this.memory.starts[Math.floor(view.byteOffset / PAGE_BYTES)]!;
  }

  /** Returns the first page, or -1. */
  #takePages(count: number): number {
    const { control, counts, ends, starts, owner } = this.memory;
    let start = this.#findPages(control[CONTROL.NEXT_PAGE]!, count);
    if (start < 0) start = this.#findPages(0, count);
    if (start < 0) return -1;
    starts.fill(start, start, start + count);
    ends[start] = start + count;
    control[CONTROL.NEXT_PAGE] = start + count;
    Atomics.store(counts, start, 1);
    if (owner !== undefined) Atomics.store(owner.counts, start, 1);
    return start;
  }

  /** `from` is never inside an allocation, so the search meets each one at its first page. */
  #findPages(from: number, count: number): number {
    const { counts, ends } = this.memory;
    for (let start = from, page = from; start + count <= counts.length;) {
      if (page === start + count) return start;
      if (Atomics.load(counts, page) === 0) page += 1;
      else start = page = ends[page]!;
    }
    return -1;
  }
}

/** Returns bytes that may be kept without a reference: a copy if they are in shared memory. */
export function unshared(view: Uint8Array): Uint8Array {
  if (!isShared(view)) return view;
  const copy = new Uint8Array(view.length);
  setBytes(copy, view, 0);
  return copy;
}

function sharedWords(count: number): Int32Array {
  return new Int32Array(new SharedArrayBuffer(count * Int32Array.BYTES_PER_ELEMENT));
}
