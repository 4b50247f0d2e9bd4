// The leader's background work on jobs: sweeps, dependents, delays and expiry, a bounded part of each in a cycle.

import type { PlanContext } from '../../state/plan-context.ts';
import type { State } from '../../state/state.ts';
import { adoptNext, hasUnadopted } from './adopt.ts';
import { tellWaiter } from './dependencies.ts';
import { SIDE, lastNumber, numbersKey, splitSideKey } from './keys.ts';
import { releaseJob } from './message.ts';
import { isAwaited, isUnsettled } from './places.ts';
import { reviewProvisional, stepCursors } from './provisional-cursors.ts';
import { JOB_FLAG, decodeJob, hasFlag, isHeldJob, isOpenState, isWithheld } from './record.ts';
import type { Job } from './record.ts';
import { Jobs } from './state.ts';
import { resumeSweep } from './sweep.ts';
import { removeJob, reviewFormerPlace, reviewTombstone } from './tombstones.ts';
import { stepCancellation, stepUnblock } from './unblock.ts';
import { awaitsResult, endJob, giveUpResult, keepLink, setSide, storeJob } from './write.ts';

/** When a job that found no room, or that is set aside, is tried again. */
const RETRY_US = 1_000_000;

/** When a record that is still needed is checked again, at the earliest. */
const RECHECK_US = 60_000_000;

const STEP_COST_BYTES = 2 * 1024 * 1024;

export function nextJobDeadlineUs(state: State): number {
  const { table, side, parked } = state.feature(Jobs);
  return hasUnadopted(state) || (parked.count > 0 && !state.maintenance.pushPaused)
    ? 0
    : Math.min(table.nextDeadlineUs, side.nextDeadlineUs);
}

export function planDueJobs(context: PlanContext): void {
  const { state, limits } = context;
  for (const step of [adoptNext, stepSide, stepRecord]) {
    const costEnd = state.openBlocks.costBytes + STEP_COST_BYTES;
    let left = limits.stepRowsMax;
    while (left > 0 && state.openBlocks.costBytes < costEnd && step(context)) left -= 1;
  }
}

function stepSide(context: PlanContext): boolean {
  const jobs = context.state.feature(Jobs);
  const due = jobs.side.firstDue(context.state.nowUs);
  if (due === undefined) return false;
  const row = { ...due, key: due.key.slice(), value: due.value.slice() };
  const [tenant, kind] = splitSideKey(row.key);
  if (kind === SIDE.SWEEP) return resumeSweep(context, row);
  if (kind === SIDE.ENDED) tellWaiter(context, tenant, row);
  else if (kind === SIDE.TOMBSTONE) reviewTombstone(context, row);
  else if (kind === SIDE.CANCELLATION) stepCancellation(context, tenant, row.key);
  else if (kind === SIDE.UNBLOCK) stepUnblock(context, row.key);
  else if (kind === SIDE.CURSORS) stepCursors(context, row);
  else if (kind === SIDE.PROVISIONAL) reviewProvisional(context, row);
  else if (kind === SIDE.RETRY_DELAY) setSide(context, row.key);
  else if (kind === SIDE.FORMER) reviewFormerPlace(context, tenant, row);
  else {
    const job = jobs.get(lastNumber(row.value));
    if (job === undefined) setSide(context, row.key);
    else keepLink(context, row.key, job, row.value);
  }
  return true;
}

function stepRecord(context: PlanContext): boolean {
  const { state, quarantine } = context;
  const { table, parked } = state.feature(Jobs);
  const mayStore = !context.isDiskFull && !state.maintenance.pushPaused;
  const oldest = mayStore && parked.count > 0 ? parked.ceiling(numbersKey(0)) : undefined;
  const due = oldest ? table.get(numbersKey(lastNumber(oldest.key))) : table.firstDue(state.nowUs);
  if (due === undefined) return false;
  const job = decodeJob(lastNumber(due.key), due.value);
  const putOff = (untilUs: number, flag = 0): void =>
    storeJob(context, job, { ...job, flags: (job.flags & ~JOB_FLAG.PARKED) | flag }, untilUs);
  if (!quarantine.admits({ tenant: job.tenant, name: job.queue }, () => job.id))
    putOff(state.nowUs + RECHECK_US);
  else if (isHeldJob(job)) {
    if (!mayStore) putOff(Infinity, JOB_FLAG.PARKED);
    // Jobs that are put off in one period become due together, and so keep the order of their serials.
    else if (!releaseJob(context, job)) putOff(state.nowUs - (state.nowUs % RETRY_US) + RETRY_US);
  } else if (awaitsResult(job)) giveUpResult(context, job);
  else if (isOpenState(job.state) && job.places.length > 0) reviewOpen(context, job);
  else expire(context, job);
  return true;
}

/** A result stays while a dependent may run, and a cancellation while a group has yet to pass its message. */
function expire(context: PlanContext, job: Job): void {
  const { state } = context;
  const jobs = state.feature(Jobs);
  const { tenant, serial } = job;
  const edge =
    job.state === 'completed'
      ? (jobs.firstEdge(tenant, SIDE.READER, serial) ?? jobs.firstEdge(tenant, SIDE.WAITER, serial))
      : undefined;
  const reader = edge && jobs.get(lastNumber(edge));
  if (edge !== undefined && !isOpenState(reader?.state) && !reader?.letter)
    return setSide(context, edge);
  if (edge !== undefined || (isWithheld(job) && isYetToBePassed(state, job)))
    storeJob(context, job, job, recheckUs(state, job));
  else removeJob(context, job);
}

function isYetToBePassed(state: State, job: Job): boolean {
  return hasFlag(job, JOB_FLAG.UNACKED) ? isUnsettled(state, job) : isAwaited(state, job, Infinity);
}

/** An open job outlasts its ttl, unless the groups that have come have all left it out. */
function reviewOpen(context: PlanContext, job: Job): void {
  const { state } = context;
  const { sweeps } = state.feature(Jobs);
  const isRouted = Boolean(state.queues.get(job.places[0]!.queue)?.routing?.readers.length);
  const hopefulFrom = Number(isRouted && job.group === undefined);
  if (job.places.some(({ queue }) => sweeps.has(queue)) || isAwaited(state, job, hopefulFrom))
    storeJob(context, job, job, recheckUs(state, job));
  else endJob(context, job, 'removed', 'no group has taken it within its ttl');
}

function recheckUs({ nowUs }: State, job: Job): number {
  return nowUs + Math.max(RECHECK_US, Math.floor((nowUs - job.updatedUs) / 8));
}
