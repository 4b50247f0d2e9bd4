// The memory of a job, as its queue and the state budget count it.

import { DEFAULT_TENANT, JOB_STATES } from '@queen-ts/protocol';
import { isOpenState } from './record.ts';
import type { Job } from './record.ts';
import { INLINE_BYTES_MAX, inlineBytes } from './data.ts';

/** The budget counts this much for the result of each open job, so a result of up to this size is always kept. */
export const SHORT_RESULT_BYTES = 64;

/** About what the rows of a job take beside its texts, once it has ended and while it is open. */
const ENDED_BYTES = 125;
const OPEN_BYTES = 155;

/** What a link to an open dependency takes beside its tenant. */
const LINK_BYTES = 31;

/** About what a route's copy of an open job takes. */
export const COPY_BYTES = 32;

const [WAITING, RUNNING] = [JOB_STATES.indexOf('waiting'), JOB_STATES.indexOf('running')];

/** The room that the open jobs of a tally have for their results. */
export function promisedBytesOf(tally: { readonly counts: readonly number[] } | undefined): number {
  return tally ? (tally.counts[WAITING]! + tally.counts[RUNNING]!) * SHORT_RESULT_BYTES : 0;
}

/** What the row of an open job keeps of a worker's error and progress. */
export function reportedBytes(job: Job | undefined): number {
  if (job === undefined || !isOpenState(job.state)) return 0;
  const { error, progress } = job;
  return (
    Math.min(error?.length ?? 0, INLINE_BYTES_MAX) +
    Math.min(progress?.length ?? 0, INLINE_BYTES_MAX)
  );
}

/** About what a record, its indexes and the room for its result take. */
export function recordBytes(job: Job): number {
  const { id, queue, partition, group = '', key = '' } = job;
  const tenant = job.tenant === DEFAULT_TENANT ? 0 : job.tenant.length;
  const names =
    2 * (id.length + tenant) + queue.length + partition.length + group.length + key.length;
  const fixed = isOpenState(job.state) ? OPEN_BYTES + SHORT_RESULT_BYTES : ENDED_BYTES;
  return fixed + names + inlineBytes(job) + job.blockers * (LINK_BYTES + tenant);
}
