// Scans of an ordered table that tolerate writes to it, between the slices of a read or afterwards.

import type { KeyRange, OrderedTable } from '../tables/ordered-table.ts';
import type { Row } from '../tables/page.ts';
import { splitTableKey, tableKey } from '../tables/table-keys.ts';
import type { EngineView, Read } from './view.ts';

/** The fixed work per row, and the number of bytes that count as one unit of work. */
const ROW_UNITS = 16;
const UNIT_BYTES = 16;

/** The work of adding up one page, and the pages of one step. */
const PAGE_UNITS = 2;
const STEP_PAGES = 512;

/** Visits rows in key order until `visit` returns false. A row is valid until `visit` returns. */
export function* scanRows(
  view: EngineView,
  { table, prefix, after }: KeyRange & { readonly table: OrderedTable },
  visit: (row: Row) => boolean,
): Read<void> {
  for (let from = after; ; yield) {
    const before = from;
    for (const row of table.rows({ prefix, after: from })) {
      if (!visit(row)) return;
      if (!view.spend(ROW_UNITS + Math.floor(row.value.length / UNIT_BYTES))) continue;
      from = row.key.slice();
      break;
    }
    if (from === before) return;
  }
}

/** The number and the size of the rows whose key starts with `prefix`. */
export function* measureRows(
  view: EngineView,
  table: OrderedTable,
  prefix: Uint8Array,
): Read<{ count: number; usedBytes: number }> {
  const sum = { count: 0, usedBytes: 0 };
  for (let from: Uint8Array | undefined = prefix; from !== undefined;) {
    const part = table.measure(prefix, from, STEP_PAGES);
    sum.count += part.count;
    sum.usedBytes += part.usedBytes;
    from = part.next;
    if (view.spend(part.pages * PAGE_UNITS)) yield;
  }
  return sum;
}

/** Copies of the first keys with a prefix, for a caller that deletes them. */
export function firstKeys(table: OrderedTable, prefix: Uint8Array, countMax: number): Uint8Array[] {
  const keys: Uint8Array[] = [];
  for (const { key } of table.rows({ prefix })) {
    if (keys.length >= countMax) break;
    keys.push(key.slice());
  }
  return keys;
}

/** Sorts after every key, since UTF-8 has no such byte. */
const LAST_KEY = Uint8Array.of(0xff);

/** The names that follow a tenant in the keys of a table, each once and in order. */
export function* namesIn(table: OrderedTable, tenant: string): Generator<string> {
  for (let after: Uint8Array | undefined; ;) {
    const [row] = table.rows({ prefix: tableKey(tenant, ''), after });
    if (row === undefined) return;
    const name = splitTableKey(row.key, 2)[1]!;
    yield name;
    after = tableKey(tenant, name, LAST_KEY);
  }
}
