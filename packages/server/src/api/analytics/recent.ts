// Rates and lag up to now, for charts and live views, and the consumers of each group.

import { COUNT } from '@queen-ts/engine';
import { QueryError } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import type { ConsumerQuery, ConsumerRow } from '../../monitoring/consumer-report.ts';
import { ACTIVITY_LAYOUT } from '../../monitoring/history/columns.ts';
import type { Backlog, MergedBucket } from '../../monitoring/history/merge.ts';
import { ALL } from '../../monitoring/history/queue-history.ts';
import { COARSE, combine, FINE, floorTo, zeros } from '../../monitoring/history/timeline.ts';
import type { Row } from '../../monitoring/history/timeline.ts';
import { isUnavailable } from '../../monitoring/monitor.ts';
import type { Reports } from '../../monitoring/monitor.ts';
import { parameter } from '../contract/index.ts';
import type { Call, Parameter, Shown, Values } from '../contract/index.ts';
import {
  accessOf,
  gatherHistory,
  grantedQueue,
  instant,
  rounded,
  secondsOf,
  SELECTION_QUERY,
  selectionOf,
  wallMs,
} from './history-query.ts';
import type { TimeRange } from './history-query.ts';
import type { ConsumerList, History, QueueRates } from './schemas.ts';

/** How far back each resolution reaches, in seconds. */
export const FINE_SECONDS = 900;
export const COARSE_SECONDS = 21_600;

/** A group with a backlog has no consumer once nothing has popped for this long. */
const NO_CONSUMER_MS = 60_000;

type RecentQuery = Values<ReturnType<typeof recentQuery>>;

/** The groups to list. */
export const CONSUMER_QUERY = {
  queue: parameter.text('Only groups of this queue.'),
  group: parameter.text('Only this group.'),
  search: parameter.text('Part of the group’s or the queue’s name, in any case.'),
  ...parameter.page(100, 1000),
};

/** Shows evenly spaced points for all selected queues together. */
export async function showHistory(
  call: Call<unknown, RecentQuery & { stepSeconds: number | undefined }>,
): Promise<Shown<typeof History>> {
  const {
    edge,
    query: { rangeSeconds, stepSeconds },
  } = call;
  const selection = selectionOf(call);
  const range = rangeUpToNow(edge, rangeSeconds, stepMsOf(stepSeconds, rangeSeconds));
  const { buckets, ...state } = await gatherHistory(edge, range, {
    ...selection,
    isByQueue: false,
  });
  const byStart = new Map(buckets.map((bucket) => [bucket.startMs, bucket]));
  const points = [];
  // A step that has only just begun has no meaningful rate.
  for (let startMs = range.fromMs; startMs <= range.nowMs - 1000; startMs += range.bucketMs) {
    const bucket = byStart.get(startMs);
    points.push({
      timestamp: instant(startMs),
      ...showRates(bucket?.activity(ALL), secondsOf(startMs, range)),
      ...showBacklog(bucket?.backlog(ALL)),
    });
  }
  return { stepSeconds: range.bucketMs / 1000, ...state, points };
}

/** Shows the average rates of each queue, and how its backlog changed. */
export async function showQueueRates(
  call: Call<unknown, RecentQuery>,
): Promise<Shown<typeof QueueRates>> {
  const [{ edge }, { rangeSeconds }, selection] = [call, call.query, selectionOf(call)];
  const range = rangeUpToNow(edge, rangeSeconds, FINE.stepMs);
  const { buckets, ...state } = await gatherHistory(edge, range, { ...selection, isByQueue: true });
  const names = new Set(buckets.flatMap((bucket) => bucket.names));
  const queues = Array.from(names, (queue) => queueRates(queue, buckets, range));
  const load = (it: (typeof queues)[number]): number =>
    (it.pushPerSecond ?? 0) + (it.popPerSecond ?? 0);
  queues.sort((a, b) => load(b) - load(a) || (b.pending ?? 0) - (a.pending ?? 0));
  return { rangeSeconds, ...state, queues };
}

/** Lists groups with their backlog and their consumers, as the leader sees them. */
export async function listConsumers({
  edge,
  query,
}: Call<unknown, Values<typeof CONSUMER_QUERY>>): Promise<Shown<typeof ConsumerList>> {
  const { total, rows, leadingMs } = await askLeader(edge, {
    ...query,
    access: accessOf(edge),
    queue: grantedQueue(edge, query.queue),
    group: query.group ?? '',
    search: query.search ?? '',
  });
  const nowMs = wallMs(edge);
  const groups = rows.map((row) => {
    const { queue, group, pending, processing, lastPopAgeMs } = row;
    const isSeen = leadingMs !== null;
    return {
      queue,
      group,
      pending,
      processing,
      lagSeconds: rounded(row.lagSeconds),
      waitingConsumers: isSeen ? row.waiting : null,
      lastPopAt: isSeen && lastPopAgeMs !== null ? instant(nowMs - lastPopAgeMs) : null,
      lagWithoutParentsSeconds:
        row.lagWithoutParentsSeconds && rounded(row.lagWithoutParentsSeconds),
      noConsumer: hasNoConsumer(row, leadingMs ?? 0),
    };
  });
  const observedSeconds = leadingMs === null ? null : Math.floor(leadingMs / 1000);
  return { total, observedSeconds, groups };
}

