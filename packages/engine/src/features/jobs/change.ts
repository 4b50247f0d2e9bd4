// Plans the cancellation, the progress and the completion of one job.

import { utf8Size } from '@queen-ts/base';
import type { CommandOf, OutcomeFor, Refused } from '@queen-ts/protocol';
import { RECEIPT, RECEIPT_CODE } from '@queen-ts/protocol';
import { verifyReceipt } from '../../messaging/pop-mode/verify.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { State } from '../../state/state.ts';
import type { Scope } from '../../state/tenancy/scope.ts';
import { jobNotFound, mayUseJob, plannedJob } from './access.ts';
import { unblockGroups } from './cancelled.ts';
import { groupsAt, isAwaited } from './places.ts';
import { JOB_FLAG, hasFlag, isHeldJob, isJobFor, isOpenState } from './record.ts';
import type { Job } from './record.ts';
import { LEADER_LACKS_KEY, lacksKeyFor, sealSecret } from './secrets.ts';
import { Jobs } from './state.ts';
import { isInLease, isWithWorker } from './sweep.ts';
import { completeJob, lacksResult, refuseJobGrowth, updateJob } from './write.ts';

type Change = CommandOf<'changeJob'>;

const refused = (code: Refused['code'], message: string): Refused => ({
  kind: 'refused',
  code,
  message,
});

/** A job that has ended stays as it is, except that it may get a missing result. */
export function planChangeJob(
  context: PlanContext,
  command: Change,
): OutcomeFor<'changeJob'> | Refused {
  const { state, scope } = context;
  const { id, action, result, progress } = command;
  const job = plannedJob(context, id);
  if (job === undefined) return jobNotFound(id);
  const use = action === 'cancel' ? 'produce' : 'consume';
  if (!mayUseJob(scope, job, use))
    return refused(
      scope.narrowing ? 'scope_denied' : 'forbidden',
      `the caller has no grant for "${use}" on the partition of this job`,
    );
  if (!isOpenState(job.state) && !(result !== undefined && lacksResult(job)))
    return { kind: 'changeJob', state: job.state };
  const refusal =
    action === 'cancel' ? refuseWhileSwept(state, job) : refuseReport(context, command, job);
  if (refusal !== undefined) return refusal;
  let changed: Job;
  if (action === 'cancel') {
    changed = updateJob(context, job, { state: 'cancelled', error: undefined });
    unblockGroups(context, changed);
  } else if (action === 'complete') changed = completeJob(context, job, command);
  else
    changed = updateJob(context, job, { progress: sealSecret(state, job, 'progress', progress) });
  return { kind: 'changeJob', state: changed.state };
}

/** A job that no group awaits may have ended already, in a sweep that has yet to reach it. */
function refuseWhileSwept(state: State, job: Job): Refused | undefined {
  const { sweeps } = state.feature(Jobs);
  if (
    isHeldJob(job) ||
    !job.places.some(({ queue }) => sweeps.has(queue)) ||
    isAwaited(state, job, 0)
  )
    return undefined;
  return refused('retry', 'many jobs of this queue are ending: try again');
}

function refuseReport(context: PlanContext, command: Change, job: Job): Refused | undefined {
  const { action, result = '', progress } = command;
  if (action === 'complete' && job.state === 'waiting' && !isWithAnyWorker(context.state, job))
    return refused('job_not_held', 'no worker holds the job: pop it first, or cancel it');
  if (
    action === 'progress' &&
    !hasFlag(job, JOB_FLAG.ACKED) &&
    !holdsJob(context.scope, command, job)
  )
    return refused(
      'job_not_held',
      'this lease or receipt does not hold the job: it may have been delivered again',
    );
  if (lacksKeyFor(context.state, job)) return LEADER_LACKS_KEY;
  const growth = progress === undefined ? 0 : utf8Size(progress) - (job.progress?.length ?? 0);
  return refuseJobGrowth(context, utf8Size(result) + growth);
}

/** A job that one group has failed may still be with another. */
function isWithAnyWorker(state: State, job: Job): boolean {
  return job.places.some((place) =>
    groupsAt(state, job, place).some(({ group }) => isWithWorker(state, job, group.number)),
  );
}

function holdsJob(scope: Scope, { leaseId, receipt }: Change, job: Job): boolean {
  const { state } = scope;
  if (receipt !== undefined) {
    const named = verifyReceipt(scope, { receipts: receipt }, 0);
    return (
      'group' in named &&
      named.code === RECEIPT_CODE.OK &&
      isJobFor(job, named.group.name) &&
      job.places.some(
        (it) =>
          it.partition === receipt[RECEIPT.PARTITION] && it.offset === receipt[RECEIPT.OFFSET],
      )
    );
  }
  return job.places.some((place) =>
    groupsAt(state, job, place).some(({ group, row }) => {
      const cursorRow = state.cursors.find(row, group.number);
      return (
        cursorRow !== 0 &&
        isInLease(state, cursorRow, place.offset) &&
        state.cursors.leaseId(cursorRow).every((word, i) => word === leaseId?.[i])
      );
    }),
  );
}
