// The status of a job, and how it is read from the broker's responses.

import type { Connection } from '../../core/connection.ts';
import { QueenError } from '../../errors.ts';
import { isBuiltIn, mayHaveLargeInteger } from '../../input/exact-json.ts';
import { parsePayloadsWith } from '../../input/json-source.ts';

/** The members of a response that hold the application's JSON. */
const VALUE_NAME = /^"(?:progress|results?|payload|stepState)"$/;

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
export interface JobStatus<Result = unknown> {
  readonly id: string;
  readonly state: JobState;
  readonly queue: string;
  readonly partition?: string | undefined;
  /** Absent if the workers of any group may complete the job. */
  readonly group?: string | undefined;
  readonly key?: string | undefined;
  /** What the handler reported last. */
  readonly progress?: unknown;
  /** What the handler returned. */
  readonly result?: Result | undefined;
  /** Why the latest attempt failed, or what became of the job's message. */
  readonly error?: string | undefined;
  readonly errorStack?: string | undefined;
  /** Its deliveries, without those that were given back. */
  readonly attempts?: number | undefined;
  readonly dependsOn?: readonly string[] | undefined;
  /** Why a waiting job is not in its partition yet, `children` between two steps, or `result` while that may follow its ack. */
  readonly waitingFor?: 'delay' | 'dependencies' | 'children' | 'result' | undefined;
  /** How many steps it has ended with `waitFor()`. */
  readonly step?: number | undefined;
  /** The children of its latest step, by state. One whose record is gone is in no state. */
  readonly children?: Readonly<JobCounts & { total: number }> | undefined;
  /** The id of the job that has submitted it as a child, and in which step. */
  readonly parent?: string | undefined;
  readonly parentStep?: number | undefined;
  /** It has failed only because such a job did not complete. */
  readonly failedWith?: 'dependency' | 'child' | undefined;
  /** It has failed, and a dependent job or a parent has waited for it. */
  readonly hasDependents?: boolean | undefined;
  /** It is `running`, but its lease has expired: its worker may be gone, and the next pop may deliver it again. */
  readonly leaseExpired?: boolean | undefined;
  /** Its worker acked it, and then sent no result in time. */
  readonly resultLost?: boolean | undefined;
  /** Only in a list: the broker cannot decrypt its progress, result and error. */
  readonly unreadable?: boolean | undefined;
  readonly submittedAt?: string | undefined;
  /** The end of its delay. */
  readonly dueAt?: string | undefined;
  readonly startedAt?: string | undefined;
  readonly finishedAt?: string | undefined;
  readonly updatedAt: string;
  /** This and `headers` come only from `status({ payload: true })`, while the queue keeps the message. */
  readonly payload?: unknown;
  readonly headers?: Readonly<Record<string, string>> | undefined;
}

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