/** Without a leader, the backlog comes from this node's state. */
async function askLeader(
  { admin, monitor }: Edge,
  query: ConsumerQuery,
): Promise<Reports['consumers']['report']> {
  const { leaderId, nodeId } = admin.view();
  try {
    if (leaderId !== 0 && leaderId !== nodeId)
      return await monitor.ask(leaderId, 'consumers', query);
  } catch (error) {
    if (!isUnavailable(error)) throw error;
  }
  return monitor.report('consumers', query);
}

function hasNoConsumer(row: ConsumerRow, observedMs: number): boolean {
  if (
    row.pending === 0 ||
    row.processing > 0 ||
    row.waiting > 0 ||
    row.lagWithoutParentsSeconds === 0
  )
    return false;
  // Every pop of a queue creates a group, so a queue without groups was never popped.
  if (row.group === null) return row.lagSeconds * 1000 >= NO_CONSUMER_MS;
  return Math.min(observedMs, row.lastPopAgeMs ?? Infinity) >= NO_CONSUMER_MS;
}

function queueRates(queue: string, buckets: readonly MergedBucket[], range: TimeRange) {
  const counts = zeros(ACTIVITY_LAYOUT);
  let seconds = 0;
  let first: Backlog | undefined;
  let last: Backlog | undefined;
  for (const bucket of buckets) {
    last = bucket.backlog(queue) ?? last;
    first ??= last;
    const row = bucket.activity(queue);
    if (row === undefined) continue;
    combine(counts, row, ACTIVITY_LAYOUT.width);
    seconds += Math.min(range.bucketMs, range.nowMs - bucket.startMs) / 1000;
  }
  const { pending, lagSeconds } = showBacklog(last);
  return {
    queue,
    ...showRates(seconds > 0 ? counts : undefined, Math.max(1, seconds)),
    pending,
    pendingChange: first && last ? Math.round(last.pending - first.pending) : null,
    lagSeconds,
  };
}

function showRates(counts: Row | undefined, seconds: number) {
  const rate = (column: number): number | null =>
    counts === undefined ? null : rounded(counts[column]! / seconds);
  return {
    pushPerSecond: rate(COUNT.PUSHED),
    popPerSecond: rate(COUNT.POPPED),
    ackPerSecond: rate(COUNT.ACKED),
    failPerSecond: rate(COUNT.FAILED),
    deadLettersPerSecond: rate(COUNT.DEAD_LETTERED),
  };
}

function showBacklog(backlog: Backlog | undefined) {
  const count = (name: keyof Backlog): number | null =>
    backlog === undefined ? null : Math.round(backlog[name]);
  return {
    pending: count('pending'),
    processing: count('processing'),
    deadLetters: count('deadLetters'),
    lagSeconds: backlog === undefined ? null : rounded(backlog.lagMsMax / 1000),
    waitingConsumers: count('waiting'),
  };
}

function rangeUpToNow(edge: Edge, seconds: number, bucketMs: number): TimeRange {
  const nowMs = wallMs(edge);
  const fromMs = Math.max(0, floorTo(nowMs - seconds * 1000, bucketMs));
  return { fromMs, toMs: nowMs, bucketMs, nowMs };
}

/** The selected queues, and how far to look back. */
export function recentQuery(
  byDefault: number,
  max: number,
): typeof SELECTION_QUERY & { rangeSeconds: Parameter<number> } {
  const sent = parameter.withDefault(
    byDefault,
    parameter.bounded(
      { minimum: 5, maximum: max },
      parameter.integer('How far to look back from now.'),
    ),
  );
  const rangeSeconds = parameter.mapped(sent, (seconds) => {
    if (seconds >= 5 && seconds <= max) return seconds;
    throw new QueryError(`query parameter rangeSeconds must be from 5 to ${max}, not ${seconds}`);
  });
  return { ...SELECTION_QUERY, rangeSeconds };
}

function stepMsOf(asked: number | undefined, rangeSeconds: number): number {
  const unit = (rangeSeconds <= FINE_SECONDS ? FINE : COARSE).stepMs / 1000;
  const seconds = asked ?? unit;
  if (seconds >= unit && seconds <= 3600 && seconds % unit === 0) return seconds * 1000;
  throw new QueryError(
    `query parameter stepSeconds must be a multiple of ${unit} up to 3600 for a range of ${rangeSeconds} seconds, not ${seconds}`,
  );
}
