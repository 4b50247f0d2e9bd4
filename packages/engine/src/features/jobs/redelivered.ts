// A seek can bring back the message of a job that has ended, or has moved to another place.

import type { GroupAt } from '../../state/job-hooks.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import { reopening } from './history/append.ts';
import { amend, raise } from './lifecycle/raise.ts';
import { placeAt } from './places.ts';
import { isPipeline } from './records/record.ts';
import type { Job, JobPlace } from './records/record.ts';
import { Jobs } from './records/state.ts';

/** Opens the jobs of a delivered range again that this group has failed. */
export function reopenFailed(
  context: PlanContext,
  { group, row }: GroupAt,
  from: number,
  toExclusive: number,
): void {
  const { state } = context;
  const jobs = state.feature(Jobs);
  for (let next = from; next < toExclusive;) {
    const start = placeAt(state, row, next);
    const found = jobs.places.dormantFrom(start);
    if (found === undefined || found.offset >= toExclusive) return;
    next = found.offset + 1;
    if (jobs.stateOf(found.serial) === 'removed') unarchiveSkipped(context, found);
    if (jobs.stateOf(found.serial) !== 'failed') continue;
    const job = jobs.get(found.serial)!;
    if (isPipeline(job)) continue;
    const runner = state.groups.get(job.runner);
    const isOwn = runner === undefined ? job.group === group.name : runner === group;
    if (
      isOwn &&
      job.places.some((it) => it.partition === start.partition && it.offset === found.offset)
    )
      raise(context, job, { kind: 'redelivered', ...reopening(context, job) });
  }
}

/** Brings the job of a skipped message back from the archive, because that message is used after all. */
export function unarchiveSkipped(context: PlanContext, place: JobPlace): Job | undefined {
  const jobs = context.state.feature(Jobs);
  const job = jobs.dormantAt(place);
  const isCurrent = (it: JobPlace): boolean =>
    it.partition === place.partition && it.offset === place.offset;
  return job?.state === 'removed' && job.places.some(isCurrent) && !jobs.inMemory(job.serial)
    ? amend(context, job, { kind: 'postponed' })
    : undefined;
}
