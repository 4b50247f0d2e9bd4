// Routes that submit, read, list and change jobs.

import { JOB_STATES } from '@queen-ts/protocol';
import {
  BAD_QUERY,
  BODY_READ_ERRORS,
  KEY_ERRORS,
  READ_ERRORS,
  STORE_ERRORS,
  WRITE_ERRORS,
  flagParameter,
  textFilter,
} from '../../http/operation.ts';
import { EVENT_STREAM } from '../../http/watch/event-source.ts';
import type { Feature, RouteRecord } from '../route.ts';
import { TOKEN_PARAMETER } from '../watch/stream.ts';
import {
  JOB_PAGE,
  JOB_WAIT_MS,
  countJobs,
  listJobs,
  showJob,
  showJobs,
  showResults,
} from './reads.ts';
import {
  CancelledJob,
  ChangedJob,
  FINISHED_STATES,
  JobCompletionBody,
  JobDetail,
  JobList,
  JobProgressBody,
  JobResults,
  JobStepBody,
  JobTotals,
  JobsBody,
  JobsById,
  ReadJobsBody,
  RemovedJobs,
  RetriedJob,
  SCHEMAS,
  SubmittedChildren,
  SubmittedJobs,
} from './schemas.ts';
import { watchJob } from './watch.ts';
import { cancelJob, removeJobs, reportHandler, retryJob, submitHandler } from './writes.ts';

const PATH = '/api/v1/jobs';
const ONE = `${PATH}/:jobId`;
const JOBS = { scope: 'tenant', section: 'Jobs' } as const;
const READ = { ...JOBS, method: 'GET', role: 'read-only', openTo: 'clients' } as const;
const WRITE = { ...JOBS, method: 'POST', role: 'read-write', takesIdempotencyKey: true } as const;

const JOB_READ_ERRORS = [...READ_ERRORS, ...KEY_ERRORS] as const;
const JOB_STORE_ERRORS = [
  ...STORE_ERRORS,
  'payload_too_large',
  'encryption_key_missing',
  'state_full',
] as const;
const REPORT_ERRORS = [...JOB_STORE_ERRORS, 'job_not_found', 'job_not_held'] as const;

const QUEUE = textFilter('queue', 'Only the jobs of this queue.');
const PARTITIONS = [
  textFilter('partition', 'Only the jobs under this partition name.'),
  textFilter('partitionPrefix', "Only the jobs whose partition's name starts with this."),
];

const ID = 'fe64892557ff4kq0c71z141z3';
const LEASE_ID = '019b76da-a800-7000-8000-000000000000';
const TIME = '2026-01-01T00:00:00.000000Z';
const WAITING = {
  id: ID,
  state: 'waiting',
  queue: 'reports',
  partition: 'Default',
  attempts: 0,
  submittedAt: TIME,
  updatedAt: TIME,
};
const RESULT = { url: '/reports/may.pdf' };
const COMPLETED = {
  ...WAITING,
  state: 'completed',
  attempts: 1,
  startedAt: TIME,
  finishedAt: TIME,
  result: RESULT,
};

