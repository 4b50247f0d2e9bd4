// `POST /transaction` (wire contract §5). The scanner of the protocol package reads these bodies.

import { ACK_ITEMS_MAX, PUSH_ITEMS_MAX } from '@queen-ts/protocol';
import { z } from 'zod';
import { AckItem } from '../ack/schemas.ts';
import { Count, Offset, SentHeaders, Uuid } from '../fields.ts';
import { JobSubmission, SubmittedJob } from '../jobs/schemas.ts';
import { KV_PRECONDITION, KvOperation, KvResult } from '../kv/schemas.ts';
import { PushItem } from '../push/schemas.ts';
import { TimerOperation, TimerResult } from '../timers/schemas.ts';

/** An item of a transaction; here a trace id is kept. */
const TransactionItem = PushItem.extend({
  traceId: z.string().nullish().describe('Kept when it is a UUID.'),
});

/** Pushes, in a list or one inline. */
export const PushOperation = z.union([
  z.object({ type: z.literal('push'), items: z.array(TransactionItem) }),
  TransactionItem.extend({ type: z.literal('push') }),
]);

/** The stored message that a link copies. */
export const LinkedMessage = z.object({
  partitionId: z.string().nullish().describe('Or `queue` and `partition`.'),
  queue: z.string().nullish(),
  partition: z.string().nullish(),
  offset: z.int().min(0),
  transactionId: z.string(),
  consumerGroup: z
    .string()
    .nullish()
    .describe('As which a key or client token must be allowed to consume it.'),
});

/** Puts a stored message into another queue under the same ids. */
export const LinkOperation = z.object({
  type: z.literal('link'),
  queue: z.string(),
  partition: z.string().nullish(),
  headers: SentHeaders,
  from: LinkedMessage,
});

/** One acknowledgement; the group is its own. */
export const AckOperation = AckItem.extend({
  type: z.literal('ack'),
  consumerGroup: z.string().nullish(),
});

/** Moves one cursor, and ends the group's leases in that partition. */
const Position = z.object({
  queue: z.string(),
  consumerGroup: z.string(),
  partition: z.string().nullish(),
  offset: z.int().min(0).nullable().describe('The next offset to read; null forgets the position.'),
  subscriptionMode: z
    .enum(['all', 'new'])
    .nullish()
    .describe('Where a group that is new starts in the other partitions.'),
});

/** What the result of every rider starts with. */
const RIDER_RESULT = {
  index: z.int().min(0),
  opIndex: z.int().min(0).describe("The position in the rider's own array."),
};

/** The body: everything or nothing. */
export const TransactionBody = z.object({
  operations: z
    .array(z.union([PushOperation, AckOperation, LinkOperation]))
    .max(PUSH_ITEMS_MAX + ACK_ITEMS_MAX)
    .optional(),
  requiredLeases: z
    .array(z.string())
    .optional()
    .describe(
      'The transaction commits only while these leases and receipts are held. If this list and the acks together name exactly one lease, that lease fences every ack that has none.',
    ),
  kv: z.array(KvOperation).optional().describe('At most 64 operations, and no `getPrefix`.'),
  timers: z.array(TimerOperation).optional(),
  positions: z.array(Position).optional(),
  jobs: z.array(JobSubmission).optional(),
});

/** What became of one part. */
export const TransactionResult = z.union([
  z.object({
    index: z.int().min(0),
    type: z.enum(['push', 'link']),
    success: z.literal(true),
    transactionId: z.string(),
    messageId: Uuid,
    queueName: z.string(),
    duplicate: z
      .literal(true)
      .optional()
      .describe('A duplicate within this request, or a link that its queue has already.'),
  }),
  z.object({
    index: z.int().min(0),
    type: z.literal('ack'),
    success: z.boolean(),
    transactionId: z.string(),
    error: z.string().nullable(),
    dlq: z.boolean(),
  }),
  KvResult.extend({ ...RIDER_RESULT, type: z.literal('kv') }),
  TimerResult.extend({ ...RIDER_RESULT, type: z.literal('timer') }),
  z.object({ ...RIDER_RESULT, type: z.literal('position'), success: z.literal(true) }),
  SubmittedJob.extend({ ...RIDER_RESULT, type: z.literal('job') }),
]);

/** Everything was done. */
export const Committed = z.object({
  transactionId: Uuid.describe('Id of this request. It is not an idempotency key.'),
  success: z.literal(true),
  results: z
    .array(TransactionResult)
    .describe(
      'One result per ack and per pushed item, then those of `kv`, `timers`, `positions` and `jobs`.',
    ),
  pushed: Count.optional().describe(
    'Only if a binary body asks for counts, like `duplicate` and `acked`. They replace the results of pushes and acks.',
  ),
  duplicate: Count.optional(),
  acked: Count.optional(),
});

/** Nothing was done. */
export const RolledBack = z.object({
  transactionId: Uuid,
  success: z.literal(false),
  reason: z
    .string()
    .min(1)
    .describe(
      '`rejected_ack`, `duplicate`, `conflict`, `kv_precondition`, `too_large`, `bad_request`, …',
    ),
  error: z.string().min(1),
  results: z.array(z.unknown()).max(0),
  queueName: z.string().optional().describe('With `conflict`, like `partition` and `nextOffset`.'),
  partition: z.string().optional(),
  nextOffset: Offset.optional().describe('The offset that the next message of the partition gets.'),
  ...z.object(KV_PRECONDITION).partial().shape,
});

/** The response of 200. */
export const TransactionAnswer = z.union([Committed, RolledBack]);
