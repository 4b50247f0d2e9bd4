// Finds the running jobs whose lease has expired. No entry is written when that happens, and the worker may still ack
// or renew, so the record stays `running` and each read compares the times.

import { JOB_STATES } from '@queen-ts/protocol';
import type { EngineView, Read } from '../../../state/view.ts';
import { retainedRow } from '../places.ts';
import type { Job } from '../records/record.ts';
import { Jobs } from '../records/state.ts';
import { isInLease } from '../sweep.ts';

const RUNNING = JOB_STATES.indexOf('running');

/** The work of decoding a record and finding its cursor. */
const JOB_UNITS = 64;

/** Whether a job is `running` and not acked, and its group has no live lease or receipt for it. */
export function hasExpiredLease({ state, nowUs }: EngineView, job: Job | undefined): boolean {
  if (job?.phase !== 'running' || job.runner === 0) return false;
  const { cursors, handouts } = state;
  return !job.places.some((place) => {
    const row = retainedRow(state, place);
    const cursorRow = row && cursors.find(row, job.runner);
    if (cursorRow === 0) return false;
    if (isInLease(state, cursorRow, place.offset)) return cursors.isLeased(cursorRow, nowUs);
    const handout = handouts.find(cursorRow, place.offset);
    return handout !== 0 && handouts.isClaimed(handout) && handouts.visibleUs.get(handout) > nowUs;
  });
}

/** Counts such jobs in some lists of `JobLists`. It visits only running jobs. */
export function* countExpiredLeases(view: EngineView, lists: readonly number[]): Read<number> {
  const jobs = view.state.feature(Jobs);
  let count = 0;
  for (const list of lists) {
    for (const [, serial] of jobs.lists.byState[RUNNING]!.rows([list])) {
      count += Number(hasExpiredLease(view, jobs.get(serial!)));
      if (view.spend(JOB_UNITS)) yield;
    }
    if (view.spend(8)) yield;
  }
  return count;
}
