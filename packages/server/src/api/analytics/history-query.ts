// Reads the time range and the filters of a history route, and gathers the members' history for them.

import { formatTimestampMs } from '@queen-ts/base';
import { RESULT_ROW_BYTES } from '@queen-ts/engine';
import { BrokerError, DEFAULT_TENANT, isGranted, notGranted, QueryError } from '@queen-ts/protocol';
import type { Access } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { mergeHistories } from '../../monitoring/history/merge.ts';
import type { MergedBucket } from '../../monitoring/history/merge.ts';
import { tierOf } from '../../monitoring/history/queue-history.ts';
import type { HistoryQuery } from '../../monitoring/history/queue-history.ts';
import { floorTo } from '../../monitoring/history/timeline.ts';
import { parameter } from '../contract/index.ts';
import type { Call, Values } from '../contract/index.ts';

const MINUTE_MS = 60_000;

/** Queen MQ's bucket widths in minutes, by the longest range in minutes that gets them. */
const BUCKET_MINUTES = [
  [60, 1],
  [360, 5],
  [1440, 15],
  [10_080, 60],
  [Infinity, 360],
] as const;

/** A range of wall time and its buckets, in milliseconds. */
export interface TimeRange {
  readonly fromMs: number;
  readonly toMs: number;
  readonly bucketMs: number;
  /** When the request arrived. */
  readonly nowMs: number;
}

/** Which queues a route covers. */
export type QueueSelection = Pick<HistoryQuery, 'access' | 'queue' | 'namespace' | 'task'>;

/** The history of the cluster, as far as its members reported it. */
export interface ClusterHistory {
  /** Oldest first. */
  readonly buckets: readonly MergedBucket[];
  readonly nodesMissing: readonly number[];
  /** False if a member is missing or a step left queues out. */
  readonly complete: boolean;
}

/** The wall time in milliseconds. */
export function wallMs({ clock }: Edge): number {
  return Math.floor(clock.wallUs() / 1000);
}

/** A wall time as responses show it. */
export function instant(ms: number): string {
  return formatTimestampMs(Math.floor(ms) * 1000);
}

/** A number with at most three decimals. */
export function rounded(value: number): number {
  return Math.round(value * 1000) / 1000;
}

/** `from` and `to`. */
export const RANGE_QUERY = {
  from: parameter.instant('Start of the range. Default: an hour before `to`. Six hours are kept.'),
  to: parameter.instant('End of the range, inclusive. Default: now.'),
};

/** `queue`, `namespace` and `task`. */
export const SELECTION_QUERY = {
  queue: parameter.filter('Only this queue.'),
  namespace: parameter.filter('Only queues with this namespace.'),
  task: parameter.filter('Only queues with this task.'),
};

/** A request for the history of some queues. */
export type HistoryCall = Call<unknown, Values<typeof RANGE_QUERY & typeof SELECTION_QUERY>>;

/** The default is the last hour. Throws QueryError. */
export function timeRangeOf({
  edge,
  query: { from, to },
}: Call<unknown, Values<typeof RANGE_QUERY>>): TimeRange {
  const nowMs = wallMs(edge);
  const toMs = to === undefined ? nowMs : Math.floor(to / 1000);
  const fromMs = from === undefined ? toMs - 60 * MINUTE_MS : Math.floor(from / 1000);
  if (fromMs > toMs) throw new QueryError('query parameter from must not be after to, or now');
  const minutes = Math.round((toMs - fromMs) / MINUTE_MS);
  const [, bucketMinutes] = BUCKET_MINUTES.find(([longest]) => minutes <= longest)!;
  return {
    fromMs: Math.max(0, fromMs),
    toMs: Math.max(0, toMs),
    bucketMs: bucketMinutes * MINUTE_MS,
    nowMs,
  };
}

/** The fields by which a response names its range. */
export function showRange({ fromMs, toMs, bucketMs }: TimeRange): {
  readonly timeRange: { readonly from: string; readonly to: string };
  readonly bucketMinutes: number;
} {
  const timeRange = { from: instant(fromMs), to: instant(toMs) };
  return { timeRange, bucketMinutes: bucketMs / MINUTE_MS };
}

/** The caller's access. */
export function accessOf({ access }: Edge): Access {
  return access ?? { tenant: DEFAULT_TENANT };
}

/** Returns `queue`, or an empty name. Throws `forbidden` without a grant for it. */
export function grantedQueue(edge: Edge, queue = ''): string {
  if (queue === '' || isGranted(edge.access?.grants, queue)) return queue;
  throw new BrokerError('forbidden', notGranted(queue).message);
}

/** Throws as {@link grantedQueue}. */
export function selectionOf({
  edge,
  query,
}: Call<unknown, Values<typeof SELECTION_QUERY>>): QueueSelection {
  const { queue, namespace = '', task = '' } = query;
  return {
    access: accessOf(edge),
    ...(queue && { queue: grantedQueue(edge, queue) }),
    namespace,
    task,
  };
}

/** The part of a range that members may have recorded, widened to whole steps. */
export function recordedPart(range: TimeRange): Omit<TimeRange, 'nowMs'> {
  const { bucketMs, nowMs } = range;
  const { stepMs, stepCount } = tierOf(bucketMs);
  const fromMs = floorTo(Math.max(range.fromMs, nowMs - stepMs * (stepCount - 1)), stepMs);
  return { fromMs, toMs: Math.min(range.toMs, nowMs), bucketMs };
}

/** The seconds of a bucket that lie in the range and have passed, at least 1: what a rate divides by. */
export function secondsOf(startMs: number, range: TimeRange): number {
  const { fromMs, toMs, bucketMs } = recordedPart(range);
  const { stepMs } = tierOf(bucketMs);
  const endMs = Math.min(startMs + bucketMs, floorTo(toMs, stepMs) + stepMs, range.nowMs);
  return Math.max(1, (endMs - Math.max(startMs, fromMs)) / 1000);
}

/** Asks every member and merges what they recorded, once there is memory for that. */
export async function gatherHistory(
  edge: Edge,
  range: TimeRange,
  query: QueueSelection & Pick<HistoryQuery, 'isByQueue'>,
): Promise<ClusterHistory> {
  const asked = { ...query, ...recordedPart(range) };
  await edge.room?.reserve(RESULT_ROW_BYTES * edge.monitor.recorder.queues.rowCountOf(asked));
  const { reports, nodesMissing } = await edge.monitor.gather('history', asked);
  const buckets = mergeHistories(reports.map(({ report }) => report));
  const complete = nodesMissing.length === 0 && !buckets.some(({ isCut }) => isCut);
  return { buckets, nodesMissing, complete };
}
