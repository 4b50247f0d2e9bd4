// Bodies and responses of the routes that take a filter of dead letters.

import { z } from 'zod';
import { Count } from '../fields.ts';
import { DeadLetter, Destination, OnlyFailedGroup } from './schemas.ts';

/** Dead letters in one step. */
export const STEP_LIMIT = { usual: 100, max: 1000 } as const;

/** What each filter selects. */
export const FILTERS = {
  queue: 'The queue.',
  consumerGroup: 'The group that failed.',
  partition: 'The partition.',
  error: 'A part of the error text, in any case.',
  signature: 'The error text with its ids, dates and numbers folded.',
  from: 'Failed at or after this time.',
  to: 'Failed at or before this time.',
  cursor: 'The `next` of the previous step, or the `start` of a count.',
} as const;

// An empty or misspelled filter would select more than was meant, so both are refused.
const Text = z.string().min(1);

/** One step of a purge. */
export const DeadLetterPurgeBody = z.strictObject({
  queue: Text.describe(FILTERS.queue),
  consumerGroup: Text.nullish().describe(FILTERS.consumerGroup),
  partition: Text.nullish().describe(FILTERS.partition),
  error: Text.nullish().describe(FILTERS.error),
  signature: Text.nullish().describe(FILTERS.signature),
  from: Text.nullish().describe(FILTERS.from),
  to: Text.nullish().describe(FILTERS.to),
  cursor: Text.nullish().describe(FILTERS.cursor),
  limit: z
    .int()
    .min(1)
    .max(STEP_LIMIT.max)
    .nullish()
    .describe(`Most dead letters in this step. Default: ${STEP_LIMIT.usual}.`),
});

/** One step of a redrive. */
export const DeadLetterRedriveBody = DeadLetterPurgeBody.extend({
  onlyFailedGroup: OnlyFailedGroup,
  destination: z.strictObject(Destination).nullish(),
});

const Next = z
  .string()
  .nullable()
  .describe('The `cursor` of the next step; null after the last. A step may find nothing.');

/** The matches of one step. */
export const DeadLetterSearchStep = z.object({ messages: z.array(DeadLetter), next: Next });

/** The number of matches of one step. */
export const DeadLetterCountStep = z.object({
  count: Count,
  next: Next,
  start: z.string().describe('A first `cursor` that leaves out what fails after the count began.'),
});

/** What one step of a redrive has done. */
export const DeadLetterRedriveStep = z.object({
  moved: Count,
  duplicates: Count.describe('Dead letters that were kept because their copy exists already.'),
  next: Next,
});

/** What one step of a purge has done. */
export const DeadLetterPurgeStep = z.object({ deleted: Count, next: Next });
