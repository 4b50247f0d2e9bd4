// One page of an ordered table: rows in key order, back to back in one buffer. A checkpoint stores
// these bytes as they are (docs/format/checkpoint.md). Integers are little-endian.
//
//   row   u16 key length | u24 value length | u56 deadline in microseconds (0 = none) | key | value

import { CodecError } from '@queen-ts/base';
import { copyBytes, readU32, writeU32 } from '../tables/bytes.ts';

const HEADER_BYTES = 12;
const VALUE_LENGTH_AT = 2;
const DEADLINE_AT = 5;
const U32_RANGE = 2 ** 32;

/** What a row takes besides its key and value: its header and its offset. */
export const ROW_OVERHEAD_BYTES = HEADER_BYTES + Uint16Array.BYTES_PER_ELEMENT;

/** A page is at most this large, unless it holds a single row. */
export const PAGE_BYTES_MAX = 16_384;

/** One row. `key` and `value` are views into the table, valid until its next write. */
export interface Row {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** In microseconds of log time; Infinity when the row has none. */
  readonly deadlineUs: number;
}

/** Marks the pages whose bytes a checkpoint may still read. */
export interface Snapshot {
  isOpen: boolean;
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

/** A run of rows. Its buffer follows its contents, so a half-full page wastes no memory. */
export class Page {
  /** The rows, up to {@link size}. */
  bytes = new Uint8Array(0);
  size = 0;
  count = 0;
  /** The earliest deadline of its rows, or Infinity. */
  deadlineUs = Infinity;
  /** Its place in the table's `DeadlineOrder`, or -1. */
  heapPosition = -1;
  /** While this is open, the buffer is copied before it is written. */
  snapshot: Snapshot | undefined = undefined;
  #starts = new Uint16Array(0);

  /** A page with a copy of encoded rows. Throws CodecError when they are no page. */
  static of(rows: Uint8Array): Page {
    const page = new Page();
    page.append(rows);
    return page;
  }

  /** Allocated size in bytes. */
  get allocatedBytes(): number {
    return this.bytes.length + this.#starts.byteLength;
  }

  /** The position of `key`; if it is absent, the complement (`~`) of the position where it belongs. */
  search(key: Uint8Array): number {
    let low = 0;
    let high = this.count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const order = this.#compareAt(this.#starts[middle]!, key);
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
    const start = this.#starts[position]!;
    const valueStart = start + HEADER_BYTES + keyLengthAt(this.bytes, start);
    return {
      key: this.bytes.subarray(start + HEADER_BYTES, valueStart),
      value: this.bytes.subarray(valueStart, this.#startOf(position + 1)),
      deadlineUs: this.#deadlineOf(position),
    };
  }

  /** Bytes of one row. */
  sizeOf(position: number): number {
    return this.#startOf(position + 1) - this.#starts[position]!;
  }

  /** The position of the first row with the earliest deadline. */
  earliest(): number {
    let position = 0;
    while (this.#deadlineOf(position) !== this.deadlineUs) position += 1;
    return position;
  }

  /** Inserts a row before `position`. */
  insert(position: number, row: Row): void {
    const start = this.#startOf(position);
    const size = rowSize(row.key.length, row.value.length);
    this.#reserve(this.size + size, this.count + 1);
    this.#starts.copyWithin(position + 1, position, this.count);
    this.#starts[position] = start;
    this.count += 1;
    this.#shift(position + 1, start, size);
    this.#write(start, row);
  }

  /** Replaces a row by one with the same key. */
  replace(position: number, row: Row): void {
    const oldDeadlineUs = this.#deadlineOf(position);
    const growth = rowSize(row.key.length, row.value.length) - this.sizeOf(position);
    this.#reserve(this.size + Math.max(growth, 0), this.count);
    if (growth !== 0) this.#shift(position + 1, this.#startOf(position + 1), growth);
    this.#write(this.#starts[position]!, row);
    this.#afterRemoval(oldDeadlineUs);
  }

  remove(position: number): void {
    const oldDeadlineUs = this.#deadlineOf(position);
    this.#reserve(this.size, this.count);
    this.#shift(position + 1, this.#startOf(position + 1), -this.sizeOf(position));
    this.#starts.copyWithin(position, position + 1, this.count);
    this.count -= 1;
    this.#afterRemoval(oldDeadlineUs);
  }

  /** Moves about half of the bytes to a new page, which follows this one. Needs two rows. */
  split(): Page {
    let position = 1;
    while (position < this.count - 1 && this.#starts[position]! < this.size / 2) position += 1;
    const upper = Page.of(this.bytes.subarray(this.#starts[position]!, this.size));
    this.size = this.#starts[position]!;
    this.count = position;
    this.#afterRemoval(upper.deadlineUs);
    return upper;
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
    this.bytes.set(rows, this.size);
    this.#starts.set(starts, this.count);
    this.size += end;
    this.count = count;
    this.#findDeadline();
  }

  #startOf(position: number): number {
    return position < this.count ? this.#starts[position]! : this.size;
  }

  #deadlineOf(position: number): number {
    return readU56(this.bytes, this.#starts[position]! + DEADLINE_AT) || Infinity;
  }

  #compareAt(start: number, key: Uint8Array): number {
    const { bytes } = this;
    const length = keyLengthAt(bytes, start);
    const common = Math.min(length, key.length);
    for (let i = 0, at = start + HEADER_BYTES; i < common; i += 1, at += 1) {
      if (bytes[at] !== key[i]) return bytes[at]! - key[i]!;
    }
    return length - key.length;
  }

  /** Moves the rows from `position` on, which begin at byte `from`. */
  #shift(position: number, from: number, distance: number): void {
    const starts = this.#starts;
    this.bytes.copyWithin(from + distance, from, this.size);
    for (let i = position; i < this.count; i += 1) starts[i]! += distance;
    this.size += distance;
  }

  #write(start: number, { key, value, deadlineUs }: Row): void {
    const { bytes } = this;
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
    if (this.size * 1.5 + 256 < this.bytes.length) this.#reallocate(this.size, this.count);
  }

  #findDeadline(): void {
    let earliestUs = Infinity;
    for (let i = 0; i < this.count; i += 1) earliestUs = Math.min(earliestUs, this.#deadlineOf(i));
    this.deadlineUs = earliestUs;
  }

  /** Makes the buffer writable and large enough. */
  #reserve(size: number, count: number): void {
    const fits = size <= this.bytes.length && count <= this.#starts.length;
    if (!fits || this.snapshot?.isOpen === true) this.#reallocate(size, count);
  }

  #reallocate(size: number, count: number): void {
    const capacity = Math.max(size, Math.min(size + (size >>> 3) + 128, PAGE_BYTES_MAX));
    const slots = count + (count >>> 3) + 4;
    const buffer = new ArrayBuffer(slots * 2 + capacity);
    const starts = new Uint16Array(buffer, 0, slots);
    const bytes = new Uint8Array(buffer, slots * 2);
    starts.set(this.#starts.subarray(0, this.count));
    bytes.set(this.bytes.subarray(0, this.size));
    this.#starts = starts;
    this.bytes = bytes;
    this.snapshot = undefined;
  }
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
