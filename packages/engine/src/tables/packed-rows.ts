// Columns whose values lie side by side, row after row. A message touches nearly every column of a random
// partition and of its cursor: separate arrays miss the cache once per column, packed rows once or twice.
// Growth and freezing work as in `chunked-columns.ts`, but for all columns of the rows at once.

import { assert, InvariantError, unclearedBytes } from '@queen-ts/base';
import { U48_MAX } from './chunked-columns.ts';

const CHUNK_SHIFT = 12;
const CHUNK_ROWS = 1 << CHUNK_SHIFT;
const CHUNK_MASK = CHUNK_ROWS - 1;

/** Rows that the first chunk begins with, and by how much it grows. */
const FIRST_CHUNK_ROWS = 16;
const FIRST_CHUNK_GROWTH = 4;

const U32_RANGE = 2 ** 32;

/** The storage of several columns. Add all columns before any row. New rows are zero. */
export class PackedRows {
  chunks: DataView[] = [];
  /** The chunks that no frozen copy shares. */
  writable: (DataView | undefined)[] = [];
  /** Size of a row in bytes. */
  stride = 0;
  /** Rows that are usable. */
  rowCount = 0;
  /** Receives what {@link prefetch} loads, so that the compiler keeps the loads. */
  prefetched = 0;

  /** Adds a column of unsigned 32-bit values. */
  u32(): PackedU32 {
    return new PackedU32(this, this.#addColumn(4));
  }

  /** Adds a column of unsigned 48-bit values: offsets, log indexes and sizes. */
  u48(): PackedU48 {
    return new PackedU48(this, this.#addColumn(6));
  }

  /** Adds a column of safe integers: wall times in microseconds need 51 bits. */
  f64(): PackedF64 {
    return new PackedF64(this, this.#addColumn(8));
  }

  /** Allocated size in bytes. */
  get bytes(): number {
    return this.rowCount * this.stride;
  }

  /** Makes rows [0, rowCount) usable. */
  ensure(rowCount: number): void {
    while (this.rowCount < rowCount) this.#grow();
  }

  /** Returns a copy-on-write snapshot of the rows. */
  freeze(): PackedRows {
    const frozen = new PackedRows();
    frozen.chunks = this.chunks.slice();
    frozen.stride = this.stride;
    frozen.rowCount = this.rowCount;
    this.writable.fill(undefined);
    return frozen;
  }

  /** Lets chunks be written in place again. The snapshot must not be read afterwards. */
  thaw(): void {
    this.writable = this.chunks.slice();
  }

  /** The chunk of a row, for the `put` of several columns; valid until the rows grow or are frozen. */
  chunkToWrite(row: number): DataView {
    return this.writable[row >>> CHUNK_SHIFT] ?? this.#ownChunk(row);
  }

  /** Where a row starts in its chunk. */
  startOf(row: number): number {
    return (row & CHUNK_MASK) * this.stride;
  }

  /**
   * Loads the first `count` of some rows into the processor's cache. The loads of this short loop do not depend on
   * each other, so their cache misses overlap; in a long loop each row would wait for its own.
   */
  prefetch(rows: ArrayLike<number>, count: number): void {
    const { chunks, stride } = this;
    if (this.rowCount === 0) return;
    let bits = 0;
    for (let i = 0; i < count; i += 1) {
      const chunk = chunks[rows[i]! >>> CHUNK_SHIFT]!;
      const start = (rows[i]! & CHUNK_MASK) * stride;
      bits |= chunk.getUint8(start) | chunk.getUint8(start + (stride >>> 1));
      bits |= chunk.getUint8(start + stride - 1);
    }
    this.prefetched = bits;
  }

  /** The bytes of some rows of a snapshot, at least one. If they are neighbours, the result is a view. */
  bytesOf(rows: Uint32Array): Uint8Array {
    const { chunks, stride } = this;
    const first = rows[0]!;
    let run = 1;
    while (run < rows.length && rows[run] === first + run) run += 1;
    if (run === rows.length && (first & CHUNK_MASK) + run <= CHUNK_ROWS)
      return new Uint8Array(
        chunks[first >>> CHUNK_SHIFT]!.buffer,
        this.startOf(first),
        run * stride,
      );
    const bytes = unclearedBytes(rows.length * stride);
    const copy = new DataView(bytes.buffer);
    for (let i = 0, to = 0, last = stride - 4; i < rows.length; i += 1, to += stride) {
      const chunk = chunks[rows[i]! >>> CHUNK_SHIFT]!;
      const from = this.startOf(rows[i]!);
      for (let at = 0; at < last; at += 4)
        copy.setInt32(to + at, chunk.getInt32(from + at, true), true);
      copy.setInt32(to + last, chunk.getInt32(from + last, true), true);
    }
    return bytes;
  }

  /** Replaces the shared chunk of a row by a copy that may be written. */
  #ownChunk(row: number): DataView {
    const position = row >>> CHUNK_SHIFT;
    const shared = this.chunks[position];
    if (shared === undefined) throw new InvariantError(`row ${row} of ${this.rowCount} rows`);
    const copy = new DataView(shared.buffer.slice(0));
    this.chunks[position] = copy;
    this.writable[position] = copy;
    return copy;
  }

  #addColumn(sizeBytes: number): number {
    assert(this.rowCount === 0, 'a column is added to rows that exist');
    this.stride += sizeBytes;
    return this.stride - sizeBytes;
  }

  #grow(): void {
    const position = this.rowCount >>> CHUNK_SHIFT;
    const firstRows = Math.max(FIRST_CHUNK_ROWS, this.rowCount * FIRST_CHUNK_GROWTH);
    const rows = position === 0 ? firstRows : CHUNK_ROWS;
    const bytes = new Uint8Array(rows * this.stride);
    const smaller = this.chunks[position];
    if (smaller !== undefined) bytes.set(new Uint8Array(smaller.buffer));
    const chunk = new DataView(bytes.buffer);
    this.chunks[position] = chunk;
    this.writable[position] = chunk;
    this.rowCount = position * CHUNK_ROWS + rows;
  }
}

