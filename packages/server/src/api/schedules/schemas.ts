// Bodies of the schedule routes. The protocol package reads the request; its schema describes it.

import { MISSED_POLICIES, SCHEDULE_LIMITS } from '@queen-ts/protocol';
import { z } from 'zod';
import {
  Count,
  Headers,
  Microseconds,
  Milliseconds,
  Payload,
  SentHeaders,
  SentPriority,
} from '../fields.ts';

const Missed = z
  .enum(MISSED_POLICIES)
  .describe('Which occurrences fire after an outage of more than a minute.');

const Warning = z
  .string()
  .optional()
  .describe(
    'Set if other schedulers read the stored cron expression differently. A PUT refuses such an expression.',
  );

const NextRuns = z.array(Milliseconds).describe('The next five occurrences; empty while paused.');

/** The body of `PUT /schedules/:name`. */
export const ScheduleBody = z.object({
  queue: z.string().min(1).describe('Created with defaults when the schedule fires.'),
  payload: z.unknown().describe('Any JSON value of at most 64 KiB.'),
  partition: z
    .string()
    .nullish()
    .describe('Default: the stored partition, or for a new schedule its own name.'),
  headers: SentHeaders,
  priority: SentPriority,
  cron: z
    .string()
    .nullish()
    .describe('Five fields, or six with seconds in front. Send either this or `everyMs`.'),
  timezone: z.string().nullish().describe('The IANA zone of `cron`. Default: `UTC`.'),
  everyMs: z
    .int()
    .min(SCHEDULE_LIMITS.everyMsMin)
    .max(SCHEDULE_LIMITS.everyMsMax)
    .nullish()
    .describe('The interval. The first run is one interval from now.'),
  missed: Missed.nullish().describe('Default: `latest`.'),
  skipIfUnfinished: z
    .boolean()
    .nullish()
    .describe('Skip a run while the message of the last one is not settled. Default false.'),
  job: z
    .boolean()
    .nullish()
    .describe('Each run submits a job, not a plain message. Default false.'),
});

/** What a write did. */
export const ScheduleResult = z
  .object({
    name: z.string(),
    status: z.enum(['created', 'updated', 'unchanged', 'deleted', 'absent', 'queued']),
    nextRuns: NextRuns,
    transactionId: z.string().optional().describe('Of the message that a run appended.'),
    jobId: z.string().optional().describe('Of the job that a run submitted.'),
  })
  .describe('The result of a change to a schedule.');

export const ScheduleRow = z
  .object({
    name: z.string(),
    queue: z.string(),
    partition: z.string(),
    priority: Count.optional().describe('Only when above 0.'),
    cron: z.string().nullable(),
    timezone: z.string().nullable(),
    everyMs: Count.nullable(),
    missed: Missed,
    skipIfUnfinished: z.boolean().optional().describe('Only when set.'),
    skipped: Count.optional().describe('The runs that `skipIfUnfinished` has skipped.'),
    job: z.boolean().optional().describe('Only when set.'),
    paused: z.boolean(),
    nextRunAt: Milliseconds.nullable().describe('Null while paused.'),
    lastRunAt: Milliseconds.nullable().describe('The last occurrence that fired.'),
    runs: Count.describe('Occurrences that fired. Manual runs do not count.'),
    manualRuns: Count.optional().describe(
      'Runs that were started by hand. Absent before the first.',
    ),
    lastManualRunAt: Milliseconds.optional().describe('The last run that was started by hand.'),
    attempts: Count.describe('Failed attempts to fire the next run.'),
    lastError: z.string().nullable().describe('The cause of the last failed attempt.'),
    encrypted: z.boolean().describe('Whether the payload is encrypted at rest.'),
    createdAt: Microseconds,
    updatedAt: Microseconds.describe('When its definition last changed.'),
    warning: Warning,
  })
  .describe('A schedule without its message.');

/** One schedule. */
export const ScheduleDetail = ScheduleRow.extend({
  nextRuns: NextRuns,
  headers: Headers,
  payload: Payload.describe('Any JSON value, decrypted.'),
}).describe('A schedule with its message and its next runs.');

/** A page of schedules. */
export const ScheduleList = z
  .object({
    schedules: z.array(ScheduleRow),
    truncated: z.boolean(),
    nextAfter: z.string().nullable().describe('Pass it as `after` for the next page.'),
  })
  .describe('A page of schedules, by name.');
