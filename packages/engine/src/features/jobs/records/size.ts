// The memory of a job, as its queue and the state budget count it.

import { utf8Size } from '@queen-ts/base';
import { JOB_STATES } from '@queen-ts/protocol';
import { memorySizeOf } from '../history/history.ts';
import { isOpenState, tenantText } from './record.ts';
import type { Job } from './record.ts';
import { INLINE_BYTES_MAX, inlineBytes } from './data.ts';

/** The budget counts this much for the result of each open job, so a result of up to this size is always kept. */
export const SHORT_RESULT_BYTES = 64;

/** What a job takes in `JobRows` beside its texts, places and data: its columns, two hash slots and its record's numbers. */
const ROW_BYTES = 132;
const PLACE_BYTES = 8;

/** About what the other indexes take for a job, once it has ended and while it is open. */
const ENDED_BYTES = 40;
const OPEN_BYTES = 72;

/** What the completion of a job frees, beside the room that its result takes. */
export const COMPLETION_BYTES = OPEN_BYTES + SHORT_RESULT_BYTES - ENDED_BYTES;

/** About what a new job takes beside its texts and the room for its result. */
export const JOB_BYTES = ROW_BYTES + PLACE_BYTES + OPEN_BYTES;

/** What a link to an open dependency takes beside its tenant. */
const LINK_BYTES = 31;

/** About what a route's copy of an open job takes. */
export const COPY_BYTES = 32 + PLACE_BYTES;

const [WAITING, RUNNING] = [JOB_STATES.indexOf('waiting'), JOB_STATES.indexOf('running')];

/** The room that the open jobs of a tally have for their results. */
export function promisedBytesOf(tally: { readonly counts: readonly number[] } | undefined): number {
  return tally ? (tally.counts[WAITING]! + tally.counts[RUNNING]!) * SHORT_RESULT_BYTES : 0;
}

/** What the row of an open job keeps of a worker's error and progress, and of its history. */
export function reportedBytes(job: Job | undefined): number {
  if (job === undefined || !isOpenState(job.state)) return 0;
  const { error, progress, history } = job;
  return (
    memorySizeOf(history) +
    Math.min(error?.length ?? 0, INLINE_BYTES_MAX) +
    Math.min(progress?.length ?? 0, INLINE_BYTES_MAX)
  );
}

/** What a job takes in `JobRows`. It depends on the record alone, so it is equal on all replicas. */
export function memoryBytes(job: Job): number {
  const { tenant, id, queue, partition, group = '', key = '' } = job;
  const texts =
    tenantText(tenant).length +
    id.length +
    utf8Size(queue) +
    utf8Size(partition) +
    utf8Size(group) +
    utf8Size(key);
  const dataBytes = inlineBytes(job) + memorySizeOf(job.history);
  return ROW_BYTES + texts + job.places.length * PLACE_BYTES + dataBytes;
}

/** About what its indexes, its links and the room for its result take. */
export function indexBytes({ state, blockers, tenant }: Job): number {
  const fixed = isOpenState(state) ? OPEN_BYTES + SHORT_RESULT_BYTES : ENDED_BYTES;
  return fixed + blockers * (LINK_BYTES + tenantText(tenant).length);
}
