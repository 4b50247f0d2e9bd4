// Removes the records of finished jobs: on request, beyond a queue's `keepFinishedJobs`, and from the archive at their expiry.

import type { CommandOf, OutcomeFor } from '@queen-ts/protocol';
import { JOB_STATES } from '@queen-ts/protocol';
import { byQueue, dueRows } from '../../state/background/due-rows.ts';
import type { Owner } from '../../state/background/turn-index.ts';
import type { BackgroundWork } from '../../state/background/work.ts';
import { JobLimits } from '../../state/job-limits.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import { firstKeys } from '../../state/scans.ts';
import { COST_BYTES_PER_WORK, STEP_WORK, WORK, chargeWork } from '../../state/work.ts';
import type { Row } from '../../tables/page.ts';
import { SortedRows } from '../../tables/sorted-rows.ts';
import { splitTableKey } from '../../tables/table-keys.ts';
import { archivedIn } from './archive/page.ts';
import type { JobPage, Slot } from './archive/page.ts';
import {
  EXPIRY_SLACK_US,
  hashOfPartition,
  mayBeLinked,
  pageRemoval,
  vacate,
} from './archive/pages.ts';
import { removeJob } from './cancellation/tombstones.ts';
import { isKeptForParent } from './dependencies/kept-children.ts';
import {
  LINK_KINDS,
  firstDependentLink,
  mayStillRun,
  unlinkDependencies,
} from './dependencies/links.ts';
import { amend } from './lifecycle/raise.ts';
import { isUnsettled } from './places.ts';
import { SIDE, lastNumber, numbersKey, sideKey } from './records/keys.ts';
import type { FinishedJobs, JobTally, QueueJobs } from './records/lists.ts';
import {
  FIRST_END,
  JOB_FLAG,
  hasFlag,
  isFinished,
  isInPartitions,
  jobExpiryUs,
  mayRunAgain,
} from './records/record.ts';
import type { Job } from './records/record.ts';
import { emitSide, keeperReview, setSide } from './records/side-rows.ts';
import { Jobs } from './records/state.ts';

/** A record outlasts `keepFinishedJobs` until this long after its end, so that its waits can read it. */
const GRACE_US = 1_000_000;

/** The removals of a busy queue are planned at most this often. */
const INTERVAL_US = 100_000;

/** How many jobs that had ended before are put in order as one item of background work. */
const ORDERED_PER_ITEM = 32;

/** How many links of one archived job are removed at a time. */
const LINKS_PER_ITEM = 32;

/** When a page is tried again that was set aside. */
const RECHECK_US = 60_000_000;

/** After the positions of the states, a removal goes on with the pages of the archive. */
const IN_ARCHIVE = JOB_STATES.length;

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

/** Removes jobs of a page. Returns those that are still needed, and how many have links left to remove. */
function removeArchived(
  context: PlanContext,
  page: JobPage,
  slots: readonly Slot[],
  rewrites = false,
): { readonly needed: Job[]; readonly againCount: number } {
  const { state } = context;
  const jobs = state.feature(Jobs);
  const checksLinks = mayBeLinked(state, page);
  const isLinked = (slot: Slot): boolean =>
    checksLinks &&
    (LINK_KINDS.some((it) => jobs.firstEdge(page.tenant, it, slot.serial)) ||
      isKeptForParent(jobs, archivedIn(slot).job));
  const left = { needed: [] as Job[], againCount: 0 };
  const free = slots.filter((slot) => {
    if (!isLinked(slot)) return true;
    const { job } = archivedIn(slot);
    let result = removeFinished(context, job);
    for (let i = 1; i < LINKS_PER_ITEM && result === 'again'; i += 1)
      result = removeFinished(context, job);
    if (result === 'needed') left.needed.push(job);
    left.againCount += Number(result === 'again');
    return false;
  });
  const current = jobs.archive.page(page.number);
  if (current !== undefined) vacate(context, current, free, rewrites);
  for (const { serial } of mayRunAgain(page) ? free : [])
    for (const key of firstKeys(
      jobs.side,
      sideKey(page.tenant, SIDE.FORMER, serial),
      LINKS_PER_ITEM,
    ))
      setSide(context, key);
  for (const { serial } of page.state === 'failed' ? free : [])
    reviewKeptLater(context, jobs.firstEdge(page.tenant, SIDE.KEEPER, serial));
  return left;
}

