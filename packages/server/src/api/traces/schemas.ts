// Bodies and responses of the trace routes.

import { z } from 'zod';
import { Count, Microseconds, PartitionId } from '../fields.ts';

const Text = z.string().nullish();
const Names = z.union([z.array(z.string()), z.string()]).nullish();

/** `POST /traces`. */
export const TraceBody = z
  .object({
    transactionId: Text.describe('Of the message. Required, in one of its spellings.'),
    partitionId: Text.describe('Of the message. Without it the event is found by name only.'),
    traceNames: Names.describe('Up to 32 names that group events across messages and queues.'),
    eventType: Text.describe('Default: `event`.'),
    data: z
      .unknown()
      .optional()
      .describe('Any JSON value of up to 64 KiB. Encrypted if its queue is.'),
    messageId: Text,
    consumerGroup: Text,
    worker: Text,
    traceId: Text.describe('Default: a new UUID.'),
    transaction_id: Text,
    partition_id: Text,
    trace_names: Names,
    names: Names,
    event_type: Text,
    type: Text,
    message_id: Text,
    consumer_group: Text,
    worker_id: Text,
    workerId: Text,
    trace_id: Text,
  })
  .describe('The fields from `transaction_id` on are other spellings.');

/** The event was recorded. */
export const TraceRecorded = z.object({ success: z.literal(true), traceId: z.string() });

/** The event names no partition of the caller. */
export const TraceNotRecorded = z.object({ success: z.literal(false), error: z.string() });

const Pagination = z.object({ limit: Count, offset: Count });

/** `GET /traces/names`. */
export const TraceNameList = z
  .object({
    trace_names: z.array(
      z.object({
        trace_name: z.string(),
        trace_count: Count,
        message_count: Count,
        last_seen: Microseconds,
      }),
    ),
    total: Count,
    pagination: Pagination,
  })
  .describe('A page of names, in their order. The counts are those of the retained events.');

const Optional = z.string().nullable();

export const TraceEvent = z
  .object({
    traceId: z.string(),
    partitionId: PartitionId.nullable(),
    messageId: Optional,
    transactionId: z.string(),
    consumerGroup: Optional,
    eventType: z.string(),
    worker: Optional,
    names: z.array(z.string()),
    createdAt: Microseconds,
    trace_id: z.string(),
    partition_id: PartitionId.nullable(),
    message_id: Optional,
    transaction_id: z.string(),
    consumer_group: Optional,
    event_type: z.string(),
    worker_id: Optional,
    trace_names: z.array(z.string()),
    created_at: Microseconds,
    queue_name: Optional,
    partition_name: Optional,
    message_payload: z.null(),
    data: z.unknown(),
  })
  .describe('One event. The broker repeats most fields in snake case.');

/** A page of events. */
export const TraceList = z
  .object({
    traces: z.array(TraceEvent),
    events: z.array(TraceEvent).describe('The same as `traces`.'),
    total: Count,
    pagination: Pagination,
  })
  .describe('A page of events, newest first.');
