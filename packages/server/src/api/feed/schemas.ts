// The body and the response of the feed (wire contract §27.2).

import { z } from 'zod';
import {
  Count,
  Headers,
  Microseconds,
  Offset,
  OriginalTransactionId,
  PartitionId,
  Payload,
  Uuid,
  Where,
} from '../fields.ts';

const QueueNames = z.array(z.string().min(1)).max(256).nullish();

/** `POST /feed`. */
export const FeedBody = z.strictObject({
  from: z
    .union([
      Count,
      z
        .string()
        .refine(
          (it) => /^(?:now|earliest|\d{1,15})$/.test(it),
          'must be a position, "now" or "earliest"',
        ),
    ])
    .nullish()
    .describe('The first position, `now` (default) or `earliest`.'),
  clusterId: z
    .string()
    .max(64)
    .nullish()
    .describe(
      'That of the page that gave `from`. A position that this cluster’s history lacks is refused.',
    ),
  since: z.string().nullish().describe('ISO 8601. Older messages are left out.'),
  queues: QueueNames.describe('Names, or patterns with `*` and `?`. Default: all.'),
  partitions: z.array(z.string()).max(1000).nullish().describe('Default: all.'),
  where: Where,
  kinds: z.array(z.literal('push')).max(1).nullish(),
  maxRecords: Count.nullish().describe('Default 1000, at most 10000. A position is never split.'),
  maxBytes: Count.nullish().describe('Default 1 MiB, at most 16 MiB.'),
  maxWaitMs: Count.nullish().describe('How long to wait for a message. Default 0, at most 30000.'),
  shard: z
    .strictObject({ count: z.int().min(1).max(4096), index: Count, queues: QueueNames })
    .nullish()
    .describe(
      'Keeps the partitions whose FNV-1a hash modulo `count` is `index`. With `queues`, others are not split.',
    ),
});

export const FeedEntry = z.object({
  position: Count.describe('The log index of the write. Several messages can share one.'),
  kind: z.literal('push'),
  queue: z.string(),
  partition: z.string(),
  partitionId: PartitionId,
  offset: Offset,
  id: Uuid,
  transactionId: z.string(),
  payload: Payload,
  originalTransactionId: OriginalTransactionId,
  headers: Headers,
  link: z
    .object({ queue: z.string(), partition: z.string(), offset: Offset })
    .optional()
    .describe('The origin of a linked message.'),
  ts: Microseconds,
});

export const FeedPage = z.object({
  entries: z.array(FeedEntry),
  next: Count.describe('The `from` of the next request.'),
  applied: Count.describe('The newest position on this node.'),
  caughtUp: z.boolean(),
  resolvedTs: Microseconds.describe('Every message still to come is newer.'),
  clusterId: Uuid.describe(
    'Positions belong to it. It changes with a restore, recovery or promotion.',
  ),
  removedThrough: z
    .record(z.string(), Count)
    .describe(
      'The queues that have lost a message at or after `from`, each with the newest such position.',
    ),
});
