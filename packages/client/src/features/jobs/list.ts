// Lists jobs or fan-outs, a page at a time.

import type { ClientParts } from '../../core/client-parts.ts';
import type { QueenError } from '../../errors.ts';
import { knownKeys, wholeNumber } from '../../input/arguments.ts';
import { FAN_OUT } from '../fan-out/convention.ts';
import { fanOutStatusOf } from '../fan-out/job.ts';
import { isJobRow, JOBS, statusOf } from './convention.ts';
import type { JobRow, JobStatus } from './convention.ts';
import { withEnd } from './unreported-end.ts';

/** Open jobs whose messages are looked up at once. */
const SEARCHES_MAX = 8;

/** Which page of jobs to list. */
export interface JobListOptions {
  /** The `nextAfter` of the previous page. */
  readonly after?: string | null | undefined;
  /** Default 100, at most 1,000. */
  readonly limit?: number | undefined;
  /** Lists those of `submitFanOut()` instead: first the open ones, then those that have ended, each oldest first. */
  readonly fanOuts?: boolean | undefined;
}

/** A page of jobs. `nextAfter` is null on the last. */
export interface JobPage {
  readonly rows: JobStatus[];
  readonly nextAfter: string | null;
}

/** Reads one page. */
export async function listJobs(parts: ClientParts, options: JobListOptions): Promise<JobPage> {
  knownKeys('listJobs()', options, ['after', 'limit', 'fanOuts']);
  const { after, limit = 100, fanOuts } = options;
  const page = { after: after ?? undefined, limit: wholeNumber('limit', limit, 1) };
  const { rows, nextAfter } = await parts.consumers.jobRecords.list(fanOuts ? FAN_OUT : JOBS, page);
  if (fanOuts) {
    // The rows that remember ids come last.
    const isLast = rows.at(-1)?.key.startsWith('[') === true;
    const statuses = rows.flatMap((row) => fanOutStatusOf(row) ?? []);
    return { rows: statuses, nextAfter: isLast ? null : nextAfter };
  }
  // The token may have no grant for the queue of a job.
  const lookUp = (row: JobRow): Promise<JobRow | undefined> =>
    withEnd(parts, row).catch((error: QueenError) => {
      if (error.status !== 403) throw error;
      return row;
    });
  const statuses: JobStatus[] = [];
  for (const left = rows.filter(isJobRow); left.length > 0;) {
    const current = await Promise.all(left.splice(0, SEARCHES_MAX).map(lookUp));
    statuses.push(
      ...current.flatMap((row) => (row === undefined ? [] : statusOf(parts.connection, row))),
    );
  }
  return { rows: statuses, nextAfter };
}
