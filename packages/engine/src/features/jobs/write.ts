// Every change of a record passes here, so that its version, its deadline and its side rows follow.

import { encodeUtf8 } from '@queen-ts/base';
import type { Refused } from '@queen-ts/protocol';
import type { JobReport, JobState } from '@queen-ts/protocol/internal';
import type { PlanContext } from '../../state/plan-context.ts';
import type { State } from '../../state/state.ts';
import { WORK, chargeWork } from '../../state/work.ts';
import { KvState } from '../kv/state.ts';
import { refuseKvGrowth } from '../quotas/feature-limits.ts';
import { SIDE, numbersKey, sideKey } from './keys.ts';
import { JOB_FLAG, encodeJob, hasFlag, isHeldJob, isOpenState } from './record.ts';
import type { Job } from './record.ts';
import { plainError, sealSecret } from './secrets.ts';
import { Jobs } from './state.ts';

const US_PER_SECOND = 1_000_000;

/** How long an acked job waits for the result that its worker has announced. */
const RESULT_WAIT_US = 60_000_000;

/** The work of changing a record with its indexes. */
const JOB_WORK = 3 * WORK.ROW;

/** About what a record and its indexes take beside their texts. */
export const JOB_BYTES = 256;

type Draft = { -readonly [Name in keyof Job]: Job[Name] };

/** When a record expires, unless it changes or is still needed. */
function jobExpiryUs(job: Job): number {
  const seconds = job.state === 'completed' ? job.keepSeconds : job.ttlSeconds;
  return job.updatedUs + seconds * US_PER_SECOND;
}

function deadlineOf(job: Job): number {
  if (isHeldJob(job)) return job.blockers > 0 ? Infinity : job.dueUs || job.updatedUs;
  return job.state === 'running' && hasFlag(job, JOB_FLAG.ACKED)
    ? job.updatedUs + RESULT_WAIT_US
    : jobExpiryUs(job);
}

/** Replaces the current record `old` by `job` as it is, or removes it. */
export function storeJob(
  context: PlanContext,
  old: Job | undefined,
  job: Job | undefined,
  dueUs = job && deadlineOf(job),
): void {
  const { state } = context;
  const { serial, tenant, id } = (old ?? job)!;
  const value = job && encodeJob(job);
  chargeWork(state, JOB_WORK + (value?.length ?? 0) * WORK.BYTE);
  state.feature(Jobs).planned = [old, job];
  context.emit({
    kind: 'jobSet',
    key: numbersKey(serial),
    value,
    dueUs: dueUs === Infinity ? undefined : dueUs,
  });
  if (old === undefined) return;
  if (isHeldJob(old) && !(job && isHeldJob(job)))
    setSide(context, sideKey(tenant, SIDE.MESSAGE, serial));
  if (job === undefined && hasFlag(old, JOB_FLAG.DEPENDENT))
    setSide(context, sideKey(tenant, SIDE.DEPENDENCIES, serial));
  if (isOpenState(job?.state) || old.state === job?.state) return;
  const jobs = state.feature(Jobs);
  if (
    jobs.firstEdge(tenant, SIDE.WAITER, serial) ??
    (!job && jobs.firstEdge(tenant, SIDE.READER, serial))
  )
    setSide(context, sideKey(tenant, SIDE.ENDED, serial), encodeUtf8(id), state.nowUs);
}

/** Writes a side row, or without a value removes it. */
export function setSide(
  context: PlanContext,
  key: Uint8Array,
  value?: Uint8Array,
  dueUs?: number,
): void {
  chargeWork(context.state, WORK.ROW);
  context.emit({ kind: 'jobSideSet', key, value, dueUs });
}

/** The record after a change that clients see. */
export function changedJob(state: State, old: Job, change: Partial<Job>): Job {
  const job: Draft = { ...old };
  job.version = state.feature(KvState).nextVersion;
  job.updatedUs = state.nowUs;
  Object.assign(job, change);
  const isOpen = isOpenState(job.state);
  job.finishedUs = isOpen ? 0 : old.finishedUs || job.updatedUs;
  if (!isOpen && isHeldJob(old)) job.places = [];
  if (old.rowBytes !== undefined)
    job.rowBytes = change.rowBytes ?? Math.max(1, old.rowBytes + dataBytes(job) - dataBytes(old));
  return job;
}

function dataBytes({ progress, result, error, extra }: Job): number {
  return [progress, result, error, extra].reduce((sum, it) => sum + (it?.length ?? 0), 0);
}

/** Changes the current record `old`. */
export function updateJob(context: PlanContext, old: Job, change: Partial<Job>): Job {
  const job = changedJob(context.state, old, change);
  storeJob(context, old, job);
  return job;
}

/** Ends a job for a cause that the broker names. */
export function endJob(context: PlanContext, job: Job, state: JobState, cause: string): void {
  const erased = state === 'erased' && {
    progress: undefined,
    result: undefined,
    extra: undefined,
    key: undefined,
    places: job.state === 'cancelled' ? job.places : [],
    letter: 0,
  };
  updateJob(context, job, { state, error: plainError(cause), ...erased });
}

/** Whether a job is completed, and may still get its result. */
export function lacksResult(job: Job): boolean {
  return job.state === 'completed' && hasFlag(job, JOB_FLAG.BARE);
}

/** Completes a job, unless its result is yet to follow. */
export function completeJob(context: PlanContext, job: Job, report?: JobReport | null): Job {
  const { state } = context;
  const progress = sealSecret(state, job, 'progress', report?.progress);
  const result = sealSecret(state, job, 'result', report?.result);
  if (result !== undefined)
    return updateJob(context, job, {
      state: 'completed',
      flags: job.flags & ~JOB_FLAG.BARE,
      progress,
      result,
      error: undefined,
    });
  const follows = report?.resultFollows === true;
  // The version stays, because a worker of release 0.4.0 may ack first, and then write the row that it has read.
  return updateJob(context, job, {
    state: follows ? 'running' : 'completed',
    flags: job.flags | (follows ? JOB_FLAG.ACKED : JOB_FLAG.BARE),
    progress,
    error: undefined,
    version: job.version,
  });
}

/** Refuses records or reports that exceed the caller's quotas or the memory budget. */
export function refuseJobGrowth(context: PlanContext, bytes: number): Refused | undefined {
  return (
    refuseKvGrowth(context, { rows: 0, bytes }) ?? context.quotas.refuseStateGrowth(context, bytes)
  );
}
