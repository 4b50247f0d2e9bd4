// The status of a job, and how it is read from the broker's responses.

import type { JobFields } from '../../admin/responses.ts';
import type { Connection } from '../../core/connection.ts';
import { QueenError } from '../../errors.ts';
import type { ResponseOf } from '../../http/routes.ts';
import { isBuiltIn, mayHaveLargeInteger } from '../../input/exact-json.ts';
import { parsePayloadsWith } from '../../input/json-source.ts';

/** The broker's limit for the jobs of one request. */
export const JOBS_MAX = 1000;

/** The members of a response that hold the application's JSON. */
const VALUE_NAME = /^"(?:progress|results?|payload|stepState|data)"$/;

/** Every state, the open ones first. */
export const JOB_STATES = [
  'waiting',
  'running',
  'completed',
  'failed',
  'cancelled',
  'purged',
  'expired',
  'erased',
  'removed',
] as const;

/**
 * Only `waiting` and `running` jobs have not ended. `failed`: its retries are used up, or a dependency or child was not completed.
 * `purged`, `expired` and `erased`: a purge, retention or an erasure took its message. `removed`: its group will never
 * get the message, for the reason in `error`.
 */
export type JobState = (typeof JOB_STATES)[number];

/** What is known about a job. Times are by the broker's clock. */
export interface JobStatus<Result = unknown> extends JobFields {
  /** What the handler returned. */
  readonly result?: Result | undefined;
}

/** The end of a job. One that is completed may come with nothing but its result. */
export type JobEnd = Pick<
  JobStatus,
  'state' | 'result' | 'error' | 'resultLost' | 'unreadable' | 'deadlinePassed'
>;

/** The response to a read. */
export type Found = Omit<ResponseOf<'POST /api/v1/jobs/read'>, 'jobs'> & {
  readonly jobs: readonly JobStatus[];
};

/** Jobs by state. `leaseExpired` is a part of `running`. */
export type JobCounts = Record<JobState, number> & { leaseExpired?: number };

/** Whether a job in this state has yet to end. */
export function isOpen(state: JobState | undefined): boolean {
  return state === 'waiting' || state === 'running';
}

/** Makes the parser of responses. An application's `parseJson` gets only values with large integers, in the form of KV values. */
export function responseParser({ settings: { parseJson } }: Connection): (text: string) => unknown {
  if (isBuiltIn(parseJson)) return parseJson;
  const read = (raw: string): unknown =>
    mayHaveLargeInteger(raw)
      ? (parseJson(`{"value":${raw}}`) as { value: unknown }).value
      : JSON.parse(raw);
  return (text) =>
    mayHaveLargeInteger(text) ? parsePayloadsWith(text, read, VALUE_NAME) : JSON.parse(text);
}

/** The reason of an aborted signal. */
export function jobCancelled(): QueenError {
  return new QueenError('job_cancelled', 'the job was cancelled');
}

/** The error for an id without a record. */
export function jobNotFound(id: string): QueenError {
  const message = `there is no job "${id}": the id is wrong, or its record has expired`;
  return new QueenError('job_not_found', message);
}
