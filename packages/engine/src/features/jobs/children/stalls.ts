// Ends the wait of calls whose children will never get room (ADR 0110). Only the leader keeps these times, and a new
// leader starts them again.

import type { Refused } from '@queen-ts/protocol';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { QueueJobs } from '../records/lists.ts';
import type { Job } from '../records/record.ts';
import { Jobs } from '../records/state.ts';

/** How long all steps of a queue are refused before one fails. */
const STALL_US = 600_000_000;

/** A job without a parent waits this many times as long while children are open, because their failure frees more. */
const ROOT_FACTOR = 10;

/** The refusal of a step that must not be sent again. */
export const NEVER_FITS: Refused = {
  kind: 'refused',
  code: 'too_large',
  message:
    'the memory budget has had no room for these children for a long time, and no running job will free any: ' +
    'submit fewer at once, remove finished jobs or raise QUEEN_STATE_MAX_BYTES, and then retry the job',
};

/** The first and the last refusal of a queue's steps, and the last that was final. */
type Stall = Record<'firstUs' | 'lastUs' | 'finalUs', number>;

class Stalls {
  readonly byQueue = new WeakMap<QueueJobs, Stall>();
}

/** Notes that a step of `job` has found no room. Returns whether waiting is of no use. */
export function isStalled(context: PlanContext, job: Job): boolean {
  const { state } = context;
  const { nowUs } = state;
  const { byQueue } = state.feature(Stalls);
  const own = state.feature(Jobs).lists.tallyOf(job)!;
  const stall = stallOf(context, own) ?? { firstUs: nowUs, lastUs: nowUs, finalUs: 0 };
  byQueue.set(own, stall);
  stall.lastUs = nowUs;
  const { briefChildren, briefParents, queues } = own.all;
  // These children will end and give their room back, however long their workers take.
  for (const name of briefChildren.keys())
    if (!briefParents.has(name) && stallOf(context, queues.get(name)!) === undefined) {
      if (stall.finalUs === 0) stall.firstUs = nowUs;
      return false;
    }
  const factor = job.parent === 0 && briefChildren.size > 0 ? ROOT_FACTOR : 1;
  if (nowUs < stall.firstUs + factor * stallUsOf(context)) return false;
  stall.finalUs = nowUs;
  return true;
}

/** Once steps fail, they go on failing until the budget has room. Otherwise each would wait as long as the first. */
export function noteAdmitted(context: PlanContext, job: Job, usesReserve: boolean): void {
  const { state } = context;
  const { byQueue } = state.feature(Stalls);
  const own = state.feature(Jobs).lists.tallyOf(job)!;
  const finalUs = byQueue.get(own)?.finalUs ?? 0;
  if (!usesReserve || finalUs + stallUsOf(context) < state.nowUs) byQueue.delete(own);
}

/** A stall is over when its jobs no longer ask. */
function stallOf(context: PlanContext, own: QueueJobs): Stall | undefined {
  const { state } = context;
  const stall = state.feature(Stalls).byQueue.get(own);
  return stall && stall.lastUs + stallUsOf(context) >= state.nowUs ? stall : undefined;
}

function stallUsOf({ limits }: PlanContext): number {
  return limits.stallUs ?? STALL_US;
}
