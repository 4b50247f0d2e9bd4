// Cancels the descendants of a parent that has ended or was given up, except those that someone else still needs.

import type { PlanContext } from '../../../state/plan-context.ts';
import type { State } from '../../../state/state.ts';
import { WORK, chargeWork } from '../../../state/work.ts';
import type { Row } from '../../../tables/page.ts';
import { requestCancellation } from '../cancellation/cancel.ts';
import { CatchUp } from '../catch-up.ts';
import { mayGoOn } from '../dependencies/kept-children.ts';
import { LINK_KINDS, awaitedBy, unlink } from '../dependencies/links.ts';
import { SIDE, lastNumber, numbersKey, sideKey } from '../records/keys.ts';
import {
  JOB_FLAG,
  hasFailedWithOther,
  hasFlag,
  isDurable,
  isHeldJob,
  isOpenState,
  isSuspended,
} from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { plainError } from '../records/secrets.ts';
import { Jobs } from '../records/state.ts';
import { cancelDescendantsLater, isAbandoned, setSide, storeJob } from '../records/write.ts';

/** A child with more links than this counts as needed. */
const LINKS_SEARCHED_MAX = 10_000;

/** Cancels the open descendants of a job that has ended. If it has failed, it no longer keeps another parent's child going. */
export function giveUp(context: PlanContext, job: Job): void {
  if (job.step === 0) return;
  if (hasFailedWithOther(job)) {
    const jobs = context.state.feature(Jobs);
    unlink(context, job, (child) => jobs.stateOf(child) !== 'completed');
    if (job.blockers > 0) storeJob(context, job, { ...job, blockers: 0 });
  }
  cancelDescendantsLater(context, job);
}

/** Handles an `ABORT` row: cancels one child, and so its descendants. The newest goes first, or it would fail with a sibling. */
export function stepAbort(context: PlanContext, { key, value, deadlineUs }: Row): void {
  const { state } = context;
  const jobs = state.feature(Jobs);
  const serial = jobs.lists.byParent.floor([lastNumber(key), lastNumber(value)], 1)?.[1];
  if (serial === undefined) {
    setSide(context, key);
    const job = jobs.get(lastNumber(key));
    if (job !== undefined) abortOrphans(context, job);
    return;
  }
  setSide(context, key, numbersKey(serial - 1), deadlineUs);
  const child = new CatchUp(context).of(jobs.get(serial)!);
  if (isNeeded(state, child) || isSpared(jobs, child)) return;
  const flag = (jobs.get(child.parent)?.flags ?? 0) & JOB_FLAG.FORCED;
  if (isOpenState(child.state))
    requestCancellation(context, child, { error: plainError('its parent has ended'), flag });
  else giveUp(context, child);
}

/** Whether a child compensates for a parent that is still open. */
function isSpared(jobs: Jobs, { tenant, serial, parent }: Job): boolean {
  const link = jobs.side.get(sideKey(tenant, SIDE.WAITER, serial, parent));
  return link !== undefined && link.value.length > 0 && isOpenState(jobs.stateOf(parent));
}

/** Whether a child is needed by a submit that has found it, by another parent, or by a sibling that goes on. */
function isNeeded(state: State, child: Job): boolean {
  if (hasFlag(child, JOB_FLAG.FOUND)) return true;
  if (!isOpenState(child.state) && child.state !== 'failed') return false;
  const jobs = state.feature(Jobs);
  let left = LINKS_SEARCHED_MAX;
  for (const kind of LINK_KINDS)
    for (const { key } of jobs.side.rows({ prefix: sideKey(child.tenant, kind, child.serial) })) {
      chargeWork(state, WORK.ROW);
      const other = lastNumber(key) === child.parent ? undefined : jobs.get(lastNumber(key));
      if (--left === 0 || (other !== undefined && needs(other, child))) return true;
    }
  return false;
}

function needs(job: Job, child: Job): boolean {
  if (isHeldJob(job)) return job.parent === child.parent && !hasFlag(job, JOB_FLAG.TOLERANT);
  if (isDurable(job)) return mayGoOn(job);
  return isSuspended(job) || (hasFailedWithOther(job) && job.letter !== 0);
}

/** Starts over with the other parents whose children have gone on only for this job. */
function abortOrphans(context: PlanContext, job: Job): void {
  const { state } = context;
  const jobs = state.feature(Jobs);
  const restarted = new Set([0, job.serial]);
  for (const [, serial] of awaitedBy(state, job)) {
    chargeWork(state, WORK.ROW);
    const known = jobs.stateOf(serial);
    const child = isOpenState(known) || known === 'failed' ? jobs.get(serial)! : undefined;
    if (child === undefined || restarted.has(child.parent)) continue;
    const hasOpenWork =
      known !== 'failed' || (hasFailedWithOther(child) && child.step > 0 && child.blockers > 0);
    const parent = hasOpenWork ? jobs.get(child.parent) : undefined;
    if (parent === undefined || !hasLeft(jobs, parent, child) || isNeeded(state, child)) continue;
    restarted.add(parent.serial);
    cancelDescendantsLater(context, parent);
  }
}

/** Whether a parent has ended, or was given up after its failure. */
function hasLeft({ side }: Jobs, parent: Job, child: Job): boolean {
  if (!hasFailedWithOther(parent)) return isAbandoned(parent.state);
  const isLinked = (kind: string): boolean =>
    side.get(sideKey(child.tenant, kind, child.serial, parent.serial)) !== undefined;
  return parent.step === child.parentStep + 1 && !LINK_KINDS.some(isLinked);
}