/** A column of any width. */
export type PackedColumn = PackedU32 | PackedU48 | PackedF64;

// The accessors are short so that V8 inlines them, and each class has its own so that they stay monomorphic.
// A row that was not ensured throws a TypeError or RangeError, which stops the node as any bug does.

/** A column of unsigned 32-bit values. */
export class PackedU32 {
  readonly rows: PackedRows;
  readonly at: number;

  constructor(rows: PackedRows, at: number) {
    this.rows = rows;
    this.at = at;
  }

  get rowCount(): number {
    return this.rows.rowCount;
  }

  get(row: number): number {
    const { chunks, stride } = this.rows;
    return chunks[row >>> CHUNK_SHIFT]!.getUint32((row & CHUNK_MASK) * stride + this.at, true);
  }

  set(row: number, value: number): void {
    this.put(this.rows.chunkToWrite(row), this.rows.startOf(row), value);
  }

  /** As {@link set}, for the row at `start` of a chunk. */
  put(chunk: DataView, start: number, value: number): void {
    if (value !== value >>> 0) outOfRange(value);
    chunk.setUint32(start + this.at, value, true);
  }

  /** Its position in a row, and its size. */
  get place(): readonly [at: number, size: number] {
    return [this.at, 4];
  }

  /** Sets `count` rows from `firstRow` on. */
  scatter(firstRow: number, count: number, values: Float64Array): void {
    const { rows } = this;
    for (let i = 0; i < count;) {
      const chunk = rows.chunkToWrite(firstRow + i);
      const end = Math.min(count, ((firstRow + i) | CHUNK_MASK) + 1 - firstRow);
      for (let start = rows.startOf(firstRow + i); i < end; i += 1, start += rows.stride) {
        this.put(chunk, start, values[i]!);
      }
    }
  }

  /** Returns a column that reads this column's values from a snapshot of the rows. */
  of(frozen: PackedRows): PackedU32 {
    return new PackedU32(frozen, this.at);
  }
}

