// Responses of the analytics routes.

import { z } from 'zod';
import { Count, Microseconds, Milliseconds } from '../fields.ts';

/** An average or a rate. */
export const Amount = z.number().min(0);

/** The range of a response. */
export const RANGE = {
  timeRange: z.object({ from: Milliseconds, to: Milliseconds }),
  bucketMinutes: Count,
};

/** Members whose history is not included. */
export const NodesMissing = z.array(Count).describe('Members that did not respond in time.');

/** The age of the oldest unprocessed message over the samples of a bucket. */
export const LAG = { avgLagMs: Count.nullable(), maxLagMs: Count.nullable() };

/** How late the timer of the samples ran. */
export const EVENT_LOOP = {
  avgEventLoopLagMs: Amount.nullable(),
  maxEventLoopLagMs: Amount.nullable(),
};

const GAPS = {
  complete: z.boolean().describe('False if a member is missing or a step left queues out.'),
  nodesMissing: NodesMissing,
};

const RATES = {
  pushPerSecond: Amount.nullable(),
  popPerSecond: Amount.nullable(),
  ackPerSecond: Amount.nullable(),
  failPerSecond: Amount.nullable(),
  deadLettersPerSecond: Amount.nullable(),
};

const Pending = Count.describe('Includes messages in flight.');

/** Evenly spaced points, oldest first. */
export const History = z
  .object({
    stepSeconds: Count,
    ...GAPS,
    points: z.array(
      z
        .object({
          timestamp: Milliseconds,
          ...RATES,
          pending: Pending.nullable(),
          processing: Count.nullable(),
          deadLetters: Count.nullable(),
          lagSeconds: Amount.nullable(),
          waitingConsumers: Count.nullable(),
        })
        .describe('Rates and backlog in one step. A value that was not recorded is null.'),
    ),
  })
  .describe('Evenly spaced points, oldest first.');

/** Queues that were not idle, busiest first. */
export const QueueRates = z
  .object({
    rangeSeconds: Count,
    ...GAPS,
    queues: z.array(
      z
        .object({
          queue: z.string(),
          ...RATES,
          pending: Pending.nullable(),
          pendingChange: z.int().nullable().describe('Positive while the backlog grows.'),
          lagSeconds: Amount.nullable(),
        })
        .describe('The averages of one queue.'),
    ),
  })
  .describe('The queues that were not idle, busiest first.');

/** Groups, the most lagging first. */
export const ConsumerList = z
  .object({
    total: Count,
    observedSeconds: Count.nullable().describe('How long the leader has led; null without one.'),
    groups: z.array(
      z
        .object({
          queue: z.string(),
          group: z.string().nullable().describe('Null for a queue with messages and no group.'),
          pending: Pending,
          processing: Count,
          lagSeconds: Amount,
          waitingConsumers: Count.nullable(),
          lastPopAt: Milliseconds.nullable(),
          lagWithoutParentsSeconds: z
            .number()
            .optional()
            .describe(
              'Only if the oldest message is a job that waits for its children: the lag without such jobs and the messages that they block.',
            ),
          noConsumer: z
            .boolean()
            .describe(
              'A backlog, nothing in flight, no waiting consumer, and no pop for 60 seconds. A backlog that waits for the children of jobs does not count.',
            ),
        })
        .describe('One group on one queue.'),
    ),
  })
  .describe('A page of groups, the most lagging first.');

/** Operations by bucket and queue. */
export const QueueOps = z
  .object({
    ...RANGE,
    series: z.array(
      z.object({
        bucket: Milliseconds,
        queueName: z.string(),
        pushRequests: Count.nullable(),
        pushMessages: Count.nullable(),
        popMessages: Count.nullable(),
        popEmpty: Count.nullable(),
        ackRequests: Count.nullable(),
        ackSuccess: Count.nullable(),
        ackFailed: Count.nullable(),
        transactions: Count.nullable(),
        partitionsCreated: Count.nullable(),
        partitionsDeleted: Count.nullable(),
        partitionCount: z.null(),
        ...LAG,
        pushPerSecond: Amount.nullable(),
        popPerSecond: Amount.nullable(),
        ackPerSecond: Amount.nullable(),
        emptyPerSecond: Amount.nullable(),
        parkedCount: Count.nullable(),
      }),
    ),
    queues: z.array(z.string()),
    ...GAPS,
  })
  .describe('Operations by bucket and queue, oldest first.');

