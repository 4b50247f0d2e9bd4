// Reads of pending timers, in the caller's scope.

import { BrokerError, isGranted } from '@queen-ts/protocol';
import type { TimerAddress } from '@queen-ts/protocol';
import { TopList } from '../../state/top-list.ts';
import { BLOCK_READ_UNITS } from '../../state/view.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { tableKey } from '../../tables/table-keys.ts';
import { isTimerGranted, OTHERS_TIMER, readsAllPartitions } from './granted.ts';
import { addressOf } from './key.ts';
import { splitError } from './order.ts';
import { readHead, readRecord } from './record.ts';
import type { TimerHead } from './record.ts';
import { decodeRow, Timers } from './state.ts';
import type { FireCounts, TimerRow, TimerUsage } from './state.ts';

/** The cost of visiting one row or queue name, in units of work. */
const ROW_UNITS = 4;

/** A page ends early once its records, without payloads, have this size. */
const PAGE_BYTES_MAX = 4 * 1024 * 1024;

/** The most timers of other partitions that one request reads. Only a timer's record on disk names its partition. */
const SKIPPED_MAX = 4096;

/** A pending timer without its payload. `headers` is a borrowed view. */
export interface TimerView
  extends TimerAddress, TimerHead, Pick<TimerRow, 'createdUs' | 'attempts' | 'lastError'> {}

/** The timers of all tenants. */
export interface TimerTotals {
  readonly count: number;
  /** How long the earliest timer has been overdue. */
  readonly lateUs: number;
  readonly fires: FireCounts;
}

/** Which timers of a queue to read. */
export interface TimerFilter {
  readonly queue: string;
  /** The key prefix; empty for all timers. */
  readonly prefix: string;
}

/** One timer with its payload, which is a borrowed view and is sealed when `isSealed`. Throws `scope_denied` for another entity's. */
export function* readTimer(
  view: EngineView,
  { queue, timerKey }: TimerAddress,
): Read<(TimerView & { readonly payload: Uint8Array }) | undefined> {
  const key = grantedKey(view, queue, timerKey);
  if (view.spend(BLOCK_READ_UNITS)) yield;
  const row = view.state.feature(Timers).get(key);
  const timer = row && viewOf(row, readRecord(view.state, row));
  // The response has the payload in base64.
  view.keep(Math.ceil(((timer?.payload.length ?? 0) * 4) / 3));
  if (timer === undefined || isTimerGranted(view.scope, 'read', timer, timer.partition))
    return timer;
  throw new BrokerError(OTHERS_TIMER.code, OTHERS_TIMER.message);
}

/**
 * Up to `limit` of the caller's timers whose keys follow `after`, in the byte order of their keys. A page that ends
 * among the timers of others has `skippedKey`, after which the next one starts. The caller must not see that key.
 */
export function* readTimers(
  view: EngineView,
  page: TimerFilter & { readonly after: string; readonly limit: number },
): Read<{
  readonly timers: readonly TimerView[];
  readonly isTruncated: boolean;
  readonly skippedKey?: string;
}> {
  const { state } = view;
  const prefix = grantedKey(view, page.queue, page.prefix);
  let after = tableKey(view.scope.tenant, page.queue, page.after);
  const timers: TimerView[] = [];
  for (let bytes = 0, skipped = 0; ;) {
    const [next] = state.feature(Timers).table.rows({ prefix, after });
    if (next === undefined) return { timers, isTruncated: false };
    const row = decodeRow(next);
    const timer = grantedTimer(view, page.queue, row);
    if (timer !== undefined) {
      if (timers.length === page.limit || bytes >= PAGE_BYTES_MAX)
        return { timers, isTruncated: true };
      timers.push(timer);
      bytes += row.headSize;
      view.keep(row.headSize + row.key.length);
    } else if (addressOf(row.key).queue === page.queue && ++skipped === SKIPPED_MAX)
      return { timers, isTruncated: true, skippedKey: addressOf(row.key).timerKey };
    after = row.key;
    if (view.spend(BLOCK_READ_UNITS)) yield;
  }
}

