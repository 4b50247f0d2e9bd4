// Bodies and responses of the routes that find and erase an entity (docs/guides/erasure.md).

import { z } from 'zod';
import { Count } from '../fields.ts';

export const EntityPart = z
  .object({
    queue: z.string(),
    messages: Count.describe('Stored messages, whether or not they were consumed.'),
    deadLetters: Count,
    timers: Count.describe('Pending timers and delayed messages.'),
    streamKeys: Count.describe('Keys of stream state.'),
    traces: Count.describe('Trace events.'),
  })
  .describe('What one queue holds under a partition name.');

export const FoundEntity = z
  .object({ name: z.string(), queues: z.array(EntityPart), truncated: z.boolean() })
  .describe('The queues that hold anything under a partition name.');

export const EraseResult = z
  .object({
    success: z.literal(true),
    partition: z.string(),
    erased: z.boolean().describe('False if the queue held nothing under this name.'),
    ...EntityPart.shape,
  })
  .describe('What the queue held of the entity when the erasure began.');

export const ClearDisksBody = z
  .strictObject({
    index: z
      .int()
      .min(0)
      .nullish()
      .describe('The `index` of the first response. Default: all that is committed now.'),
  })
  .describe('The log index up to which removals count.');

export const ClearDisksStatus = z
  .object({
    index: Count,
    done: z
      .boolean()
      .describe('Whether what was removed up to `index` is in no file of any member.'),
    nodesPending: z.array(Count).describe('Members that are still rewriting files.'),
    nodesMissing: z.array(Count).describe('Members that did not respond.'),
    standbysBehind: z
      .array(z.string())
      .optional()
      .describe(
        'Nodes of standbys that have not confirmed `index`. The members wait for them up to `QUEEN_RAFT_PURGE_HOLD_S`.',
      ),
  })
  .describe('How far the members have come in clearing removed data from their disks.');
