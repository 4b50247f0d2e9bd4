// Bodies and responses of the stream routes.

import { PUSH_ITEMS_MAX, STREAM_LIMITS } from '@queen-ts/protocol';
import { z } from 'zod';
import { Count, Microseconds, PartitionId, SentHeaders, Uuid } from '../fields.ts';
import { LinkedMessage } from '../transaction/schemas.ts';

const Text = z.string().nullish();
const Success = z.literal(true);
const SentPartition = z.union([z.string(), z.int()]).describe('UUID or decimal number.');
const StateVersion = Count.describe("Changes with the partition's state; 0 while it has none.");
const NowMs = Count.describe("The broker's clock, in milliseconds since the epoch.");

/** `POST /queries`. */
export const StreamQueryBody = z.object({
  name: z.string(),
  source_queue: z.string(),
  sink_queue: Text,
  config_hash: z.string().describe('Stands for the layout of the state. Opaque to the broker.'),
  reset: z.boolean().nullish().describe('Discard the state if the query has another hash.'),
});

/** `POST /claim`. */
export const StreamClaimBody = z.object({
  query_id: z.string(),
  partition_ids: z.array(SentPartition).min(1).max(1000),
  consumer_group: Text,
  lease_seconds: Count.nullish().describe('30 by default, and held to at most 600.'),
});

/** What became of each partition of a claim. */
export const StreamClaimed = z.object({
  success: Success,
  lease_id: Uuid,
  lease_seconds: Count,
  now_ms: NowMs,
  partitions: z.array(
    z.object({
      partition_id: z.string(),
      partition: z.string().nullable(),
      status: z.enum(['claimed', 'busy', 'backlog', 'missing']),
      lease_expires_at: Microseconds.optional(),
    }),
  ),
});

/** The query is registered. */
export const StreamRegistered = z.object({
  success: Success,
  query_id: Uuid,
  name: z.string(),
  config_hash: z.string(),
  fresh: z.boolean(),
  reset: z.boolean(),
});

/** The query has another hash. */
export const StreamMismatch = z.object({
  success: z.literal(false),
  query_id: Uuid,
  name: z.string(),
  error: z.string(),
});

/** The tenant may not have another query. */
export const StreamDenied = z.object({
  success: z.literal(false),
  denied: z.literal(true),
  error: z.string(),
  code: z.string(),
});

/** `GET /queries`. */
export const StreamQueryList = z.object({
  queries: z.array(
    z.object({
      query_id: Uuid,
      name: z.string(),
      source_queue: z.string(),
      sink_queue: z.string().nullable(),
      config_hash: z.string(),
      created_at: Microseconds,
      updated_at: Microseconds,
    }),
  ),
});

/** `DELETE /queries/:query`. */
export const StreamDeleted = z.object({ success: Success, deleted: z.boolean() });

/** `POST /state/get`. */
export const StreamStateBody = z.object({
  query_id: z.string(),
  partition_id: SentPartition,
  keys: z.array(z.string()).nullish().describe('An empty list is no filter.'),
  key_prefix: Text,
  ripe_at_or_before: z
    .number()
    .nullish()
    .describe('Only values whose `windowEnd` is at most this.'),
});

/** The state of a partition. */
export const StreamStateRows = z.object({
  success: Success,
  rows: z.array(z.object({ key: z.string(), value: z.unknown(), updated_at: Microseconds })),
  state_version: StateVersion,
  now_ms: NowMs,
});

/** No such query or partition. */
export const StreamNotFound = z.object({ error: z.string() });

/** `POST /state/partitions`. */
export const StreamPartitionsBody = z.object({
  query_id: z.string(),
  consumer_group: Text.describe('Adds `caught_up` to each partition.'),
  untouched_for_ms: Count.nullish().describe('Only partitions whose state is at least this old.'),
  after: Text.describe('`next` of the previous page.'),
  limit: Count.nullish().describe('At most 1,000, the default.'),
});

/** A page of the partitions with state. */
export const StreamPartitionList = z.object({
  success: Success,
  partitions: z.array(
    z.object({
      partition_id: PartitionId,
      partition: z.string(),
      queue: z.string(),
      updated_at: Microseconds,
      state_version: StateVersion,
      caught_up: z.boolean().optional().describe('The group has settled every message.'),
    }),
  ),
  next: PartitionId.nullable(),
  now_ms: NowMs,
});

/** `POST /cycle`. */
export const StreamCycleBody = z.object({
  query_id: z.string(),
  partition_id: SentPartition,
  consumer_group: Text,
  config_hash: Text.describe('Commit only if the query still has this hash.'),
  state_version: Count.nullish().describe('Commit only if the state still has this version.'),
  state_ops: z
    .array(
      z.object({
        type: Text.describe('`upsert` or `delete`.'),
        key: z.string(),
        value: z.unknown().optional(),
      }),
    )
    .max(STREAM_LIMITS.ops)
    .nullish(),
  push_items: z
    .array(
      z.object({
        queue: z.string().describe('An item with an empty name is skipped.'),
        partition: Text,
        payload: z.unknown().optional(),
        data: z.unknown().optional().describe('Another name for `payload`.'),
        transactionId: Text,
        messageId: Text.describe('Serves as the transaction id of an item that has none.'),
        headers: SentHeaders,
        link: LinkedMessage.nullish().describe(
          "Stores that message under its own ids, in place of the payload. The default partition is the cycle's.",
        ),
      }),
    )
    .max(PUSH_ITEMS_MAX)
    .nullish(),
  ack: z
    .object({
      transactionId: z.string(),
      leaseId: z.string(),
      status: Text,
      count: Count.nullish().describe('Without `release_lease`: the messages to complete.'),
      error: Text,
    })
    .nullish()
    .describe("Stands for the partition's leased batch."),
  release_lease: z.boolean().nullish().describe('Default: true.'),
});

/** A cycle that changed nothing. */
export const StreamCycleFailed = z.object({
  success: z.literal(false),
  error: z.string(),
  reason: z.string(),
});

/** The result of a cycle. */
export const StreamCycleResult = z.union([
  z.object({
    success: Success,
    query_id: Uuid,
    partition_id: PartitionId,
    queueName: z.string(),
    state_ops_applied: Count,
    push_results: z.array(
      z.object({
        queueName: z.string(),
        messageId: Uuid,
        transactionId: z.string(),
        status: z.enum(['created', 'duplicate']),
      }),
    ),
    ack_result: z
      .object({ success: Success, count: Count, lease_released: z.boolean(), dlq: z.boolean() })
      .nullable(),
  }),
  StreamCycleFailed,
]);
