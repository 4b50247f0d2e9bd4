// Bodies and responses of the routes of pop mode (docs/reference/pop-mode.md).

import {
  BACKOFF_VALUES_MAX,
  INVISIBLE_MS_MIN,
  POP_DURATION_MS_MAX,
  POP_OPTION_RULES,
  RECEIPTS_MAX,
  WAIT_MS_MAX,
} from '@queen-ts/protocol';
import { z } from 'zod';
import { QueueOptionsPatch } from '../configure/schemas.ts';
import { Count, Milliseconds, PartitionId } from '../fields.ts';

const Window = z.int().min(INVISIBLE_MS_MIN).max(POP_DURATION_MS_MAX);
const Wait = z.int().min(0).max(WAIT_MS_MAX);
const Waits = z.array(Wait).max(BACKOFF_VALUES_MAX);

const RULES = POP_OPTION_RULES;

function within({ min, max }: { readonly min: number; readonly max: number }): z.ZodInt {
  return z.int().min(min).max(max);
}

/** Every option with its value. */
const ResolvedOptions = z
  .object({
    invisibleMs: Window.describe(
      'Visibility timeout of a delivery; default: the queue’s `leaseTime`.',
    ),
    maxInvisibleMs: Window.describe(
      'Maximum total visibility timeout of one delivery, including renewals.',
    ),
    maxInFlight: within(RULES.maxInFlight).describe(
      'Maximum number of leased messages per partition.',
    ),
    maxUnsettled: within(RULES.maxUnsettled).describe(
      'Maximum number of leased and waiting messages per partition. Unless it was set, waiting messages do not count.',
    ),
    shareWorkers: within(RULES.shareWorkers).describe(
      'Maximum number of workers per partition; 0: unlimited.',
    ),
    maxDeliveries: within(RULES.maxDeliveries).describe(
      'Maximum number of deliveries per message; 0: unlimited.',
    ),
    retryLimit: within(RULES.retryLimit).describe('Number of failures that are retried.'),
    backoffMs: Waits.describe('Backoff after the n-th failure; the last value repeats.'),
    expiryBackoffMs: Waits.describe(
      'Backoff after an expired visibility timeout; the last value repeats.',
    ),
    lateAck: z.enum(RULES.lateAck.words),
    deadLetter: z.enum(RULES.deadLetter.words),
  })
  .describe('The options of a group in pop mode.');

/** The schema is strict, so that a misspelled or newer option is refused instead of ignored. */
const Options = z.strictObject({
  invisibleMs: Window.nullish(),
  maxInvisibleMs: Window.nullish(),
  maxInFlight: within(RULES.maxInFlight).nullish(),
  maxUnsettled: within(RULES.maxUnsettled).nullish(),
  shareWorkers: within(RULES.shareWorkers).nullish(),
  maxDeliveries: within(RULES.maxDeliveries).nullish(),
  retryLimit: within(RULES.retryLimit).nullish(),
  backoffMs: Waits.nullish(),
  expiryBackoffMs: Waits.nullish(),
  lateAck: z.enum(RULES.lateAck.words).nullish(),
  deadLetter: z.enum(RULES.deadLetter.words).nullish(),
});

const Mode = z.enum(['ordered', 'pop']);

/** What happens while messages are in flight. */
export const InFlightRules = z.enum(['refuse', 'drain', 'force']);

/** `PUT …/mode`. */
export const ModeBody = z.object({
  mode: Mode,
  options: Options.nullish().describe(
    'Only the options to change. Null resets an option to its default.',
  ),
  optionsMode: z.enum(['merge', 'replace']).nullish(),
  inFlight: InFlightRules.nullish(),
  drainTimeoutMs: z.int().min(0).max(POP_DURATION_MS_MAX).nullish(),
  expectedVersion: Count.nullish().describe(
    'Reject the change unless this is the current version.',
  ),
  dryRun: z.boolean().nullish(),
});

/** Ten years. */
const DebounceMs = z.int().min(1).max(315_360_000_000);

/** `PUT /task-queues/:queue`. */
export const TaskQueueBody = z.object({
  ordered: z.boolean(),
  debounce: z
    .object({ waitMs: DebounceMs, atMostMs: DebounceMs.nullish() })
    .nullish()
    .describe('Each job then needs a `key`, and waits this long for a newer one with that key.'),
  checksResults: z
    .boolean()
    .nullish()
    .describe('The worker stores what a schema has made of the result. Default: `durableSteps`.'),
  options: QueueOptionsPatch.pick({
    retryLimit: true,
    backoffMs: true,
    backoffJitterPercent: true,
    jobDeadlineSeconds: true,
    jobKeepSeconds: true,
    durableSteps: true,
  } as never).nullish(),
  ifMissing: z.boolean().nullish().describe('Leaves a queue that exists as it is.'),
  queueId: z
    .string()
    .nullish()
    .describe('From a worker that runs: leaves a stored definition as it is.'),
  retryMode: z.boolean().nullish().describe('Sets the mode of a queue that is left as it is.'),
});

/** Its response. */
export const TaskQueue = z.object({
  queueId: z.string(),
  leaseTime: z.number(),
  isSettled: z.boolean().describe('False while jobs in flight keep the group from its mode.'),
  checksResults: z.boolean().optional().describe('As stored, if the queue was left as it is.'),
  problem: z.string().optional().describe('Why the group does not have its mode.'),
});

const InFlight = z.object({
  leased: Count,
  waiting: Count,
  holes: Count.describe('Acknowledged messages that follow an unacknowledged one.'),
  partitions: Count,
  latestDeadline: Milliseconds.nullable(),
});

