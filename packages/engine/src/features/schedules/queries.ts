// Reads of schedules. A caller with grants sees those whose queue it is granted. Names must not contain NUL.

import { cloneBytes } from '@queen-ts/base';
import { isGranted } from '@queen-ts/protocol';
import type { ScheduleRow } from '@queen-ts/protocol';
import { indexedKey } from '../../state/background/turn-index.ts';
import type { EngineView, Read } from '../../state/view.ts';
import type { Row } from '../../tables/page.ts';
import { splitTableKey, tableKey } from '../../tables/table-keys.ts';
import { decodeSchedule, Schedules } from './state.ts';

/** What looking at one row costs, in units of work. */
const ROW_UNITS = 64;

const NO_BYTES = new Uint8Array(0);

/** A schedule. It shares no memory with the state. */
export interface ScheduleView extends ScheduleRow {
  readonly name: string;
}

/** Which schedules to list. */
export interface SchedulePage {
  readonly prefix: string;
  /** Undefined for those of all queues. */
  readonly queue: string | undefined;
  readonly after: string;
  readonly limit: number;
}

/** The schedules of all tenants. */
export interface ScheduleTotals {
  readonly counts: { readonly active: number; readonly paused: number; readonly failing: number };
  /** How long the earliest one has been waiting for the leader. */
  readonly lateUs: number;
  readonly fires: Schedules['fires'];
}

/** One schedule with its headers and its payload, which is sealed when it has a fingerprint. */
export function* readSchedule(view: EngineView, name: string): Read<ScheduleView | undefined> {
  if (view.spend(ROW_UNITS)) yield;
  const row = view.state.feature(Schedules).table.get(tableKey(view.scope.tenant, name));
  return row && viewOf(view, row, cloneBytes);
}

/** Up to `limit` schedules whose names follow `after` in byte order, without their headers and payloads. */
export function* readSchedules(
  view: EngineView,
  page: SchedulePage,
): Read<{ readonly schedules: readonly ScheduleView[]; readonly isTruncated: boolean }> {
  if (page.queue?.isWellFormed() === false) return { schedules: [], isTruncated: false };
  // This throws `forbidden` without a grant for the queue, which need not exist.
  if (page.queue !== undefined) view.queueNamed(page.queue);
  const { tenant, grants } = view.scope;
  const { table, turns } = view.state.feature(Schedules);
  const { queue } = page;
  const keyOf = (name: string): Uint8Array =>
    queue === undefined ? tableKey(tenant, name) : tableKey(tenant, queue, tableKey(tenant, name));
  const prefix = keyOf(page.prefix);
  const schedules: ScheduleView[] = [];
  for (let after = keyOf(page.after); ;) {
    const [next] = (queue === undefined ? table : turns.table).rows({ prefix, after });
    if (next === undefined) return { schedules, isTruncated: false };
    after = next.key.slice();
    const row = queue === undefined ? next : table.get(indexedKey(after))!;
    const schedule = viewOf(view, row, () => NO_BYTES);
    if (schedule !== undefined) {
      if (schedules.length === page.limit) return { schedules, isTruncated: true };
      schedules.push(schedule);
      view.keep(row.key.length);
    }
    if (view.spend(ROW_UNITS + (grants?.length ?? 0))) yield;
  }
}

/** Totals for metrics. It ignores the view's scope. */
export function* readScheduleTotals(view: EngineView): Read<ScheduleTotals> {
  if (view.spend(1)) yield;
  const { table, counts, fires } = view.state.feature(Schedules);
  return {
    counts: { active: table.count - counts.paused - counts.failing, ...counts },
    lateUs: Math.max(0, view.state.calendar.dateUs(view.nowUs) - table.nextDeadlineUs),
    fires: { ...fires },
  };
}

function viewOf(
  { scope }: EngineView,
  row: Row,
  keep: (content: Uint8Array) => Uint8Array,
): ScheduleView | undefined {
  const { definition, ...rest } = decodeSchedule(row);
  if (!isGranted(scope.grants, definition.queue)) return undefined;
  const [, name = ''] = splitTableKey(row.key, 1);
  const fingerprint = cloneBytes(definition.fingerprint);
  const content = { headers: keep(definition.headers), payload: keep(definition.payload) };
  return { ...rest, name, definition: { ...definition, ...content, fingerprint } };
}
