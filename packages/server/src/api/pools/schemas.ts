// Bodies and responses of the routes of pools (docs/reference/pools.md). Bodies are strict, because a misspelt name would
// remove a limit.

import { POOL_LIMITS } from '@queen-ts/protocol';
import { z } from 'zod';
import { Count } from '../fields.ts';
import { InFlight, Pause, Rate, SentRate } from '../flow-control/schemas.ts';

const Pattern = z.string().max(POOL_LIMITS.patternLengthMax);
const Weight = z.int().min(1).max(POOL_LIMITS.weightMax);
const Concurrency = InFlight.describe('Slots: leased partitions, or in pop mode leased messages.');

const SentLimits = z.strictObject({ concurrency: Concurrency.nullish(), rate: SentRate.nullish() });
const Limits = z.object({ concurrency: Concurrency.nullable(), rate: Rate.nullable() });

export const PoolBody = z
  .strictObject({
    name: z.string().nullish().describe('If it is sent, it must be the name in the path.'),
    key: Pattern.describe("Where a partition's name has its key, such as `{key}/*`."),
    groups: z
      .array(
        z.strictObject({
          queue: z.string().min(1),
          group: z.string().nullish().describe('Absent or null: the workers that name no group.'),
          key: Pattern.nullish().describe("In place of the pool's `key`."),
        }),
      )
      .min(1)
      .max(POOL_LIMITS.groupsMax),
    perKey: SentLimits.nullish().describe('The limits of each key, over all groups.'),
    total: SentLimits.nullish().describe('The limits of all keys together.'),
  })
  .describe('Replaces the pool. Its overrides and pauses stay.');

export const PoolKeyBody = SentLimits.extend({
  weight: Weight.nullish().describe('Its share of the workers, beside keys with the weight 1.'),
}).describe("Replaces what one key has in place of the pool's `perKey`.");

export const Pool = z
  .object({
    name: z.string(),
    key: z.string(),
    groups: z.array(
      z.object({ queue: z.string(), group: z.string().nullable(), key: z.string().nullable() }),
    ),
    perKey: Limits,
    total: Limits,
  })
  .describe(
    'Groups whose workers are shared fairly by key, with the limits of each key and of all.',
  );

export const PoolChange = z.object({ changed: z.boolean(), pool: Pool });

export const PoolList = z.object({
  pools: z.array(Pool),
  next: z.string().optional().describe('The `after` of the next page; absent on the last.'),
});

export const PoolDeletion = z.object({ deleted: z.boolean().describe('False if there was none.') });

export const PoolKey = z
  .object({
    key: z.string().describe('Empty for the partitions whose names do not match the pattern.'),
    slots: Count,
    ready: Count.describe(
      'Its partitions that wait for a pop. One that is leased counts if it got more messages.',
    ),
    waitMs: Count.describe('For how long it has had such partitions without a delivery.'),
    heldBy: z
      .enum([
        'paused',
        'concurrency',
        'rate',
        'totalConcurrency',
        'totalRate',
        'groupPause',
        'groupConcurrency',
        'groupRate',
      ])
      .nullable(),
    heldIn: z
      .object({ queue: z.string(), group: z.string().nullable() })
      .optional()
      .describe('The group, if `heldBy` is its pause or limit.'),
    ...Limits.shape,
    weight: Weight,
    hasOverride: z.boolean(),
    pause: Pause.omit({ scope: true, partitionOnly: true }).nullable(),
  })
  .describe('What a key uses, and the limits that are in force for it.');

export const SlotHolder = z
  .object({ queue: z.string(), group: z.string().nullable(), partition: z.string(), slots: Count })
  .describe('A partition whose lease or receipts take slots.');

export const PoolKeyDetail = PoolKey.extend({
  holders: z.array(SlotHolder).describe('Up to 20.'),
});

export const PoolKeyList = z.object({
  next: z.string().optional().describe('With `paused`: the `after` of the next page.'),
  slots: Count.describe('Of all keys.'),
  activeKeys: Count.describe('The keys that have slots or ready partitions.'),
  complete: z
    .boolean()
    .describe(
      'False while the leader is still finding the ready partitions. A standby counts none.',
    ),
  keys: z
    .array(PoolKey)
    .describe(
      'The most slots first, then the most ready partitions. Idle keys with a pause or an override follow.',
    ),
});

export const PoolOverrideList = z.object({
  overrides: z.array(z.object({ key: z.string(), ...Limits.shape, weight: Weight.nullable() })),
  next: PoolList.shape.next,
});

export const PoolKeyChange = z.object({ changed: z.boolean() });

export const PoolKeyPause = z.object({
  changed: z.boolean().describe('False if it was so already, or a longer pause is in force.'),
  pool: z.string(),
  key: z.string(),
  pause: PoolKey.shape.pause,
});