/** How a group consumes. */
export const ModeAnswer = z
  .object({
    success: z.literal(true),
    queue: z.string(),
    consumerGroup: z.string(),
    mode: Mode,
    previousMode: Mode.optional().describe('Only in responses to changes.'),
    warning: z.string().optional().describe('Names a retry option that does not take effect.'),
    state: z.enum(['active', 'draining']),
    drainTimedOutAt: Milliseconds.nullable().describe(
      'When the last drain timed out and left the mode unchanged; otherwise null.',
    ),
    version: Count,
    inFlight: InFlight,
    options: ResolvedOptions,
    ownOptions: ResolvedOptions.partial()
      .optional()
      .describe('The options that were set for this group. The others follow defaults.'),
    unsettledLimit: within(RULES.maxUnsettled)
      .nullish()
      .describe(
        'The `maxUnsettled` that is in force, or null. `options` has a number even if none was set.',
      ),
    task: z
      .object({
        ordered: z.boolean(),
        debounce: z.object({ waitMs: Count, atMostMs: Count.optional() }).optional(),
        checksResults: z.boolean(),
        retryLimit: z.int(),
        backoffMs: z.array(Count).optional(),
        backoffJitterPercent: Count.optional(),
        jobDeadlineSeconds: Count.optional(),
        jobKeepSeconds: Count.optional(),
        durableSteps: z.boolean().optional(),
        provisional: z.boolean().describe('A submitter has stored it, and no worker yet.'),
      })
      .optional()
      .describe('For the group `tasks`: the stored definition of its task.'),
  })
  .describe('The mode of a group.');

/** A change that was not made. */
export const ModeRefusal = z.object({
  success: z.literal(false),
  code: z.string(),
  error: z.string().min(1),
  inFlight: InFlight.optional(),
});

/** `POST /receipt/renew`. */
export const RenewBody = z.object({
  items: z
    .array(z.object({ receipt: z.string(), invisibleMs: Window }))
    .min(1)
    .max(RECEIPTS_MAX),
});

/** What became of renewals, in the order of the request. */
export const RenewAnswer = z.object({
  success: z.literal(true),
  results: z.array(
    z.object({
      index: Count,
      success: z.boolean(),
      code: z.string(),
      error: z.string().optional(),
      receipt: z.string().optional().describe('Replaces the receipt that was sent.'),
      previousReceipt: z.string(),
      visibleAt: Milliseconds.optional(),
      remainingMs: z.int().optional(),
      replayed: z
        .boolean()
        .optional()
        .describe('The receipt was already renewed; nothing changed.'),
      capped: z.boolean().optional(),
    }),
  ),
});

/** `POST …/inflight/release`. Strict: a condition that is not known would release too much. */
export const ReclaimBody = z.strictObject({
  partition: z.string().nullish(),
  workerId: z.string().nullish(),
  transactionIds: z
    .array(z.string())
    .min(1)
    .max(RECEIPTS_MAX)
    .nullish()
    .describe('Release only these messages, if they are in flight.'),
  reason: z
    .string()
    .nullish()
    .describe('Becomes the `lastError` of the messages. Truncated to 256 bytes.'),
});

/** What was taken back. */
export const ReclaimAnswer = z.object({ success: z.literal(true), released: Count });

/** An unsettled message that holds retention back. */
export const RetentionHold = z
  .object({
    partition: z.string(),
    offset: Count,
    messages: Count.describe('The settled messages after it, which stay until it is settled.'),
    bytes: Count.describe('Their size, estimated from the mean of the partition.'),
  })
  .describe(
    'An unsettled message that was first delivered more than `completedRetentionSeconds` ago.',
  );

/** A cap that holds messages back. */
export const Cap = z
  .object({
    name: z.string().describe('The setting: `maxInFlight`, `maxUnsettled` or `POP_MAX_ENTRIES`.'),
    scope: z
      .string()
      .describe('Whose messages count: `partition`, `group`, `queue`, `tenant` or `cluster`.'),
    limit: Count.describe('How many messages that scope may hold now.'),
    explanation: z.string().describe('The cap and its cure as a sentence. Its wording may change.'),
  })
  .describe('Pop mode: the cap that keeps messages of the partition from being delivered.');

/** `GET …/inflight`. */
export const InFlightAnswer = z.object({
  success: z.literal(true),
  mode: Mode,
  totals: InFlight,
  oldestUnsettledAgeMs: Count,
  retentionHolds: z
    .object({ bytes: Count, largest: RetentionHold })
    .optional()
    .describe('What unsettled messages keep from retention in all partitions, if anything.'),
  capped: z
    .object({ partitions: Count, partition: z.string(), cap: Cap })
    .optional()
    .describe('The number of partitions in which a cap holds messages back, and one of them.'),
  items: z.array(
    z.object({
      partition: z.string(),
      partitionId: PartitionId,
      transactionId: z.string(),
      offset: Count,
      state: z.enum(['leased', 'waiting', 'ready']),
      deliveryAttempt: Count,
      failureCount: Count,
      worker: z.string().nullable().describe('Hash of the `workerId`.'),
      deliveredAt: Milliseconds,
      visibleAt: Milliseconds,
      lastError: z.string().nullable(),
    }),
  ),
  next: z.string().nullable().describe('Pass as `after` to get the next page.'),
});

/** `POST /system/receipt-keys`. */
export const ReceiptKeyAnswer = z.object({
  success: z.literal(true),
  keyId: Count,
  keys: Count.describe('Number of keys whose receipts are accepted.'),
});
