// The ways in which the rest of the engine changes a job. Each takes the current record, and returns the stored one.

import type { JobState } from '@queen-ts/protocol';
import type { PlanContext } from '../../../state/plan-context.ts';
import { addSerial } from '../archive/pages.ts';
import type { Job } from '../records/record.ts';
import { isNamed } from '../records/record.ts';
import { Jobs } from '../records/state.ts';
import { amended } from './amendments.ts';
import type { Amendment, JobEvent } from './events.ts';
import { storeJob } from './store.ts';
import { transition } from './transition.ts';

/** Changes a job by an event, or by several in one write. */
export function raise(context: PlanContext, job: Job, event: JobEvent, ...more: JobEvent[]): Job {
  const { state } = context;
  let next = transition(state, job, event);
  for (const it of more) next = transition(state, next.job, it);
  return storeJob(context, job, next);
}

export function amend(context: PlanContext, job: Job, amendment: Amendment): Job {
  return storeJob(context, job, amended(context.state, job, amendment));
}

/** Ends a job for a cause that the broker names. */
export function endJob(context: PlanContext, job: Job, state: JobState, cause: string): void {
  raise(context, job, { kind: 'ended', state, cause });
}

/** The serial of a job that a list is about to name, or 0. From now on `Jobs.get` finds the job wherever it is. */
export function nameJob(context: PlanContext, tenant: string, id: string): number {
  const jobs = context.state.feature(Jobs);
  const job = jobs.find(tenant, id);
  if (job === undefined || isNamed(job)) return job?.serial ?? 0;
  if (jobs.rows.rowOf(job.serial) !== 0) amend(context, job, { kind: 'named' });
  else addSerial(context, jobs.archive.withId(tenant, id)!.page, job.serial);
  return job.serial;
}
