// Bodies and responses of the routes that pause and limit delivery (docs/reference/limits-and-pauses.md).

import { FLOW_LIMITS } from '@queen-ts/protocol';
import { z } from 'zod';
import { Count, Milliseconds } from '../fields.ts';

const Deliveries = z.int().min(1).max(FLOW_LIMITS.countMax);
const Period = z.int().min(1).max(FLOW_LIMITS.periodMsMax);
export const InFlight = z.int().min(1).max(FLOW_LIMITS.inFlightMax);

// Bodies are strict: a misspelt name would otherwise remove a limit, or make a timed pause last for good.
export const SentRate = z.strictObject({
  count: Deliveries.describe('Deliveries in each period.'),
  perMs: Period.describe('The period.'),
  burst: Deliveries.nullish().describe('Most deliveries at once; at most and by default `count`.'),
});

/** All limits of a group. */
export const LimitsBody = z
  .strictObject({
    rate: SentRate.nullish().describe('Deliveries to the whole group, redeliveries included.'),
    partitionRate: SentRate.nullish().describe('Deliveries from each partition.'),
    maxInFlight: InFlight.nullish().describe('Messages that all workers together may hold.'),
  })
  .describe('Replaces all limits of the group. One that is absent or null is removed.');

/** A pause, as it is asked for. */
export const PauseBody = z
  .strictObject({
    durationMs: z
      .int()
      .min(1)
      .max(FLOW_LIMITS.pauseMsMax)
      .nullish()
      .describe('Without it, the pause lasts until it is resumed.'),
    by: z
      .string()
      .max(FLOW_LIMITS.byLengthMax)
      .nullish()
      .describe('Who pauses. With a token, it is recorded after the token’s `sub`.'),
    reason: z.string().max(FLOW_LIMITS.reasonLengthMax).nullish(),
  })
  .describe('How long a pause lasts, and what is recorded about it.');

/** A pause that is in force. */
export const Pause = z
  .object({
    scope: z.enum(['queue', 'group']).describe('What was paused.'),
    partitionOnly: z
      .boolean()
      .optional()
      .describe('Only when the group was paused in one partition.'),
    by: z.string().nullable(),
    reason: z.string().nullable(),
    at: Milliseconds,
    until: Milliseconds.nullable().describe('Null: until it is resumed.'),
  })
  .describe('Who paused a queue, group or partition, when and why.');

export const Rate = z
  .object({ count: Deliveries, perMs: Period, burst: Deliveries })
  .describe('`count` deliveries in `perMs`, and at most `burst` at once.');

/** A queue or a group. */
export const FlowControl = z
  .object({
    queue: z.string(),
    group: z.string().nullable().describe('Null for the queue itself.'),
    pause: Pause.nullable(),
    rate: Rate.nullable(),
    partitionRate: Rate.nullable(),
    maxInFlight: InFlight.nullable(),
    inFlight: Count.describe('Messages that count against `maxInFlight`.'),
    warning: z.string().optional().describe('Set if only other groups have popped from the queue.'),
  })
  .describe('The pause and the limits of a queue or of a group in it.');

/** The state after a change. */
export const FlowControlChange = z
  .object({
    success: z.literal(true),
    changed: z.boolean().describe('False if it was so already, or a longer pause is in force.'),
    groupCreated: z.boolean().describe('True if the queue did not know the group before.'),
    ...FlowControl.shape,
  })
  .describe('The state after a change. A resumed group still shows the pause of its queue.');

export const PausedPartition = z
  .object({ queue: z.string(), group: z.string(), partition: z.string(), pause: Pause })
  .describe('A partition that is paused for one group.');

/** The state of a partition after a pause or its end. */
export const PartitionPauseChange = z
  .object({
    success: z.literal(true),
    changed: FlowControlChange.shape.changed,
    ...PausedPartition.shape,
    pause: Pause.nullable(),
  })
  .describe('The partition’s own pause after the request. Its group or queue may have another.');

/** Everything that is paused or limited. */
export const FlowControlList = z
  .object({
    items: z.array(FlowControl),
    truncated: z.boolean(),
    partitions: z.array(PausedPartition).optional().describe('Only if there are any.'),
  })
  .describe('The queues and groups that have a pause or a limit.');

/** A request whose target is missing, or not as expected. */
export const OperationRefusal = z
  .object({
    success: z.literal(false),
    code: z.string(),
    error: z.string(),
    headOffset: Count.optional().describe('With `head_moved`: where the head is now.'),
  })
  .describe('Why nothing was changed.');