/** Lag by bucket and queue. */
export const QueueLag = z.array(
  z
    .object({
      queueName: z.string(),
      popCount: Count.nullable(),
      ...LAG,
      bucketMinutes: Count,
      bucketTime: Milliseconds,
    })
    .describe('The age of a queue’s oldest unprocessed message in one bucket.'),
);

/** A sample of dead letters by error. */
export const DlqSignatures = z
  .object({
    queue: z.string(),
    rowsNow: Count.describe('All dead letters that match. The other fields describe the sample.'),
    sample: Count,
    retryCounts: z.array(z.object({ retryCount: Count, n: Count })),
    groups: z.array(z.object({ group: z.string(), n: Count })),
    oldest: Microseconds.nullable(),
    newest: Microseconds.nullable(),
    avgBytes: Count,
    signatures: z.array(
      z.object({
        text: z.string().describe('A valid `signature` in a filter of dead letters.'),
        n: Count,
        share: Amount,
        example: z.string(),
      }),
    ),
    byDay: z.array(z.object({ day: z.string(), n: Count })),
  })
  .describe('The newest dead letters of a queue, grouped by error.');

export const GaugeRange = z.object({ avg: Amount, min: Amount, max: Amount, last: Amount });

/** Process figures by member and bucket. */
export const SystemMetrics = z
  .object({
    ...RANGE,
    replicaCount: Count,
    replicas: z.array(
      z.object({
        hostname: z.string(),
        port: Count.nullable(),
        workerId: Count.describe('The node id.'),
        timeSeries: z.array(
          z.object({
            timestamp: Milliseconds,
            sampleCount: Count,
            metrics: z.object({
              cpu: z
                .object({ user_us: GaugeRange, system_us: GaugeRange })
                .describe('Microseconds per second.'),
              memory: z.object({ rss_bytes: GaugeRange, heap_used_bytes: GaugeRange }),
              event_loop: z.object({ lag_ms: GaugeRange }),
              raft: z
                .object({ inflight: GaugeRange, applied_lag: GaugeRange, log_bytes: GaugeRange })
                .describe('Queued commands, unapplied entries, and log since the last checkpoint.'),
            }),
          }),
        ),
      }),
    ),
    pointCount: Count,
    nodesMissing: NodesMissing,
  })
  .describe('Process figures by member and bucket.');

/** One member over a range. */
export const WorkerRow = z.object({
  hostname: z.string(),
  workerId: Count.describe('The node id.'),
  ...EVENT_LOOP,
  freeSlots: z.null(),
  dbConnections: z.null(),
  jobQueueSize: z.null(),
  messagesProcessed: Count.describe('Items of the pushes and acks that it received.'),
});

/** Requests by bucket, newest first. */
export const WorkerMetrics = z
  .object({
    ...RANGE,
    pointCount: Count,
    timeSeries: z.array(
      z.object({
        timestamp: Milliseconds,
        pushRequests: Count,
        popRequests: Count,
        ackRequests: Count,
        pushMessages: Count,
        popMessages: Count,
        ackMessages: Count,
        pushPerSecond: Amount,
        popPerSecond: Amount,
        ackPerSecond: Amount,
        jobsDone: Count,
        ...EVENT_LOOP,
        ...LAG,
        dbErrors: Count,
        ackSuccess: Count,
        ackFailed: Count,
        dlqCount: Count,
      }),
    ),
    workers: z.array(WorkerRow),
    queues: z.array(z.object({ queueName: z.string(), popCount: Count, ...LAG })),
    summary: z.object({
      totalPushMessages: Count,
      totalPopMessages: Count,
      totalAckMessages: Count,
      totalPushRequests: Count,
      totalPopRequests: Count,
      totalAckRequests: Count,
      totalDbErrors: Count,
      totalAckFailed: Count,
      totalDlq: Count,
      pendingMessages: Count,
    }),
    nodesMissing: NodesMissing,
  })
  .describe('The requests that the members received, by bucket, newest first.');
