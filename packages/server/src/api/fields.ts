// Fields that many responses have, as they look on the wire (wire contract §0.2, §0.3).

import { z } from 'zod';

const UUID_FORM = /^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$/;
const MICROSECONDS_FORM = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}Z$/;
const MILLISECONDS_FORM = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/;

/** An id that the broker has minted, in lower case. */
export const Uuid = z.string().regex(UUID_FORM).meta({ format: 'uuid' });

/** Beside the `pending` of whole queues. */
export const PendingIsLowerBound = z
  .literal(true)
  .optional()
  .describe('`pending` may be too low. That of each group is exact.');

/** Of a message that is read without a group. */
export const Lost = z
  .literal(true)
  .optional()
  .describe(
    '`recover --salvage` has given the message up. Its ids and its payload are placeholders.',
  );

/** Identifies one delivery of a message in pop mode. */
export const Receipt = z.string().regex(/^r1\.\d+\.[\w-]+\.[\w-]{22}(?:\.\d+)?$/);

/** The id of a partition: a UUID text. Routes that take one also take the decimal number in it. */
export const PartitionId = Uuid.describe(
  'Id of a partition. A re-created partition gets a new id.',
);

/** UTC with six digits of a second. */
export const Microseconds = z.string().regex(MICROSECONDS_FORM).meta({ format: 'date-time' });

/** UTC with three digits of a second. */
export const Milliseconds = z.string().regex(MILLISECONDS_FORM).meta({ format: 'date-time' });

/** A count, a size in bytes, or an offset. */
export const Count = z.int().min(0);

/** Position of a message in its partition, from 0 on. */
export const Offset = z.int().min(0).describe('Position in the partition, starting at 0.');

/** A payload: any JSON value, spelled as it was pushed. */
export const Payload = z.unknown().describe('Any JSON value, byte for byte as pushed.');

/** Seconds, rounded. */
export const Seconds = z.int().min(0);

/** The id that a replayed dead letter was pushed with. */
export const OriginalTransactionId = z
  .string()
  .optional()
  .describe('Only in a replayed dead letter: the transaction id that it was first pushed with.');

/** The headers of a stored message. */
export const Headers = z
  .record(z.string(), z.string())
  .optional()
  .describe('Absent when the message has none.');

/** The headers of a message to be stored. */
export const SentHeaders = z
  .record(z.string().regex(/^(?!queen-)[a-z0-9._-]{1,64}$/), z.string())
  .nullish()
  .describe('Delivered with the message and never encrypted. By default at most 64 and 8 KiB.');

/** A filter in a request. */
export const Where = z.unknown().optional().describe('A filter: text, or a list of conditions.');

const routeHealth = {
  catchingUp: z.boolean(),
  lagSeconds: Count,
  stalled: z.string().nullable().describe('Why it cannot go on.'),
  unrouted: Count.describe(
    'Matches that releases up to 0.6.0 left out, because they had no usable `partitionBy` value.',
  ),
  expired: Count.describe('Messages that were removed before it had read them.'),
  expiredIsUpperBound: z
    .literal(true)
    .optional()
    .describe('Set if `expired` may be too high, as it can be with a filter or a deleted source.'),
};

const Conditions = z.array(
  z.object({ field: z.string(), op: z.string(), value: z.unknown().optional() }),
);

export const QueueRoute = z
  .object({
    from: z.array(
      z.object({
        queue: z.string(),
        where: z.string(),
        conditions: Conditions,
        missing: z
          .literal(true)
          .optional()
          .describe('The source was deleted, and is read again once it exists.'),
      }),
    ),
    partitionBy: z.string(),
    group: z.null(),
    ...routeHealth,
    readers: z.array(
      z.object({
        queue: z.string(),
        group: z.string().optional(),
        where: z.string().optional(),
        conditions: Conditions.optional(),
        ...routeHealth,
      }),
    ),
    holders: z.array(z.object({ queue: z.string() })).describe('Always empty: a link is a copy.'),
    unreadPartitions: Count.optional().describe(
      'In the detail of a queue: how many of its first 10,000 partitions `completedRetentionSeconds` cannot shorten, because no route or group reads their oldest message.',
    ),
  })
  .describe('What a queue reads, and the queues and filtered groups that read it.');

/** What a row says about a filtered group. */
export const groupFilter = { filtered: z.literal(true).optional(), where: z.string().optional() };

/** The priority of a pushed item, a job or a timer. */
export const SentPriority = z
  .int()
  .min(0)
  .max(9)
  .nullish()
  .describe(
    'Until a group has passed the message, its partition goes before those of its key with a lower priority.',
  );
