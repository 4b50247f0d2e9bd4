// Analytics: rates and lag over time, consumers, dead letters by error, and the members' processes.

import { feature, parameter, Reply, returns, route } from '../contract/index.ts';
import { PlainError } from '../error-schemas.ts';
import { MICROSECONDS, MILLISECONDS } from '../examples.ts';
import { SAMPLE_SIZE, showDlqSignatures } from './dlq-signatures.ts';
import { grantedQueue, RANGE_QUERY, SELECTION_QUERY } from './history-query.ts';
import { showSystemMetrics, showWorkerMetrics, WORKER_QUERY } from './processes.ts';
import { showQueueLag, showQueueOps } from './queue-series.ts';
import {
  COARSE_SECONDS,
  CONSUMER_QUERY,
  FINE_SECONDS,
  listConsumers,
  recentQuery,
  showHistory,
  showQueueRates,
} from './recent.ts';
import * as schemas from './schemas.ts';

/** The range in an example. */
export const RANGE_EXAMPLE = {
  timeRange: { from: MILLISECONDS, to: MILLISECONDS },
  bucketMinutes: 1,
};

const WHOLE = { complete: true, nodesMissing: [] };
const RATES = {
  pushPerSecond: 120,
  popPerSecond: 100,
  ackPerSecond: 99.8,
  failPerSecond: 0.2,
  deadLettersPerSecond: 0,
};

