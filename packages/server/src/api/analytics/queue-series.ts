// Queen MQ's series by queue and bucket: operations and lag.

import { COUNT } from '@queen-ts/engine';
import type { z } from 'zod';
import { pacedJson, rows } from '../../http/response/paced-json.ts';
import type { Rendered } from '../../http/response/paced-json.ts';
import { largeBodyBytesOf, sized } from '../../http/response/responses.ts';
import type { Backlog, MergedBucket } from '../../monitoring/history/merge.ts';
import type { Shown } from '../contract/index.ts';
import {
  gatherHistory,
  instant,
  rounded,
  secondsOf,
  selectionOf,
  showRange,
  timeRangeOf,
} from './history-query.ts';
import type { ClusterHistory, HistoryCall, TimeRange } from './history-query.ts';
import type { QueueLag, QueueOps } from './schemas.ts';

type Cell = readonly [bucket: MergedBucket, queue: string];

/** Shows what was done in each queue and bucket, oldest first. */
export async function showQueueOps(call: HistoryCall): Promise<Shown<typeof QueueOps>> {
  const { range, history, cells } = await gatherCells(call);
  const queues = [...new Set(cells.map(([, queue]) => queue))].sort();
  const { complete, nodesMissing } = history;
  return {
    ...showRange(range),
    series: rows(cells, (cell) => opsRow(cell, range)),
    queues,
    complete,
    nodesMissing,
  };
}

/** Shows the lag of each queue and bucket, newest first. The body is an array, so a header tells of gaps. */
export async function showQueueLag(call: HistoryCall): Promise<Response> {
  const { range, history, cells } = await gatherCells(call);
  const { bucketMinutes } = showRange(range);
  const newestFirst = cells.toSorted(([a], [b]) => b.startMs - a.startMs);
  const lags: Rendered<Shown<typeof QueueLag>> = rows(newestFirst, ([bucket, queueName]) => ({
    queueName,
    popCount: bucket.activity(queueName)?.[COUNT.POPPED] ?? null,
    ...showLag(bucket.backlog(queueName)),
    bucketMinutes,
    bucketTime: instant(bucket.startMs),
  }));
  const response = await pacedJson(call.edge.clock, lags);
  if (history.complete) return response;
  const headers = new Headers(response.headers);
  headers.set('Queen-Incomplete', 'true');
  return sized(new Response(response.body, { headers }), largeBodyBytesOf(response));
}

/** The lag fields of Queen MQ's rows; null if no sample was recorded. */
export function showLag(backlog: Backlog | undefined): {
  readonly avgLagMs: number | null;
  readonly maxLagMs: number | null;
} {
  if (backlog === undefined) return { avgLagMs: null, maxLagMs: null };
  return { avgLagMs: Math.round(backlog.lagMs), maxLagMs: Math.round(backlog.lagMsMax) };
}

async function gatherCells(
  call: HistoryCall,
): Promise<{ range: TimeRange; history: ClusterHistory; cells: Cell[] }> {
  const [selection, range] = [selectionOf(call), timeRangeOf(call)];
  const history = await gatherHistory(call.edge, range, { ...selection, isByQueue: true });
  const cells = history.buckets.flatMap((bucket) =>
    bucket.names.map((name): Cell => [bucket, name]),
  );
  return { range, history, cells };
}

function opsRow(
  [bucket, queueName]: Cell,
  range: TimeRange,
): z.infer<typeof QueueOps>['series'][number] {
  const counts = bucket.activity(queueName);
  const backlog = bucket.backlog(queueName);
  const seconds = secondsOf(bucket.startMs, range);
  const count = (column: number): number | null => counts?.[column] ?? null;
  const rate = (column: number): number | null =>
    counts === undefined ? null : rounded(counts[column]! / seconds);
  return {
    bucket: instant(bucket.startMs),
    queueName,
    pushRequests: count(COUNT.PUSH_REQUESTS),
    pushMessages: count(COUNT.PUSHED),
    popMessages: count(COUNT.POPPED),
    popEmpty: count(COUNT.POP_EMPTY),
    ackRequests: count(COUNT.ACK_REQUESTS),
    ackSuccess: count(COUNT.ACKED),
    ackFailed: count(COUNT.FAILED),
    transactions: count(COUNT.TRANSACTIONS),
    partitionsCreated: count(COUNT.PARTITIONS_CREATED),
    partitionsDeleted: count(COUNT.PARTITIONS_DELETED),
    partitionCount: null,
    ...showLag(backlog),
    pushPerSecond: rate(COUNT.PUSHED),
    popPerSecond: rate(COUNT.POPPED),
    ackPerSecond: rate(COUNT.ACKED),
    emptyPerSecond: rate(COUNT.POP_EMPTY),
    parkedCount: backlog === undefined ? null : Math.round(backlog.waiting),
  };
}
