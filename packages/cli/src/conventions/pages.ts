// Prints a listing that the broker serves in pages, one page at a time.

import type { CliContext } from '../host.ts';
import type { Column, Output } from './output.ts';

const PAGE_SIZE = 1000;

/** A listing. */
export interface Paged<Row> {
  /** Most rows in all. */
  readonly limit: number;
  /** `nextAfter` is null on the last page. */
  readonly read: (
    limit: number,
    after: string | undefined,
  ) => Promise<{ readonly rows: readonly Row[]; readonly nextAfter: string | null }>;
  readonly columns: readonly Column<NoInfer<Row>>[];
  /** What to say in place of an empty table. */
  readonly none: string;
}

/** Prints up to `limit` rows, and says so if there may be more. */
export async function printPages<Row>(
  context: CliContext,
  out: Output,
  { limit, read, columns, none }: Paged<Row>,
): Promise<void> {
  const stream = out.stream(columns);
  let left = limit;
  let after: string | undefined;
  do {
    const { rows, nextAfter } = await read(Math.min(left, PAGE_SIZE), after);
    stream.write(rows);
    left -= rows.length;
    after = nextAfter ?? undefined;
  } while (after !== undefined && left > 0 && (await context.drainOut()));
  stream.end(none);
  if (after !== undefined && left <= 0) out.note('There may be more: raise --limit.');
}
