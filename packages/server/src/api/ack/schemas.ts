// `POST /ack` and `/ack/batch` (wire contract §3). The scanner of the protocol package reads these
// bodies: what does not fit the description of an item fails that item, not the request.

import { ACK_ITEMS_MAX } from '@queen-ts/protocol';
import { z } from 'zod';
import { Count, Milliseconds, Uuid } from '../fields.ts';
import { jobReport } from '../jobs/schemas.ts';

/** One acknowledgement. */
export const AckItem = z.object({
  transactionId: z.string(),
  partitionId: z
    .string()
    .describe('The id returned by the pop, or the partition’s decimal number.'),
  leaseId: z
    .string()
    .nullish()
    .describe(
      'Fences the ack: it is valid only under this lease. Omitted, null or "": not fenced.',
    ),
  status: z
    .string()
    .nullish()
    .describe(
      '`completed` (also `success`, `acked`, `ok`, or absent), `failed`, `retry` or `dlq`.',
    ),
  error: z
    .string()
    .nullish()
    .describe(
      'Shown by `explain` while the message is retried, and stored with its dead letter. What follows a line `--- stack ---` is shown apart, as the stack.',
    ),
  ...jobReport,
  resultFollows: z
    .boolean()
    .nullish()
    .describe(
      'The job stays `running` for up to a minute, until its worker completes it. Without it, the waits for the job end at once.',
    ),
  receipt: z
    .string()
    .nullish()
    .describe('Pop mode: the message’s receipt. It may be sent in `leaseId` instead.'),
  queue: z
    .string()
    .nullish()
    .describe('Pop mode: the ack is rejected unless this is the receipt’s queue.'),
  delayMs: z
    .int()
    .nullish()
    .describe(
      'For `failed` and `retry`: milliseconds until redelivery, in place of the backoff. In an ordered group the partition waits.',
    ),
});

const ConsumerGroup = z.string().nullish().describe('Absent or null: queue mode.');

const ResponseForm = z
  .string()
  .nullish()
  .describe('`counts`: respond with counts instead of one result per item.');

/** One acknowledgement alone. */
export const SingleAckBody = AckItem.extend({ consumerGroup: ConsumerGroup, answer: ResponseForm });

/** Acknowledgements in the batch form, of one group. */
export const BatchAckBody = z.object({
  acknowledgments: z.array(AckItem).max(ACK_ITEMS_MAX),
  consumerGroup: ConsumerGroup,
  answer: ResponseForm,
});

/** Either path takes either form. */
export const AckBody = z.union([BatchAckBody, SingleAckBody]);

/** What became of one item. */
export const AckVerdict = z.object({
  index: z.int().min(0),
  transactionId: z.string(),
  success: z.boolean(),
  error: z.string().nullable(),
  leaseReleased: z.boolean().describe('This request released the lease on the partition.'),
  dlq: z.boolean().describe('A message of this partition was dead-lettered.'),
  noop: z.boolean().describe('The message was already acknowledged.'),
  code: z
    .string()
    .optional()
    .describe('This field and the following ones appear only in pop mode.'),
  outcome: z.string().optional(),
  deliveryAttempt: Count.optional(),
  failureCount: Count.optional(),
  nextVisibleAt: Milliseconds.nullable().optional(),
  deadLetter: z.object({ id: Uuid, reason: z.string() }).nullable().optional(),
  settledBy: z.string().optional(),
  late: z.literal(true).optional(),
});

/** How many items succeeded and failed. */
export const AckCounts = z.object({
  count: Count,
  success: Count,
  failed: Count,
  error: z.string().nullable().describe('The error of the first item that failed.'),
});

/** One verdict per item, in the order of the request, or counts. */
export const AckAnswer = z.union([z.array(AckVerdict), AckCounts]);
