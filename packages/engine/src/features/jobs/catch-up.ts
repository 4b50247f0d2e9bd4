// The records of many jobs end in the background, after the command that has caused it. A later request must not take
// such a job for open, so it first brings the record up to date.

import type { PlanContext } from '../../state/plan-context.ts';
import type { State } from '../../state/state.ts';
import { chargeWork } from '../../state/work.ts';
import { dependenciesOf, failureOf, hasFailed } from './dependencies/links.ts';
import { endJob } from './lifecycle/raise.ts';
import { SIDE, sideKey } from './records/keys.ts';
import { JOB_FLAG, hasFlag, isHeldJob, isOpenState } from './records/record.ts';
import type { Job } from './records/record.ts';
import { Jobs } from './records/state.ts';
import { JOB_ENDS, applySweeps } from './sweep.ts';

/** How many dependencies, at any depth, one request looks at. */
const DEPENDENCIES_MAX = 2000;

/** Whether background work may be about to end an open job. It changes nothing. */
export function mayBeEnding(state: State, job: Job): boolean {
  const { sweeps, turns } = state.feature(Jobs);
  if (!isHeldJob(job))
    return sweeps.count > 0 && job.places.some(({ queue }) => sweeps.hasAnyIn(queue));
  return (
    hasLostQueue(state, job) || (job.blockers > 0 && sweeps.count + turns.ended.table.count > 0)
  );
}

/** One request's updates. */
export class CatchUp {
  readonly #context: PlanContext;
  readonly #seen = new Set<number>();
  #left = DEPENDENCIES_MAX;

  constructor(context: PlanContext) {
    this.#context = context;
  }

  /** Ends a job if background work is about to, and returns its current record. */
  of(job: Job): Job {
    const context = this.#context;
    const { state } = context;
    if (!isOpenState(job.state) || this.#seen.has(job.serial) || !mayBeEnding(state, job))
      return job;
    if (!isHeldJob(job)) return applySweeps(context, job);
    this.#seen.add(job.serial);
    if (hasLostQueue(state, job)) endJob(context, job, ...JOB_ENDS.queueDeleted);
    else if (this.#left > 0 && !hasFlag(job, JOB_FLAG.FOLLOW_UP)) this.#followDependencies(job);
    return state.feature(Jobs).get(job.serial)!;
  }

  #followDependencies(job: Job): void {
    const context = this.#context;
    const jobs = context.state.feature(Jobs);
    const dependencies = dependenciesOf(context.state, job)!;
    this.#left -= dependencies.length;
    chargeWork(context.state, dependencies.length);
    for (const [id, serial] of dependencies) {
      if (isOpenState(jobs.stateOf(serial))) this.of(jobs.get(serial)!);
      // One that has completed may have been erased or deleted since, and then the job no longer waits for it.
      if (
        hasFailed(jobs, serial) &&
        jobs.side.get(sideKey(job.tenant, SIDE.WAITER, serial, job.serial))
      )
        return endJob(context, job, 'failed', failureOf(id, jobs.stateOf(serial)));
    }
  }
}

function hasLostQueue({ queues }: State, { places }: Job): boolean {
  return queues.get(places[0]!.queue)?.isDeleted !== false;
}

/** Whether an open job keeps a job from opening again with its key. */
export function isKeyTaken(context: PlanContext, job: Job): boolean {
  const jobs = context.state.feature(Jobs);
  const catchUp = new CatchUp(context);
  for (const serial of jobs.lists.keyHolders(job)) catchUp.of(jobs.get(serial)!);
  return jobs.lists.keyHolders(job).length > 0;
}
