// Bodies of the job routes. The protocol package reads those that have payloads or results.

import { JOB_LIMITS, JOB_STATES } from '@queen-ts/protocol';
import { z } from 'zod';
import { Count, Headers, Microseconds, Payload, SentHeaders, SentPriority } from '../fields.ts';

const State = z.enum(JOB_STATES);

const countsByState = Object.fromEntries(JOB_STATES.map((state) => [state, Count]));

export const FINISHED_STATES = JOB_STATES.filter((it) => it !== 'waiting' && it !== 'running');

/** A job to submit, on its route or in a transaction. */
export const JobSubmission = z.object({
  queue: z.string().min(1),
  payload: Payload,
  partition: z
    .string()
    .nullish()
    .describe('Absent, null and "" mean `Default`, or with a priority `Default.priority-N`.'),
  group: z
    .string()
    .nullish()
    .describe('The group that runs it. Default: the first that finishes it.'),
  headers: SentHeaders,
  id: z
    .string()
    .nullish()
    .describe('1 to 64 letters, digits, `_` and `-`. A repeat returns the same job.'),
  transactionId: z
    .string()
    .nullish()
    .describe('A repeat to the same partition returns the same job, while its record lasts.'),
  key: z
    .string()
    .nullish()
    .describe('While the queue has an open job with this key, that job is returned.'),
  followUp: z
    .boolean()
    .nullish()
    .describe('While a job with its `key` is open, one more run follows, with the newest payload.'),
  delayMs: z.number().nullish(),
  maxDelayMs: z
    .number()
    .nullish()
    .describe(
      'With `followUp`: later submits put the job off until at most this long after the first.',
    ),
  priority: SentPriority,
  dependsOn: z
    .array(z.string())
    .max(JOB_LIMITS.dependencies)
    .nullish()
    .describe('Jobs that must complete first.'),
  ifIndependent: z
    .boolean()
    .nullish()
    .describe('Refuses the job unless its `group` is in pop mode.'),
  debounce: z
    .boolean()
    .nullish()
    .describe('With false, the job of a debounced task needs no `key`, and runs by itself.'),
  deadlineSeconds: z
    .int()
    .min(1)
    .nullish()
    .describe('Cancels the job this long after it became due. Default: that of its task or queue.'),
  missingDependency: z
    .enum(['refuse', 'fail'])
    .nullish()
    .describe('With `fail`, an unknown dependency creates the job as failed. Default: `refuse`.'),
  ttlSeconds: z
    .int()
    .min(1)
    .nullish()
    .describe('How long the record lasts after its end. Default: 7 days.'),
  keepSeconds: z.int().min(1).nullish().describe('The same once it is completed. Default: 1 day.'),
});

export const JobsBody = z.object({ jobs: z.array(JobSubmission).max(JOB_LIMITS.perRequest) });

export const SubmittedJob = z.object({ id: z.string(), created: z.boolean() });

export const SubmittedJobs = z.object({
  jobs: z.array(z.union([SubmittedJob, z.object({ error: z.string(), code: z.string() })])),
});

/** What a worker says about its job. */
export const jobReport = {
  result: z
    .unknown()
    .optional()
    .describe('The result of a job: any JSON value, as large as a message.'),
  progress: z
    .unknown()
    .optional()
    .describe('The progress of a job: any JSON value of at most 1 KiB.'),
};

