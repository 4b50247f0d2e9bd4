// `POST /transaction` (wire contract §5). The scanner of the protocol package reads these bodies.

import { z } from 'zod';
import { AckItem } from '../ack/schemas.ts';
import { Uuid } from '../fields.ts';
import { PushItem } from '../push/schemas.ts';
import type { NamedSchemas } from '../route.ts';

/** An item of a transaction; here a trace id is kept. */
const TransactionItem = PushItem.extend({
  traceId: z.string().nullish().describe('Kept when it is a UUID.'),
});

/** Pushes, in a list or one inline. */
const PushOperation = z.union([
  z.object({ type: z.literal('push'), items: z.array(TransactionItem) }),
  TransactionItem.extend({ type: z.literal('push') }),
]);

/** One acknowledgement; the group is its own. */
const AckOperation = AckItem.extend({
  type: z.literal('ack'),
  consumerGroup: z.string().nullish(),
});

const Unsupported = z
  .array(z.unknown())
  .max(0)
  .optional()
  .describe('Not supported: must be empty.');

/** The body: everything or nothing. */
export const TransactionBody = z.object({
  operations: z.array(z.union([PushOperation, AckOperation])),
  requiredLeases: z
    .array(z.string())
    .optional()
    .describe(
      'If this list and the acks together name exactly one lease, that lease fences every ack that has none.',
    ),
  kv: Unsupported,
  timers: Unsupported,
  positions: Unsupported,
});

/** What became of one part. */
const TransactionResult = z.union([
  z.object({
    index: z.int().min(0),
    type: z.literal('push'),
    success: z.literal(true),
    transactionId: z.string(),
    messageId: Uuid,
    queueName: z.string(),
    duplicate: z.literal(true).optional().describe('A duplicate within this request.'),
  }),
  z.object({
    index: z.int().min(0),
    type: z.literal('ack'),
    success: z.boolean(),
    transactionId: z.string(),
    error: z.string().nullable(),
    dlq: z.boolean(),
  }),
]);

/** Everything was done. */
const Committed = z.object({
  transactionId: Uuid.describe('Id of this request. It is not an idempotency key.'),
  success: z.literal(true),
  results: z.array(TransactionResult).describe('One result per ack and per pushed item.'),
});

/** Nothing was done. */
export const RolledBack = z.object({
  transactionId: Uuid,
  success: z.literal(false),
  reason: z
    .string()
    .min(1)
    .describe('`rejected_ack`, `duplicate`, `too_large`, `bad_request`, `not_supported`, …'),
  error: z.string().min(1),
  results: z.tuple([]),
});

/** The answer of 200. */
export const TransactionAnswer = z.union([Committed, RolledBack]);

/** The schemas that the OpenAPI document names. */
export const SCHEMAS: NamedSchemas = {
  requests: { TransactionBody, PushOperation, AckOperation },
  responses: { TransactionAnswer, TransactionResult, Committed, RolledBack },
};
