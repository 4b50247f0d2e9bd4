// Responses of the routes that show Kafka groups.

import { z } from 'zod';
import { Count } from '../fields.ts';

const Topic = z.object({
  queue: z.string(),
  lag: Count.describe(
    'Retained records after the commits. Partitions without a commit add nothing.',
  ),
});

export const KafkaGroupRow = z
  .object({
    group: z.string(),
    type: z
      .enum(['classic', 'consumer'])
      .optional()
      .describe(
        '`consumer` once a member has `group.protocol=consumer`. Brokers up to 0.4.0 omit it.',
      ),
    state: z.enum(['Empty', 'PreparingRebalance', 'CompletingRebalance', 'Stable']),
    generation: Count,
    protocolType: z.string().describe('`consumer` for consumers; empty if it only stores commits.'),
    protocol: z.string().describe('The assignor of the generation; empty without members.'),
    memberCount: Count,
    lag: Count.describe('The sum over `topics`.'),
    topics: z.array(Topic).describe('Those that it subscribes to or has commits for, by name.'),
  })
  .describe('A Kafka consumer group with its lag.');

/** One group. */
export const KafkaGroupDetail = KafkaGroupRow.extend({
  members: z.array(
    z.object({
      memberId: z.string(),
      instanceId: z.string().nullable().describe('Set for a static member.'),
      clientId: z.string(),
      clientHost: z.string(),
    }),
  ),
  partitions: z.array(
    z.object({
      queue: z.string(),
      partition: Count.describe("The number of the topic's partition."),
      offset: Count.nullable().describe('The commit; null without one.'),
      endOffset: Count,
      lag: Count.nullable(),
      memberId: z
        .string()
        .nullable()
        .describe('Its owner; null while it moves, or while a classic group rebalances.'),
    }),
  ),
  truncated: z.boolean().describe('Whether `partitions` was cut at 32,768.'),
}).describe('A Kafka consumer group with its members and partitions.');

/** A page of groups. */
export const KafkaGroupList = z
  .object({
    groups: z.array(KafkaGroupRow),
    truncated: z.boolean(),
    nextAfter: z.string().nullable().describe('Pass it as `after` for the next page.'),
  })
  .describe('A page of Kafka consumer groups, by name.');
