// Removes the jobs that no range of messages leads to: held ones, those of an entity, and those of a tenant.

import type { QueueMessages } from '../../state/feature.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import { firstKeys } from '../../state/scans.ts';
import { tableKey } from '../../tables/table-keys.ts';
import { adoptNext, hasUnadoptedOf } from '../../migrations/job-adoption/index.ts';
import { removeJob } from './cancellation/tombstones.ts';
import { copyKey } from './copies.ts';
import { BEYOND, SIDE, lastNumber, placeIn, sideKey, splitSideKey } from './records/keys.ts';
import type { Job } from './records/record.ts';
import { Jobs } from './records/state.ts';
import { JOB_ENDS } from './sweep.ts';
import { endJob, setSide, storeJob } from './records/write.ts';

/** Held jobs count as messages of their queue. Failed ones lose the messages that they keep. A deletion also takes its `MERGED` rows. */
export const HELD_JOBS: QueueMessages = {
  count: (state, queue) => state.feature(Jobs).places.countHeld(queue.number),
  remove(context, queue, { beforeUs }) {
    const jobs = context.state.feature(Jobs);
    const { stepRowsMax } = context.limits;
    const [end, cause] = JOB_ENDS[beforeUs === undefined ? 'queueDeleted' : 'purged'];
    const earlier = (serials: readonly number[]): Job[] =>
      serials.map((it) => jobs.get(it)!).filter((job) => job.submittedUs < (beforeUs ?? Infinity));
    const taken = earlier(jobs.places.firstHeld(queue.number, stepRowsMax));
    for (const job of taken) endJob(context, job, end, cause);
    const kept = earlier(jobs.places.firstKept(queue.number, stepRowsMax - taken.length));
    for (const job of kept) storeJob(context, job, { ...job, places: [] });
    const left = stepRowsMax - taken.length - kept.length;
    const merged =
      beforeUs === undefined && left > 0
        ? firstKeys(jobs.side, sideKey(queue.tenant, SIDE.MERGED, queue.number), left)
        : [];
    for (const key of merged) setSide(context, key);
    return { removed: taken.length, isDone: merged.length < left };
  },
};

/** Erases some jobs of a partition, whether or not they have ended. Returns whether none is left. */
export function eraseJobs(context: PlanContext, queue: string, partition: string): boolean {
  const { state, scope, limits } = context;
  for (let left = limits.stepRowsMax; left > 0 && adoptNext(context, scope.tenant);) left -= 8;
  if (hasUnadoptedOf(state, scope.tenant)) return false;
  const jobs = state.feature(Jobs);
  const tally = jobs.lists.tallyOf({ tenant: scope.tenant, queue });
  if (tally === undefined) return true;
  const entity = jobs.lists.entityOf({ tenant: scope.tenant, partition });
  const rows = jobs.lists.byEntity.firstRows([entity, tally.list], limits.stepRowsMax);
  for (const row of rows) endJob(context, jobs.get(row[2]!)!, ...JOB_ENDS.erased);
  return rows.length < limits.stepRowsMax;
}

/** The same for the jobs whose copies were delivered from a partition. */
export function eraseJobsOfCopies(context: PlanContext, queue: string, partition: string): boolean {
  const { state, scope, limits } = context;
  const jobs = state.feature(Jobs);
  if (jobs.side.count === 0) return true;
  const keys = firstKeys(jobs.side, copyKey(scope, queue, partition), limits.stepRowsMax);
  for (const key of keys) {
    const job = jobs.get(lastNumber(key));
    if (job !== undefined && job.state !== 'erased') endJob(context, job, ...JOB_ENDS.erased);
    setSide(context, key);
  }
  return keys.length < limits.stepRowsMax;
}

/** See `FeatureData.removeTenant`. A queue that was created during the deletion stays, so its cancelled jobs keep their tombstones. */
export function removeTenantJobs(context: PlanContext, tenant: string): boolean {
  const jobs = context.state.feature(Jobs);
  const { stepRowsMax } = context.limits;
  const prefix = tableKey(tenant, '');
  const ids = firstKeys(jobs.byId, prefix, stepRowsMax);
  for (const key of ids) removeJob(context, jobs.get(lastNumber(jobs.byId.get(key)!.value))!);
  if (ids.length === stepRowsMax) return false;
  let after: Uint8Array | undefined;
  for (let left = stepRowsMax; left > 0;) {
    const [row] = jobs.side.rows({ prefix, after });
    if (row === undefined) return true;
    const queue = splitSideKey(row.key)[1] === SIDE.TOMBSTONE ? placeIn(row.key).queue : 0;
    if (context.state.queues.get(queue)?.isDeleted === false)
      after = sideKey(tenant, SIDE.TOMBSTONE, queue, BEYOND);
    else {
      setSide(context, row.key.slice());
      left -= 1;
    }
  }
  return false;
}