/** Counts the caller's timers. With a prefix or a grant for some partitions it walks their rows, and sees changes that are made meanwhile. */
export function* readTimerCount(view: EngineView, filter: TimerFilter): Read<number> {
  const timers = view.state.feature(Timers);
  const { table, usage } = timers;
  const prefix = grantedKey(view, filter.queue, filter.prefix);
  const isAll = readsAllPartitions(view.scope, filter.queue, filter.prefix);
  if (filter.prefix === '' && isAll)
    return usage.get(view.scope.tenant)?.queues.get(filter.queue)?.count ?? 0;
  let [count, skipped] = [0, 0];
  for (let after: Uint8Array | undefined = undefined; ; yield) {
    const rows = table.rows({ prefix, after });
    after = undefined;
    for (const row of rows) {
      const isCounted = isAll
        ? timers.ownerOf(row.key).queue === filter.queue
        : grantedTimer(view, filter.queue, decodeRow(row)) !== undefined;
      if (isCounted) count += 1;
      else if (!isAll && ++skipped > SKIPPED_MAX) {
        throw new BrokerError(
          'bad_request',
          `a count may pass at most ${SKIPPED_MAX} timers of partitions without a grant: send a longer prefix, or list the timers in pages`,
        );
      }
      if (!view.spend(isAll ? ROW_UNITS : BLOCK_READ_UNITS)) continue;
      after = row.key.slice();
      break;
    }
    if (after === undefined) return count;
  }
}

/** The first `limit` queues, by name, that have timers and follow `after`. */
export function* readTimerQueues(
  view: EngineView,
  { after, limit }: { readonly after: string; readonly limit: number },
): Read<{
  readonly queues: readonly { readonly queue: string; readonly count: number }[];
  readonly isTruncated: boolean;
}> {
  type Counted = { readonly queue: string; readonly count: number };
  const first = new TopList<Counted>(limit + 1, (a, b) => (a.queue < b.queue ? -1 : 1));
  yield* eachQueue(view, (queue, { count }) => {
    if (queue > after) first.offer({ queue, count });
  });
  const queues = yield* first.drain(view);
  return { queues: queues.slice(0, limit), isTruncated: queues.length > limit };
}

/** The number and stored size of the caller's timers. */
export function* readTimerUsage(view: EngineView): Read<TimerUsage> {
  const { tenant, grants } = view.scope;
  if (grants === undefined) {
    const { count = 0, bytes = 0 } = view.state.feature(Timers).usage.get(tenant) ?? {};
    return { count, bytes };
  }
  const sum = { count: 0, bytes: 0 };
  yield* eachQueue(view, (_queue, { count, bytes }) => {
    sum.count += count;
    sum.bytes += bytes;
  });
  return sum;
}

/** Timer totals for metrics. It ignores the view's scope. */
export function* readTimerTotals(view: EngineView): Read<TimerTotals> {
  if (view.spend(1)) yield;
  const { table, fires } = view.state.feature(Timers);
  const lateUs = Math.max(0, view.nowUs - table.nextDeadlineUs);
  return { count: table.count, lateUs, fires: { ...fires } };
}

function* eachQueue(
  view: EngineView,
  visit: (queue: string, usage: TimerUsage) => void,
): Read<void> {
  const { tenant, grants } = view.scope;
  // Iterate a copy of the names: a queue that loses its last timer and gets a new one would be seen twice.
  const queues = view.state.feature(Timers).usage.get(tenant)?.queues;
  for (const queue of Array.from(queues?.keys() ?? [])) {
    const usage = queues?.get(queue);
    if (usage !== undefined && isGranted(grants, queue)) visit(queue, usage);
    if (view.spend(ROW_UNITS + (grants?.length ?? 0))) yield;
  }
}

/** Throws `forbidden` without a grant for the queue, which need not exist. */
function grantedKey(view: EngineView, queue: string, timerKey: string): Uint8Array {
  view.queueNamed(queue);
  return tableKey(view.scope.tenant, queue, timerKey);
}

/** Undefined for a timer of another queue, or of a partition that the caller has no grant for. */
function grantedTimer(view: EngineView, queue: string, row: TimerRow): TimerView | undefined {
  if (addressOf(row.key).queue !== queue) return undefined;
  const timer = viewOf(row, readHead(view.state, row));
  return isTimerGranted(view.scope, 'read', timer, timer.partition) ? timer : undefined;
}

function viewOf<T extends TimerHead>(row: TimerRow, record: T): T & TimerView {
  const { queue, timerKey } = addressOf(row.key);
  const { createdUs, attempts, lastError } = row;
  return { ...record, queue, timerKey, createdUs, attempts, lastError: splitError(lastError).code };
}
