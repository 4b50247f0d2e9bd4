// Queen MQ's status summary: throughput over a range, and the present totals of the selected queues.

import { formatUuid } from '@queen-ts/base';
import { COUNT, readDeadLetterSample, readQueues } from '@queen-ts/engine';
import type { EngineView, QueueView, Read, SampledDeadLetter } from '@queen-ts/engine';
import type { Edge } from '../../edge.ts';
import { json } from '../../http/response/responses.ts';
import { queryOf, readState } from '../control.ts';
import type { Exchange } from '../../http/exchange.ts';
import { arrayPieces, objectPieces, pacedJson, Pieces } from '../../http/response/paced-json.ts';
import type { MergedBucket } from '../../monitoring/history/merge.ts';
import { ALL } from '../../monitoring/history/queue-history.ts';
import { SAMPLE_SIZE, tally } from '../analytics/dlq-signatures.ts';
import {
  gatherHistory,
  instant,
  readSelection,
  readTimeRange,
  rounded,
  secondsOf,
  showRange,
} from '../analytics/history-query.ts';
import type { QueueSelection, TimeRange } from '../analytics/history-query.ts';
import {
  averageOf,
  gatherWorkers,
  pointsAt,
  showEventLoop,
  showWorker,
  sum,
} from '../analytics/processes.ts';
import type { Worker } from '../analytics/processes.ts';
import { showLag } from '../analytics/queue-series.ts';

const TOP_ERRORS_MAX = 5;

interface Present {
  readonly queues: readonly QueueView[];
  /** Leases of ordered groups. */
  readonly leaseCount: number;
  readonly letters: readonly SampledDeadLetter[];
}

/** Shows the summary. Figures of processes concern all tenants, so only an unrestricted caller gets them. */
export async function showStatus(edge: Edge, exchange: Exchange): Promise<Response> {
  const query = queryOf(exchange);
  const selection = readSelection(edge, query);
  const range = readTimeRange(edge, query);
  const [{ buckets, nodesMissing }, processes, present] = await Promise.all([
    gatherHistory(edge, range, { ...selection, isByQueue: false }),
    edge.access === undefined ? gatherWorkers(edge, range) : undefined,
    readState(edge, (view) => readPresent(view, selection)),
  ]);
  const workers = processes?.workers ?? [];
  const count = (column: number): number => countIn(buckets, column);
  const members = {
    ...showRange(range),
    pointCount: buckets.length,
    throughput: buckets.toReversed().map((bucket) => throughputPoint(bucket, range, workers)),
    queues: new Pieces(arrayPieces(present.queues.filter(holdsMessages), queueRow)),
    ...showTotals(present, count),
    workers: workers.map(showWorker),
    errors: {
      dbErrors: 0,
      ackFailed: count(COUNT.FAILED),
      dlqMessages: count(COUNT.DEAD_LETTERED),
    },
    statsAge: 0,
    engine: 'raft',
    ...(nodesMissing.length === 0 ? {} : { nodesMissing }),
  };
  return pacedJson(edge.clock, objectPieces(Object.entries(members)));
}

/** Shows the messages pushed in the range, as one point. */
export async function showAnalytics(edge: Edge, exchange: Exchange): Promise<Response> {
  const query = queryOf(exchange);
  const selection = readSelection(edge, query);
  const range = readTimeRange(edge, query);
  const history = await gatherHistory(edge, range, { ...selection, isByQueue: false });
  const { timeRange } = showRange(range);
  return json({
    dataPoints: [{ timestamp: timeRange.to, messages: countIn(history.buckets, COUNT.PUSHED) }],
    interval: 'hour',
    ...timeRange,
    nodesMissing: history.nodesMissing,
  });
}

function* readPresent(view: EngineView, selection: QueueSelection): Read<Present> {
  const { queue, namespace, task } = selection;
  const listed = yield* readQueues(view, { namespace, task, search: queue ?? '' });
  const queues = queue === undefined ? listed : listed.filter(({ name }) => name === queue);
  let leaseCount = 0;
  for (const { name, messages } of queues) {
    const groups = messages.processing === 0 ? [] : (view.queueNamed(name)?.groups ?? []);
    leaseCount += sum(groups, ({ leases }) => leases);
    if (view.spend(2 + groups.length)) yield;
  }
  const filter = { queue, namespace, task, limit: SAMPLE_SIZE.default };
  const { letters } = yield* readDeadLetterSample(view, filter);
  return { queues, leaseCount, letters };
}

