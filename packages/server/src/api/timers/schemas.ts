// Bodies of the timer routes. The protocol package reads the requests; these schemas describe them.

import { z } from 'zod';
import { Count, Headers, Microseconds, SentHeaders, SentPriority, Uuid } from '../fields.ts';

const address = {
  queue: z.string().min(1).describe('Created with defaults when the timer fires.'),
  timerKey: z.string().min(1).describe('Names the timer in its queue. At most 512 bytes.'),
};

/** One operation, on the timer routes or in a transaction. */
export const TimerOperation = z.union([
  z.object({
    op: z.enum(['schedule', 'reschedule']).describe('Both create the timer or replace it.'),
    ...address,
    delayMs: z.number().describe('From now. 0 or less fires at once.'),
    payload: z.string().min(1).describe('The JSON of the message, in base64.'),
    partition: z
      .string()
      .nullish()
      .describe('Absent, null and "" mean `Default`, or with a priority `Default.priority-N`.'),
    txn: z.string().nullish().describe('The transaction id of the message. Default: its id.'),
    headers: SentHeaders,
    priority: SentPriority,
    payloadZstd: z.boolean().nullish().describe('The JSON is compressed with Zstandard.'),
    encrypted: z.literal(false).nullish(),
  }),
  z.object({
    op: z.literal('cancel'),
    ...address,
    txn: z.string().nullish().describe('Echoed when there is no such timer.'),
  }),
]);

const Operations = z.array(TimerOperation).describe('At most one for each queue and timerKey.');

/** The body of `POST /timers`. */
export const TimersBody = z.union([z.object({ operations: Operations }), Operations]);

/** What became of one operation. */
export const TimerResult = z
  .object({
    ok: z.boolean().describe('False only with `absent`.'),
    status: z
      .enum(['scheduled', 'rescheduled', 'cancelled', 'absent'])
      .describe('`absent`: the timer has fired, was cancelled, or never existed.'),
    queue: z.string(),
    timerKey: z.string(),
    txn: z.string().nullable(),
    messageId: Uuid.optional().describe('Of a schedule: the id that the message will have.'),
    deliverAt: Microseconds.optional().describe('The timer does not fire earlier.'),
  })
  .describe('The result of a schedule or a cancel.');

/** One result per operation, in their order. */
export const TimersAnswer = z.object({ results: z.array(TimerResult) });

/** The body of `POST /timers/fire`. */
export const FireTimerBody = z.object(address);

/** What became of a timer that was to fire at once. */
export const FiredTimer = z
  .object({
    ok: z.boolean().describe('False only with `absent`.'),
    status: z
      .enum(['fired', 'absent'])
      .describe('`absent`: the timer has fired, was cancelled, or never existed.'),
    queue: z.string(),
    timerKey: z.string(),
    txn: z.string().nullable().describe('The transaction id of the message.'),
    duplicate: z
      .boolean()
      .optional()
      .describe(
        'The timer is gone, but nothing was pushed: the partition has a message with this transaction id.',
      ),
  })
  .describe('The result of firing a timer early.');

export const TimerRow = z
  .object({
    queue: z.string(),
    timerKey: z.string(),
    partition: z.string(),
    deliverAt: Microseconds,
    txn: z.string(),
    messageId: Uuid,
    headers: Headers,
    payloadZstd: z.literal(false).describe('Payloads are decompressed when they are scheduled.'),
    encrypted: z.boolean().describe('Whether the payload is encrypted at rest.'),
    producerSub: z.string().nullable(),
    attempts: Count.describe('Failed attempts to fire.'),
    lastError: z.string().nullable().describe('The cause of the last failed attempt.'),
    claimed: z.literal(false),
    createdAt: Microseconds,
    updatedAt: Microseconds.describe('When it was last scheduled.'),
  })
  .describe('A timer that has neither fired nor been cancelled.');

/** One timer, if it is pending. */
export const TimerAnswer = z.union([
  TimerRow.extend({
    found: z.literal(true),
    payload: z.string().describe('The JSON of the message, decrypted, in base64.'),
  }),
  z.object({ found: z.literal(false) }),
]);

const page = {
  truncated: z.boolean(),
  nextAfter: z.string().nullable().describe('Pass it as `after` for the next page.'),
};

/** A page of a queue's timers, or with `mode=count` their number. */
export const TimerListAnswer = z.union([
  z.object({ rows: z.array(TimerRow), ...page }),
  z.object({ count: Count }),
]);

/** A page of the queues that have timers. */
export const TimerQueuesAnswer = z
  .object({
    queues: z.array(z.object({ queue: z.string(), count: Count })),
    ...page,
  })
  .describe('A page of the queues that have pending timers.');
