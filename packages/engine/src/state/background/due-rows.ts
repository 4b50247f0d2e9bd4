// Background work for the rows of an ordered table whose deadline has passed. The queues of a tenant take turns, and
// the rows of one queue go in the order of their deadlines.

import type { OrderedTable } from '../../tables/ordered-table.ts';
import type { Row } from '../../tables/page.ts';
import { prefixRange, splitTableKey, tableKey } from '../../tables/table-keys.ts';
import type { PlanContext } from '../plan-context.ts';
import type { State } from '../state.ts';
import type { BackgroundWork, Progress, Task } from './work.ts';

/** What a feature does with its due rows. */
export interface DueRows extends Pick<BackgroundWork, 'job' | 'itemsMax'> {
  readonly table: (state: State) => OrderedTable;
  /**
   * For keys of `tableKey`: the length of the prefix that the rows of one turn share, such as {@link byQueue}.
   * Null for other keys, whose rows all go in the order of their deadlines.
   */
  readonly turns: ((key: Uint8Array) => number) | null;
  /** How long the earliest row waits, so that others share its entry. */
  readonly delayUs?: number;
  /** While this holds, no row is due. */
  readonly isHeld?: (state: State) => boolean;
  /** Must remove the row or move its deadline, now or after a bounded number of calls. `row` is a copy. */
  readonly plan: (context: PlanContext, row: Row, tenant: string) => Progress | void;
}

/** All rows of a tenant share their turns. */
export function byTenant(key: Uint8Array): number {
  return key.indexOf(0) + 1;
}

/** The part of a key after the tenant, usually a queue, has turns of its own. */
export function byQueue(key: Uint8Array): number {
  return key.indexOf(0, key.indexOf(0) + 1) + 1;
}

/** The work on the due rows of a table. */
export function dueRows(rows: DueRows): BackgroundWork {
  const { job, itemsMax, table, turns, delayUs = 0, isHeld, plan } = rows;
  return {
    job,
    itemsMax,
    nextUs: (state) => (isHeld?.(state) ? Infinity : table(state).nextDeadlineUs + delayUs),
    dueTenants:
      turns === null ? undefined : (state) => dueTenantsOf(table(state), () => state.nowUs),
    planItem(context, task) {
      const { state } = context;
      const row =
        turns === null
          ? table(state).firstDue(state.nowUs)
          : dueRowOf(table(state), state.nowUs, task, turns);
      if (row === undefined || isHeld?.(state)) return 'idle';
      const { key, value, deadlineUs } = row;
      const copy = { key: key.slice(), value: value.slice(), deadlineUs };
      return plan(context, copy, task.tenant) ?? 'planned';
    },
  };
}

/** The tenants with a due row. The table may change between two of them. */
export function* dueTenantsOf(table: OrderedTable, nowUs: () => number): Generator<string> {
  for (let from: Uint8Array = new Uint8Array(0); ;) {
    const key = table.nextDue(nowUs(), from)?.key;
    if (key === undefined) return;
    const prefix = key.subarray(0, byTenant(key));
    from = prefixRange(prefix).toExclusive;
    yield splitTableKey(prefix, 1)[0];
  }
}

/** The earliest due row of the queue whose turn it is. */
export function dueRowOf(
  table: OrderedTable,
  nowUs: number,
  task: Task,
  turns: (key: Uint8Array) => number,
): Row | undefined {
  const { keys } = task;
  const row = keys && !task.isNewTurn && table.firstDueIn(nowUs, keys.from, keys.toExclusive);
  if (row) return row;
  const key = nextDueKey(table, nowUs, task);
  task.keys = key && prefixRange(key.subarray(0, turns(key)));
  return task.keys && table.firstDueIn(nowUs, task.keys.from, task.keys.toExclusive);
}

/** The key of the tenant's first due row after `task.keys`, or else of its first due row of all. */
function nextDueKey(
  table: OrderedTable,
  nowUs: number,
  { tenant, keys }: Task,
): Uint8Array | undefined {
  const own = keys?.from.subarray(0, byTenant(keys.from)) ?? tableKey(tenant, '');
  const from = (start: Uint8Array): Uint8Array | undefined => {
    const key = table.nextDue(nowUs, start)?.key;
    return key && own.every((byte, i) => key[i] === byte) ? key : undefined;
  };
  return (keys && from(keys.toExclusive)) ?? from(own);
}
