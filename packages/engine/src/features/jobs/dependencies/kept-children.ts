// The finished children that their parent still needs.

import { JOB_FLAG, hasFlag, isOpenState, isPipeline } from '../records/record.ts';
import type { Job } from '../records/record.ts';
import type { Jobs } from '../records/state.ts';

/**
 * Whether an ended child is one that its parent may call again, or a completed one that the dead letter of a pipeline
 * names. The records tell, so an archived child needs no link.
 */
export function isKeptForParent(jobs: Jobs, child: Job): boolean {
  const isCalled = hasFlag(child, JOB_FLAG.CALLED);
  const mayBeKept = !isOpenState(child.state) && isCalled !== (child.state === 'completed');
  const job = mayBeKept ? jobs.get(child.parent) : undefined;
  if (job === undefined || !mayGoOn(job)) return false;
  return isCalled || (isPipeline(job) && job.step === child.parentStep + 1);
}

/** Whether a job is open, or has failed and can be retried: by its dead letter, or by the job that has called it. */
export function mayGoOn(job: Job): boolean {
  const canRetry = job.letter !== 0 || hasFlag(job, JOB_FLAG.CALLED);
  return isOpenState(job.state) || (job.state === 'failed' && canRetry);
}
