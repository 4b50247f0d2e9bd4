// When the leader must look at a record next. `due.ts` has what it then does.

import type { Job } from '../records/record.ts';
import { isDurable, isOpenState, jobExpiryUs, keepsMessage, overdueUs } from '../records/record.ts';

/** How long an acked job waits for the result that its worker has announced. */
const RESULT_WAIT_US = 60_000_000;

export function deadlineOf(job: Job): number {
  return Math.min(overdueUs(job), deadlineOfPhase(job));
}

function deadlineOfPhase(job: Job): number {
  switch (job.phase) {
    case 'held':
      return job.blockers > 0 ? Infinity : job.dueUs || job.updatedUs;
    case 'suspended':
      return isDurable(job) ? job.history!.wakeMs * 1000 || Infinity : job.updatedUs;
    case 'acked':
    case 'overtaken':
      return job.updatedUs + RESULT_WAIT_US;
    default:
      return hasStaleLinks(job) ? job.updatedUs : jobExpiryUs(job);
  }
}

/** Whether a job has ended for good while it was waiting for others. */
export function hasStaleLinks(job: Job): boolean {
  return job.blockers > 0 && !isOpenState(job.state) && !keepsMessage(job);
}
