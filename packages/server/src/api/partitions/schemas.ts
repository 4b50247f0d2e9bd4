// Responses of the partition routes.

import { WAIT_REASONS } from '@queen-ts/engine';
import { z } from 'zod';
import { Count, Microseconds, Offset, PartitionId, Seconds, Uuid } from '../fields.ts';
import { Pause } from '../flow-control/schemas.ts';
import { PoolKeyDetail } from '../pools/schemas.ts';
import { Cap, RetentionHold } from '../pop-mode/schemas.ts';
import { PartitionRow } from '../queues/schemas.ts';

const Next = z.string().nullable().describe('`after` of the next page; null on the last page.');

/** A page of a queue's partitions. */
export const PartitionPage = z.object({
  queue: z.string(),
  partitionCount: Count,
  partitions: z.array(PartitionRow),
  next: Next,
});

export const GroupPartition = z
  .object({
    partition: z.string(),
    partitionId: PartitionId,
    cursor: Offset.nullable().describe('First offset that is not settled; null without a cursor.'),
    tail: Offset.describe('Offset that the next message gets.'),
    pending: Count.describe('Includes messages in flight.'),
    inFlight: Count,
    ready: Count.describe('Pending messages that no lease, backoff, delay or window holds.'),
    lagSeconds: Seconds,
    oldestPendingAt: Microseconds.nullable(),
    reason: z
      .enum(WAIT_REASONS)
      .describe('What the next delivery waits for. Later brokers may add reasons.'),
  })
  .describe('Where a group stands in one partition.');

/** A group in a page of partitions. */
export const GroupPartitionPage = z
  .object({
    queue: z.string(),
    group: z.string(),
    partitions: z.array(GroupPartition),
    next: Next,
    consistent: z.literal(true).optional().describe('Only if the request asked for it.'),
  })
  .describe('Where a group stands in a page of partitions.');

/** A group in one partition. */
export const Explanation = z
  .object({
    queue: z.string(),
    group: z.string(),
    mode: z.enum(['ordered', 'pop']),
    ...GroupPartition.shape,
    explanation: z.string().describe('`reason` as a sentence. Its wording may change.'),
    until: Microseconds.nullable().describe('When the reason ends by itself, if it does.'),
    logStart: Offset.describe('First retained offset.'),
    headOffset: Offset.optional().describe('The message that a repair would act on, if any.'),
    isSuspect: z
      .literal(true)
      .optional()
      .describe('The oldest pending message may have crashed a worker.'),
    pause: Pause.optional(),
    pool: PoolKeyDetail.omit({ ready: true, waitMs: true })
      .extend({ name: z.string() })
      .optional()
      .describe(
        "The partition's key, if the group is in a pool. It has holders only while it is held back.",
      ),
    lease: z
      .object({
        id: Uuid,
        expiresAt: Microseconds,
        fromOffset: Offset,
        toOffset: Offset.describe('Last offset of the lease.'),
        expired: z.boolean(),
      })
      .nullable()
      .describe('Ordered groups: the lease, kept after it expired until the next pop or ack.'),
    holder: z
      .object({
        worker: z.string().nullable().describe('The `workerId` of the pop; null without one.'),
        since: Microseconds.describe('When the lease or receipt was given out.'),
        ageSeconds: Seconds,
      })
      .nullable()
      .describe('Who got the oldest pending message last, until that delivery is settled.'),
    failures: z.object({
      deliveries: Count.describe('Deliveries of the oldest pending message.'),
      failed: Count.describe('Those that were acked as `failed`.'),
      deadLetterOffsets: z
        .array(Offset)
        .optional()
        .describe('The offsets of the newest 1,000 dead letters of the group.'),
      skippedOffsets: z
        .array(Offset)
        .optional()
        .describe('Up to 1,000 offsets that repairs have skipped in the last 90 days.'),
      failedToOffset: Offset.optional().describe(
        'Ordered groups: the last message that failed with it each time.',
      ),
      expired: Count.describe('Those that ended with an expired lease or a `retry`.'),
      deadLetters: Count.describe('Dead letters of the group in this partition.'),
      lastError: z.string().nullable().describe('The last error that an ack gave for it.'),
      lastErrorStack: z.string().optional().describe('Ordered groups: its stack, if it had one.'),
    }),
    retentionHold: RetentionHold.optional(),
    cap: Cap.optional(),
    receipts: z
      .object({ leased: Count, waiting: Count, ready: Count })
      .nullable()
      .describe(
        'Pop mode: delivered messages that are with a worker, in a backoff, or deliverable.',
      ),
  })
  .describe('What a group waits for in a partition.');
