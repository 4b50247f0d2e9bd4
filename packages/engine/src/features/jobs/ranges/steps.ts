// Appends the steps of a running job to its row, without encoding its record or passing its indexes.

import { assert, concatBytes } from '@queen-ts/base';
import { hasJobRanges } from '../../../migrations/job-runs/index.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { State } from '../../../state/state.ts';
import { WORK, chargeWork } from '../../../state/work.ts';
import type { Written } from '../lifecycle/events.ts';
import { JOB_FLAG, hasFlag, isDurable } from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { Jobs } from '../records/state.ts';
import type { JobSteps } from './codec.ts';
import { RANGES } from './codec.ts';

/** Does what the event `stepped` does, if the entries only lengthen the tail. Otherwise it returns false, having changed nothing. */
export function appendSteps(
  context: PlanContext,
  job: Job,
  { history, isCompensated }: Written,
): boolean {
  const old = job.history;
  const isSimple =
    job.phase === 'running' &&
    isDurable(job) &&
    // Members compare the sizes of the records that have a version.
    job.version === 0 &&
    history.chunks === old?.chunks &&
    history.books === old.books &&
    history.openChildren === old.openChildren &&
    isCompensated === hasFlag(job, JOB_FLAG.COMPENSATED);
  if (!isSimple || !hasJobRanges(context.state)) return false;
  const { length, steps, written, tail } = history;
  const entries = tail.subarray(old.tail.length);
  chargeWork(context.state, WORK.ROW);
  RANGES.stepped(context.extend('jobRanges'), {
    serial: job.serial,
    length,
    steps,
    written,
    entries,
  });
  context.state.feature(Jobs).lengthenHistory(job, history);
  return true;
}

export function applySteps(
  state: State,
  { serial, length, steps, written, entries }: JobSteps,
): void {
  const jobs = state.feature(Jobs);
  const job = jobs.inMemory(serial);
  assert(job?.history !== undefined, 'a job to add steps to has no history');
  const old = job.history;
  const [bytes, tail] = [old.bytes + entries.length, concatBytes([old.tail, entries])];
  jobs.lengthenHistory(job, { ...old, length, steps, written, bytes, tail });
}
