// Finds the row with the earliest deadline in a column. Only blocks of rows are kept in order, each by a bound that
// none of its deadlines is below. So most changes touch no index, and a search corrects the bounds that it meets.

import { F64Column } from './chunked-columns.ts';
import type { PackedF64 } from './packed-rows.ts';
import { SortedRows } from './sorted-rows.ts';

const BLOCK_ROWS = 64;

export class RowDeadlines {
  /** 0 stands for none. */
  readonly #column: PackedF64;
  readonly #bounds = new F64Column();
  /** (bound, block). */
  readonly #order = new SortedRows(2);
  /** The result of the last search, or 0 if it may have changed. */
  #first = 0;

  constructor(column: PackedF64) {
    this.#column = column;
  }

  /** The deadline of a row, or Infinity. Row 0 has none. */
  get(row: number): number {
    return (row && this.#column.get(row)) || Infinity;
  }

  set(row: number, deadlineUs: number): void {
    if (row === this.#first || deadlineUs < this.get(this.#first)) this.#first = 0;
    this.#column.set(row, deadlineUs === Infinity ? 0 : deadlineUs);
    const block = Math.floor(row / BLOCK_ROWS);
    this.#bounds.ensure(block + 1);
    if (deadlineUs < (this.#bounds.get(block) || Infinity)) this.#setBound(block, deadlineUs);
  }

  /** The row with the earliest deadline, or 0. */
  first(): number {
    while (this.#first === 0 && this.#order.count > 0) {
      const [boundUs, block] = this.#order.first([]) as [number, number];
      const end = Math.min((block + 1) * BLOCK_ROWS, this.#column.rowCount);
      let earliest = 0;
      for (let row = block * BLOCK_ROWS; row < end; row += 1)
        if (this.get(row) < this.get(earliest)) earliest = row;
      if (this.get(earliest) === boundUs) this.#first = earliest;
      else this.#setBound(block, this.get(earliest));
    }
    return this.#first;
  }

  #setBound(block: number, boundUs: number): void {
    const oldUs = this.#bounds.get(block);
    if (oldUs !== 0) this.#order.delete([oldUs, block]);
    if (boundUs !== Infinity) this.#order.add([boundUs, block]);
    this.#bounds.set(block, boundUs === Infinity ? 0 : boundUs);
  }
}
