// Reads of traces. A token with grants sees only the events of its queues.

import { isGranted } from '@queen-ts/protocol';
import { scanRows } from '../../state/scans.ts';
import { openText } from '../../state/sealed-text.ts';
import { RESULT_ROW_BYTES } from '../../state/view.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { splitTableKey, tableKey } from '../../tables/table-keys.ts';
import { messageParts, numbersOf, purposeOf, TRACE_ROW, traceOf, Traces } from './state.ts';
import type { StoredTrace } from './state.ts';

/** A page ends early once its events have this size. */
const PAGE_BYTES_MAX = 4 * 1024 * 1024;

/** The page of a list to read. */
export interface TracePaging {
  readonly limit: number;
  readonly offset: number;
}

/** A page, and the length of the whole list. */
export interface TracePage<T> {
  readonly rows: T[];
  total: number;
}

/** The retained events of one name. */
export interface TraceName {
  readonly name: string;
  events: number;
  messages: number;
  lastUs: number;
}

/** Lists the names in byte order. Only for a caller with grants does it count them, since it sees only some. */
export function* readTraceNames(
  view: EngineView,
  { limit, offset }: TracePaging,
): Read<TracePage<TraceName>> {
  const { table, namesByTenant } = view.state.feature(Traces);
  const { tenant, grants } = view.scope;
  const total = grants === undefined ? (namesByTenant.get(tenant) ?? 0) : undefined;
  if (total !== undefined && offset >= total) return { rows: [], total };
  const page: TracePage<TraceName> = { rows: [], total: 0 };
  let last: TraceName | undefined;
  yield* scanRows(view, { table, prefix: tableKey(tenant, TRACE_ROW.COUNTS, '') }, (row) => {
    const [, , name = '', queue = ''] = splitTableKey(row.key, 3);
    if (!isGranted(grants, queue)) return true;
    if (last?.name !== name) {
      if (total !== undefined && page.rows.length >= limit) return false;
      last = { name, events: 0, messages: 0, lastUs: 0 };
      if (page.total >= offset && page.rows.length < limit) page.rows.push(last);
      page.total += 1;
    }
    const [events = 0, messages = 0, lastUs = 0] = numbersOf(row.value);
    last.events += events;
    last.messages += messages;
    last.lastUs = Math.max(last.lastUs, lastUs);
    return true;
  });
  return { ...page, total: total ?? page.total };
}

/** Lists the events of a name, newest first. */
export function* readTracesByName(
  view: EngineView,
  name: string,
  { limit, offset }: TracePaging,
): Read<TracePage<StoredTrace>> {
  const { table } = view.state.feature(Traces);
  const { tenant, grants } = view.scope;
  const page: TracePage<StoredTrace> = { rows: [], total: 0 };
  yield* scanRows(view, { table, prefix: tableKey(tenant, TRACE_ROW.COUNTS, name, '') }, (row) => {
    if (isGranted(grants, splitTableKey(row.key, 3)[3]!)) page.total += numbersOf(row.value)[0]!;
    return true;
  });
  if (offset >= page.total) return page;
  let seen = 0;
  let bytes = 0;
  yield* scanRows(view, { table, prefix: tableKey(tenant, TRACE_ROW.BY_NAME, name, '') }, (row) => {
    if (!isGranted(grants, splitTableKey(row.key, 4)[4]!)) return true;
    seen += 1;
    if (seen <= offset) return true;
    const { value } = table.get(row.value)!;
    view.charge(value.length >>> 4);
    bytes += value.length;
    page.rows.push(keptTrace(view, value));
    return page.rows.length < limit && seen < page.total && bytes < PAGE_BYTES_MAX;
  });
  return page;
}

/** Lists the events of a message, newest first. They outlive the message and its partition. */
export function* readMessageTraces(
  view: EngineView,
  message: Pick<StoredTrace, 'partition' | 'transactionId'>,
  { limit, offset }: TracePaging,
): Read<TracePage<StoredTrace>> {
  const { table } = view.state.feature(Traces);
  const { tenant, grants } = view.scope;
  const page: TracePage<StoredTrace> = { rows: [], total: 0 };
  if (message.partition === 0) return page;
  const prefix = tableKey(tenant, TRACE_ROW.EVENT, ...messageParts(message), '');
  let bytes = 0;
  yield* scanRows(view, { table, prefix }, ({ value }) => {
    // All events of a message have the same queue.
    if (page.total === 0 && !isGranted(grants, traceOf(value).queue)) return false;
    page.total += 1;
    if (page.total <= offset || page.rows.length >= limit || bytes >= PAGE_BYTES_MAX) return true;
    bytes += value.length;
    page.rows.push(keptTrace(view, value));
    return true;
  });
  return page;
}

/** A response has each event twice, and most of its fields in two spellings. */
function keptTrace(view: EngineView, value: Uint8Array): StoredTrace {
  view.keep(2 * (value.length + RESULT_ROW_BYTES));
  const event = traceOf(value);
  const data = openText(view.state, view.scope.tenant, purposeOf(event.sequence), event.data);
  return { ...event, data };
}

/** The share of the memory budget that the traces of all tenants use, in bytes. */
export function* readTraceBytes({ state }: EngineView): Read<number> {
  yield;
  return state.feature(Traces).table.usedBytes;
}