const ROUTES: readonly RouteRecord[] = [
  {
    ...WRITE,
    path: PATH,
    role: 'write-only',
    openTo: 'clients',
    input: { createsNames: true, unsupported: ['expectedOffset'], reviewsBodyOnDemand: true },
    id: 'submitJobs',
    summary: 'Submits jobs in order, each by itself.',
    description:
      'A job is a message with a record. A pop starts it, and its ack completes it and may bring a `result`.',
    body: {
      schema: JobsBody,
      isRequired: true,
      examples: { one: { jobs: [{ queue: 'reports', payload: { pages: 4 } }] } },
    },
    responses: {
      201: {
        description: 'One result per job.',
        schema: SubmittedJobs,
        example: { jobs: [{ id: ID, created: true }] },
      },
    },
    errors: [...JOB_STORE_ERRORS, 'timer_horizon_exceeded', 'maintenance'],
    handler: (edge) => submitHandler(edge, 'jobs'),
  },
  {
    ...READ,
    path: PATH,
    id: 'listJobs',
    summary: 'Lists jobs, newest first.',
    query: [
      QUEUE,
      textFilter('state', `One of ${JOB_STATES.join(', ')}.`),
      ...PARTITIONS,
      textFilter('parent', 'Only the children of this job, from all its steps.'),
      {
        name: 'retrying',
        description: 'Only the open jobs with a failed attempt.',
        schema: { type: 'boolean', default: false },
      },
      textFilter('after', 'The `next` of the previous page.'),
      {
        name: 'limit',
        description: `Page size, clamped to the range 1 to ${JOB_PAGE.limitMax}.`,
        schema: { type: 'integer', default: JOB_PAGE.limitDefault },
      },
    ],
    responses: {
      200: {
        description:
          'A page. It ends early at 4 MiB or after a long search, so one with `next` may be empty.',
        schema: JobList,
        example: { jobs: [WAITING] },
      },
      400: BAD_QUERY,
    },
    errors: [...JOB_READ_ERRORS, 'job_not_found', 'standby'],
    handler: (edge) => (exchange) => listJobs(edge, exchange),
  },
  {
    ...WRITE,
    method: 'DELETE',
    path: PATH,
    role: 'admin',
    id: 'removeJobs',
    summary: "Removes the records of a queue's finished jobs, with their results.",
    query: [
      { ...QUEUE, isRequired: true },
      ...PARTITIONS,
      textFilter('state', `One of ${FINISHED_STATES.join(', ')}. Default: all of these.`),
      {
        name: 'olderThanSeconds',
        description: 'Only the jobs that ended at least this long ago.',
        schema: { type: 'integer', default: 0 },
      },
    ],
    responses: {
      200: {
        description: 'Their messages and dead letters stay.',
        schema: RemovedJobs,
        example: { removed: 3, kept: 0 },
      },
      400: BAD_QUERY,
    },
    errors: WRITE_ERRORS,
    handler: (edge) => (exchange) => removeJobs(edge, exchange),
  },
  {
    ...READ,
    path: `${PATH}/counts`,
    mountPath: ONE,
    id: 'countJobs',
    summary: 'Counts jobs by state.',
    query: [QUEUE, ...PARTITIONS],
    responses: {
      200: {
        description: 'The records that have not expired.',
        schema: JobTotals,
        example: {
          counts: Object.fromEntries(JOB_STATES.map((state) => [state, 0])),
          leaseExpired: 0,
        },
      },
      400: BAD_QUERY,
    },
    errors: [...READ_ERRORS],
    handler: (edge) => (exchange) => countJobs(edge, exchange),
  },
  {
    ...READ,
    method: 'POST',
    path: `${PATH}/read`,
    mountPath: ONE,
    id: 'readJobs',
    summary: 'Reads many jobs, or waits until one of them ends.',
    body: { schema: ReadJobsBody, isRequired: true, examples: { wait: { ids: [ID], wait: true } } },
    responses: {
      200: {
        description: 'Beyond 4 MiB, ids are in neither list: ask for them again.',
        schema: JobsById,
        example: { jobs: [COMPLETED], missing: [] },
      },
    },
    errors: [...BODY_READ_ERRORS, ...KEY_ERRORS, 'standby'],
    handler: (edge) => (exchange) => showJobs(edge, exchange),
  },
  {
    ...READ,
    path: ONE,
    id: 'getJob',
    summary: 'Reads a job, or waits for its end.',
    query: [
      flagParameter('wait', 'Waits until the job has ended.'),
      {
        name: 'timeout',
        description: `Of the wait, in milliseconds; at most ${JOB_WAIT_MS.max}.`,
        schema: { type: 'integer', default: JOB_WAIT_MS.default },
      },
      flagParameter('payload', 'Adds the payload and headers of its message.'),
    ],
    responses: {
      200: {
        description: 'The job. After a timeout it is still open.',
        schema: JobDetail,
        example: COMPLETED,
      },
      400: BAD_QUERY,
    },
    errors: [...JOB_READ_ERRORS, 'job_not_found', 'standby'],
    handler: (edge) => (exchange) => showJob(edge, exchange),
  },
  {
    ...READ,
    path: `${ONE}/results`,
    id: 'getJobResults',
    summary: "Reads the results of a job's dependencies, or of the children of its latest step.",
    query: [
      {
        name: 'from',
        description:
          'Asks for a page of about 4 MiB, from this position on. Without it, the results may total 64 MiB.',
        schema: { type: 'integer' },
      },
      {
        name: 'step',
        description:
          'The `jobStep` of the delivery. Without it, a job that has dependencies gets their results in every step.',
        schema: { type: 'integer' },
      },
    ],
    responses: {
      200: {
        description: 'In the order of `dependsOn` or `children`, with null where there is none.',
        schema: JobResults,
        example: { results: [RESULT] },
      },
      400: BAD_QUERY,
    },
    errors: [...JOB_READ_ERRORS, 'job_not_found', 'job_not_held', 'standby', 'too_large'],
    handler: (edge) => (exchange) => showResults(edge, exchange),
  },
  {
    ...READ,
    path: `${ONE}/watch`,
    id: 'watchJob',
    summary: 'Sends the status of a job as server-sent events, until its end.',
    countsOwnResponse: true,
    query: [
      TOKEN_PARAMETER,
      flagParameter('wait', 'With `false`, the response ends after the current status.', true),
    ],
    responses: {
      200: {
        description: 'An unnamed event for each new status, and the event `end` after the last.',
        contentType: EVENT_STREAM,
        example: `id: open\ndata: ${JSON.stringify(WAITING)}\n\n`,
      },
      204: { description: '`Last-Event-ID` names the end of the job, so an `EventSource` stops.' },
      400: BAD_QUERY,
    },
    errors: [...JOB_READ_ERRORS, 'job_not_found', 'overloaded', 'standby'],
    handler: (edge) => (exchange) => watchJob(edge, exchange),
  },
  {
    ...WRITE,
    path: `${ONE}/cancel`,
    openTo: 'clients',
    id: 'cancelJob',
    summary: 'Cancels a job, so that it is not delivered any more.',
    query: [
      flagParameter('force', 'Also ends the lease that holds it, so that its partition goes on.'),
    ],
    responses: {
      200: {
        description: '`cancelled` is false if it had ended in another way.',
        schema: CancelledJob,
        example: { cancelled: true, job: { ...WAITING, state: 'cancelled', finishedAt: TIME } },
      },
      400: BAD_QUERY,
    },
    errors: [...WRITE_ERRORS, ...KEY_ERRORS, 'job_not_found'],
    handler: (edge) => (exchange) => cancelJob(edge, exchange),
  },
  {
    ...WRITE,
    path: `${ONE}/retry`,
    id: 'retryJob',
    summary: 'Runs a failed job again, or the failed children of a parent.',
    query: [flagParameter('dependents', 'Also opens the jobs again that have failed with it.')],
    responses: {
      200: {
        description:
          '`retried` is false if the job has not failed, has lost its message, has a failed dependency, or an open job has its key.',
        schema: RetriedJob,
        example: { retried: true, job: WAITING },
      },
      400: BAD_QUERY,
    },
    errors: [...JOB_STORE_ERRORS, ...KEY_ERRORS, 'maintenance', 'job_not_found'],
    handler: (edge) => (exchange) => retryJob(edge, exchange),
  },
  {
    ...WRITE,
    path: `${ONE}/progress`,
    openTo: 'clients',
    id: 'reportJobProgress',
    summary: 'Stores the progress of a job that the caller holds.',
    body: {
      schema: JobProgressBody,
      isRequired: true,
      examples: { half: { progress: 0.5, leaseId: LEASE_ID } },
    },
    responses: {
      200: {
        description: 'A job that has ended stays as it is, and its worker should stop.',
        schema: ChangedJob,
        example: { state: 'running' },
      },
    },
    errors: REPORT_ERRORS,
    handler: (edge) => reportHandler(edge, 'progress'),
  },
  {
    ...WRITE,
    path: `${ONE}/complete`,
    openTo: 'clients',
    id: 'completeJob',
    summary: 'Completes a job that the caller holds or has acked, apart from its ack.',
    body: {
      schema: JobCompletionBody,
      isRequired: true,
      examples: { result: { result: RESULT, leaseId: LEASE_ID } },
    },
    responses: {
      200: {
        description:
          'A job that has ended stays as it is, except that a completed one gets a missing result.',
        schema: ChangedJob,
        example: { state: 'completed' },
      },
    },
    errors: REPORT_ERRORS,
    handler: (edge) => reportHandler(edge, 'complete'),
  },
  {
    ...WRITE,
    path: `${ONE}/children`,
    openTo: 'clients',
    input: { createsNames: true, unsupported: ['expectedOffset'], reviewsBodyOnDemand: true },
    id: 'submitJobChildren',
    summary: 'Ends a step of a job that the caller holds, which then waits for these children.',
    description:
      'It takes the place of the ack, and stores all children or none. When they have ended, the job is delivered again with `jobStep`.',
    body: {
      schema: JobStepBody,
      isRequired: true,
      examples: { one: { leaseId: LEASE_ID, children: [{ queue: 'pages', payload: { n: 1 } }] } },
    },
    responses: {
      201: {
        description: 'A repeat under the same lease or receipt returns the same children.',
        schema: SubmittedChildren,
        example: { children: [{ id: ID, created: true }] },
      },
    },
    errors: [...REPORT_ERRORS, 'timer_horizon_exceeded', 'maintenance'],
    handler: (edge) => submitHandler(edge, 'children'),
  },
];

/** The routes and schemas of jobs. */
export const JOBS_API: Feature = { routes: ROUTES, schemas: SCHEMAS };
