// Responses of the pop routes (wire contract §2.2).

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
  Receipt,
  Uuid,
} from '../fields.ts';

const LeaseId = z
  .union([Uuid, Receipt, z.literal('')])
  .describe('Empty when nothing is leased; the receipt of the message in pop mode.');

/** One delivered message. */
export const PoppedMessage = z.object({
  id: Uuid,
  transactionId: z.string(),
  traceId: Uuid.nullable(),
  data: Payload,
  originalTransactionId: OriginalTransactionId,
  headers: Headers,
  jobId: z
    .string()
    .optional()
    .describe('Only if the message is a job for this group. No producer can set it.'),
  jobStep: z
    .int()
    .optional()
    .describe('Only for a job whose children have ended: the step to run, from 1.'),
  producerSub: z.string().nullable(),
  createdAt: Microseconds.describe(
    'When the leader accepted the message; the same for all messages of one request.',
  ),
  partitionId: PartitionId,
  partition: z.string(),
  leaseId: LeaseId,
  consumerGroup: z.string(),
  deliveryAttempt: z
    .int()
    .min(1)
    .describe('Number of deliveries of the batch that starts with the same message.'),
  offset: Offset,
  receipt: Receipt.optional().describe(
    'This field and the following ones appear only in pop mode.',
  ),
  failureCount: Count.optional(),
  redelivered: z.boolean().optional(),
  deliveredAt: Milliseconds.optional(),
  visibleAt: Milliseconds.optional().describe('When the message becomes visible to other workers.'),
  remainingMs: Count.optional(),
});

/** What a pop delivers. */
export const PopAnswer = z.object({
  success: z.literal(true),
  queue: z.string().describe('Empty for a pop by namespace or task.'),
  partition: z.string().describe('The first claimed partition.'),
  partitionId: z.union([PartitionId, z.literal('')]),
  leaseId: LeaseId,
  consumerGroup: z.string(),
  messages: z.array(PoppedMessage),
  partitionsClaimed: Count,
  attempts: z
    .array(
      z.object({
        partitionId: PartitionId,
        fromOffset: Count,
        toOffset: Count,
        attempt: Count,
        isLastAttempt: z.boolean(),
        isSuspect: z
          .literal(true)
          .optional()
          .describe('The message may have crashed a worker: keep it apart from other suspects.'),
        expiriesLeft: Count.optional().describe(
          'How many more expired leases a suspect survives. At 0, run it with nothing beside it.',
        ),
      }),
    )
    .optional()
    .describe(
      'The messages that have failed before, or have no retry left. All others are at attempt 1.',
    ),
  filtered: z.literal(true).optional(),
  holdsSlots: z
    .literal(true)
    .optional()
    .describe('The leases take slots that a pool limits, so a worker should not prefetch.'),
  sharesSlots: z
    .literal(true)
    .optional()
    .describe(
      'Keys of a pool compete for the slots, so a worker should pop with its acks or after them.',
    ),
  conflation: z.literal(true).optional(),
  conflationConflict: z
    .literal(true)
    .optional()
    .describe('The group was created with the opposite setting, so `conflation` was ignored.'),
  autopilot: z
    .object({ partitions: Count, batch: Count })
    .optional()
    .describe('The sizes that applied, if `autopilot=true` left one of them to the broker.'),
  mode: z.enum(['pop', 'mixed']).optional().describe('`mixed`: some of the groups are ordered.'),
});

/** Parameters that contradict each other. */
export const PopRefusal = z.object({
  success: z.literal(false),
  error: z.string().min(1),
  messages: z.array(z.unknown()).max(0),
});
