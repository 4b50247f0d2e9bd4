// Bodies and responses of repair and purge (docs/reference/repair-and-purge.md). The bodies are strict, because
// ignoring a misspelt `offset` or `dryRun` would destroy messages.

import { FLOW_LIMITS, REPAIR_ACTIONS } from '@queen-ts/protocol';
import { z } from 'zod';
import { Count, Offset, Uuid } from '../fields.ts';

/** What to do with the message at the head. */
export const RepairBody = z
  .strictObject({
    action: z.enum(REPAIR_ACTIONS),
    offset: Offset.nullish().describe('Fail unless the head is here: `headOffset` of `explain`.'),
    reason: z
      .string()
      .max(FLOW_LIMITS.reasonLengthMax)
      .nullish()
      .describe('With `dlq`: goes into the error of the dead letter.'),
  })
  .describe('`retry` delivers the message now, `skip` drops it, `dlq` makes it a dead letter.');

/** What a repair did. */
export const RepairResult = z
  .object({
    success: z.literal(true),
    queue: z.string(),
    group: z.string(),
    partition: z.string(),
    action: z.enum(REPAIR_ACTIONS),
    offset: Offset.describe('The message that was acted on.'),
    revoked: z.boolean().describe('True if a worker held it. That worker’s ack will fail.'),
    deadLetterId: Uuid.nullable(),
  })
  .describe('What a repair did.');

/** What a retry of a group did. */
export const RetryGroupResult = z
  .object({
    success: z.literal(true),
    queue: z.string(),
    group: z.string(),
    retried: Count.describe('Partitions of an ordered group, or messages in pop mode.'),
  })
  .describe('How many waits were ended.');

/** What to purge. */
export const PurgeQueueBody = z
  .strictObject({
    deadLetters: z.boolean().nullish().describe('Remove dead letters too. Default false.'),
    dryRun: z.boolean().nullish().describe('Count what would be removed, and change nothing.'),
  })
  .describe('What a purge removes beside the messages.');

/** What a purge removed. */
export const PurgeQueueResult = z
  .object({
    success: z.literal(true),
    queue: z.string(),
    dryRun: z.boolean(),
    messages: Count.describe('Stored messages, whether or not they were consumed.'),
    deadLetters: Count,
    deadLettersKept: Count,
  })
  .describe('What a purge removed, or would remove.');