export const JobDetail = z
  .object({
    id: z.string(),
    state: State,
    queue: z.string(),
    partition: z.string(),
    group: z.string().optional(),
    key: z.string().optional(),
    attempts: Count.describe(
      'Its deliveries, without those that were given back or were suspended.',
    ),
    submittedAt: Microseconds,
    updatedAt: Microseconds,
    startedAt: Microseconds.optional().describe(
      'Its latest delivery, or for a job with steps its first.',
    ),
    finishedAt: Microseconds.optional(),
    dueAt: Microseconds.optional().describe('The end of its delay.'),
    dependsOn: z.array(z.string()).optional(),
    waitingFor: z.enum(['delay', 'dependencies', 'step', 'blocked', 'result']).optional(),
    deadlineAt: Microseconds.optional().describe('When it is cancelled if it is still open.'),
    wakeAt: Microseconds.optional().describe(
      'When its wait for a step, or its block, ends at the latest.',
    ),
    historyLength: Count.optional().describe('The number of entries in its history.'),
    cancelRequested: z
      .boolean()
      .optional()
      .describe('It is open, and its code is told that it is cancelled.'),
    deadlinePassed: z.boolean().optional().describe('Its deadline has cancelled it.'),
    compensated: z
      .boolean()
      .optional()
      .describe('It has failed, and has run undos or later steps, so it cannot be retried.'),
    undosOwed: Count.optional().describe(
      'While it is open: the undos that run unless it completes.',
    ),
    undosSkipped: z
      .array(z.string())
      .optional()
      .describe(
        'The steps whose undos a forced retry or end has skipped. Only where a route returns one job.',
      ),
    leaseExpired: z
      .boolean()
      .optional()
      .describe(
        'It is `running`, but its lease has expired, so the next pop may deliver it again.',
      ),
    parent: z.string().optional().describe('The job that has submitted it as a child.'),
    failedWith: z
      .enum(['dependency'])
      .optional()
      .describe('It has failed only because such a job did not complete.'),
    hasDependents: z
      .boolean()
      .optional()
      .describe(
        'It has failed, and a job that has waited for it has failed with it or is still open.',
      ),
    resultLost: z
      .boolean()
      .optional()
      .describe('Its worker acked it, and then sent no result in time.'),
    unreadable: z
      .boolean()
      .optional()
      .describe('In a list: this node cannot decrypt its progress, result and error.'),
    error: z
      .string()
      .optional()
      .describe('Why its latest attempt failed or it is blocked, or the cause of its end.'),
    errorStack: z.string().optional(),
    ...jobReport,
    payload: z.unknown().optional().describe('With `payload=true`, while its message is kept.'),
    headers: Headers,
  })
  .describe('The record of a job.');

export const ReadJobsBody = z.object({
  ids: z.array(z.string().max(128)).max(JOB_LIMITS.perRequest),
  wait: z
    .boolean()
    .nullish()
    .describe('Waits until one has ended or is missing, and leaves out the open ones.'),
  timeout: z.int().min(0).nullish().describe('Of the wait, in milliseconds.'),
  subscription: z
    .string()
    .min(1)
    .max(64)
    .nullish()
    .describe('A random name. This node keeps the open jobs under it, and returns each end once.'),
  resume: z
    .boolean()
    .nullish()
    .describe('In every request of a subscription after its first. `ids` then adds jobs.'),
});

export const JobsById = z.object({
  jobs: z.array(JobDetail),
  missing: z.array(z.string()),
  results: z
    .array(z.array(z.unknown()).min(1).max(2))
    .optional()
    .describe('With `subscription`: completed jobs as `[id, result]`, or as `[id]` without one.'),
  unknownSubscription: z
    .boolean()
    .optional()
    .describe('This node does not have the subscription. Start another with all open jobs.'),
});

export const JobList = z.object({
  jobs: z.array(JobDetail),
  next: z.string().optional().describe('The `after` of the next page; absent on the last.'),
});

export const JobTotals = z.object({
  counts: z.object(countsByState),
  leaseExpired: Count.describe('The `running` jobs whose lease has expired.'),
});

export const JobProgressBody = z.object({
  progress: z
    .unknown()
    .optional()
    .describe('Any JSON value of at most 1 KiB. Without it, the stored one stays.'),
  leaseId: z
    .string()
    .nullish()
    .describe('The lease or receipt under which the caller holds the job.'),
  receipt: z.string().nullish(),
});

export const JobCompletionBody = JobProgressBody.extend(jobReport);

export const ChangedJob = z.object({ state: State });

export const CancelledJob = z.object({ cancelled: z.boolean(), job: JobDetail });

export const RetriedJob = z.object({ retried: z.boolean(), job: JobDetail });

export const UnblockJobsBody = z.object({ queue: z.string().min(1).max(512) });

export const UnblockedJobs = z.object({
  blocked: Count.describe('How many jobs are blocked now.'),
});

export const RemovedJobs = z.object({
  removed: Count,
  kept: Count.describe('The records that match, but that a dependent job or a worker still needs.'),
});

export const JobResults = z.object({
  results: z.array(z.unknown()),
  next: Count.optional().describe('The `from` of the next page; absent on the last.'),
});

const StepName = z.string().min(1).max(JOB_LIMITS.stepNameBytes);

