// `POST /push` (wire contract §1). The protocol package parses these bodies, and a test checks that the schema agrees
// with it.

import { ERRORS } from '@queen-ts/protocol';
import type { ErrorCode } from '@queen-ts/protocol';
import { z } from 'zod';
import { Count, Milliseconds, Offset, SentHeaders, SentPriority, Uuid } from '../fields.ts';

/** A value that may be anything but must be there. */
const AnyValue = z.unknown().refine((value) => value !== undefined, 'is missing');

/** One message to be stored, here or in a transaction. */
export const PushItem = z.object({
  queue: z.string().min(1).describe('Created with defaults when it does not exist.'),
  partition: z
    .string()
    .nullish()
    .describe(
      'Absent, null and "" mean `Default`, or with a priority `Default.priority-N`. Created when it does not exist.',
    ),
  payload: AnyValue.describe('Any JSON value. Delivered byte for byte as sent.'),
  transactionId: z
    .string()
    .nullish()
    .describe(
      'Identifies the message in its partition; a duplicate is not stored again. Generated if omitted.',
    ),
  headers: SentHeaders,
  priority: SentPriority,
  expectedOffset: Offset.nullish().describe(
    'The offset that the message must get: 0 in a new partition. Otherwise nothing is stored in its partition. Not with a delay.',
  ),
  traceId: z.unknown().optional().describe('Ignored here; only a transaction stores it.'),
});

export const DelayableItem = PushItem.extend({
  delayMs: z
    .number()
    .nullish()
    .describe('The message enters its partition after this time. 0 or less means no delay.'),
  deliverAt: z
    .union([z.string(), z.number()])
    .nullish()
    .describe('In place of `delayMs`: the time at which it enters, in ISO 8601 or as Unix time.'),
});

/** The body of a push. */
export const PushBody = z.object({ items: z.array(DelayableItem) });

const verdict = {
  index: z.int().min(0).describe('Position of the item in the request.'),
  message_id: Uuid,
  transaction_id: z.string(),
  queueName: z.string(),
};

/** What became of one item. */
export const PushVerdict = z.union([
  z.object({
    ...verdict,
    status: z.enum(['queued', 'duplicate']),
    offset: Offset,
  }),
  z.object({
    ...verdict,
    status: z
      .enum(['scheduled', 'duplicate'])
      .describe('The message, or its original, is delayed.'),
    deliverAt: Milliseconds.describe('It does not enter its partition earlier.'),
    timerKey: z.string().describe('Its timer, by which it can be shown or cancelled.'),
  }),
  z.object({
    ...verdict,
    status: z.literal('error'),
    error: z.string().min(1),
    code: z.enum(Object.keys(ERRORS) as ErrorCode[]),
  }),
  z.object({
    ...verdict,
    status: z.literal('conflict').describe('An `expectedOffset` of its partition was not met.'),
    nextOffset: Offset.describe('The offset that the next message of the partition gets.'),
  }),
]);

/** How many items there were, and how many have each status. */
export const PushCounts = z.object({ count: Count, queued: Count, duplicate: Count, error: Count });

/** One verdict per item, in the order of the request, or counts. */
export const PushAnswer = z.union([z.array(PushVerdict), PushCounts]);