function showTotals(present: Present, count: (column: number) => number): object {
  const { queues, leaseCount, letters } = present;
  const total = (name: Exclude<keyof QueueView['messages'], 'pendingIsLowerBound'>): number =>
    sum(queues, ({ messages }) => messages[name]);
  const [push, pop, ack] = [COUNT.PUSH_REQUESTS, COUNT.POP_REQUESTS, COUNT.ACK_REQUESTS].map(count);
  const ratio = (messages: number, requests = 0): number =>
    rounded(messages / Math.max(1, requests));
  const errors = tally(letters, ({ error }) => error).slice(0, TOP_ERRORS_MAX);
  return {
    messages: {
      total: total('total'),
      pending: total('pending'),
      processing: total('processing'),
      completed: total('completed'),
      failed: count(COUNT.FAILED),
      deadLetter: total('deadLetter'),
      pendingIsLowerBound: queues.some(({ messages }) => messages.pendingIsLowerBound) || undefined,
      requests: { push, pop, ack },
      batchEfficiency: {
        push: ratio(count(COUNT.PUSHED), push),
        pop: ratio(count(COUNT.POPPED), pop),
        ack: ratio(count(COUNT.ACKED) + count(COUNT.FAILED), ack),
      },
    },
    leases: {
      active: leaseCount,
      partitionsWithLeases: leaseCount,
      totalBatchSize: total('processing'),
      totalAcked: 0,
    },
    deadLetterQueue: {
      totalMessages: total('deadLetter'),
      currentMessages: total('deadLetter'),
      affectedPartitions: new Set(letters.map(({ partitionNumber }) => partitionNumber)).size,
      topErrors: errors.map(({ key, n }) => ({ error: key, count: n })),
    },
  };
}

function throughputPoint(
  bucket: MergedBucket,
  range: TimeRange,
  workers: readonly Worker[],
): object {
  const count = (column: number): number => countIn([bucket], column);
  const rate = (column: number): number =>
    rounded(count(column) / secondsOf(bucket.startMs, range));
  const points = pointsAt(workers, bucket.startMs);
  const scaled = (value: number | null, unit: number): number | null =>
    value === null ? null : rounded(value / unit);
  return {
    timestamp: instant(bucket.startMs),
    ingested: count(COUNT.PUSHED),
    processed: count(COUNT.ACKED),
    popMessages: count(COUNT.POPPED),
    ingestedPerSecond: rate(COUNT.PUSHED),
    processedPerSecond: rate(COUNT.ACKED),
    popPerSecond: rate(COUNT.POPPED),
    ...showLag(bucket.backlog(ALL)),
    ...showEventLoop(points),
    minFreeSlots: null,
    dbErrors: 0,
    ackFailed: count(COUNT.FAILED),
    dlqCount: count(COUNT.DEAD_LETTERED),
    queenCpuUserPct: scaled(averageOf(points, 'cpuUserUs'), 10_000),
    queenCpuSysPct: scaled(averageOf(points, 'cpuSystemUs'), 10_000),
    queenRssMb: scaled(averageOf(points, 'rssBytes'), 1024 * 1024),
    dbPoolActive: null,
    dbPoolIdle: null,
    dbPoolSize: null,
  };
}

function countIn(buckets: readonly MergedBucket[], column: number): number {
  return sum(buckets, (bucket) => bucket.activity(ALL)?.[column] ?? 0);
}

function holdsMessages({ messages }: QueueView): boolean {
  return messages.total > 0;
}

function queueRow({ id, name, options, partitions, messages }: QueueView): object {
  const { namespace, task } = options;
  return {
    id: formatUuid(id),
    name,
    namespace,
    task,
    partitions,
    totalConsumed: messages.completed,
  };
}
