// The memory of a job, as its queue and the state budget count it.

import { JOB_STATES } from '@queen-ts/protocol/internal';
import { isOpenState } from './record.ts';
import type { Job } from './record.ts';

/** The budget counts this much for the result of each open job, so a result of up to this size is always kept. */
export const SHORT_RESULT_BYTES = 64;

/** About what the rows of a job take beside its texts, once it has ended and while it is open. */
const ENDED_BYTES = 165;
const OPEN_BYTES = 195;

/** About what a route's copy of an open job takes. */
export const COPY_BYTES = 40;

const [WAITING, RUNNING] = [JOB_STATES.indexOf('waiting'), JOB_STATES.indexOf('running')];

/** The room that the open jobs of a tally have for their results. */
export function promisedBytesOf(tally: { readonly counts: readonly number[] } | undefined): number {
  return tally ? (tally.counts[WAITING]! + tally.counts[RUNNING]!) * SHORT_RESULT_BYTES : 0;
}

/** The size of its progress, result, error and other members. */
export function dataBytes({ progress, result, error, extra }: Job): number {
  return (
    (progress?.length ?? 0) + (result?.length ?? 0) + (error?.length ?? 0) + (extra?.length ?? 0)
  );
}

/** About what a record, its indexes and the room for its result take. */
export function recordBytes(job: Job): number {
  const { id, queue, partition, group = '', key = '' } = job;
  const names = 2 * id.length + queue.length + partition.length + group.length + key.length;
  const fixed = isOpenState(job.state) ? OPEN_BYTES + SHORT_RESULT_BYTES : ENDED_BYTES;
  return fixed + names + dataBytes(job);
}