export const ANALYTICS_API = feature({ section: 'Monitoring', scope: 'tenant', schemas }, [
  route({
    role: 'read-only',
    on: 'GET /api/v1/analytics/history',
    id: 'showHistory',
    summary: 'Shows rates and lag over time, for all selected queues together.',
    responses: {
      200: returns(
        schemas.History,
        {
          stepSeconds: 5,
          ...WHOLE,
          points: [
            {
              timestamp: MILLISECONDS,
              ...RATES,
              pending: 300,
              processing: 20,
              deadLetters: 1,
              lagSeconds: 2.5,
              waitingConsumers: 0,
            },
          ],
        },
        'The points, oldest first.',
      ),
    },
    query: {
      ...recentQuery(FINE_SECONDS, COARSE_SECONDS),
      stepSeconds: parameter.bounded(
        { minimum: 5, maximum: 3600 },
        parameter.integer(
          `A multiple of 5 for a range of up to ${FINE_SECONDS} seconds, else of 60. Default: the smallest.`,
        ),
      ),
    },
    handle: showHistory,
  }),
  route({
    role: 'read-only',
    on: 'GET /api/v1/analytics/queue-rates',
    id: 'showQueueRates',
    summary: 'Shows the recent rates of each queue, and how its backlog changed.',
    responses: {
      200: returns(
        schemas.QueueRates,
        {
          rangeSeconds: 60,
          ...WHOLE,
          queues: [
            { queue: 'orders', ...RATES, pending: 300, pendingChange: 120, lagSeconds: 2.5 },
          ],
        },
        'The queues that were not idle, busiest first.',
      ),
    },
    query: recentQuery(60, FINE_SECONDS),
    handle: showQueueRates,
  }),
  route({
    role: 'read-only',
    on: 'GET /api/v1/analytics/consumers',
    id: 'listConsumers',
    summary: 'Lists groups with their lag, their waiting consumers and their last pop.',
    responses: {
      200: returns(
        schemas.ConsumerList,
        {
          total: 1,
          observedSeconds: 3600,
          groups: [
            {
              queue: 'orders',
              group: 'billing',
              pending: 300,
              processing: 0,
              lagSeconds: 95,
              waitingConsumers: 0,
              lastPopAt: MILLISECONDS,
              noConsumer: true,
            },
          ],
        },
        'The groups, the most lagging first.',
      ),
    },
    query: CONSUMER_QUERY,
    handle: listConsumers,
  }),
  route({
    role: 'read-only',
    on: 'GET /api/v1/analytics/queue-ops',
    id: 'showQueueOps',
    summary: 'Shows pushes, pops and acks by queue and bucket.',
    query: { ...RANGE_QUERY, ...SELECTION_QUERY },
    responses: {
      200: returns(
        schemas.QueueOps,
        { ...RANGE_EXAMPLE, series: [], queues: [], ...WHOLE },
        'The series, oldest first.',
      ),
    },
    handle: showQueueOps,
  }),
  route({
    role: 'read-only',
    on: 'GET /api/v1/analytics/queue-lag',
    id: 'showQueueLag',
    summary: 'Shows the age of the oldest unprocessed message by queue and bucket.',
    description: 'The header `Queen-Incomplete: true` says that a member or a queue is missing.',
    query: { ...RANGE_QUERY, ...SELECTION_QUERY },
    responses: {
      200: returns(
        schemas.QueueLag,
        [
          {
            queueName: 'orders',
            popCount: 6000,
            avgLagMs: 900,
            maxLagMs: 2500,
            bucketMinutes: 1,
            bucketTime: MILLISECONDS,
          },
        ],
        'The rows, newest first.',
      ),
    },
    handle: showQueueLag,
  }),
  route({
    role: 'read-only',
    on: 'GET /api/v1/analytics/dlq-signatures',
    id: 'showDlqSignatures',
    summary: 'Groups the newest dead letters of a queue by their error.',
    description: 'A signature is the error with ids, dates and numbers replaced by placeholders.',
    responses: {
      200: returns(
        schemas.DlqSignatures,
        {
          queue: 'orders',
          rowsNow: 1,
          sample: 1,
          retryCounts: [{ retryCount: 3, n: 1 }],
          groups: [{ group: 'billing', n: 1 }],
          oldest: MICROSECONDS,
          newest: MICROSECONDS,
          avgBytes: 120,
          signatures: [{ text: 'no customer <n>', n: 1, share: 1, example: 'no customer 42' }],
          byDay: [{ day: MICROSECONDS.slice(0, 10), n: 1 }],
        },
        'The eight most frequent signatures.',
      ),
      400: {
        description: 'No queue is named, or a query parameter is malformed (as text).',
        contentType: 'text/plain; charset=utf-8',
        schema: PlainError,
        example: { error: 'queue required' },
      },
    },
    query: {
      queue: { ...parameter.filter('The queue.'), isRequired: true },
      consumerGroup: parameter.text('Only dead letters of this group.'),
      limit: parameter.limit(SAMPLE_SIZE.default, SAMPLE_SIZE.max),
    },
    handle({ edge, query: { queue, consumerGroup: group = '', limit } }) {
      if (queue === undefined) return new Reply(400, { error: 'queue required' });
      return showDlqSignatures(edge, { queue: grantedQueue(edge, queue), group, limit });
    },
  }),
  route({
    role: 'read-only',
    on: 'GET /api/v1/analytics/system-metrics',
    id: 'showSystemMetrics',
    scope: 'cluster',
    summary: 'Shows CPU, memory and log figures by member and bucket.',
    query: WORKER_QUERY,
    responses: {
      200: returns(
        schemas.SystemMetrics,
        { ...RANGE_EXAMPLE, replicaCount: 0, replicas: [], pointCount: 0, nodesMissing: [] },
        'The members, each with its buckets, oldest first.',
      ),
    },
    handle: showSystemMetrics,
  }),
  route({
    role: 'read-only',
    on: 'GET /api/v1/analytics/worker-metrics',
    id: 'showWorkerMetrics',
    scope: 'cluster',
    summary: 'Shows the requests that the members received, by bucket.',
    description: 'Lag, failures and `queues` are those of the default tenant in the whole cluster.',
    query: WORKER_QUERY,
    responses: {
      200: returns(
        schemas.WorkerMetrics,
        {
          ...RANGE_EXAMPLE,
          pointCount: 0,
          timeSeries: [],
          workers: [],
          queues: [],
          summary: Object.fromEntries(
            schemas.WorkerMetrics.shape.summary.keyof().options.map((it) => [it, 0]),
          ),
          nodesMissing: [],
        },
        'The buckets, newest first.',
      ),
    },
    handle: showWorkerMetrics,
  }),
]);
