// Responses of the routes that find messages and partitions.

import { z } from 'zod';
import { Count, Microseconds, PartitionId } from '../fields.ts';
import { MessageRow } from '../messages/schemas.ts';

/** One step of a search. */
export const FoundMessages = z
  .object({
    messages: z.array(MessageRow),
    scanned: Count.describe('Messages that this step read.'),
    skipped: Count.describe(
      'Those of them whose payload was not searched: it is larger than 1 MiB, or the node lacks its key.',
    ),
    next: z.string().nullable().describe('The `cursor` of the next step; null at the end.'),
  })
  .describe('The matches of one step of a search for messages.');

/** Partitions of one name. */
export const FoundPartitions = z
  .object({
    partitions: z.array(
      z.object({
        queue: z.string(),
        partition: z.string(),
        partitionId: PartitionId,
        messages: Count.describe('Retained messages.'),
        lastWriteAt: Microseconds.nullable(),
      }),
    ),
    truncated: z.boolean().describe('More queues than `limit` have such a partition.'),
  })
  .describe('The partitions that have a name, oldest queue first.');
