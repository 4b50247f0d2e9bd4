// One page of an ordered table: rows in key order, back to back in one buffer. A checkpoint stores
// these bytes as they are (docs/internals/format/checkpoint.md). Integers are little-endian.
//
//   row   u16 key length | u24 value length | u56 deadline in microseconds (0 = none) | key | value

import { CodecError } from '@queen-ts/base';
import { copyBytes, readU32, writeU32 } from './bytes.ts';
import type { PagePool, Slot, SlotOwner } from './page-pool.ts';

const HEADER_BYTES = 12;
const VALUE_LENGTH_AT = 2;
const DEADLINE_AT = 5;
const U32_RANGE = 2 ** 32;
const OFFSET_BYTES = Uint16Array.BYTES_PER_ELEMENT;

/** A new buffer has at least this much space left. */
const SLACK_BYTES = 256;

/** A buffer up to this size does not shrink. A small table that fills and empties would otherwise allocate all the time. */
const KEPT_BYTES = 4096;

/** The overhead of a row: its header and its offset. */
export const ROW_OVERHEAD_BYTES = HEADER_BYTES + OFFSET_BYTES;

/** A page is at most this large, unless it holds a single row. */
export const PAGE_BYTES_MAX = 16_384;

/** One row. `key` and `value` are views into the table, valid until its next write. */
export interface Row {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** In microseconds of log time; Infinity when the row has none. */
  readonly deadlineUs: number;
}

/** A checkpoint that has yet to read some pages. */
export interface Snapshot {
  /** Called before the first change of such a page. */
  preserve(page: Page): void;
}

/** Bytes of a row in its page. */
export function rowSize(keyLength: number, valueLength: number): number {
  return HEADER_BYTES + keyLength + valueLength;
}

/** Reads an unsigned 56-bit value that is a safe integer. */
export function readU56(bytes: Uint8Array, at: number): number {
  return readU24(bytes, at + 4) * U32_RANGE + readU32(bytes, at);
}

/** Writes a safe integer >= 0 in 7 bytes. */
export function writeU56(bytes: Uint8Array, at: number, value: number): void {
  writeU32(bytes, at, value >>> 0);
  writeU24(bytes, at + 4, Math.floor(value / U32_RANGE));
}

/**
 * A run of rows. They fill its buffer from the front, and their offsets from the back. The buffer follows its
 * contents, so a half-full page wastes no memory. A write to one page may move the buffer of another.
 */
export class Page implements SlotOwner {
  /** Bytes of its rows. */
  size = 0;
  count = 0;
  /** The earliest deadline of its rows, or Infinity. */
  deadlineUs = Infinity;
  /** Its place in the table's `DeadlineOrder`, and the earliest deadline of its subtree there. */
  parent: Page | undefined = undefined;
  left: Page | undefined = undefined;
  right: Page | undefined = undefined;
  priority = 0;
  subtreeUs = Infinity;
  /** The snapshot that still needs the page as it is, and its place there. */
  snapshot: Snapshot | undefined = undefined;
  snapshotPosition = 0;
  readonly #pool: PagePool;
  #slot: Slot;
  /** The views of the slot. */
  #bytes: Uint8Array;
  #words: Uint16Array;

  /** An empty page with space for rows of `size` bytes, offsets included. */
  constructor(pool: PagePool, size = 0) {
    this.#pool = pool;
    this.#slot = pool.take(size + SLACK_BYTES, this);
    this.#bytes = this.#slot.bytes;
    this.#words = this.#slot.words;
  }

  /** Allocated size in bytes. */
  get allocatedBytes(): number {
    return this.#bytes.length;
  }

  moved(slot: Slot): void {
    this.#slot = slot;
    this.#bytes = slot.bytes;
    this.#words = slot.words;
  }

  /** Gives its buffer back; the page must not be used afterwards. */
  dispose(): void {
    this.#unshare();
    this.#pool.free(this.#slot);
  }

  /** The encoded rows, as a view. */
  rows(): Uint8Array {
    return this.#bytes.subarray(0, this.size);
  }

