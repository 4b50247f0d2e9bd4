// Routes that submit, read, list and change jobs.

import { countJobsIn, readJob, readJobPage, readJobsById } from '@queen-ts/engine';
import { BrokerError, JOB_STATES, QueryError } from '@queen-ts/protocol';
import { KEY_ERRORS, STORE_ERRORS } from '../../http/operation.ts';
import { verbatim } from '../../http/response/paced-json.ts';
import { EVENT_STREAM } from '../../http/watch/event-source.ts';
import {
  feature,
  parameter,
  rawRoute,
  returns,
  route,
  takes,
  takesBytes,
} from '../contract/index.ts';
import { readState, submitCommand } from '../control.ts';
import { requireGrants } from '../tenancy/require-grants.ts';
import { TOKEN_PARAMETER } from '../watch/stream.ts';
import { sendEvent, showHistory, skippedUndosOf, writeHistories } from './history.ts';
import { awaitEnd, JOB_WAIT_MS, requireReadGrant, showResults } from './reads.ts';
import { endsResponse, jobJson, jobsResponse } from './render.ts';
import * as schemas from './schemas.ts';
import { submitHandler } from './submit.ts';
import { awaitSubscribed } from './subscribed.ts';
import { watchJob } from './watch.ts';
import { currentJob, report, retryJob } from './writes.ts';
const READ = { role: 'read-only', openTo: 'clients' } as const;
const WRITE = { role: 'read-write' } as const;
const JOB_STORE_ERRORS = [
  ...STORE_ERRORS,
  'payload_too_large',
  'encryption_key_missing',
  'state_full',
] as const;
const REPORT_ERRORS = [...JOB_STORE_ERRORS, 'job_not_found', 'job_not_held'] as const;

const ID = 'fe64892557ff4kq0c71z141z3';
const LEASE_ID = '019b76da-a800-7000-8000-000000000000';
const TIME = '2026-01-01T00:00:00.000000Z';
const CLOCK_MS = Date.parse(TIME);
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

/** The routes and schemas of jobs. */
const FILTER = {
  queue: parameter.filter('Only the jobs of this queue.'),
  partition: parameter.filter('Only the jobs under this partition name.'),
  partitionPrefix: parameter.filter("Only the jobs whose partition's name starts with this."),
};

/** The route that worker threads serve. */
export const SUBMIT_API = feature({ section: 'Jobs', scope: 'tenant' }, [
  rawRoute({
    ...WRITE,
    on: 'POST /api/v1/jobs',
    id: 'submitJobs',
    role: 'write-only',
    openTo: 'clients',
    input: { createsNames: true, unsupported: ['expectedOffset'], reviewsBodyOnDemand: true },
    summary: 'Submits jobs in order, each by itself.',
    description:
      'A job is a message with a record. A pop starts it, and its ack completes it and may bring a `result`.',
    body: takesBytes(schemas.JobsBody, {
      one: { jobs: [{ queue: 'reports', payload: { pages: 4 } }] },
    }),
    responses: {
      201: returns(
        schemas.SubmittedJobs,
        { jobs: [{ id: ID, created: true }] },
        'One result per job.',
      ),
    },
    errors: [...JOB_STORE_ERRORS, 'timer_horizon_exceeded', 'maintenance'],
    handler: submitHandler,
  }),
]);