/** The same without a caller. A job that is needed comes back into memory, and expires once nothing needs it. */
function expireArchived(context: PlanContext, page: JobPage, slots: readonly Slot[]): void {
  for (const job of removeArchived(context, page, slots).needed)
    amend(context, job, { kind: 'postponed', untilUs: context.state.nowUs });
}

/** Handles the pages that are due. */
export const PAGE_EXPIRY: BackgroundWork = dueRows({
  job: 'job upkeep',
  table: (state) => state.feature(Jobs).archive.pages,
  turns: null,
  plan(context, { key, value }) {
    const { nowUs } = context.state;
    const { archive } = context.state.feature(Jobs);
    const page = archive.page(lastNumber(key))!;
    if (!admitsPage(context, page))
      return context.emit({ ...pageRemoval(page, []), value, dueUs: nowUs + RECHECK_US });
    const expired = archive.slots(page).filter((it) => it.expiryUs <= nowUs);
    expireArchived(context, page, expired);
  },
});

/** Handles a `KEEPER` row: removes the expired children in its page that their parent no longer needs. */
export function reviewKeptChildren(
  context: PlanContext,
  tenant: string,
  { key, value }: Row,
): void {
  const { state } = context;
  const jobs = state.feature(Jobs);
  const [parent, number, goesOn] = [lastNumber(key, 1), lastNumber(key), lastNumber(value) === 1];
  const page = jobs.archive.page(number);
  if (page !== undefined && !admitsPage(context, page))
    return setSide(context, key, value, state.nowUs + RECHECK_US);
  /** Each child that the page would keep beyond its time, and when it may go. */
  const overstaying = (it: JobPage | undefined): { slot: Slot; dueUs: number }[] =>
    (it ? jobs.archive.slots(it) : []).flatMap((slot) => {
      const { job } = archivedIn(slot);
      chargeWork(state, 1);
      if (job.parent !== parent || jobExpiryUs(job) >= slot.expiryUs) return [];
      return { slot, dueUs: isKeptForParent(jobs, job) ? Infinity : jobExpiryUs(job) };
    });
  const expired = overstaying(page).flatMap((it) => (it.dueUs <= state.nowUs ? it.slot : []));
  if (expired.length > 0) expireArchived(context, page!, expired);
  const left = overstaying(jobs.archive.page(number));
  const dueUs = Math.min(...left.map((it) => it.dueUs)) + EXPIRY_SLACK_US;
  if (left.length === 0) setSide(context, key);
  else setSide(context, key, numbersKey(0), dueUs === Infinity ? undefined : dueUs);
  const [next] = jobs.side.rows({ prefix: sideKey(tenant, SIDE.KEEPER, parent), after: key });
  if (goesOn) reviewKeptLater(context, next?.key.slice());
}

function reviewKeptLater(context: PlanContext, key: Uint8Array | undefined): void {
  if (key !== undefined) emitSide(context, keeperReview(context.state, key));
}

function admitsPage({ quarantine }: PlanContext, { tenant, queue, number }: JobPage): boolean {
  return quarantine.admits({ tenant, name: queue }, () => `page ${number}`);
}

