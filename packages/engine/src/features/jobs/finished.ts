// Removes the records of finished jobs before their time: on request, and beyond a queue's `keepFinishedJobs`.

import type { CommandOf, OutcomeFor } from '@queen-ts/protocol';
import { JOB_STATES } from '@queen-ts/protocol';
import { byQueue, dueRows } from '../../state/background/due-rows.ts';
import type { Owner } from '../../state/background/turn-index.ts';
import type { BackgroundWork } from '../../state/background/work.ts';
import { JobLimits } from '../../state/job-limits.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import { COST_BYTES_PER_WORK, STEP_WORK, WORK, chargeWork } from '../../state/work.ts';
import { SortedRows } from '../../tables/sorted-rows.ts';
import { splitTableKey } from '../../tables/table-keys.ts';
import { removeJob } from './cancellation/tombstones.ts';
import { firstDependentLink, mayStillRun, unlinkDependencies } from './dependencies/links.ts';
import { isUnsettled } from './places.ts';
import type { FinishedJobs, JobTally } from './records/lists.ts';
import { JOB_FLAG, hasFlag, isFinished, isInPartitions, isOpenState } from './records/record.ts';
import type { Job } from './records/record.ts';
import { Jobs } from './records/state.ts';
import { setSide, storeJob } from './records/write.ts';

/** A record outlasts `keepFinishedJobs` until this long after its end, so that its waits can read it. */
const GRACE_US = 1_000_000;

/** The removals of a busy queue are planned at most this often. */
const INTERVAL_US = 100_000;

/** How many jobs that had ended before are put in order as one item of background work. */
const ORDERED_PER_ITEM = 32;

const FIRST_END = JOB_STATES.findIndex((it) => !isOpenState(it));

/**
 * Does one bounded part of removing a finished job's record. It is `needed` while a dependent may still run, or
 * while its group has yet to settle the message of a job that was completed early.
 */
function removeFinished(context: PlanContext, job: Job): 'removed' | 'needed' | 'again' {
  const { state } = context;
  const jobs = state.feature(Jobs);
  const link = firstDependentLink(jobs, job);
  const isUnacked = hasFlag(job, JOB_FLAG.UNACKED) && isUnsettled(state, job);
  if (!isFinished(job) || isUnacked || (link && mayStillRun(jobs, link))) return 'needed';
  if (link !== undefined) setSide(context, link);
  else removeJob(context, job.blockers > 0 ? unlinkDependencies(context, job) : job);
  return link === undefined ? 'removed' : 'again';
}

/** Plans one step of `DELETE /jobs`. */
export function planRemoveJobs(
  context: PlanContext,
  { queue, state: wanted, olderThanUs, from, ...partitions }: CommandOf<'removeJobs'>,
): OutcomeFor<'removeJobs'> {
  const { state, scope, limits } = context;
  const jobs = state.feature(Jobs);
  const list = jobs.lists.tallyOf({ tenant: scope.tenant, queue })?.list ?? 0;
  const lastPosition = wanted === undefined ? JOB_STATES.length - 1 : JOB_STATES.indexOf(wanted);
  const at = {
    position: Math.max(FIRST_END, wanted === undefined ? 0 : lastPosition),
    serial: 0,
    beforeUs: Math.max(0, state.nowUs + 1 - olderThanUs),
    removed: 0,
    kept: 0,
    ...from,
  };
  const costEnd = state.openBlocks.costBytes + STEP_WORK * COST_BYTES_PER_WORK;
  for (let left = limits.stepRowsMax; at.position <= lastPosition; left -= 1) {
    if (left === 0 || state.openBlocks.costBytes > costEnd || !context.hasRoom())
      return { kind: 'removeJobs', removed: at.removed, kept: at.kept, next: at };
    chargeWork(state, WORK.ROW);
    const serial = jobs.lists.byState[at.position]!.ceiling([list, at.serial], 1)?.[1];
    const job = serial === undefined ? undefined : jobs.get(serial)!;
    // The jobs after this one were submitted later still.
    if (job === undefined || job.submittedUs >= at.beforeUs) {
      Object.assign(at, { position: at.position + 1, serial: 0 });
      continue;
    }
    const isWanted = job.finishedUs < at.beforeUs && isInPartitions(job, partitions);
    const result = isWanted ? removeFinished(context, job) : undefined;
    at.removed += Number(result === 'removed');
    at.kept += Number(result === 'needed');
    at.serial = job.serial + Number(result !== 'again');
  }
  return { kind: 'removeJobs', removed: at.removed, kept: at.kept, next: undefined };
}

/** Enforces `keepFinishedJobs`. Queues take turns. */
export const KEEP_FINISHED: BackgroundWork = dueRows({
  job: 'job upkeep',
  table: (state) => state.feature(JobLimits).due.table,
  turns: byQueue,
  plan(context, { key }) {
    const [tenant, queue] = splitTableKey(key, 2);
    const owner = { tenant, queue: queue! };
    const nextUs = keepNewest(context, owner);
    if (nextUs !== undefined) context.state.feature(JobLimits).checkAt(owner, nextUs);
  },
});

/** Plans one item. Returns when to look at the queue again, or undefined if it has more work now. */
function keepNewest(context: PlanContext, owner: Owner): number | undefined {
  const { state } = context;
  const jobs = state.feature(Jobs);
  const tally = jobs.lists.tallyOf(owner);
  const countMax = state.tenants.queuesOf(owner.tenant).get(owner.queue)?.options.keepFinishedJobs;
  if (tally === undefined) return Infinity;
  if (!countMax) {
    tally.finished = undefined;
    return Infinity;
  }
  const finished = (tally.finished ??= {
    index: new SortedRows(2),
    countMax,
    from: [FIRST_END, 0],
  });
  const { index } = finished;
  finished.countMax = countMax;
  if (finished.from !== undefined) {
    orderEarlier(context, tally, finished);
    return undefined;
  }
  if (index.count <= countMax) return Infinity;
  const oldest = index.first([])!;
  if (oldest[0]! + GRACE_US > state.nowUs) return oldest[0]! + GRACE_US + INTERVAL_US;
  const job = jobs.get(oldest[1]!)!;
  const isAdmitted = context.quarantine.admits(
    { tenant: job.tenant, name: job.queue },
    () => job.id,
  );
  const result = isAdmitted ? removeFinished(context, job) : undefined;
  // Its expiry removes it once nothing needs it.
  if (result === 'needed') storeJob(context, job, job, state.nowUs);
  if (result !== 'again') index.delete(oldest);
  return undefined;
}

/** Adds some of the jobs that had ended before this node began to keep their order. */
function orderEarlier({ state }: PlanContext, { list }: JobTally, finished: FinishedJobs): void {
  const jobs = state.feature(Jobs);
  chargeWork(state, ORDERED_PER_ITEM * WORK.ROW);
  for (let left = ORDERED_PER_ITEM; left > 0 && finished.from !== undefined; left -= 1) {
    const [position, from] = finished.from;
    const serial = jobs.lists.byState[position]!.ceiling([list, from], 1)?.[1];
    const job = serial === undefined ? undefined : jobs.get(serial)!;
    if (isFinished(job)) finished.index.add([job!.finishedUs, job!.serial]);
    if (job !== undefined) finished.from = [position, job.serial + 1];
    else finished.from = position + 1 < JOB_STATES.length ? [position + 1, 0] : undefined;
  }
}
