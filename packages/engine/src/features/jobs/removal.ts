// Removes the jobs that no range of messages leads to: held ones, those of an entity, and those of a tenant.

import type { QueueMessages } from '../../state/feature.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import { firstKeys } from '../../state/scans.ts';
import { chargeWork } from '../../state/work.ts';
import { tableKey } from '../../tables/table-keys.ts';
import { adoptNext, hasUnadoptedOf } from '../../migrations/job-adoption/index.ts';
import { archivedIn } from './archive/page.ts';
import { dropPage, hashOfPartition, vacate } from './archive/pages.ts';
import { removeJob } from './cancellation/tombstones.ts';
import { copyKey } from './copies.ts';
import { amend, endJob } from './lifecycle/raise.ts';
import { BEYOND, SIDE, lastNumber, placeIn, sideKey, splitSideKey } from './records/keys.ts';
import { isInPartitions } from './records/record.ts';
import type { Job } from './records/record.ts';
import { setSide } from './records/side-rows.ts';
import { Jobs } from './records/state.ts';
import { JOB_ENDS } from './sweep.ts';

/** A step tests this many filters of pages in place of one row. */
const FILTERS_PER_ROW = 8;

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
    for (const job of kept) amend(context, job, { kind: 'dropped' });
    const left = stepRowsMax - taken.length - kept.length;
    const merged =
      beforeUs === undefined && left > 0
        ? firstKeys(jobs.side, sideKey(queue.tenant, SIDE.MERGED, queue.number), left)
        : [];
    for (const key of merged) setSide(context, key);
    return { removed: taken.length, isDone: merged.length < left };
  },
};

/**
 * Erases some jobs of a partition, whether or not they have ended. Returns whether none is left.
 * @param at the number of the next page of the archive to search. It is advanced.
 */
export function eraseJobs(
  context: PlanContext,
  { queue, partition }: Pick<Job, 'queue' | 'partition'>,
  at: { page: number },
): boolean {
  const { state, scope, limits } = context;
  const { tenant } = scope;
  for (let left = limits.stepRowsMax; left > 0 && adoptNext(context, tenant);) left -= 8;
  if (hasUnadoptedOf(state, tenant)) return false;
  const jobs = state.feature(Jobs);
  const tally = jobs.lists.tallyOf({ tenant, queue });
  if (tally === undefined) return true;
  const entity = jobs.lists.entityOf({ tenant, partition });
  const rows = jobs.lists.byEntity.firstRows([entity, tally.list], limits.stepRowsMax);
  for (const row of rows) endJob(context, jobs.get(row[2]!)!, ...JOB_ENDS.erased);
  if (rows.length === limits.stepRowsMax) return false;
  const hash = hashOfPartition(state, tenant, partition);
  for (let left = limits.stepRowsMax * FILTERS_PER_ROW; left > 0 && context.hasRoom(); left -= 1) {
    const number = jobs.archive.byNumber.ceiling([tally.list, at.page], 1)?.[1];
    if (number === undefined) return true;
    at.page = number + 1;
    chargeWork(state, 1);
    if (jobs.archive.mayHold(number, hash)) left -= eraseInPage(context, number, partition);
  }
  return false;
}

/** Returns the work, in filters. The page is written again at once, also for what its vacated slots held. */
function eraseInPage(context: PlanContext, number: number, partition: string): number {
  const { archive } = context.state.feature(Jobs);
  const all = archive.slots(archive.page(number)!).map((it) => archivedIn(it).job);
  const found = all.filter((it) => isInPartitions(it, { partition }));
  for (const job of found) endJob(context, job, ...JOB_ENDS.erased);
  const rest = archive.page(number);
  if (rest !== undefined) vacate(context, rest, [], true);
  return all.length + found.length * FILTERS_PER_ROW;
}

/** Erases some jobs whose copies were delivered from a partition. Returns whether none is left. */
export function eraseJobsOfCopies(context: PlanContext, queue: string, partition: string): boolean {
  const { state, scope, limits } = context;
  const jobs = state.feature(Jobs);
  if (jobs.side.count === 0) return true;
  const keys = firstKeys(jobs.side, copyKey(scope, queue, partition), limits.stepRowsMax);
  for (const key of keys) {
    const job = jobs.get(lastNumber(key));
    const page = job && jobs.archive.withId(job.tenant, job.id)?.page;
    if (job !== undefined && job.state !== 'erased') endJob(context, job, ...JOB_ENDS.erased);
    setSide(context, key);
    const rest = page && jobs.archive.page(page.number);
    if (rest === undefined) continue;
    vacate(context, rest, [], true);
    if (!context.hasRoom()) return false;
  }
  return keys.length < limits.stepRowsMax;
}

/** See `FeatureData.removeTenant`. A queue that was created during the deletion stays, so its cancelled jobs keep their tombstones. */
export function removeTenantJobs(context: PlanContext, tenant: string): boolean {
  const jobs = context.state.feature(Jobs);
  const { stepRowsMax } = context.limits;
  const prefix = tableKey(tenant, '');
  for (let left = stepRowsMax; jobs.lists.tenants.has(tenant); left -= 1) {
    if (left <= 0 || !context.hasRoom()) return false;
    const { list } = jobs.lists.tenants.get(tenant)!.queues.values().next().value!;
    const serial = jobs.lists.byState.find((it) => it.first([list]))?.first([list])![1];
    const page = serial ? undefined : jobs.archive.page(jobs.archive.byNumber.first([list])![1]!)!;
    if (page === undefined) removeJob(context, jobs.get(serial!)!);
    else dropPage(context, page);
    left -= (page?.count ?? 0) / FILTERS_PER_ROW;
  }
  let after: Uint8Array | undefined;
  for (let left = stepRowsMax; left > 0 && context.hasRoom();) {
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
