// CSV with a header: each row becomes a JSON object.

import { CsvError, Parser } from 'csv-parse';
import { CliError } from '../../conventions/exit.ts';
import { listOf, plural } from '../../conventions/text.ts';
import { LINE_BYTES_MAX, lineError, peek, readEach } from '../lines.ts';
import type { Line, Lines, Source } from '../lines.ts';
import { cellReader } from './cells.ts';
import { columnNamed } from './columns.ts';
import { findLayout, lineCountOf, widthOf } from './layout.ts';
import type { Layout, Row } from './layout.ts';

/** The layout is taken from this many lines. */
const SAMPLE_LINES = 50;

const TOTAL = /^\s*(?:(?:grand )?totals?|sum):?\s*$/i;

const QUOTE_FIX = 'put the whole value in quotes, and double each quote within it';

/** The options that apply to CSV. */
export interface CsvOptions {
  readonly delimiter?: string;
  readonly decimal?: string;
  /** By the name of the column. */
  readonly type?: Readonly<Record<string, string>>;
  readonly fromLine?: number;
}

/** How the input came to be read as CSV, and where remarks go. */
interface Circumstances {
  /** Nothing but the content says so. Any text is a CSV file of one column, so that is refused. */
  readonly isGuess: boolean;
  readonly note: (text: string) => void;
}

type ReadRow = Row & Pick<Line, 'endBytes'>;

/** Yields the rows below the header, each with the line on which it begins. */
export async function* readCsv(
  source: Source,
  input: Lines,
  options: CsvOptions,
  { isGuess, note }: Circumstances,
): AsyncGenerator<Line[]> {
  const { head, all } = await peek(input, (lines) => lines.length >= SAMPLE_LINES);
  const hints = { delimiter: options.delimiter, isHeaderFirst: options.fromLine !== undefined };
  const layout = findLayout(source, head.slice(0, SAMPLE_LINES), hints);
  if (layout === undefined) throw new CliError(`${source.name} has no header in its first lines`);
  const { header } = layout;
  if (isGuess && widthOf(header) < 2) {
    throw lineError(source, header.number, 'not JSON: for CSV with one column, pass --format csv');
  }
  const toObject = rowReader(source, layout, options);
  if (header.number > head[0]!.number || layout.isAllText) {
    note(`The header is on line ${header.number}: ${listOf(header.cells.filter(Boolean))}.`);
  }
  if (layout.unitsLine !== undefined) {
    note(
      `Line ${layout.unitsLine} counts as a message. If it holds units, remove it or pass --skip 1.`,
    );
  }
  let last: Row | undefined;
  yield* readEach(source, rowsOf(source, all, layout), (row) => {
    // Joined files repeat the header.
    const isHeader = header.cells.every((name, i) => name.trim() === row.cells[i]?.trim());
    if (widthOf(row) === 0 || row.number === header.number || (isHeader && widthOf(header) > 1))
      return undefined;
    last = row;
    return { number: row.number, endBytes: row.endBytes, text: toObject(row) };
  });
  if (last?.cells.some((cell) => TOTAL.test(cell)) === true) {
    note(`Line ${last.number} counts as a message, although it looks like a row of totals.`);
  }
}

/** Checks the header, and returns the function that turns a row into JSON text. */
function rowReader(
  source: Source,
  { header, delimiter }: Layout,
  options: CsvOptions,
): (row: Row) => string {
  const names = header.cells.slice(0, widthOf(header)).map((name) => name.trim());
  const repeated = names.find((name, i) => name !== '' && names.indexOf(name) < i);
  if (repeated !== undefined) {
    throw lineError(source, header.number, `two columns have the name "${repeated}": rename one`);
  }
  const types = new Map(
    Object.entries(options.type ?? {}).map(([given, type]) => {
      const name = columnNamed(given, names);
      if (name !== undefined) return [name, type];
      throw new CliError(`--type: there is no column "${given}"; there are ${listOf(names)}`);
    }),
  );
  const columns = names.map((name) => ({
    name,
    key: JSON.stringify(name),
    read: cellReader(types.get(name)),
  }));
  const style = { delimiter, decimal: options.decimal };
  return (row) => {
    const { cells } = row;
    if (cells.length < names.length || widthOf(row) > names.length) {
      const counts = `it has ${plural(cells.length, 'value')} and the header has ${names.length}`;
      const fix =
        cells.length < names.length
          ? 'complete or remove the row'
          : 'quote values that contain the delimiter';
      throw new CliError(`${counts}: ${fix}`);
    }
    const members: string[] = [];
    columns.forEach(({ name, key, read }, i) => {
      if (name === '' && cells[i]!.trim() === '') return;
      if (name === '') throw new CliError(`column ${i + 1} has a value but no name in the header`);
      try {
        members.push(`${key}:${read(cells[i]!, style)}`);
      } catch (error) {
        throw new CliError(`column "${name}": ${(error as Error).message}`);
      }
    });
    return `{${members.join(',')}}`;
  };
}

/** The records from the header on. */
async function* rowsOf(source: Source, input: Lines, layout: Layout): AsyncGenerator<ReadRow[]> {
  const rows: ReadRow[] = [];
  let { number } = layout.header;
  let endBytes = 0;
  const parser = new Parser({
    delimiter: layout.delimiter,
    record_delimiter: '\n',
    ltrim: layout.isSpaced,
    // Tab-separated files are written without quoting, so a quote within a value is text.
    relax_quotes: layout.delimiter === '\t',
    relax_column_count: true,
    max_record_size: LINE_BYTES_MAX,
    on_record: (cells: string[]) => {
      rows.push({ number, cells, endBytes });
      number += lineCountOf(cells);
      return null;
    },
  });
  // The callbacks of `write` and `end` get the same error.
  parser.on('error', () => {});
  async function* settle(
    send: (done: (error?: Error | null) => void) => void,
  ): AsyncGenerator<ReadRow[]> {
    const error = await new Promise<Error | null | undefined>(send);
    yield rows.splice(0);
    if (error) throw lineError(source, number, problemOf(error));
  }
  for await (const chunk of input) {
    const lines = chunk.filter((line) => line.number >= layout.header.number);
    endBytes = lines.at(-1)?.endBytes ?? endBytes;
    const text = lines.map((line) => (line.isCut === true ? line.text : `${line.text}\n`)).join('');
    yield* settle((done) => parser.write(text, done));
  }
  yield* settle((done) => parser.end(done));
}

function problemOf(error: Error): string {
  const code = error instanceof CsvError ? error.code : '';
  if (code === 'CSV_MAX_RECORD_SIZE')
    return 'the row exceeds 64 MiB: check that its quotes are closed';
  if (code === 'CSV_QUOTE_NOT_CLOSED') return `a quote is not closed: ${QUOTE_FIX}`;
  return code.includes('QUOTE') ? `a quote stands within a value: ${QUOTE_FIX}` : error.message;
}
