// Finds the failed parents that no retry can complete.

import type { State } from '../../../state/state.ts';
import { chargeWork } from '../../../state/work.ts';
import { JOB_FLAG, hasFlag } from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { Jobs } from '../records/state.ts';
import { awaitedBy, hasFailed } from './links.ts';

/** The failed descendants that one search visits. */
const FAILED_VISITS_MAX = 32;

/** Whether a parent would fail again at once, because a child was cancelled or is gone, also further down. */
export function hasLostChild(state: State, root: Job): boolean {
  const jobs = state.feature(Jobs);
  const failed = [root];
  for (const job of failed) {
    if (job.state !== 'failed' || !hasFlag(job, JOB_FLAG.CHILD_FAILED)) continue;
    const children = awaitedBy(state, job);
    chargeWork(state, children.length);
    for (const [, serial] of children.filter((it) => hasFailed(jobs, it[1]))) {
      if (jobs.stateOf(serial) !== 'failed') return true;
      if (failed.length < FAILED_VISITS_MAX) failed.push(jobs.get(serial)!);
    }
  }
  return false;
}
