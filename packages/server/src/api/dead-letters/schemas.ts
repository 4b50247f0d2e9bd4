// Bodies and responses of the routes of dead letters (wire contract §8).

import { z } from 'zod';
import {
  Count,
  Headers,
  Microseconds,
  Milliseconds,
  Offset,
  OriginalTransactionId,
  PartitionId,
  Payload,
  Uuid,
} from '../fields.ts';

const Name = z
  .string()
  .trim()
  .min(1)
  .refine((name) => name.isWellFormed(), 'has an unpaired surrogate: send valid Unicode')
  .nullish()
  .describe('Default: the message’s original location.');

/** Where a replay goes; either half defaults to where the message came from. */
export const Destination = { queue: Name, partition: Name };

/** Whether the copy is reserved for one group. */
export const OnlyFailedGroup = z
  .boolean()
  .nullish()
  .describe(
    'Deliver the copy to the group that failed, and to no other. Needs the original queue, and is the default there.',
  );

/** The replay of one dead letter. */
export const ReplayBody = z.object({ ...Destination, onlyFailedGroup: OnlyFailedGroup });

/** The replay of one dead letter with another payload. */
export const EditedReplayBody = ReplayBody.extend({
  payload: z
    .unknown()
    .nonoptional()
    .describe('The corrected payload: any JSON value, stored as it is sent.'),
});

/** One dead letter. */
export const DeadLetter = z.object({
  id: Uuid,
  queue: z.string(),
  partition: z.string(),
  partitionId: PartitionId,
  createdAt: Microseconds.describe('The same as `failedAt`.'),
  consumerGroup: z.string(),
  offset: Offset,
  messageId: Uuid,
  transactionId: z.string(),
  data: Payload,
  payload: Payload,
  originalTransactionId: OriginalTransactionId,
  headers: Headers,
  errorMessage: z.string(),
  errorStack: z.string().optional().describe('Present when the error of the ack had a stack.'),
  retryCount: Count,
  failedAt: Microseconds,
  mode: z
    .literal('pop')
    .optional()
    .describe('This field and the following ones appear only in pop mode.'),
  reason: z.string().optional().describe('`retries_exhausted`, `max_deliveries` or `rejected`.'),
  deliveryAttempt: Count.optional(),
  failureCount: Count.optional(),
  firstDeliveredAt: Milliseconds.optional(),
  lastDeliveredAt: Milliseconds.optional(),
  lastError: z.string().optional(),
  lastWorker: z.string().nullable().optional(),
});

/** A page, newest failure first. */
export const DeadLetterList = z.object({
  messages: z.array(DeadLetter),
  total: Count.describe('Total number of matches across all pages.'),
  pagination: z.object({ limit: Count, offset: Count }),
});

/** The dead letter was moved, now or by an earlier request. */
export const ReplayAnswer = z.object({
  success: z.literal(true),
  result: z.enum(['moved', 'duplicate']),
  queue: z.string(),
  partition: z.string(),
  consumerGroup: z.string(),
  dlqId: Uuid,
  originalTransactionId: z.string(),
  replayedAs: z.object({
    index: z.literal(0),
    message_id: Uuid,
    transaction_id: z.string(),
    queueName: z.string(),
    status: z.enum(['queued', 'duplicate']),
    offset: Offset,
  }),
  dlqRowRemoved: z.boolean(),
});

/** The dead letter is unknown or was already moved. */
export const ReplayGone = z.object({
  success: z.literal(false),
  result: z.literal('gone'),
  error: z.string(),
});

/** The destination refused the message, and the dead letter stays. */
export const ReplayRefused = z.object({
  success: z.literal(false),
  error: z.string(),
  reason: z.string(),
  dlqRowRemoved: z.literal(false),
});

/** Dead letters of one address are gone. */
export const DeletedMessage = z.object({
  success: z.literal(true),
  partitionId: z.string().describe('As given in the path.'),
  transactionId: z.string(),
  deleted: Count,
});

/** No dead letter has the address. */
export const MessageNotDeleted = z.object({
  success: z.literal(false),
  partitionId: z.string(),
  transactionId: z.string(),
  error: z.string(),
  message: z.string(),
});

/** What a purge has removed. */
export const PurgeAnswer = z.object({
  success: z.literal(true),
  queue: z.string(),
  consumerGroup: z.string().nullable(),
  deleted: Count,
});

/** A purge must name its queue. */
export const PurgeRefused = z.object({
  success: z.literal(false),
  error: z.string(),
  message: z.string(),
});
