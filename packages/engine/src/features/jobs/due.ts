// The leader's background work on jobs: delays, dependents, sweeps and expiry.

import { byQueue, byTenant, dueRows } from '../../state/background/due-rows.ts';
import { retryLines } from '../../state/background/waiting-lines.ts';
import type { Waiter } from '../../state/background/waiting-lines.ts';
import type { BackgroundWork } from '../../state/background/work.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { State } from '../../state/state.ts';
import type { Row } from '../../tables/page.ts';
import { KvState } from '../kv/state.ts';
import { adoptNext, hasUnadopted } from '../../migrations/job-adoption/index.ts';
import {
  closesExpiredCycle,
  firstDependentLink,
  mayStillRun,
  tellWaiter,
  unlinkDependencies,
} from './dependencies/links.ts';
import { stepRepair } from './dependencies/repair.ts';
import { requestCancellation } from './cancellation/cancel.ts';
import { wakeJob } from './history/append.ts';
import { reviewEventId } from './history/events.ts';
import { reviewKeptChildren } from './finished.ts';
import { stepAbort } from './children/abort.ts';
import { hasStaleLinks } from './lifecycle/deadlines.ts';
import { amend, endJob, raise } from './lifecycle/raise.ts';
import { keepLink, setSide } from './records/side-rows.ts';
import { stepWake } from './suspension/blocked.ts';
import { stepResume } from './suspension/resume.ts';
import { SIDE, WIDE, lastNumber, sideKey, splitSideKey } from './records/keys.ts';
import { releaseJob } from './submit/message.ts';
import { isAwaited, isYetToBePassed, rowNamed } from './places.ts';
import { reviewProvisional, stepCursors } from './cancellation/provisional-cursors.ts';
import {
  JOB_FLAG,
  hasBriefEnd,
  hasFlag,
  isDurable,
  isHeldJob,
  isWithheld,
  overdueUs,
} from './records/record.ts';
import type { Job } from './records/record.ts';
import { Jobs } from './records/state.ts';
import { resumeSweep } from './sweep.ts';
import { removeJob, reviewFormerPlace, reviewTombstone } from './cancellation/tombstones.ts';
import { stepCancellation, stepUnblock } from './cancellation/unblock.ts';
import { failPipeline, stepChildRetry } from '../../migrations/pipelines/index.ts';

/** When a record that is still needed, or that is set aside, is checked again, at the earliest. */
const RECHECK_US = 60_000_000;

/** The same for a child that is not kept. Its room may be in the reserve, where the next steps wait for it. */
const BRIEF_RECHECK_US = 1_000_000;

/** The side rows that take turns by their first number: a queue, a group, or a job that was cancelled or retried. */
const WITH_TURNS = new Set(
  [
    SIDE.SWEEP,
    SIDE.UNBLOCK,
    SIDE.CURSORS,
    SIDE.RESUME,
    SIDE.ABORT,
    SIDE.RETRY,
    SIDE.REPAIR,
    SIDE.WAKE,
  ].map((it) => it.charCodeAt(0)),
);

const JOB = 'job upkeep';

/**
 * The last two kinds find every due row of their tables. The kinds before them give each queue its turn at those rows
 * that someone waits for.
 */
export const JOB_UPKEEP: readonly BackgroundWork[] = [
  {
    job: JOB,
    nextUs: (state) => (hasUnadopted(state) ? 0 : Infinity),
    dueTenants: (state) => state.feature(KvState).unadopted.keys(),
    planItem: (context, { tenant }) => (adoptNext(context, tenant) ? 'planned' : 'idle'),
  },
  dueRows({
    job: JOB,
    table: (state) => state.feature(Jobs).turns.ended.table,
    turns: byQueue,
    plan(context, row, tenant) {
      const key = sideKey(tenant, SIDE.ENDED, lastNumber(row.key));
      const value = context.state.feature(Jobs).side.get(key)!.value.slice();
      tellWaiter(context, tenant, { ...row, key, value });
    },
  }),
  retryLines({
    job: JOB,
    lines: (state) => state.feature(Jobs).turns.blocked,
    isHeld: (state) => state.maintenance.pushPaused,
    release: (context, waiter) => tryRelease(context, jobOf(context.state, waiter)),
  }),
  dueRows({
    job: JOB,
    table: (state) => state.feature(Jobs).turns.due.table,
    turns: byQueue,
    isHeld: (state) => state.maintenance.pushPaused,
    plan: (context, { key }) =>
      context.isDiskFull
        ? 'blocked'
        : planRecord(context, context.state.feature(Jobs).get(lastNumber(key))!),
  }),
  dueRows({
    job: JOB,
    table: (state) => state.feature(Jobs).side,
    turns: (key) => byQueue(key) + (WITH_TURNS.has(key[byTenant(key)]!) ? WIDE : 0),
    plan: planSide,
  }),
  {
    job: JOB,
    nextUs: (state) => state.feature(Jobs).rows.nextDeadlineUs,
    planItem(context) {
      const { rows, turns } = context.state.feature(Jobs);
      if (rows.nextDeadlineUs > context.state.nowUs) return 'idle';
      const job = rows.nextDue;
      // A `PARKED` job has no deadline in its row, and may be due before this one.
      const first = isHeldJob(job) && mayStore(context) ? turns.firstOfQueue(job) : job.serial;
      planRecord(context, rows.get(rows.rowOf(first)));
      return 'planned';
    },
  },
];

