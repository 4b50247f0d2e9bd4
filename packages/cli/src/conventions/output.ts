// Results as tables for people or JSON for scripts. Results go to standard output, remarks to
// standard error, and control characters are escaped in every format.

import { Option } from 'commander';
import type { Command } from 'commander';
import type { CliContext } from '../host.ts';
import { safeLines, safeText, truncate, widthOf } from './text.ts';

const FORMATS = ['table', 'json', 'ndjson'] as const;
const GAP = '  ';

/** A column is never cut to less than this, even if the table then wraps. */
const COLUMN_WIDTH_MIN = 20;

/** The parsed options. */
export interface OutputOptions {
  readonly output?: (typeof FORMATS)[number];
  readonly headers?: boolean;
}

/** One column of a table. */
export interface Column<Row> {
  readonly header: string;
  /** Null, undefined and the empty string show as `-`, objects as JSON. */
  readonly value: (row: Row) => unknown;
  /** Free text, which is cut to fit a terminal. */
  readonly isElastic?: boolean;
}

/** Adds `--output` and `--no-headers`. */
export function withOutput(command: Command): Command {
  return command
    .addOption(new Option('-o, --output <format>', 'how to print the result').choices(FORMATS))
    .option('--no-headers', 'print tables without their header line');
}

/** The output of one command. */
export class Output {
  readonly format: (typeof FORMATS)[number];
  readonly #context: CliContext;
  readonly #hasHeaders: boolean;

  constructor(context: CliContext, options: OutputOptions) {
    this.format = options.output ?? 'table';
    this.#context = context;
    this.#hasHeaders = options.headers ?? true;
  }

  /** Prints rows: a table, a JSON array, or one JSON value per line. */
  list<Row>(rows: readonly Row[], columns: readonly Column<Row>[]): void {
    if (this.format === 'json') this.#json(rows);
    else if (this.format === 'ndjson') for (const row of rows) this.#json(row);
    else this.#table(rows, columns);
  }

  /** Prints one value: as JSON, or as labelled lines without those that are undefined. */
  record(value: unknown, fields: readonly (readonly [label: string, value: unknown])[]): void {
    if (this.format !== 'table') return this.#json(value);
    const shown = fields.filter(([, field]) => field !== undefined);
    this.#lines(shown.map(([label, field]) => [safeText(`${label}:`), cellOf(field)]));
  }

  /** Prints a further table below a record. JSON has it in the record already. */
  section<Row>(rows: readonly Row[], columns: readonly Column<Row>[]): void {
    if (this.format !== 'table' || rows.length === 0) return;
    this.#context.writeOut('\n');
    this.#table(rows, columns);
  }

  /** Prints the result of a change: as JSON, or as a sentence. */
  result(value: unknown, sentence: string): void {
    if (this.format === 'table') this.#context.writeOut(`${safeText(sentence)}\n`);
    else this.#json(value);
  }

  /** Prints a remark on standard error. */
  note(text: string): void {
    this.#context.writeError(`${safeText(text)}\n`);
  }

  /** `JSON.stringify` leaves C1 and bidirectional controls as they are. */
  #json(value: unknown): void {
    const text = JSON.stringify(value, undefined, this.format === 'json' ? 2 : undefined);
    this.#context.writeOut(`${safeLines(text)}\n`);
  }

  #table<Row>(rows: readonly Row[], columns: readonly Column<Row>[]): void {
    const lines = rows.map((row) => columns.map((column) => cellOf(column.value(row))));
    if (this.#hasHeaders) lines.unshift(columns.map((column) => column.header));
    const { isOutput, columns: widthMax } = this.#context.terminal;
    const elasticCount = columns.filter((column) => column.isElastic).length;
    if (!isOutput || elasticCount === 0) return this.#lines(lines);
    const fixedWidth = widthsOf(lines).reduce(
      (sum, width, i) => sum + GAP.length + (columns[i]!.isElastic ? 0 : width),
      0,
    );
    const share = Math.max(COLUMN_WIDTH_MIN, Math.floor((widthMax - fixedWidth) / elasticCount));
    const fit = (cell: string, i: number): string =>
      columns[i]!.isElastic ? truncate(cell, share) : cell;
    this.#lines(lines.map((cells) => cells.map(fit)));
  }

  #lines(lines: readonly (readonly string[])[]): void {
    const widths = widthsOf(lines);
    const pad = (cell: string, i: number): string =>
      i === widths.length - 1 ? cell : cell + ' '.repeat(widths[i]! - widthOf(cell));
    this.#context.writeOut(lines.map((cells) => `${cells.map(pad).join(GAP)}\n`).join(''));
  }
}

function cellOf(value: unknown): string {
  if (value === undefined || value === null || value === '') return '-';
  return safeText(typeof value === 'string' ? value : JSON.stringify(value));
}

function widthsOf(lines: readonly (readonly string[])[]): number[] {
  const widths: number[] = [];
  for (const cells of lines) {
    for (const [i, cell] of cells.entries()) widths[i] = Math.max(widths[i] ?? 0, widthOf(cell));
  }
  return widths;
}