/** A column of unsigned 48-bit values. */
export class PackedU48 {
  readonly rows: PackedRows;
  readonly at: number;

  constructor(rows: PackedRows, at: number) {
    this.rows = rows;
    this.at = at;
  }

  get rowCount(): number {
    return this.rows.rowCount;
  }

  get(row: number): number {
    const { chunks, stride } = this.rows;
    const chunk = chunks[row >>> CHUNK_SHIFT]!;
    const at = (row & CHUNK_MASK) * stride + this.at;
    const low = chunk.getUint32(at, true);
    const high = chunk.getUint16(at + 4, true);
    // Most values have no high bits. Skipping the multiplication keeps them integers in V8.
    return high === 0 ? low : high * U32_RANGE + low;
  }

  set(row: number, value: number): void {
    this.put(this.rows.chunkToWrite(row), this.rows.startOf(row), value);
  }

  /** As {@link set}, for the row at `start` of a chunk. */
  put(chunk: DataView, start: number, value: number): void {
    chunk.setUint16(start + this.at + 4, value === value >>> 0 ? 0 : highBits(value), true);
    chunk.setUint32(start + this.at, value, true);
  }

  /** Its position in a row, and its size. */
  get place(): readonly [at: number, size: number] {
    return [this.at, 6];
  }

  /** Sets `count` rows from `firstRow` on. */
  scatter(firstRow: number, count: number, values: Float64Array): void {
    const { rows } = this;
    for (let i = 0; i < count;) {
      const chunk = rows.chunkToWrite(firstRow + i);
      const end = Math.min(count, ((firstRow + i) | CHUNK_MASK) + 1 - firstRow);
      for (let start = rows.startOf(firstRow + i); i < end; i += 1, start += rows.stride) {
        this.put(chunk, start, values[i]!);
      }
    }
  }

  /** Returns a column that reads this column's values from a snapshot of the rows. */
  of(frozen: PackedRows): PackedU48 {
    return new PackedU48(frozen, this.at);
  }
}

/** A column of safe integers of either sign. */
export class PackedF64 {
  readonly rows: PackedRows;
  readonly at: number;

  constructor(rows: PackedRows, at: number) {
    this.rows = rows;
    this.at = at;
  }

  get rowCount(): number {
    return this.rows.rowCount;
  }

  get(row: number): number {
    const { chunks, stride } = this.rows;
    return chunks[row >>> CHUNK_SHIFT]!.getFloat64((row & CHUNK_MASK) * stride + this.at, true);
  }

  set(row: number, value: number): void {
    this.put(this.rows.chunkToWrite(row), this.rows.startOf(row), value);
  }

  /** As {@link set}, for the row at `start` of a chunk. */
  put(chunk: DataView, start: number, value: number): void {
    if (!Number.isSafeInteger(value)) outOfRange(value);
    chunk.setFloat64(start + this.at, value, true);
  }

  /** Its position in a row, and its size. */
  get place(): readonly [at: number, size: number] {
    return [this.at, 8];
  }

  /** Sets `count` rows from `firstRow` on. */
  scatter(firstRow: number, count: number, values: Float64Array): void {
    const { rows } = this;
    for (let i = 0; i < count;) {
      const chunk = rows.chunkToWrite(firstRow + i);
      const end = Math.min(count, ((firstRow + i) | CHUNK_MASK) + 1 - firstRow);
      for (let start = rows.startOf(firstRow + i); i < end; i += 1, start += rows.stride) {
        this.put(chunk, start, values[i]!);
      }
    }
  }

  /** Returns a column that reads this column's values from a snapshot of the rows. */
  of(frozen: PackedRows): PackedF64 {
    return new PackedF64(frozen, this.at);
  }
}

/** Bits 32 to 47 of a value. */
function highBits(value: number): number {
  if (!(value >= 0 && value <= U48_MAX && Number.isInteger(value))) outOfRange(value);
  return Math.floor(value / U32_RANGE);
}

function outOfRange(value: number): never {
  throw new InvariantError(`a column cannot hold ${value}`);
}
