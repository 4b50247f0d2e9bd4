// Aligned columns. On a terminal, columns of free text are cut to its width; in a pipe nothing is cut.

import type { Terminal } from '../host.ts';
import { stringifyJson } from './json.ts';
import { safeText, truncate, widthOf } from './text.ts';

const GAP = '  ';

/** A column is never cut to less than this, even if the table then wraps. */
const CUT_WIDTH_MIN = 20;

/** One long cell does not widen its column beyond this. */
const PADDED_WIDTH_MAX = 120;

/** One column of a table. */
export interface Column<Row> {
  readonly header: string;
  /** Null, undefined and the empty string show as `-`, objects as JSON. */
  readonly value: (row: Row) => unknown;
  /** Free text, which is cut to fit a terminal. */
  readonly isElastic?: boolean;
}

/** A table whose rows may come in parts. Its columns only ever widen. */
export class Table<Row> {
  readonly #columns: readonly Column<Row>[];
  readonly #terminal: Terminal;
  readonly #widths: number[];
  #isHeaderDue: boolean;

  constructor(columns: readonly Column<Row>[], terminal: Terminal, hasHeader: boolean) {
    this.#columns = columns;
    this.#terminal = terminal;
    this.#widths = columns.map(() => 0);
    this.#isHeaderDue = hasHeader;
  }

  /** The lines of some rows; the first call includes the header. */
  render(rows: readonly Row[]): string {
    const lines = rows.map((row) => this.#columns.map((column) => cellOf(column.value(row))));
    if (this.#isHeaderDue) lines.unshift(this.#columns.map((column) => column.header));
    this.#isHeaderDue = false;
    for (const cells of lines) {
      for (const [i, cell] of cells.entries()) {
        this.#widths[i] = Math.max(this.#widths[i]!, widthOf(cell));
      }
    }
    const limits = this.#limits();
    const fit = (cell: string, i: number): string => {
      const shown = limits[i] === Infinity ? cell : truncate(cell, limits[i]!);
      if (i === limits.length - 1) return shown;
      const width = Math.min(this.#widths[i]!, limits[i]!, PADDED_WIDTH_MAX);
      return shown + ' '.repeat(Math.max(0, width - widthOf(shown)));
    };
    return lines.map((cells) => `${cells.map(fit).join(GAP)}\n`).join('');
  }

  /** The elastic columns share what the others leave, and a narrow one leaves its share to the rest. */
  #limits(): number[] {
    const widths = this.#widths;
    const limits = widths.map(() => Infinity);
    if (!this.#terminal.isOutput) return limits;
    const elastic = [...widths.keys()].filter((i) => this.#columns[i]!.isElastic);
    let free = this.#terminal.columns - GAP.length * (widths.length - 1);
    for (const [i, width] of widths.entries()) if (!elastic.includes(i)) free -= width;
    for (const [done, i] of elastic.toSorted((a, b) => widths[a]! - widths[b]!).entries()) {
      limits[i] = Math.max(CUT_WIDTH_MIN, Math.floor(free / (elastic.length - done)));
      free -= Math.min(limits[i], widths[i]!);
    }
    return limits;
  }
}

function cellOf(value: unknown): string {
  if (value === undefined || value === null || value === '') return '-';
  return safeText(typeof value === 'string' ? value : stringifyJson(value));
}
