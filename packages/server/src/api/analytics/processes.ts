// Queen MQ's system and worker metrics. A member is one worker, and its node id is the worker id.

import { COUNT, readOverview } from '@queen-ts/engine';
import type { Edge } from '../../edge.ts';
import type {
  ProcessCounter,
  ProcessGauge,
  ProcessPoint,
} from '../../monitoring/history/columns.ts';
import type { MergedBucket } from '../../monitoring/history/merge.ts';
import { ALL } from '../../monitoring/history/queue-history.ts';
import type { Reports } from '../../monitoring/monitor.ts';
import { parameter } from '../contract/index.ts';
import type { Call, Shown, Values } from '../contract/index.ts';
import { readState } from '../control.ts';
import { reserveResponse } from '../tenancy/within-shares.ts';
import {
  accessOf,
  gatherHistory,
  instant,
  RANGE_QUERY,
  recordedPart,
  rounded,
  secondsOf,
  showRange,
  timeRangeOf,
} from './history-query.ts';
import type { TimeRange } from './history-query.ts';
import { showLag } from './queue-series.ts';
import type { SystemMetrics, WorkerMetrics, WorkerRow } from './schemas.ts';

/** About what one member's bucket takes in a response. */
const POINT_BYTES = 1024;

/** A range, and the members whose history is shown. */
export const WORKER_QUERY = {
  ...RANGE_QUERY,
  hostname: parameter.filter('Only members on this host.'),
  workerId: parameter.integer('Only this node id.'),
};

type WorkerCall = Call<unknown, Values<typeof WORKER_QUERY>>;

/** The process history of one member. */
export type Worker = Reports['process']['report'] & { readonly nodeId: number };

/** The members that reported, and those that did not. */
export interface Workers {
  readonly workers: readonly Worker[];
  readonly nodesMissing: readonly number[];
}

/** Asks every member for its process history. */
export async function gatherWorkers(edge: Edge, range: TimeRange): Promise<Workers> {
  const { reports, nodesMissing } = await edge.monitor.gather('process', recordedPart(range));
  return { workers: reports.map(({ nodeId, report }) => ({ nodeId, ...report })), nodesMissing };
}

/** The points of all workers in one bucket. */
export function pointsAt(workers: readonly Worker[], startMs: number): ProcessPoint[] {
  return workers.flatMap(({ points }) => points.filter((point) => point.startMs === startMs));
}

/** The average of a gauge over points; null without any. */
export function averageOf(points: readonly ProcessPoint[], name: ProcessGauge): number | null {
  const samples = sum(points, (point) => point.samples);
  return samples === 0 ? null : rounded(sum(points, ({ gauges }) => gauges[name].sum) / samples);
}

/** The event loop lag of points. */
export function showEventLoop(
  points: readonly ProcessPoint[],
): Record<'avgEventLoopLagMs' | 'maxEventLoopLagMs', number | null> {
  const maxima = points.map(({ gauges }) => gauges.eventLoopLagMs.max);
  return {
    avgEventLoopLagMs: averageOf(points, 'eventLoopLagMs'),
    maxEventLoopLagMs: points.length === 0 ? null : rounded(Math.max(...maxima)),
  };
}

/** One worker over the whole range. The fields of a database pool are null, as in Queen MQ 2. */
export function showWorker({ hostname, nodeId, points }: Worker): Shown<typeof WorkerRow> {
  return {
    hostname,
    workerId: nodeId,
    ...showEventLoop(points),
    freeSlots: null,
    dbConnections: null,
    jobQueueSize: null,
    messagesProcessed: totalOf(points, 'pushMessages') + totalOf(points, 'ackMessages'),
  };
}

/** Adds up a value of each item. */
export function sum<T>(items: readonly T[], valueOf: (item: T) => number): number {
  return items.reduce((total, item) => total + valueOf(item), 0);
}

/** Shows CPU, memory and log figures of each member. */
export async function showSystemMetrics(call: WorkerCall): Promise<Shown<typeof SystemMetrics>> {
  const range = timeRangeOf(call);
  const { workers, nodesMissing } = await gatherSelected(call, range);
  const replicas = workers.map(({ hostname, port, nodeId, points }) => ({
    hostname,
    port,
    workerId: nodeId,
    timeSeries: points.map(systemPoint),
  }));
  const pointCount = sum(workers, ({ points }) => points.length);
  const replicaCount = replicas.length;
  return { ...showRange(range), replicaCount, replicas, pointCount, nodesMissing };
}

