// Input with one JSON value on each line.

import { CliError } from '../conventions/exit.ts';
import { parseJson } from '../conventions/json.ts';
import { lineError, readLines } from './lines.ts';
import type { Line, Source } from './lines.ts';

/** How to read the lines. */
export interface JsonLinesFormat<T> {
  /** Turns a line into an item. It throws a CliError, to which the line number is added. */
  readonly read: (value: unknown, line: Line) => T;
  /** What to do about a line that is not JSON. */
  readonly hint: string;
  /** Earlier lines are skipped. */
  readonly fromLine?: number | undefined;
}

/** Yields items as their input arrives, skipping blank lines. All before a bad line are yielded first. */
export async function* readJsonLines<T>(
  source: Source,
  { read, hint, fromLine = 1 }: JsonLinesFormat<T>,
): AsyncGenerator<T[]> {
  for await (const lines of readLines(source)) {
    const items: T[] = [];
    for (const line of lines) {
      const text = line.text.trim();
      if (text === '' || line.number < fromLine) continue;
      try {
        items.push(read(parseJson(text), { ...line, text }));
      } catch (error) {
        yield items;
        throw lineError(source, line.number, problemOf(error, hint));
      }
    }
    yield items;
  }
}

function problemOf(error: unknown, hint: string): string {
  if (error instanceof CliError) return error.message;
  if (!(error instanceof SyntaxError)) throw error;
  // The parser saw one line, so its own line number would mislead.
  return `not JSON (${error.message.replace(/ \(line \d+ column \d+\)/, '')}): ${hint}`;
}
