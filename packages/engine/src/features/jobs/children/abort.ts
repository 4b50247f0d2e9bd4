// Cancels the descendants of a parent that has ended or was given up, except those that someone else still needs.

import { hasBooks } from '../../../migrations/job-books/index.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { State } from '../../../state/state.ts';
import { WORK, chargeWork } from '../../../state/work.ts';
import type { Row } from '../../../tables/page.ts';
import { requestCancellation } from '../cancellation/cancel.ts';
import { CatchUp } from '../catch-up.ts';
import { mayGoOn } from '../dependencies/kept-children.ts';
import { LINK_KINDS } from '../dependencies/links.ts';
import { detachChild } from '../history/child-ends.ts';
import { CALL, SIDE, isCallWith, lastNumber, numbersKey, sideKey } from '../records/keys.ts';
import { JOB_FLAG, hasFlag, isHeldJob, isOpenState } from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { plainError } from '../records/secrets.ts';
import { descendantsCancellation, emitSide, setSide } from '../records/side-rows.ts';
import { Jobs } from '../records/state.ts';

/** A child with more links than this counts as needed. */
const LINKS_SEARCHED_MAX = 10_000;

/** Cancels the open descendants of a job that has ended. */
export function giveUp(context: PlanContext, job: Job): void {
  if (job.step > 0) emitSide(context, descendantsCancellation(context.state, job));
}

/** Handles an `ABORT` row: cancels one child, and so its descendants. The newest goes first, or it would fail with a sibling. */
export function stepAbort(context: PlanContext, { key, value, deadlineUs }: Row): void {
  const { state } = context;
  const jobs = state.feature(Jobs);
  const serial = jobs.lists.byParent.floor([lastNumber(key), lastNumber(value)], 1)?.[1];
  if (serial === undefined) return setSide(context, key);
  setSide(context, key, numbersKey(serial - 1), deadlineUs);
  const child = new CatchUp(context).of(jobs.get(serial)!);
  const parent = jobs.get(child.parent);
  const link = isOpenState(parent?.state)
    ? jobs.side.get(sideKey(child.tenant, SIDE.WAITER, serial, child.parent))
    : undefined;
  // It compensates.
  if (isCallWith(link, CALL.SPARED)) return;
  const isAwaited = link !== undefined && isOpenState(child.state);
  // A call with an undo must learn whether its child completes.
  const mayDetach = isAwaited && !isCallWith(link, CALL.UNDO) && hasBooks(state);
  if (isNeeded(state, child)) return mayDetach ? detachChild(context, parent!, child) : undefined;
  const cause = parent && hasFlag(parent, JOB_FLAG.FORCED) ? 'force' : 'request';
  if (isOpenState(child.state))
    requestCancellation(context, child, cause, plainError('its parent has ended'));
  else giveUp(context, child);
}

/** Whether a child is needed by a second caller, or by a sibling that goes on. Release 0.7.0 has only linked another parent. */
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
  if (isHeldJob(job)) return job.parent === child.parent && !hasFlag(job, JOB_FLAG.FOLLOW_UP);
  return job.step > 0 && mayGoOn(job);
}
