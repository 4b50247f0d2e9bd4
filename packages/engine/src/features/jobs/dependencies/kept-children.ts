// The completed children that their parent still needs.

import { isDurable, isOpenState } from '../records/record.ts';
import type { Job } from '../records/record.ts';
import type { Jobs } from '../records/state.ts';

/** Whether a job is a completed child whose parent may still read its result. The records tell, so an archived child needs no link. */
export function isKeptForParent(jobs: Jobs, { state, parent, parentStep }: Job): boolean {
  const job = state === 'completed' ? jobs.get(parent) : undefined;
  return job?.step === parentStep + 1 && needsChildren(job);
}

/** Whether a job may still read the results of the children of its latest step. */
export function needsChildren(job: Job): boolean {
  return (
    !isDurable(job) && (isOpenState(job.state) || (job.state === 'failed' && job.letter !== 0))
  );
}
