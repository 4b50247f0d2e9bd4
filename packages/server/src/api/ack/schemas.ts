// `POST /ack` and `/ack/batch` (data-plane reference §3). The scanner of the protocol package reads these
// bodies: what does not fit the description of an item fails that item, not the request.

import { z } from 'zod';
import { Count, Milliseconds, Uuid } from '../fields.ts';
import type { NamedSchemas } from '../route.ts';

/** One acknowledgement. */
export const AckItem = z.object({
  transactionId: z.string(),
  partitionId: z.string().describe('As it was popped, or its decimal number.'),
  leaseId: z
    .string()
    .nullish()
    .describe(
      'Fences the ack: it then counts only under this lease. Absent, null and "": unfenced.',
    ),
  status: z
    .string()
    .nullish()
    .describe(
      '`completed` (also `success`, `acked`, `ok`, or absent), `failed`, `retry` or `dlq`.',
    ),
  error: z.string().nullish().describe('Kept with a dead letter.'),
  receipt: z
    .string()
    .nullish()
    .describe('Pop mode: the receipt of the message; a `leaseId` that holds it is as good.'),
  queue: z.string().nullish().describe('Pop mode: refused unless it is the queue of the receipt.'),
  delayMs: z
    .int()
    .nullish()
    .describe('Pop mode, `failed` and `retry`: when to deliver it again, from now on.'),
});

const ConsumerGroup = z.string().nullish().describe('Absent or null: queue mode.');

/** One acknowledgement alone. */
const SingleAckBody = AckItem.extend({ consumerGroup: ConsumerGroup });

/** Acknowledgements in the batch form, of one group. */
const BatchAckBody = z.object({
  acknowledgments: z.array(AckItem),
  consumerGroup: ConsumerGroup,
});

/** Either path takes either form. */
export const AckBody = z.union([BatchAckBody, SingleAckBody]);

/** What became of one item. */
const AckVerdict = z.object({
  index: z.int().min(0),
  transactionId: z.string(),
  success: z.boolean(),
  error: z.string().nullable(),
  leaseReleased: z.boolean().describe('The lease of its partition ended with this call.'),
  dlq: z.boolean().describe('Its partition filed a dead letter.'),
  noop: z.boolean().describe('It was acknowledged before.'),
  code: z.string().optional().describe('This and what follows: in pop mode only.'),
  outcome: z.string().optional(),
  deliveryAttempt: Count.optional(),
  failureCount: Count.optional(),
  nextVisibleAt: Milliseconds.nullable().optional(),
  deadLetter: z.object({ id: Uuid, reason: z.string() }).nullable().optional(),
  settledBy: z.string().optional(),
  late: z.literal(true).optional(),
});

/** One verdict an item, in the order of the request. */
export const AckAnswer = z.array(AckVerdict);

/** The schemas that the OpenAPI document names. */
export const SCHEMAS: NamedSchemas = {
  requests: { AckBody, BatchAckBody, SingleAckBody, AckItem },
  responses: { AckAnswer, AckVerdict },
};
