// Responses of the queue resources and of the counts over many queues (wire contract §7).

import { z } from 'zod';
import { QueueOptions } from '../configure/schemas.ts';
import {
  Count,
  groupFilter,
  Microseconds,
  Milliseconds,
  PartitionId,
  PendingIsLowerBound,
  QueueRoute,
  Seconds,
  Uuid,
} from '../fields.ts';

const MessageCounts = z.object({
  total: Count,
  pending: Count,
  processing: Count,
  completed: Count,
  deadLetter: Count,
});

/** One queue of the listing. */
export const QueueRow = z.object({
  id: Uuid,
  name: z.string(),
  queue: z.string(),
  namespace: z.string(),
  task: z.string(),
  storage: z.literal('segments'),
  partitions: Count,
  segments: z.object({ segments: Count, messages: Count }),
  messages: MessageCounts.extend({ pendingIsLowerBound: PendingIsLowerBound }).describe(
    '`pending` excludes leased messages.',
  ),
  route: QueueRoute.optional(),
  retainedBytes: Count,
  options: QueueOptions,
  createdAt: Microseconds,
  lagSeconds: Seconds.optional().describe('With `totals=true`: age of the oldest pending message.'),
  oldestPendingAt: Microseconds.nullable().optional(),
  partitionsWithLag: Count.optional(),
  groups: Count.optional().describe('With `totals=true`: groups that read the queue.'),
});

export const ShortRow = z.object({
  id: Uuid,
  name: z.string(),
  queue: z.string(),
  partitions: Count,
  createdAt: Microseconds,
});

/** The full listing, newest queue first. */
const QueueList = z.object({
  queues: z.array(QueueRow),
  kvRows: Count,
  kvBytes: Count.describe('0 for a token with grants.'),
  timerRows: Count,
  timerBytes: Count,
  total: Count.optional().describe('With `totals=true`: queues that match, on all pages.'),
});

/** The short listing (`stats=lanes`). */
const ShortList = z.object({ queues: z.array(ShortRow), stats: z.literal('lanes') });

/** Either listing. */
export const QueueListing = z.union([QueueList, ShortList]);

/** One partition of a queue. */
export const PartitionRow = z.object({
  id: PartitionId,
  name: z.string(),
  createdAt: Microseconds,
  messages: MessageCounts,
  stats: MessageCounts,
  cursor: z.object({ totalConsumed: Count, batchesConsumed: Count }),
  lastActivity: Microseconds.nullable(),
  oldestMessage: Microseconds.nullable(),
  newestMessage: Microseconds.nullable(),
  retainedBytes: Count,
});

const PartitionCount = Count.optional().describe(
  'Total number of partitions, when the page does not show them all.',
);

/** One queue with a page of its partitions. */
export const QueueDetail = z.object({
  route: QueueRoute.optional(),
  id: Uuid,
  name: z.string(),
  namespace: z.string(),
  task: z.string(),
  createdAt: Microseconds,
  options: QueueOptions,
  partitions: z.array(PartitionRow),
  segments: z.object({ segments: Count, messages: Count }),
  totals: z.object({
    total: Count,
    pending: Count.describe('Includes leased messages.'),
    processing: Count,
    completed: Count,
    failed: z.null(),
    deadLetter: Count,
    pendingIsLowerBound: PendingIsLowerBound,
  }),
  retainedBytes: Count,
  diskBytes: Count.optional().describe(
    'An estimate of what its messages take on the disk of the node that responds, after compression. Absent on a node without a disk.',
  ),
  kafkaConfigs: z
    .record(z.string(), z.string())
    .optional()
    .describe('The configs that Kafka clients have set on a topic.'),
  kafkaRetainedBytes: Count.optional().describe(
    'Only in a topic: what its Kafka partitions retain. A message that workers have too is stored once, and counts in both sizes.',
  ),
  partitionCount: PartitionCount,
});

/** The backlog of one group. */
export const QueueDepth = z.object({
  queue: z.string(),
  group: z.string().nullable(),
  pending: Count,
  processing: Count,
  ready: Count,
  partitionsPending: Count,
  partitionsReady: Count,
  conflation: z.boolean(),
  ...groupFilter,
  effectivePending: Count.describe(
    'Expected deliveries; with conflation, the number of partitions.',
  ),
  effectiveReady: Count,
  partitions: z.array(
    z.object({ partition: z.string(), pending: Count, processing: Count, ready: Count }),
  ),
  partitionCount: PartitionCount,
});

/** Retained bytes by partition. */
export const QueueSizes = z.object({
  queue: z.string(),
  partitions: z.record(z.string(), Count),
});

/** The result of a deletion. */
export const DeleteQueueAnswer = z.union([
  z.object({ deleted: z.literal(true), existed: z.literal(true), queue: z.string() }),
  z.object({
    deleted: z.literal(false),
    existed: z.literal(false),
    queue: z.string(),
    message: z.string(),
  }),
]);

export const HasReaders = z.object({
  deleted: z.literal(false),
  code: z.literal('has_readers'),
  error: z.string(),
  readers: z.array(z.string()),
});

const rollup = {
  queues: Count,
  partitions: Count,
  messages: z.object({ total: Count, pending: Count, pendingIsLowerBound: PendingIsLowerBound }),
};

/** Counts by namespace. */
export const NamespaceList = z.object({
  namespaces: z.array(z.object({ namespace: z.string(), ...rollup })),
});

/** Counts by task. */
export const TaskList = z.object({ tasks: z.array(z.object({ task: z.string(), ...rollup })) });

const LagRange = z.object({ avg: Count, median: Count, min: Count, max: Count });

/** Counts over everything. */
export const Overview = z.object({
  queues: Count,
  partitions: Count,
  namespaces: Count,
  tasks: Count,
  messages: z.object({
    total: Count,
    pending: Count,
    processing: Count,
    completed: Count,
    failed: Count,
    deadLetter: Count,
    pendingIsLowerBound: PendingIsLowerBound,
  }),
  lag: z.object({ time: LagRange.describe('Seconds.'), offset: LagRange }),
  timestamp: Milliseconds,
  statsAge: z.literal(0),
});

/** The partitions with the largest backlog. */
export const BusiestPartitions = z.object({
  partitions: z.array(
    z.object({
      queue: z.string(),
      partition: z.string(),
      id: PartitionId,
      partitionId: PartitionId,
      pending: Count,
      processing: Count,
      lagSeconds: Seconds.nullable(),
    }),
  ),
});

/** Statistics are never stale here. */
export const RefreshAnswer = z.object({
  success: z.literal(true),
  refreshed: z.literal(false),
  engine: z.literal('raft'),
});
