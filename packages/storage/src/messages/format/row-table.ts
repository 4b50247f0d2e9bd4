// The content of a directory page: rows as columns of fixed width, which are searched without decoding them.
// Numbers are little-endian.
//
//   size       field
//   4          number of rows, n
//   13 × 9     for each column: its least value (float64), and its width in bytes (0, 1, 2, 4, or 8 for a float64)
//   n × width  for each column: its values minus the least

import { ROW } from '@queen-ts/base';
import type { RowList, Rows } from '@queen-ts/base';

import { viewOf } from '../../big-endian.ts';

/** All columns before this one are stored. */
const COLUMNS = ROW.FAMILY;
const COLUMN_BYTES = 9;
const HEADER_BYTES = 4 + COLUMNS * COLUMN_BYTES;

let scratch = new DataView(new ArrayBuffer(0));

/** Encodes the first `count` rows. The result is valid until the next call. */
export function encodeRows(rows: RowList, count: number = rows.count): Uint8Array {
  const sizeMax = HEADER_BYTES + COLUMNS * count * 8;
  if (scratch.byteLength < sizeMax) scratch = new DataView(new ArrayBuffer(sizeMax));
  scratch.setUint32(0, count, true);
  let at = HEADER_BYTES;
  for (let column = 0; column < COLUMNS; column += 1)
    at += count * encodeColumn(rows, count, column, at);
  return new Uint8Array(scratch.buffer, 0, at);
}

/** Returns the width of the column. */
function encodeColumn(rows: RowList, count: number, column: number, start: number): number {
  const view = scratch;
  let least = Infinity;
  let most = 0;
  for (let row = 0; row < count; row += 1) {
    const value = rows.get(row, column);
    if (value < least) least = value;
    if (value > most) most = value;
  }
  const width = widthOf(most - least);
  view.setFloat64(4 + column * COLUMN_BYTES, least, true);
  view.setUint8(12 + column * COLUMN_BYTES, width);
  for (let row = 0, at = start; width > 0 && row < count; row += 1, at += width) {
    const value = rows.get(row, column) - least;
    if (width === 1) view.setUint8(at, value);
    else if (width === 2) view.setUint16(at, value, true);
    else if (width === 4) view.setUint32(at, value, true);
    else view.setFloat64(at, value, true);
  }
  return width;
}

function widthOf(range: number): number {
  return [0, 1, 2, 4].find((size) => range < 256 ** size) ?? 8;
}

/** Whether bytes have exactly the size that they would have as a table. */
export function isRowTable(bytes: Uint8Array): boolean {
  if (bytes.length < HEADER_BYTES) return false;
  const count = viewOf(bytes).getUint32(0, true);
  const widths = Array.from({ length: COLUMNS }, (_, column) => bytes[12 + column * COLUMN_BYTES]!);
  const rowBytes = widths.reduce(
    (sum, width) => sum + ([0, 1, 2, 4, 8].includes(width) ? width : NaN),
    0,
  );
  return (rowBytes > 0 || count === 1) && bytes.length === HEADER_BYTES + count * rowBytes;
}

/** Reads rows from verified bytes. */
export class RowTable implements Rows {
  readonly count: number;
  readonly #view: DataView;
  readonly #least: number[] = [];
  readonly #widths: number[] = [];
  readonly #starts: number[] = [];

  constructor(bytes: Uint8Array) {
    const view = viewOf(bytes);
    this.#view = view;
    this.count = view.getUint32(0, true);
    for (let column = 0, at = HEADER_BYTES; column <= COLUMNS; column += 1) {
      const isStored = column < COLUMNS;
      const width = isStored ? view.getUint8(12 + column * COLUMN_BYTES) : 0;
      this.#least.push(isStored ? view.getFloat64(4 + column * COLUMN_BYTES, true) : 0);
      this.#widths.push(width);
      this.#starts.push(at);
      at += width * this.count;
    }
  }

  get(row: number, column: number): number {
    const width = this.#widths[column]!;
    const least = this.#least[column]!;
    if (width === 0) return least;
    const at = this.#starts[column]! + row * width;
    if (width === 2) return least + this.#view.getUint16(at, true);
    if (width === 4) return least + this.#view.getUint32(at, true);
    return least + (width === 1 ? this.#view.getUint8(at) : this.#view.getFloat64(at, true));
  }
}

/** The address in its entry at which a row's piece ends, or the block that the row points to. */
export function endOf(rows: Rows, row: number): number {
  return rows.get(row, ROW.FROM) + (rows.get(row, ROW.LENGTH) || rows.get(row, ROW.BLOCK_SIZE));
}
