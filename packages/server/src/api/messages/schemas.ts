// Responses of the message routes (wire contract §10).

import { z } from 'zod';
import { QueueOptions } from '../configure/schemas.ts';
import { PlainError } from '../error-schemas.ts';
import {
  Count,
  Headers,
  Lost,
  Microseconds,
  Milliseconds,
  Offset,
  OriginalTransactionId,
  PartitionId,
  Payload,
  Uuid,
} from '../fields.ts';

const Status = z.enum(['pending', 'processing', 'completed', 'dead_letter']);

export const MessageNotFound = PlainError.extend({
  complete: z
    .literal(false)
    .optional()
    .describe('The lookup has not read the whole partition, so the message may exist.'),
});

const Mode = z.object({
  hasQueueMode: z.boolean(),
  busGroupsCount: Count,
  type: z.enum(['none', 'queue', 'bus', 'hybrid']),
});

/** One message of the listing. */
export const MessageRow = z.object({
  id: Uuid,
  transactionId: z.string(),
  txnHash: z.string().regex(/^[0-9a-f]{32}$/),
  data: Payload,
  payload: Payload,
  originalTransactionId: OriginalTransactionId,
  headers: Headers,
  traceId: Uuid.nullable(),
  producerSub: z.string().nullable(),
  createdAt: Microseconds,
  offset: Offset,
  queue: z.string(),
  partition: z.string(),
  partitionId: PartitionId,
  status: Status,
  queueStatus: Status,
  skippedBy: z
    .array(z.string())
    .optional()
    .describe('The groups for which a repair has skipped it in the last 90 days.'),
  filteredGroup: z
    .string()
    .optional()
    .describe(
      "Set if a search has found a message that only this group has. The offset and status are the group's own.",
    ),
  busStatus: z.object({ consumedBy: Count, totalGroups: Count }),
  queuePath: z.string(),
  namespace: z.string(),
  task: z.string(),
  queuePriority: z.int(),
  payloadAvailable: z
    .boolean()
    .describe('False when the payload was omitted to limit the page size.'),
  leaseExpiresAt: Milliseconds.nullable(),
  segment: z.object({ seq: Count, frameIdx: Count }),
  isEncrypted: z.boolean(),
  lost: Lost,
});

/** A page, newest first. */
export const MessageList = z.object({
  messages: z.array(MessageRow),
  total: Count.describe('Number of rows on this page.'),
  pagination: z.object({ limit: Count, offset: Count }),
  mode: Mode,
});

/** One message with what became of it. */
export const MessageDetail = z.object({
  id: Uuid,
  transactionId: z.string(),
  data: Payload,
  payload: Payload,
  originalTransactionId: OriginalTransactionId,
  headers: Headers,
  traceId: Uuid.nullable(),
  producerSub: z.string().nullable(),
  createdAt: Microseconds,
  partitionId: PartitionId,
  partition: z.string(),
  queue: z.string(),
  queuePath: z.string(),
  namespace: z.string(),
  task: z.string(),
  status: Status,
  errorMessage: z.string().nullable(),
  retryCount: Count,
  isEncrypted: z.boolean(),
  lost: Lost,
  queueConfig: QueueOptions,
  mode: Mode,
  consumerGroups: z.array(
    z.object({
      name: z.string(),
      committed: z.int().min(-1),
      consumed: z.boolean(),
      leaseExpiresAt: Milliseconds.nullable(),
    }),
  ),
});
