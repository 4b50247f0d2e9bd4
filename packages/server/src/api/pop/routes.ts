// Taking messages: the three pop routes.

import {
  FRAMED_POP_TYPE,
  INVISIBLE_MS_MIN,
  POP_DURATION_MS_MAX,
  POP_BATCH_DEFAULT,
  POP_TIMEOUT_MS_MAX,
} from '@queen-ts/protocol';
import { FILTER_ERRORS } from '../../http/operation.ts';
import { feature, parameter, rawRoute } from '../contract/index.ts';
import { LEASE_ID, MESSAGE_ID, MICROSECONDS, PARTITION_ID } from '../examples.ts';
import { popLabelsHandler, popPartitionHandler, popQueueHandler } from './pop.ts';
import * as schemas from './schemas.ts';

const QUERY = {
  batch: parameter.withDefault(
    POP_BATCH_DEFAULT,
    parameter.integer(
      'Maximum number of messages across all partitions. Values below 1 count as 1.',
    ),
  ),
  wait: parameter.flag('Long poll: wait until messages are available or `timeout` expires.'),
  timeout: parameter.unsigned(
    `Timeout in milliseconds, up to ${POP_TIMEOUT_MS_MAX}. Default: the node's DEFAULT_TIMEOUT.`,
  ),
  leaseSeconds: parameter.integer(
    'Lease duration in seconds. If omitted or below 1, the queue’s `leaseTime`.',
  ),
  consumerGroup: parameter.text(
    'Consumer group with its own cursors. If omitted, all consumers share the queue (queue mode).',
  ),
  subscriptionMode: parameter.text(
    'Where a new group starts: `new` at the time of its first pop, any other value at the oldest ' +
      'message. Ignored for an existing group.',
  ),
  subscriptionFrom: parameter.text(
    'Where a new group starts: `now` or an ISO 8601 time. Overrides `subscriptionMode`.',
  ),
  commitOnDelivery: parameter.flag('At-most-once delivery: no lease and no ack.'),
  autoAck: parameter.flag('Alias of `commitOnDelivery`.'),
  conflation: parameter.boolean(
    'Deliver only the newest message of each partition. Fixed when the group is created.',
  ),
  where: parameter.text(
    'With a queue and `consumerGroup`: the filter of the group, as text or a JSON list. The first pop stores it.',
  ),
  invisibleMs: parameter.bounded(
    { minimum: INVISIBLE_MS_MIN, maximum: POP_DURATION_MS_MAX },
    parameter.integer(
      'Pop mode: visibility timeout in milliseconds. Overrides `leaseSeconds` and must not exceed ' +
        'the group’s `maxInvisibleMs`.',
    ),
  ),
  workerId: parameter.text(
    'Pop mode: identifies the worker, for groups that limit how many workers share a partition.',
  ),
  attemptId: parameter.text(
    'Pop mode: a retry with the same id returns the messages of the first attempt that are still leased. Either mode: with the header `Queen-Pop-Retry: n`, the nth retry releases what earlier tries claimed.',
  ),
  frames: parameter.flag(
    'Allows a response in the binary form `QPF1`. The response may still be JSON.',
  ),
  autopilot: parameter.flag('In a pop of a whole queue, `partitions` defaults to 64.'),
};

const PARTITIONS = {
  partitions: parameter.withDefault(
    1,
    parameter.integer(
      'Maximum number of partitions to claim. Below 1: as many as needed to fill `batch`.',
    ),
  ),
};

/** The parameters of a pop by namespace or task. */
export const LABELS_QUERY = {
  namespace: parameter.text('Label of the queues.'),
  task: parameter.text('Label of the queues.'),
  ...PARTITIONS,
  ...QUERY,
};

/** One parser reads all three routes, so each accepts the parameters of the others. */
const IGNORED_LABELS = {
  namespace: parameter.ignored('string'),
  task: parameter.ignored('string'),
};

const DELIVERED = {
  description:
    'The messages, leased until acknowledged. A group with conflation or a filter also gets 200 for an empty pop.',
  schema: schemas.PopAnswer,
  binary: { contentType: FRAMED_POP_TYPE, description: '`QPF1`, only with `frames=true`.' },
  example: {
    success: true,
    queue: 'orders',
    partition: 'cust-42',
    partitionId: PARTITION_ID,
    leaseId: LEASE_ID,
    consumerGroup: 'billing',
    messages: [
      {
        id: MESSAGE_ID,
        transactionId: 'order-1001',
        traceId: null,
        data: { total: 9.5 },
        producerSub: null,
        createdAt: MICROSECONDS,
        partitionId: PARTITION_ID,
        partition: 'cust-42',
        leaseId: LEASE_ID,
        consumerGroup: 'billing',
        deliveryAttempt: 1,
        offset: 17,
      },
    ],
    partitionsClaimed: 1,
  },
};

const RESPONSES = {
  200: DELIVERED,
  204: {
    description: 'Nothing to deliver; `Queen-Pop-Reason` says why.',
    headers: ['Queen-Pop-Reason'] as const,
  },
  400: {
    description: 'A parameter is malformed (text), or parameters conflict (JSON).',
    schema: schemas.PopRefusal,
    contentType: 'text/plain; charset=utf-8',
    example: { success: false, error: 'namespace or task is required', messages: [] },
  },
};

const SHARED = {
  role: 'read-write',
  takesIdempotencyKey: true,
  countsOwnResponse: true,
  input: { createsNames: true },
  responses: RESPONSES,
  errors: ['name_too_long', 'encryption_key_mismatch'],
} as const;

export const POP_API = feature({ section: 'Pop', scope: 'tenant', schemas }, [
  rawRoute({
    ...SHARED,
    on: 'GET /api/v1/pop/queue/:queue',
    id: 'popQueue',

    openTo: 'clients',
    summary: 'Pops messages from any ready partitions of a queue.',
    description: 'Creates the queue when it does not exist, and registers a new group.',
    query: { ...PARTITIONS, ...QUERY, ...IGNORED_LABELS },
    errors: [...SHARED.errors, ...FILTER_ERRORS],
    handler: popQueueHandler,
  }),
  rawRoute({
    ...SHARED,
    on: 'GET /api/v1/pop/queue/:queue/partition/:partition',
    id: 'popPartition',

    openTo: 'clients',
    summary: 'Pops messages from one partition.',
    description: 'Does not create the queue or the partition.',
    query: { partitions: parameter.ignored('integer'), ...QUERY, ...IGNORED_LABELS },
    errors: [...SHARED.errors, ...FILTER_ERRORS],
    handler: popPartitionHandler,
  }),
  rawRoute({
    ...SHARED,
    on: 'GET /api/v1/pop',
    id: 'popLabels',

    summary: 'Pops messages from all queues that match a namespace or task.',
    description: 'At least one of `namespace` and `task` must be given.',
    query: LABELS_QUERY,
    handler: popLabelsHandler,
  }),
]);
