// Bodies and responses of the routes of consumer groups (wire contract §9).

import { z } from 'zod';
import {
  Count,
  groupFilter,
  Microseconds,
  Milliseconds,
  PartitionId,
  Seconds,
  Uuid,
  Where,
} from '../fields.ts';
import { PartitionName } from '../partition-name.ts';

/** Most partitions of one call for positions. */
export const POSITIONS_MAX = 65_536;

/** `POST …/seek`: to the end, or to the first append at or after a time; the end wins. */
export const SeekBody = z.object({
  toEnd: z.boolean().nullish().describe('Overrides `timestamp`.'),
  timestamp: z.string().nullish().describe('ISO 8601.'),
});

/** `POST …/subscription`. */
export const SubscriptionBody = z.object({
  subscriptionTimestamp: z
    .string()
    .optional()
    .describe('ISO 8601. Send either this, or `queue` and `where`.'),
  queue: z.string().nullish().describe('The queue of the filtered group.'),
  where: Where,
  start: z
    .enum(['now', 'all'])
    .nullish()
    .describe('Creates the filtered group if it is missing, and says where it starts.'),
});

/** `POST /consumer-groups/positions`; without entries, all positions of the group. */
export const PositionsBody = z.object({
  consumerGroup: z.string(),
  entries: z
    .array(z.object({ queue: z.string(), partition: PartitionName }))
    .max(POSITIONS_MAX)
    .nullish()
    .describe('Absent: all partitions that the group reads.'),
});

/** One group of one queue. */
export const GroupRow = z.object({
  name: z.string(),
  topics: z.array(z.string()),
  queueName: z.string(),
  members: Count.describe('Partitions with a cursor.'),
  partitionCursors: Count,
  partitionsWithLag: Count,
  totalLag: Count.describe(
    'Pending messages at its cursors. If it has more, `totals` has them all.',
  ),
  maxTimeLag: Seconds.describe('The age of the oldest of them.'),
  state: z.enum(['Lagging', 'Stable', 'Dead']),
  storage: z.literal('segments'),
  kind: z.literal('queen'),
  subscriptionMode: z.enum(['all', 'new', 'timestamp']).nullable(),
  subscriptionTimestamp: Microseconds.nullable(),
  subscriptionCreatedAt: Microseconds.nullable(),
  conflation: z.boolean(),
  ...groupFilter,
  totals: z
    .object({
      mode: z.enum(['ordered', 'pop']),
      pending: Count.describe('Includes messages in flight.'),
      inFlight: Count,
      deadLetters: Count,
      partitionsWithLag: Count,
      lagSeconds: Seconds,
      oldestPendingAt: Microseconds.nullable(),
    })
    .optional()
    .describe(
      'With `totals=true`, and whenever the group has messages in partitions without a cursor, which it also covers.',
    ),
});

/** By group, then by queue. */
export const GroupList = z.array(GroupRow);

/** One group: its cursors by queue. */
export const GroupDetail = z.record(
  z.string(),
  z.object({
    conflation: z.boolean(),
    kind: z.literal('queen'),
    partitions: z.array(
      z.object({
        partition: z.string(),
        workerId: Uuid.nullable().describe('Id of the active lease; workers have no names.'),
        lastConsumedAt: z.null(),
        totalConsumed: Count,
        offsetLag: Count,
        timeLagSeconds: Seconds,
        leaseActive: z.boolean(),
      }),
    ),
  }),
);

/** Cursors that are far behind, the oldest first. */
export const LaggingList = z.array(
  z.object({
    consumer_group: z.string(),
    queue_name: z.string(),
    partition_name: z.string(),
    partition_id: PartitionId,
    worker_id: Uuid.nullable(),
    kind: z.literal('queen'),
    offset_lag: Count,
    time_lag_seconds: Seconds,
    lag_hours: z.number().min(0),
    oldest_unconsumed_at: Milliseconds,
    last_consumed_at: z.null(),
  }),
);

/** Next offset to be read, or null where the group has no cursor. */
export const PositionsAnswer = z.object({
  consumerGroup: z.string(),
  entries: z.array(
    z.object({
      queue: z.string(),
      partition: z.string(),
      offset: Count.nullable(),
      metadata: z.string().optional().describe('Present only when `offset` is not null.'),
    }),
  ),
});

/** What a deletion has removed. */
export const DeletedGroup = z.object({
  success: z.literal(true),
  consumerGroup: z.string(),
  queueName: z.string().nullable(),
  deletedPartitions: Count,
  metadataDeleted: z.boolean(),
  queues: z.array(z.string()),
});

/** What a new subscription has changed. */
export const SubscriptionAnswer = z.object({
  success: z.literal(true),
  consumerGroup: z.string(),
  newTimestamp: z.string().optional(),
  rowsUpdated: Count.optional(),
  queueName: z
    .string()
    .optional()
    .describe('This field and `where` replace the two before for a filter.'),
  where: z.literal('set').optional(),
});

export const NoFilter = z.object({ success: z.literal(false), error: z.string() });

/** What a seek has moved. */
export const SeekAnswer = z.object({
  success: z.literal(true),
  consumerGroup: z.string(),
  queueName: z.string(),
  partitionName: z.string().nullable(),
  seekToEnd: z.boolean(),
  targetTimestamp: z.string().nullable(),
  partitionsUpdated: Count,
  updated: z.literal(true),
  revoked: Count.optional().describe('Pop mode: deliveries whose receipts are no longer valid.'),
  clearedSettled: Count.optional().describe(
    'Pop mode: messages that were acknowledged out of order. Those after the target are delivered again.',
  ),
});

/** The queue or partition of a seek does not exist. */
export const SeekNotFound = z.object({
  success: z.literal(false),
  error: z.string(),
  consumerGroup: z.string(),
  queueName: z.string(),
  partitionsUpdated: z.literal(0),
});
