// A checkpoint record whose rows are still as they lie in memory. Turning them into columns is most of the work of a
// large checkpoint, and needs no access to the state, so another thread can do it.

import type { ByteWriter } from '@queen-ts/base';
import { BATCH_ROWS_MAX, writeColumn } from './column-codec.ts';

const VALUES = new Float64Array(BATCH_ROWS_MAX);

/** Plain data. The record is `head`, then the columns of `rows`, then `tail`. */
export interface RowBatch {
  readonly head: Uint8Array;
  /** It may be a view of a frozen table. */
  readonly rows: Uint8Array;
  /** The size of a row. */
  readonly stride: number;
  /** For each column its position in a row, and its size: 4 or 6 for an integer, 8 for a float. */
  readonly columns: readonly (readonly [at: number, size: number])[];
  readonly tail: Uint8Array;
}

/** Writes the record of a batch. */
export function writeRowBatch(
  writer: ByteWriter,
  { head, rows, stride, columns, tail }: RowBatch,
): void {
  const view = new DataView(rows.buffer, rows.byteOffset, rows.length);
  const count = rows.length / stride;
  writer.raw(head);
  for (const [at, size] of columns) {
    readValues(view, at, stride, size, count);
    writeColumn(writer, VALUES, count);
  }
  writer.raw(tail);
}

function readValues(view: DataView, at: number, stride: number, size: number, count: number): void {
  const values = VALUES;
  if (size === 8)
    for (let i = 0; i < count; i += 1, at += stride) values[i] = view.getFloat64(at, true);
  else if (size === 4)
    for (let i = 0; i < count; i += 1, at += stride) values[i] = view.getUint32(at, true);
  else {
    for (let i = 0; i < count; i += 1, at += stride)
      values[i] = view.getUint32(at, true) + view.getUint16(at + 4, true) * 2 ** 32;
  }
}