export const JOBS_API = feature({ section: 'Jobs', scope: 'tenant', schemas }, [
  ...SUBMIT_API.routes,
  route({
    ...READ,
    on: 'GET /api/v1/jobs',
    id: 'listJobs',
    summary: 'Lists jobs, newest first.',
    responses: {
      200: returns(
        schemas.JobList,
        { jobs: [WAITING] },
        'A page. It ends early at 4 MiB or after a long search, so one with `next` may be empty.',
      ),
    },
    errors: [...KEY_ERRORS, 'job_not_found', 'standby'],
    query: {
      ...FILTER,
      state: parameter.mapped(parameter.filter(`One of ${JOB_STATES.join(', ')}.`), (sent) =>
        stateOf(sent, JOB_STATES),
      ),
      parent: parameter.filter('Only the children of this job.'),
      retrying: parameter.flag('Only the open jobs with a failed attempt.'),
      blocked: parameter.flag('Only the blocked jobs.'),
      after: parameter.mapped(parameter.filter('The `next` of the previous page.'), (sent) => {
        if (sent === undefined || /^\d{1,16}$/.test(sent))
          return Number(sent ?? Number.MAX_SAFE_INTEGER);
        throw new QueryError('query parameter after must be the "next" of the previous page');
      }),
      limit: parameter.limit(100, 1000),
    },
    async handle({ edge, query: { after: before, ...filter } }) {
      if (filter.parent !== undefined && filter.partition !== undefined)
        throw new QueryError(
          'the query parameters parent and partition exclude each other: omit one',
        );
      requireReadGrant(edge, filter.queue, filter.partition);
      const { jobs, next } = await readState(
        edge,
        (view) => readJobPage(view, { ...filter, before }),
        'leader',
      );
      return jobsResponse(edge, jobs, { next: next?.toString() });
    },
  }),
  route({
    ...WRITE,
    on: 'DELETE /api/v1/jobs',
    id: 'removeJobs',
    role: 'admin',
    summary: "Removes the records of a queue's finished jobs, with their results.",
    responses: {
      200: returns(
        schemas.RemovedJobs,
        { removed: 3, kept: 0 },
        'Their messages and dead letters stay.',
      ),
    },
    query: {
      // An empty or unreadable filter is refused, because ignoring it would remove more.
      queue: parameter.required(
        FILTER.queue.description,
        'the queue whose finished jobs you want to remove',
      ),
      partition: parameter.mapped(parameter.text(FILTER.partition.description), notEmpty),
      partitionPrefix: parameter.mapped(
        parameter.text(FILTER.partitionPrefix.description),
        notEmpty,
      ),
      state: parameter.mapped(
        parameter.text(`One of ${schemas.FINISHED_STATES.join(', ')}. Default: all of these.`),
        (sent) => stateOf(sent, schemas.FINISHED_STATES, ': cancel an open job first'),
      ),
      olderThanSeconds: parameter.withDefault(
        0,
        parameter.digits(
          'Only the jobs that ended at least this long ago.',
          9,
          'a whole number from 0 to 999999999',
        ),
      ),
    },
    async handle({ edge, write, query: { olderThanSeconds, ...filter } }) {
      const command = {
        kind: 'removeJobs',
        ...filter,
        olderThanUs: olderThanSeconds * 1_000_000,
      } as const;
      const { removed, kept } = await submitCommand(edge, write, command);
      return { removed, kept };
    },
  }),
  route({
    ...READ,
    on: 'GET /api/v1/jobs/counts',
    id: 'countJobs',
    mountPath: '/api/v1/jobs/:jobId',
    summary: 'Counts jobs by state.',
    responses: {
      200: returns(
        schemas.JobTotals,
        { counts: Object.fromEntries(JOB_STATES.map((state) => [state, 0])), leaseExpired: 0 },
        'The records that have not expired.',
      ),
    },
    query: FILTER,
    handle({ edge, query }) {
      requireReadGrant(edge, query.queue, query.partition);
      return readState(edge, (view) => countJobsIn(view, query), 'leader');
    },
  }),
  route({
    ...READ,
    on: 'POST /api/v1/jobs/read',
    id: 'readJobs',
    mountPath: '/api/v1/jobs/:jobId',
    summary: 'Reads many jobs, or waits until one of them ends.',
    responses: {
      200: returns(
        schemas.JobsById,
        { jobs: [COMPLETED], missing: [] },
        'Beyond 4 MiB, ids are in neither list: ask for them again.',
      ),
    },
    errors: [...KEY_ERRORS, 'overloaded', 'standby'],
    body: takes(schemas.ReadJobsBody, {
      wait: { ids: [ID], wait: true },
      subscribe: { ids: [ID], wait: true, subscription: LEASE_ID },
    }),
    bodyBudget: 'brief',
    async handle({ edge, exchange, body }) {
      const { subscription: name, resume, wait, timeout } = body;
      if (typeof name === 'string') {
        const timeoutMs = wait === true ? (timeout ?? undefined) : 0;
        const asked = { name, resumes: resume === true, ids: body.ids, timeoutMs };
        const ends = await awaitSubscribed(edge, exchange, asked);
        if (ends !== undefined) return endsResponse(edge, ends);
        return { jobs: [], missing: [], unknownSubscription: true };
      }
      if (resume === true)
        throw new BrokerError('bad_body', 'resume needs a subscription: send its name');
      const ids = [...new Set(body.ids)];
      const { jobs, missing } = await (wait === true
        ? awaitEnd(edge, exchange, ids, timeout ?? undefined)
        : readState(edge, (view) => readJobsById(view, ids, false), 'leader'));
      return jobsResponse(edge, jobs, { missing });
    },
  }),
  route({
    ...READ,
    on: 'GET /api/v1/jobs/:jobId',
    id: 'getJob',
    summary: 'Reads a job, or waits for its end.',
    query: {
      wait: parameter.flag('Waits until the job has ended.'),
      timeout: parameter.withDefault(
        JOB_WAIT_MS.default,
        parameter.unsigned(`Of the wait, in milliseconds; at most ${JOB_WAIT_MS.max}.`),
      ),
      payload: parameter.flag('Adds the payload and headers of its message.'),
    },
    responses: {
      200: returns(schemas.JobDetail, COMPLETED, 'The job. After a timeout it is still open.'),
    },
    errors: [...KEY_ERRORS, 'job_not_found', 'standby'],
    async handle({ edge, exchange, params: { jobId }, query: { wait, timeout, payload } }) {
      if (wait) {
        await awaitEnd(edge, exchange, [jobId], timeout);
        // The next read takes room for the result again, and must not wait for its own.
        edge.room?.release();
      }
      const found = await readState(
        edge,
        (view) => readJob(view, jobId, payload),
        wait ? 'node' : 'leader',
      );
      const { queue: name, partition } = found.message ?? found.job;
      if (payload) requireGrants(edge, [{ kind: 'queue', op: 'read', name, partition }]);
      return verbatim(jobJson(edge, { ...found, undosSkipped: await skippedUndosOf(edge, found) }));
    },
  }),
  route({
    ...READ,
    on: 'GET /api/v1/jobs/:jobId/results',
    id: 'getJobResults',
    summary: "Reads the results of a job's dependencies.",
    input: { unsupported: ['step'] },
    query: {
      from: parameter.digits(
        'Asks for a page of about 4 MiB, from this position on. Without it, the results may total 64 MiB.',
        4,
        '0, or the "next" of the previous page',
      ),
    },
    responses: {
      200: returns(
        schemas.JobResults,
        { results: [RESULT] },
        'In the order of `dependsOn`, with null where there is none.',
      ),
    },
    errors: [...KEY_ERRORS, 'job_not_found', 'standby', 'too_large'],
    handle: showResults,
  }),
  route({
    ...READ,
    on: 'GET /api/v1/jobs/:jobId/watch',
    id: 'watchJob',
    summary: 'Sends the status of a job as server-sent events, until its end.',
    countsOwnResponse: true,
    query: {
      ...TOKEN_PARAMETER,
      wait: parameter.withDefault(
        true,
        parameter.boolean('With `false`, the response ends after the current status.'),
      ),
    },
    responses: {
      200: {
        description: 'An unnamed event for each new status, and the event `end` after the last.',
        contentType: EVENT_STREAM,
        example: `id: open\ndata: ${JSON.stringify(WAITING)}\n\n`,
      },
      204: { description: '`Last-Event-ID` names the end of the job, so an `EventSource` stops.' },
    },
    errors: [...KEY_ERRORS, 'job_not_found', 'overloaded', 'standby'],
    handle: watchJob,
  }),
  route({
    ...WRITE,
    on: 'POST /api/v1/jobs/:jobId/cancel',
    id: 'cancelJob',
    returnsPages: true,
    openTo: 'clients',
    summary: 'Cancels a job, so that it is not delivered any more.',
    query: {
      force: parameter.flag(
        'Ends it without its code and its undos, and also the lease that holds it.',
      ),
    },
    responses: {
      200: returns(
        schemas.CancelledJob,
        { cancelled: true, job: { ...WAITING, state: 'cancelled', finishedAt: TIME } },
        '`cancelled` is false if it had ended in another way.',
      ),
    },
    errors: [...KEY_ERRORS, 'job_not_found'],
    async handle({ edge, write, params: { jobId: id }, query }) {
      const command = {
        kind: 'changeJob',
        id,
        action: 'cancel',
        force: query.force || undefined,
      } as const;
      const { state, cancelling = false } = await submitCommand(edge, write, command);
      return { cancelled: state === 'cancelled' || cancelling, job: await currentJob(edge, id) };
    },
  }),
  route({
    ...WRITE,
    on: 'POST /api/v1/jobs/:jobId/retry',
    id: 'retryJob',
    returnsPages: true,
    summary: 'Runs a failed or blocked job again.',
    query: {
      dependents: parameter.flag('Also opens the jobs again that have failed with it.'),
      force: parameter.flag('Lets a blocked job go on without the stored steps that block it.'),
    },
    responses: {
      200: returns(
        schemas.RetriedJob,
        { retried: true, job: WAITING },
        '`retried` is false if the job is neither failed nor blocked, has lost its message, has a failed dependency, or an open job has its key.',
      ),
    },
    errors: [
      ...JOB_STORE_ERRORS,
      ...KEY_ERRORS,
      'maintenance',
      'job_not_found',
      'job_not_retryable',
    ],
    handle: retryJob,
  }),
  route({
    ...WRITE,
    on: 'POST /api/v1/jobs/unblock',
    id: 'unblockJobs',
    mountPath: '/api/v1/jobs/:jobId',
    openTo: 'clients',
    summary: 'Wakes the blocked jobs of a queue, so that a worker tries them again.',
    body: takes(schemas.UnblockJobsBody, { one: { queue: 'reports' } }),
    responses: {
      200: returns(schemas.UnblockedJobs, { blocked: 2 }, 'They are woken in the background.'),
    },
    async handle({ edge, write, body: { queue } }) {
      const { blocked } = await submitCommand(edge, write, { kind: 'unblockJobs', queue });
      return { blocked };
    },
  }),
  route({
    ...WRITE,
    on: 'POST /api/v1/jobs/:jobId/progress',
    id: 'reportJobProgress',
    openTo: 'clients',
    summary: 'Stores the progress of a job that the caller holds.',
    body: takesBytes(schemas.JobProgressBody, { half: { progress: 0.5, leaseId: LEASE_ID } }),
    responses: {
      200: returns(
        schemas.ChangedJob,
        { state: 'running' },
        'A job that has ended stays as it is, and its worker should stop.',
      ),
    },
    errors: REPORT_ERRORS,
    bodyBudget: 'ackBudget',
    handle: (call) => report(call, 'progress'),
  }),
  route({
    ...WRITE,
    on: 'POST /api/v1/jobs/:jobId/complete',
    id: 'completeJob',
    openTo: 'clients',
    summary: 'Completes a job that the caller holds or has acked, apart from its ack.',
    body: takesBytes(schemas.JobCompletionBody, { result: { result: RESULT, leaseId: LEASE_ID } }),
    responses: {
      200: returns(
        schemas.ChangedJob,
        { state: 'completed' },
        'A job that has ended stays as it is, except that a completed one gets a missing result.',
      ),
    },
    errors: REPORT_ERRORS,
    bodyBudget: 'ackBudget',
    handle: (call) => report(call, 'complete'),
  }),
  route({
    ...WRITE,
    on: 'POST /api/v1/jobs/steps',
    id: 'writeJobSteps',
    returnsPages: true,
    mountPath: '/api/v1/jobs/:jobId',
    openTo: 'clients',
    input: { createsNames: true, reviewsBodyOnDemand: true },
    summary: 'Appends to the histories of jobs that the caller holds, suspends them, or reads on.',
    body: takesBytes(schemas.JobWritesBody, {
      run: {
        jobs: [{ id: ID, leaseId: LEASE_ID, entries: [{ kind: 'run', name: 'ship', result: 7 }] }],
      },
    }),
    responses: {
      200: returns(
        schemas.JobWrites,
        { jobs: [{ status: 'stored', length: 1, epoch: 0, clockMs: CLOCK_MS }] },
        'One result per job. It has the `entries` from `from` on, unless those are the ones that were sent.',
      ),
    },
    errors: [...JOB_STORE_ERRORS, ...KEY_ERRORS, 'timer_horizon_exceeded'],
    bodyBudget: 'ackBudget',
    handle: writeHistories,
  }),
  route({
    ...READ,
    on: 'GET /api/v1/jobs/:jobId/history',
    id: 'getJobHistory',
    summary: "Reads the entries of a job's history.",
    query: {
      from: parameter.withDefault(
        0,
        parameter.digits('The position of the first entry.', 6, 'a whole number from 0 to 999999'),
      ),
    },
    responses: {
      200: returns(
        schemas.JobHistory,
        {
          entries: [{ kind: 'run', name: 'ship', result: 7, at: TIME, clockMs: CLOCK_MS }],
          length: 1,
          epoch: 0,
          clockMs: CLOCK_MS,
        },
        'A page.',
      ),
    },
    errors: [...KEY_ERRORS, 'job_not_found', 'standby'],
    handle: showHistory,
  }),
  route({
    ...WRITE,
    on: 'POST /api/v1/jobs/:jobId/events',
    id: 'sendJobEvent',
    openTo: 'clients',
    summary: 'Appends an event to the history of an open job.',
    body: takesBytes(schemas.JobEventBody, { one: { name: 'approval', data: { by: 'ada' } } }),
    responses: { 200: returns(schemas.ChangedJob, { state: 'waiting' }, 'The event is stored.') },
    errors: [...JOB_STORE_ERRORS, 'job_not_found', 'job_ended', 'history_full'],
    bodyBudget: 'pushBudget',
    handle: sendEvent,
  }),
]);

function stateOf<T extends string>(
  sent: string | undefined,
  states: readonly T[],
  advice = '',
): T | undefined {
  const state = states.find((it) => it === sent);
  if (state === sent) return state;
  throw new QueryError(`query parameter state must be one of ${states.join(', ')}${advice}`);
}

function notEmpty(sent: string | undefined, name: string): string | undefined {
  if (sent !== '') return sent;
  throw new QueryError(
    `query parameter ${name} is empty: omit it to remove the jobs of all partitions`,
  );
}
