// Lists, counts and removes the records of jobs.

import type { ClientParts } from '../../core/client-parts.ts';
import { invalidArgument } from '../../errors.ts';
import type { Query } from '../../http/paths.ts';
import { durationMs, identifier, knownKeys, nonEmpty, wholeNumber } from '../../input/arguments.ts';
import { JOB_STATES, JOBS_MAX, isOpen } from './status.ts';
import type { JobCounts, JobState, JobStatus } from './status.ts';

/** Which jobs to list, count or remove. */
export interface JobFilter {
  readonly queue?: string | undefined;
  readonly partition?: string | number | undefined;
  /** The start of the partition's name, such as `'acme/'`. The broker reads every job of the queue for it. */
  readonly partitionPrefix?: string | undefined;
}

const FILTER = ['queue', 'partition', 'partitionPrefix'] as const;

function filterOf({ queue, partition, partitionPrefix }: JobFilter): Query {
  if (queue !== undefined) nonEmpty('queue', queue);
  if (partition !== undefined) identifier('partition', partition);
  if (partitionPrefix !== undefined) nonEmpty('partitionPrefix', partitionPrefix);
  return { queue, partition, partitionPrefix };
}

/** Which page of jobs to list. */
export interface JobListOptions extends JobFilter {
  readonly state?: JobState | undefined;
  /** The id of a job: only its children, from all its steps. */
  readonly parent?: string | undefined;
  /** Only the open jobs with a failed attempt. */
  readonly retrying?: boolean | undefined;
  /** Only the jobs whose code cannot go on. */
  readonly blocked?: boolean | undefined;
  /** The `nextAfter` of the previous page. */
  readonly after?: string | null | undefined;
  /** Default 100, at most 1,000. */
  readonly limit?: number | undefined;
}

/** A page of jobs. `nextAfter` is null on the last. */
export interface JobPage {
  readonly rows: JobStatus[];
  readonly nextAfter: string | null;
}

/** Which records of finished jobs to remove. */
export interface JobRemovalOptions extends JobFilter {
  readonly queue: string;
  /** Default: every end. */
  readonly state?: Exclude<JobState, 'waiting' | 'running'> | undefined;
  /** Only the jobs that ended at least this long ago: milliseconds, or a duration such as `'1h'`. */
  readonly olderThan?: number | string | undefined;
}

/** How long the broker may take for millions of records. */
const REMOVAL_MS = 600_000;

/** Reads one page. It goes on through the empty pages that the broker returns during a long search. */
export async function listJobs(parts: ClientParts, options: JobListOptions): Promise<JobPage> {
  knownKeys('listJobs()', options, [
    ...FILTER,
    'state',
    'parent',
    'retrying',
    'blocked',
    'after',
    'limit',
  ]);
  const { state, parent, retrying, blocked, after, limit = 100 } = options;
  const page = {
    after: after ?? undefined,
    limit: Math.min(wholeNumber('limit', limit, 1), JOBS_MAX),
  };
  const filter = filterOf(options);
  if (state !== undefined && !JOB_STATES.includes(state))
    throw invalidArgument(`state must be one of ${JOB_STATES.join(', ')}`);
  if (parent !== undefined) nonEmpty('parent', parent);
  for (;;) {
    const query = { ...filter, state, parent, retrying, blocked, ...page };
    const { jobs, next } = await parts.consumers.jobRoutes.call('GET /api/v1/jobs', { query });
    if (jobs.length > 0 || next == null) return { rows: jobs, nextAfter: next ?? null };
    page.after = next;
  }
}

/** Reads the number of records in each state. */
export async function countJobs(
  { consumers }: ClientParts,
  options: JobFilter & { readonly withLeaseExpired?: boolean | undefined },
): Promise<JobCounts> {
  knownKeys('countJobs()', options, [...FILTER, 'withLeaseExpired']);
  const query = filterOf(options);
  const { counts, leaseExpired } = await consumers.jobRoutes.call('GET /api/v1/jobs/counts', {
    query,
  });
  return options.withLeaseExpired && leaseExpired ? { ...counts, leaseExpired } : counts;
}

/** Removes records. `kept` counts those that are still needed. */
export async function removeJobs(
  { consumers: { jobRoutes } }: ClientParts,
  options: JobRemovalOptions,
): Promise<{ removed: number; kept: number }> {
  knownKeys('removeJobs()', options, [...FILTER, 'state', 'olderThan']);
  const { queue, state, olderThan = 0 } = options;
  nonEmpty('queue', queue);
  const ends = JOB_STATES.filter((it) => !isOpen(it));
  if (state !== undefined && !ends.includes(state))
    throw invalidArgument(`state must be one of ${ends.join(', ')}: cancel an open job instead`);
  const ms =
    typeof olderThan === 'string'
      ? durationMs('olderThan', olderThan)
      : wholeNumber('olderThan', olderThan, 0);
  const olderThanSeconds = Math.ceil(ms / 1000);
  const query = { ...filterOf(options), state, olderThanSeconds };
  return jobRoutes.call('DELETE /api/v1/jobs', { query, waitMs: REMOVAL_MS });
}