/** Plans one step of `DELETE /jobs`. */
export function planRemoveJobs(
  context: PlanContext,
  command: CommandOf<'removeJobs'>,
): OutcomeFor<'removeJobs'> {
  const { queue, state: wanted, olderThanUs, from } = command;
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
  for (let left = limits.stepRowsMax; at.position <= IN_ARCHIVE; left -= 1) {
    if (left === 0 || state.openBlocks.costBytes > costEnd || !context.hasRoom())
      return { kind: 'removeJobs', removed: at.removed, kept: at.kept, next: at };
    chargeWork(state, WORK.ROW);
    if (at.position === IN_ARCHIVE) {
      const number = jobs.archive.byNumber.ceiling([list, at.serial], 1)?.[1];
      if (number === undefined) break;
      removeFromPage(context, command, jobs.archive.page(number)!, at);
      continue;
    }
    const serial = jobs.lists.byState[at.position]!.ceiling([list, at.serial], 1)?.[1];
    const job = serial === undefined ? undefined : jobs.get(serial)!;
    // The jobs after this one were submitted later still.
    if (job === undefined || job.submittedUs >= at.beforeUs) {
      const position = at.position < lastPosition ? at.position + 1 : IN_ARCHIVE;
      Object.assign(at, { position, serial: 0 });
      continue;
    }
    const isWanted = job.finishedUs < at.beforeUs && isInPartitions(job, command);
    const result = isWanted ? removeFinished(context, job) : undefined;
    at.removed += Number(result === 'removed');
    at.kept += Number(result === 'needed');
    at.serial = job.serial + Number(result !== 'again');
  }
  return { kind: 'removeJobs', removed: at.removed, kept: at.kept, next: undefined };
}

/** Here `at.serial` is the number of the next page. The removed data leaves the page at once. */
function removeFromPage(
  context: PlanContext,
  command: CommandOf<'removeJobs'>,
  page: JobPage,
  at: Record<'serial' | 'beforeUs' | 'removed' | 'kept', number>,
): void {
  const { state } = context;
  const { archive } = state.feature(Jobs);
  const { partition, partitionPrefix, state: wanted = page.state } = command;
  at.serial = page.number + 1;
  if (page.state !== wanted || page.oldestUs >= at.beforeUs) return;
  if (partition && !archive.mayHold(page.number, hashOfPartition(state, page.tenant, partition)))
    return;
  const isFiltered = (partition ?? partitionPrefix) !== undefined;
  if (isFiltered) chargeWork(state, page.count);
  const slots = archive
    .slots(page)
    .filter(
      (it) =>
        it.finishedUs < at.beforeUs && (!isFiltered || isInPartitions(archivedIn(it).job, command)),
    );
  const { needed, againCount } = removeArchived(context, page, slots, true);
  at.removed += slots.length - needed.length - againCount;
  if (againCount > 0) at.serial = page.number;
  else at.kept += needed.length;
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
  const excess = index.count + tally.archivedCount - countMax;
  if (excess <= 0) return Infinity;
  const oldest = index.first([]) ?? [Infinity];
  const oldestPage = jobs.archive.byAge.first([tally.list]);
  if (oldestPage !== undefined && oldestPage[1]! <= oldest[0]!)
    return trimOldestPage(context, tally, excess, oldest[0]!);
  if (oldest[0]! + GRACE_US > state.nowUs) return oldest[0]! + GRACE_US + INTERVAL_US;
  const job = jobs.get(oldest[1]!)!;
  const isAdmitted = context.quarantine.admits(
    { tenant: job.tenant, name: job.queue },
    () => job.id,
  );
  const result = isAdmitted ? removeFinished(context, job) : undefined;
  // Its expiry removes it once nothing needs it.
  if (result === 'needed') amend(context, job, { kind: 'postponed', untilUs: state.nowUs });
  if (result !== 'again') index.delete(oldest);
  return undefined;
}

/** Removes jobs of the page with the oldest one, up to the oldest that is elsewhere. Returns as {@link keepNewest} does. */
function trimOldestPage(
  context: PlanContext,
  { list }: QueueJobs,
  excess: number,
  inMemoryUs: number,
): number | undefined {
  const { nowUs } = context.state;
  const { archive } = context.state.feature(Jobs);
  const [first, second] = archive.byAge.firstRows([list], 2);
  const page = archive.page(first![2]!)!;
  if (page.oldestUs + GRACE_US > nowUs) return page.oldestUs + GRACE_US + INTERVAL_US;
  if (!admitsPage(context, page)) return nowUs + RECHECK_US;
  const untilUs = Math.min(inMemoryUs, second?.[1] ?? Infinity, nowUs - GRACE_US);
  const oldest = archive
    .slots(page)
    .filter((it) => it.finishedUs <= untilUs)
    .toSorted((a, b) => a.finishedUs - b.finishedUs || a.serial - b.serial);
  expireArchived(context, page, oldest.slice(0, excess));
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