  /** The position of `key`; if it is absent, the complement (`~`) of the position where it belongs. */
  search(key: Uint8Array): number {
    let low = 0;
    let high = this.count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const order = this.#compareAt(this.#offsetOf(middle), key);
      if (order === 0) return middle;
      if (order < 0) low = middle + 1;
      else high = middle;
    }
    return ~low;
  }

  /** Negative when the first key is before `key`, 0 when equal. The page must have a row. */
  compareFirst(key: Uint8Array): number {
    return this.#compareAt(0, key);
  }

  row(position: number): Row {
    const start = this.#offsetOf(position);
    const valueStart = start + HEADER_BYTES + keyLengthAt(this.#bytes, start);
    return {
      key: this.#bytes.subarray(start + HEADER_BYTES, valueStart),
      value: this.#bytes.subarray(valueStart, this.startOf(position + 1)),
      deadlineUs: this.#deadlineOf(position),
    };
  }

  /** Bytes of one row. */
  sizeOf(position: number): number {
    return this.startOf(position + 1) - this.#offsetOf(position);
  }

  /** The position of the first row with the earliest deadline in [from, toExclusive), or -1 if none has a deadline. */
  earliestIn(from: number, toExclusive: number): number {
    let [found, earliestUs] = [-1, Infinity];
    for (let position = from; position < toExclusive; position += 1) {
      const deadlineUs = this.#deadlineOf(position);
      if (deadlineUs === this.deadlineUs && deadlineUs !== Infinity) return position;
      if (deadlineUs >= earliestUs) continue;
      found = position;
      earliestUs = deadlineUs;
    }
    return found;
  }

  /** The position of the first row from `from` on whose deadline is at or before `nowUs`, or -1. */
  nextDue(from: number, nowUs: number): number {
    if (this.deadlineUs > nowUs) return -1;
    for (let position = from; position < this.count; position += 1)
      if (this.#deadlineOf(position) <= nowUs) return position;
    return -1;
  }

  /** The position of the first row whose key is not below `key`; `count` if there is none. */
  lowerBound(key: Uint8Array): number {
    const found = this.search(key);
    return found < 0 ? ~found : found;
  }

  /** Inserts a row before `position`. */
  insert(position: number, row: Row): void {
    const start = this.startOf(position);
    const size = rowSize(row.key.length, row.value.length);
    this.#reserve(this.size + size, this.count + 1);
    const end = this.#words.length;
    this.#words.copyWithin(end - this.count - 1, end - this.count, end - position);
    this.#words[end - position - 1] = start;
    this.count += 1;
    this.#shift(position + 1, start, size);
    this.#write(start, row);
  }

  /** Replaces a row by one with the same key. */
  replace(position: number, row: Row): void {
    const oldDeadlineUs = this.#deadlineOf(position);
    const growth = rowSize(row.key.length, row.value.length) - this.sizeOf(position);
    this.#reserve(this.size + Math.max(growth, 0), this.count);
    if (growth !== 0) this.#shift(position + 1, this.startOf(position + 1), growth);
    this.#write(this.#offsetOf(position), row);
    this.#afterRemoval(oldDeadlineUs);
  }

  remove(position: number): void {
    const oldDeadlineUs = this.#deadlineOf(position);
    this.#unshare();
    this.#shift(position + 1, this.startOf(position + 1), -this.sizeOf(position));
    const end = this.#words.length;
    this.#words.copyWithin(end - this.count + 1, end - this.count, end - position - 1);
    this.count -= 1;
    this.#afterRemoval(oldDeadlineUs);
  }

  /** Moves about half of the bytes to a new page, which follows this one. Needs two rows. */
  split(): Page {
    let position = 1;
    while (position < this.count - 1 && this.#offsetOf(position) < this.size / 2) position += 1;
    const start = this.#offsetOf(position);
    const upperBytes = this.size - start + (this.count - position) * OFFSET_BYTES;
    // The new page has room for all its rows, so it frees no slot and the view stays valid.
    const upper = new Page(this.#pool, upperBytes);
    upper.append(this.#bytes.subarray(start, this.size));
    this.#unshare();
    this.size = start;
    this.count = position;
    this.#afterRemoval(upper.deadlineUs);
    return upper;
  }

  /** Adds the rows of the next page. */
  merge(next: Page): void {
    // Reserving may move `next`, so it comes before the view.
    this.#reserve(this.size + next.size, this.count + next.count);
    this.append(next.rows());
  }

  /** Adds encoded rows whose keys follow those of this page. Throws CodecError when they are malformed. */
  append(rows: Uint8Array): void {
    const starts: number[] = [];
    let end = 0;
    while (end + HEADER_BYTES <= rows.length) {
      starts.push(this.size + end);
      end += rowSize(keyLengthAt(rows, end), readU24(rows, end + VALUE_LENGTH_AT));
    }
    const count = this.count + starts.length;
    if (end !== rows.length || count === 0 || (count > 1 && this.size + end > PAGE_BYTES_MAX)) {
      throw new CodecError(`${rows.length} bytes are not a page of rows`);
    }
    this.#reserve(this.size + end, count);
    this.#bytes.set(rows, this.size);
    this.#words.set(starts.reverse(), this.#words.length - count);
    this.size += end;
    this.count = count;
    this.#findDeadline();
  }

  #offsetOf(position: number): number {
    return this.#words[this.#words.length - 1 - position]!;
  }

  /** The byte offset of a row; for the position after the last row, the page's size. */
  startOf(position: number): number {
    return position < this.count ? this.#offsetOf(position) : this.size;
  }

  #deadlineOf(position: number): number {
    return deadlineAt(this.#slot.view, this.#offsetOf(position));
  }

  #compareAt(start: number, key: Uint8Array): number {
    const bytes = this.#bytes;
    const length = keyLengthAt(bytes, start);
    const common = Math.min(length, key.length);
    for (let i = 0, at = start + HEADER_BYTES; i < common; i += 1, at += 1) {
      if (bytes[at] !== key[i]) return bytes[at]! - key[i]!;
    }
    return length - key.length;
  }

  /** Moves the rows from `position` on, which begin at byte `from`. */
  #shift(position: number, from: number, distance: number): void {
    const words = this.#words;
    this.#bytes.copyWithin(from + distance, from, this.size);
    const end = words.length - position;
    for (let i = words.length - this.count; i < end; i += 1) words[i]! += distance;
    this.size += distance;
  }

  #write(start: number, { key, value, deadlineUs }: Row): void {
    const bytes = this.#bytes;
    bytes[start] = key.length & 0xff;
    bytes[start + 1] = key.length >>> 8;
    writeU24(bytes, start + VALUE_LENGTH_AT, value.length);
    writeU56(bytes, start + DEADLINE_AT, deadlineUs === Infinity ? 0 : deadlineUs);
    copyBytes(bytes, start + HEADER_BYTES, key, 0, key.length);
    bytes.set(value, start + HEADER_BYTES + key.length);
    this.deadlineUs = Math.min(this.deadlineUs, deadlineUs);
  }

  #afterRemoval(removedDeadlineUs: number): void {
    if (removedDeadlineUs === this.deadlineUs && removedDeadlineUs !== Infinity) {
      this.#findDeadline();
    }
    const usedBytes = this.size + this.count * OFFSET_BYTES;
    if (Math.max(KEPT_BYTES, usedBytes * 1.5 + 2 * SLACK_BYTES) < this.#bytes.length)
      this.#reallocate(usedBytes);
  }

  #findDeadline(): void {
    let earliestUs = Infinity;
    const { words, view } = this.#slot;
    for (let i = words.length - this.count; i < words.length; i += 1) {
      const deadlineUs = deadlineAt(view, words[i]!);
      if (deadlineUs < earliestUs) earliestUs = deadlineUs;
    }
    this.deadlineUs = earliestUs;
  }

  /** Makes the buffer writable and large enough. */
  #reserve(size: number, count: number): void {
    this.#unshare();
    const neededBytes = size + count * OFFSET_BYTES;
    if (neededBytes > this.#bytes.length) this.#reallocate(neededBytes);
  }

  #unshare(): void {
    if (this.snapshot === undefined) return;
    this.snapshot.preserve(this);
    this.snapshot = undefined;
  }

  #reallocate(neededBytes: number): void {
    const old = this.#slot;
    const slot = this.#pool.take(neededBytes + SLACK_BYTES, this);
    slot.bytes.set(this.rows());
    const offsets = old.words.subarray(old.words.length - this.count);
    slot.words.set(offsets, slot.words.length - this.count);
    this.moved(slot);
    this.#pool.free(old);
  }
}

/** Two loads instead of seven: removing a page's earliest row reads the deadlines of all others. */
function deadlineAt(view: DataView, start: number): number {
  const high = view.getUint32(start + DEADLINE_AT + 3, true) >>> 8;
  const deadlineUs = high * U32_RANGE + view.getUint32(start + DEADLINE_AT, true);
  return deadlineUs === 0 ? Infinity : deadlineUs;
}

function keyLengthAt(bytes: Uint8Array, start: number): number {
  return bytes[start]! | (bytes[start + 1]! << 8);
}

function readU24(bytes: Uint8Array, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16);
}

function writeU24(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value & 0xff;
  bytes[at + 1] = (value >>> 8) & 0xff;
  bytes[at + 2] = value >>> 16;
}