function planSide(context: PlanContext, row: Row, tenant: string): void {
  const [, kind] = splitSideKey(row.key);
  if (kind === SIDE.SWEEP) resumeSweep(context, row);
  else if (kind === SIDE.ENDED) tellWaiter(context, tenant, row);
  else if (kind === SIDE.TOMBSTONE) reviewTombstone(context, row);
  else if (kind === SIDE.CANCELLATION) stepCancellation(context, tenant, row.key);
  else if (kind === SIDE.UNBLOCK) stepUnblock(context, row.key);
  else if (kind === SIDE.CURSORS) stepCursors(context, row);
  else if (kind === SIDE.PROVISIONAL) reviewProvisional(context, row);
  else if (kind === SIDE.RETRY_DELAY || kind === SIDE.MERGED || kind === SIDE.RESULTS)
    setSide(context, row.key);
  else if (kind === SIDE.FORMER) reviewFormerPlace(context, tenant, row);
  else if (kind === SIDE.EVENT) reviewEventId(context, row);
  else if (kind === SIDE.KEEPER) reviewKeptChildren(context, tenant, row);
  else if (kind === SIDE.RESUME) stepResume(context, row.key);
  else if (kind === SIDE.WAKE) stepWake(context, tenant, row);
  else if (kind === SIDE.ABORT) stepAbort(context, row);
  else if (kind === SIDE.RETRY) stepChildRetry(context, tenant, row);
  else if (kind === SIDE.REPAIR) stepRepair(context, tenant, row);
  else {
    const linked = context.state.feature(Jobs).get(lastNumber(row.value));
    if (linked === undefined) setSide(context, row.key);
    else keepLink(context, row.key, linked, row.value);
  }
}

function planRecord(context: PlanContext, job: Job): void {
  if (setsAside(context, job)) return;
  if (overdueUs(job) <= context.state.nowUs)
    return void requestCancellation(context, job, 'deadline');
  switch (job.phase) {
    case 'held':
      return releaseInOrder(context, job);
    case 'suspended':
      return isDurable(job) ? wakeJob(context, job) : failPipeline(context, job);
    case 'acked':
    case 'overtaken':
      return void raise(context, job, { kind: 'resultOverdue' });
    case 'finished':
      return hasStaleLinks(job) ? void unlinkDependencies(context, job) : expire(context, job);
    default:
      return job.places.length > 0 ? reviewOpen(context, job) : expire(context, job);
  }
}

/** Puts a job off if planning it has failed before. */
function setsAside(context: PlanContext, job: Job): boolean {
  if (context.quarantine.admits({ tenant: job.tenant, name: job.queue }, () => job.id))
    return false;
  amend(context, job, { kind: 'postponed', untilUs: context.state.nowUs + RECHECK_US });
  return true;
}

/** Releases a due job, or first an earlier one of its partition. A job that must wait is written only once. */
function releaseInOrder(context: PlanContext, job: Job): void {
  const { state } = context;
  const { turns } = state.feature(Jobs);
  if (!mayStore(context)) return park(context, job);
  const first = turns.blocked.count > 0 && turns.blocked.firstWith(turns.waiterOf(job));
  if (tryRelease(context, first ? jobOf(state, first) : job)) return;
  park(context, job);
  turns.block(job);
}

function jobOf(state: State, { place }: Waiter): Job {
  return state.feature(Jobs).get(lastNumber(place))!;
}

function mayStore({ isDiskFull, state }: PlanContext): boolean {
  return !isDiskFull && !state.maintenance.pushPaused;
}

function park(context: PlanContext, job: Job): void {
  if (!hasFlag(job, JOB_FLAG.PARKED)) amend(context, job, { kind: 'parked' });
}

/** Returns false if the job is still due. */
function tryRelease(context: PlanContext, job: Job): boolean {
  const { state } = context;
  if (setsAside(context, job)) return true;
  const queue = state.queues.get(job.places[0]!.queue);
  const lacksPartition =
    context.partitionRoom === 0 &&
    queue?.isDeleted === false &&
    rowNamed(state, queue, job.partition) === 0;
  return !lacksPartition && releaseJob(context, job);
}

/** A result stays while a dependent may run, and a cancellation while a group has yet to pass its message. */
function expire(context: PlanContext, job: Job): void {
  const { state } = context;
  const jobs = state.feature(Jobs);
  const edge = firstDependentLink(jobs, job);
  if (edge !== undefined && (!mayStillRun(jobs, edge) || closesExpiredCycle(state, job, edge)))
    return setSide(context, edge);
  if (edge !== undefined || (isWithheld(job) && isYetToBePassed(state, job)))
    amend(context, job, { kind: 'postponed', untilUs: recheckUs(state, job) });
  else removeJob(context, job.blockers > 0 ? unlinkDependencies(context, job) : job);
}

/** An open job outlasts its ttl, unless the groups that have come have all left it out. */
function reviewOpen(context: PlanContext, job: Job): void {
  const { state } = context;
  const { sweeps } = state.feature(Jobs);
  const isRouted = Boolean(state.queues.get(job.places[0]!.queue)?.routing?.readers.length);
  const hopefulFrom = Number(isRouted && job.group === undefined);
  if (job.places.some(({ queue }) => sweeps.hasAnyIn(queue)) || isAwaited(state, job, hopefulFrom))
    amend(context, job, { kind: 'postponed', untilUs: recheckUs(state, job) });
  else endJob(context, job, 'removed', 'no group has taken it within its ttl');
}

function recheckUs({ nowUs }: State, job: Job): number {
  return (
    nowUs +
    Math.max(
      hasBriefEnd(job) ? BRIEF_RECHECK_US : RECHECK_US,
      Math.floor((nowUs - job.updatedUs) / 8),
    )
  );
}
