// Responses of the routes of a standby and its source.

import { z } from 'zod';
import { Count, Milliseconds } from '../fields.ts';

export const LinkRole = z
  .enum(['primary', 'fenced', 'standby', 'promoted'])
  .describe('Only `primary` and `promoted` take writes.');

export const Generation = Count.describe('The number of promotions in the history of the data.');

export const FollowerState = z
  .enum(['following', 'waiting', 'halted', 'idle'])
  .describe('`waiting` heals by itself, `halted` needs an operator, and `idle` has no source.');

export const LinkStatus = z
  .object({
    role: LinkRole,
    leader: z.boolean().describe('Whether this node leads. A standby has no leader.'),
    generation: Generation,
    fence: z
      .object({
        index: Count.describe('The last entry that mirrors get.'),
        successors: z.array(z.string()).describe('The mirrors that the source has handed over to.'),
      })
      .optional()
      .describe('On a standby: the fence of the source, once it is copied.'),
    readers: z
      .array(
        z.object({
          name: z.string(),
          after: Count,
          idleMs: Count.describe(
            'Since its hold last moved, which it does not on an idle cluster.',
          ),
          lost: z
            .boolean()
            .describe('Whether this node had to give up entries that the mirror lacks.'),
        }),
      )
      .describe('The mirrors that follow this cluster.'),
    holding: z.boolean().describe('Whether the log keeps entries for a mirror.'),
    source: z.string().optional().describe('The id of the cluster that is or was followed.'),
    sinceUs: Count.optional().describe('When the node was seeded, or the cluster promoted.'),
    position: z
      .object({ index: Count, term: Count, nowUs: Count })
      .optional()
      .describe('The last entry of the source that is here.'),
    copiedUntil: Milliseconds.optional().describe(
      'Every write that the source acknowledged before this time is here.',
    ),
    fenced: z
      .boolean()
      .optional()
      .describe('After a promotion: whether the source had handed over, so that nothing was lost.'),
    sourceWritable: z
      .boolean()
      .optional()
      .describe('After a promotion: whether the source responds without a fence.'),
    id: z.string().optional().describe('Of this mirror’s data directory.'),
    name: z.string().optional(),
    configuredSource: z.array(z.string()).optional(),
    follower: z
      .object({
        state: FollowerState,
        source: z.string().nullable().describe('The URL that responded last.'),
        scanned: Count,
        sourceApplied: Count.nullable(),
        lagEntries: Count.nullable(),
        lagMs: Count.describe('Writes of this many last milliseconds may be missing.'),
        lastAnswerMs: Count.nullable(),
        entries: Count.describe('Copied since the node started.'),
        error: z.string().nullable(),
      })
      .optional(),
  })
  .describe('The part that a node plays in a pair of sites.');

export const LinkSource = z
  .object({
    clusterId: z.string(),
    dataVersion: Count,
    fenced: z.boolean(),
    handedOver: z.boolean(),
  })
  .describe('A node of a source, as its mirrors see it.');