const WORKER_KINDS = [
  'run',
  'sleep',
  'wait',
  'call',
  'start',
  'undo',
  'failure',
  'abort',
  'cancelCalls',
  'blocked',
  'interrupt',
  'input',
] as const;

const entryMembers = {
  name: StepName.optional().describe('Of the step.'),
  event: StepName.optional().describe('The name of an event, or of those that a `wait` takes.'),
  events: z.array(StepName).optional().describe('Of a `wait`, in place of `event`: 1 to 32 names.'),
  undo: z.boolean().optional().describe('Of a `start` or a `call`: the step has an undo.'),
  cancellable: z.boolean().optional(),
  skipped: z.boolean().optional().describe('Of an `undo`: it has not run.'),
  input: z.string().optional().describe('Of a `call`: a hash of up to 64 characters.'),
  result: z.unknown().optional(),
  error: z.unknown().optional(),
  durationMs: z.number().optional(),
  delayMs: z
    .number()
    .optional()
    .describe('Until a sleep, a wait, a failed attempt or a block ends.'),
  steps: z
    .array(z.string())
    .optional()
    .describe(
      'Of a `failure`: the steps that a retry repeats. Of a `blocked`: those that a forced one drops.',
    ),
  final: z.boolean().optional().describe('Of a `failure` or a `child`: it forbids a retry.'),
};

export const JobWritesBody = z.object({
  jobs: z
    .array(
      JobProgressBody.omit({ progress: true }).extend({
        id: z.string(),
        from: Count.nullish().describe('How many entries of the history the caller knows.'),
        epoch: Count.nullish().describe('That of the first result for this job.'),
        entries: z
          .array(
            z.looseObject({
              kind: z.enum(WORKER_KINDS),
              ...entryMembers,
              job: JobSubmission.optional().describe('The child of a `call`.'),
              idempotencyKey: z
                .string()
                .optional()
                .describe(
                  'Of a `call`: its child gets a hash of it in the header `queen-job-key`.',
                ),
            }),
          )
          .max(JOB_LIMITS.perRequest)
          .nullish(),
        dueMs: Count.nullish().describe('The earliest `dueMs` of its pending waits.'),
        suspend: z.boolean().nullish().describe('Gives the job back until its history grows.'),
        undos: z
          .boolean()
          .nullish()
          .describe('The worker runs undos. Otherwise it cannot read a job that has an `abort`.'),
      }),
    )
    .max(JOB_LIMITS.perRequest),
});

export const HistoryEntry = z.looseObject({
  kind: z.enum([...WORKER_KINDS, 'event', 'child', 'timer', 'cancel', 'retry']),
  ...entryMembers,
  job: z.string().optional().describe('The id of a child.'),
  shared: z.boolean().optional().describe('Of a `call`: the job does not own its child.'),
  state: z
    .enum([...JOB_STATES, 'detached'])
    .optional()
    .describe('How a `child` has ended.'),
  completed: z
    .boolean()
    .optional()
    .describe('Of a failed `child`: only its result is missing, so its undo is owed.'),
  force: z.boolean().optional().describe('Of a `retry`.'),
  data: z.unknown().optional().describe('Of an `event`.'),
  sender: z.string().optional().describe('Of an `event`: the subject that has sent it.'),
  code: z.string().optional().describe('Of a `cancel`: `job_cancelled` or `job_deadline`.'),
  at: Microseconds,
  clockMs: Count.describe("The same time on the broker's clock, which never goes back."),
  dueMs: Count.optional().describe('`clockMs` plus `delayMs`.'),
});

export const JobHistory = z.object({
  entries: z.array(HistoryEntry).describe('About 4 MiB of them.'),
  length: Count.describe('Of the whole history.'),
  epoch: Count.describe('It changes when a restore or a promotion may have lost entries.'),
  clockMs: Count,
});

export const JobWrites = z.object({
  jobs: z.array(
    z.union([
      JobHistory.partial({ entries: true }).extend({
        status: z.enum(['stored', 'suspended', 'behind', 'read']),
      }),
      z.object({
        error: z.string(),
        code: z.string(),
        retryable: z.boolean().describe('Whether the same item may succeed later.'),
      }),
    ]),
  ),
});

export const JobEventBody = z.object({
  name: StepName.describe('Names that start with `queen:` are reserved.'),
  data: z.unknown().optional().describe('Any JSON value, as large as a message.'),
  id: StepName.nullish().describe('An event with the id of an earlier one changes nothing.'),
});