/** Shows the requests that the selected members received, with the lag of the caller's queues. */
export async function showWorkerMetrics(call: WorkerCall): Promise<Shown<typeof WorkerMetrics>> {
  const [{ edge }, range] = [call, timeRangeOf(call)];
  const selection = { access: accessOf(edge), namespace: '', task: '' };
  const [{ workers, nodesMissing }, whole, byQueue, overview] = await Promise.all([
    gatherSelected(call, range),
    gatherHistory(edge, range, { ...selection, isByQueue: false }),
    gatherHistory(edge, range, { ...selection, isByQueue: true }),
    readState(edge, (view) => readOverview(view)),
  ]);
  const points = workers.flatMap((worker) => worker.points);
  const starts = [...new Set(points.map(({ startMs }) => startMs))].sort((a, b) => b - a);
  const timeSeries = starts.map((startMs) => ({
    timestamp: instant(startMs),
    ...workerPoint(pointsAt(workers, startMs), secondsOf(startMs, range)),
    ...queuePoint(whole.buckets.find((bucket) => bucket.startMs === startMs)),
  }));
  const count = (column: number): number =>
    sum(whole.buckets, (bucket) => bucket.activity(ALL)?.[column] ?? 0);
  return {
    ...showRange(range),
    pointCount: timeSeries.length,
    timeSeries,
    workers: workers.map(showWorker),
    queues: queueLags(byQueue.buckets),
    summary: {
      totalPushMessages: totalOf(points, 'pushMessages'),
      totalPopMessages: totalOf(points, 'popMessages'),
      totalAckMessages: totalOf(points, 'ackMessages'),
      totalPushRequests: totalOf(points, 'pushRequests'),
      totalPopRequests: totalOf(points, 'popRequests'),
      totalAckRequests: totalOf(points, 'ackRequests'),
      totalDbErrors: 0,
      totalAckFailed: count(COUNT.FAILED),
      totalDlq: count(COUNT.DEAD_LETTERED),
      pendingMessages: overview.messages.pending,
    },
    nodesMissing,
  };
}

async function gatherSelected(
  { edge, exchange, query }: WorkerCall,
  range: TimeRange,
): Promise<Workers> {
  const { hostname = '', workerId } = query;
  const { fromMs, toMs, bucketMs } = recordedPart(range);
  const pointCount = edge.admin.view().members.length * Math.ceil((toMs - fromMs + 1) / bucketMs);
  await reserveResponse(edge, exchange, pointCount * POINT_BYTES);
  const { workers, nodesMissing } = await gatherWorkers(edge, range);
  const hasId = (nodeId: number): boolean => workerId === undefined || nodeId === workerId;
  return {
    workers: workers.filter((it) => hasId(it.nodeId) && [it.hostname, ''].includes(hostname)),
    nodesMissing: nodesMissing.filter(hasId),
  };
}

function totalOf(points: readonly ProcessPoint[], name: ProcessCounter): number {
  return sum(points, ({ counters }) => counters[name]);
}

function systemPoint({ startMs, samples, gauges }: ProcessPoint) {
  const show = (name: ProcessGauge) => {
    const { sum: total, min, max, last } = gauges[name];
    return {
      avg: rounded(total / samples),
      min: rounded(min),
      max: rounded(max),
      last: rounded(last),
    };
  };
  return {
    timestamp: instant(startMs),
    sampleCount: samples,
    metrics: {
      cpu: { user_us: show('cpuUserUs'), system_us: show('cpuSystemUs') },
      memory: { rss_bytes: show('rssBytes'), heap_used_bytes: show('heapUsedBytes') },
      event_loop: { lag_ms: show('eventLoopLagMs') },
      raft: {
        inflight: show('queuedCommands'),
        applied_lag: show('appliedLag'),
        log_bytes: show('uncoveredLogBytes'),
      },
    },
  };
}

function workerPoint(points: readonly ProcessPoint[], seconds: number) {
  const total = (name: ProcessCounter): number => totalOf(points, name);
  return {
    pushRequests: total('pushRequests'),
    popRequests: total('popRequests'),
    ackRequests: total('ackRequests'),
    pushMessages: total('pushMessages'),
    popMessages: total('popMessages'),
    ackMessages: total('ackMessages'),
    pushPerSecond: rounded(total('pushMessages') / seconds),
    popPerSecond: rounded(total('popMessages') / seconds),
    ackPerSecond: rounded(total('ackMessages') / seconds),
    jobsDone: total('pushRequests') + total('popRequests') + total('ackRequests'),
    ...showEventLoop(points),
  };
}

function queuePoint(bucket: MergedBucket | undefined) {
  const counts = bucket?.activity(ALL);
  return {
    ...showLag(bucket?.backlog(ALL)),
    dbErrors: 0,
    ackSuccess: counts?.[COUNT.ACKED] ?? 0,
    ackFailed: counts?.[COUNT.FAILED] ?? 0,
    dlqCount: counts?.[COUNT.DEAD_LETTERED] ?? 0,
  };
}

function queueLags(buckets: readonly MergedBucket[]) {
  const names = [...new Set(buckets.flatMap((bucket) => bucket.names))].sort();
  return names.map((queueName) => {
    const backlogs = buckets.flatMap((bucket) => bucket.backlog(queueName) ?? []);
    const isSampled = backlogs.length > 0;
    return {
      queueName,
      popCount: sum(buckets, (bucket) => bucket.activity(queueName)?.[COUNT.POPPED] ?? 0),
      avgLagMs: isSampled ? Math.round(sum(backlogs, (it) => it.lagMs) / backlogs.length) : null,
      maxLagMs: isSampled ? Math.round(Math.max(...backlogs.map((it) => it.lagMsMax))) : null,
    };
  });
}
