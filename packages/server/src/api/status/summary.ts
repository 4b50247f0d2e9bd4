// Queen MQ's status summary: throughput over a range, and the present totals of the selected queues.

import { formatUuid } from '@queen-ts/base';
import { COUNT, readDeadLetterSample, readQueues } from '@queen-ts/engine';
import type { EngineView, QueueView, Read, SampledDeadLetter } from '@queen-ts/engine';
import type { z } from 'zod';
import { rows } from '../../http/response/paced-json.ts';
import type { MergedBucket } from '../../monitoring/history/merge.ts';
import { ALL } from '../../monitoring/history/queue-history.ts';
import { SAMPLE_SIZE, tally } from '../analytics/dlq-signatures.ts';
import {
  gatherHistory,
  instant,
  rounded,
  secondsOf,
  selectionOf,
  showRange,
  timeRangeOf,
} from '../analytics/history-query.ts';
import type { HistoryCall, QueueSelection, TimeRange } from '../analytics/history-query.ts';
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
import type { Shown } from '../contract/index.ts';
import { readState } from '../control.ts';
import type { StatusAnalytics, StatusSummary } from './schemas.ts';

const TOP_ERRORS_MAX = 5;

interface Present {
  readonly queues: readonly QueueView[];
  /** Leases of ordered groups. */
  readonly leaseCount: number;
  readonly letters: readonly SampledDeadLetter[];
}

/** Shows the summary. Figures of processes concern all tenants, so only an unrestricted caller gets them. */
export async function showStatus(call: HistoryCall): Promise<Shown<typeof StatusSummary>> {
  const [{ edge }, selection, range] = [call, selectionOf(call), timeRangeOf(call)];
  const [{ buckets, nodesMissing }, processes, present] = await Promise.all([
    gatherHistory(edge, range, { ...selection, isByQueue: false }),
    edge.access === undefined ? gatherWorkers(edge, range) : undefined,
    readState(edge, (view) => readPresent(view, selection)),
  ]);
  const workers = processes?.workers ?? [];
  const count = (column: number): number => countIn(buckets, column);
  return {
    ...showRange(range),
    pointCount: buckets.length,
    throughput: buckets.toReversed().map((bucket) => throughputPoint(bucket, range, workers)),
    queues: rows(present.queues.filter(holdsMessages), queueRow),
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
}

/** Shows the messages pushed in the range, as one point. */
export async function showAnalytics(call: HistoryCall): Promise<Shown<typeof StatusAnalytics>> {
  const [{ edge }, selection, range] = [call, selectionOf(call), timeRangeOf(call)];
  const history = await gatherHistory(edge, range, { ...selection, isByQueue: false });
  const { timeRange } = showRange(range);
  return {
    dataPoints: [{ timestamp: timeRange.to, messages: countIn(history.buckets, COUNT.PUSHED) }],
    interval: 'hour',
    ...timeRange,
    nodesMissing: history.nodesMissing,
  };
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

function showTotals(
  present: Present,
  count: (column: number) => number,
): Pick<Shown<typeof StatusSummary>, 'messages' | 'leases' | 'deadLetterQueue'> {
  const { queues, leaseCount, letters } = present;
  const total = (name: Exclude<keyof QueueView['messages'], 'pendingIsLowerBound'>): number =>
    sum(queues, ({ messages }) => messages[name]);
  const [push, pop, ack] = [
    count(COUNT.PUSH_REQUESTS),
    count(COUNT.POP_REQUESTS),
    count(COUNT.ACK_REQUESTS),
  ];
  const ratio = (messages: number, requests: number): number =>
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
): z.infer<typeof StatusSummary>['throughput'][number] {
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

function queueRow({
  id,
  name,
  options,
  partitions,
  messages,
}: QueueView): z.infer<typeof StatusSummary>['queues'][number] {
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
