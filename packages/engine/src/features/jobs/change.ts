// Plans the cancellation, the progress and the completion of one job.

import type { CommandOf, JobHolder, OutcomeFor, Refused } from '@queen-ts/protocol';
import { RECEIPT, RECEIPT_CODE } from '@queen-ts/protocol';
import { verifyReceipt } from '../../messaging/pop-mode/verify.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { Scope } from '../../state/tenancy/scope.ts';
import { jobNotFound, mayUseJob, notifiableJob, plannedJob } from './access.ts';
import { endLeases, requestCancellation } from './cancellation/cancel.ts';
import { withholdJob } from './cancellation/unblock.ts';
import { CatchUp } from './catch-up.ts';
import { giveUp } from './children/abort.ts';
import { refusesSuccess } from './history/guard.ts';
import { raise } from './lifecycle/raise.ts';
import { eventOfSuccess, lacksResult } from './lifecycle/reports.ts';
import { groupsAt } from './places.ts';
import {
  awaitsResult,
  isCancelledJob,
  isCancelling,
  isJobFor,
  isOpenState,
  isResultLost,
  leaseMark,
} from './records/record.ts';
import type { Job } from './records/record.ts';
import { LEADER_LACKS_KEY } from '../../state/sealed-text.ts';
import { lacksKeyFor } from './records/secrets.ts';
import { isInLease } from './sweep.ts';
import { fitProgress, refuseResults } from './records/room.ts';

type Change = CommandOf<'changeJob'>;

const refused = (code: Refused['code'], message: string): Refused => ({
  kind: 'refused',
  code,
  message,
});

const NO_ROOM =
  "the state's memory budget or the tenant's quota still has no room for this result: free some, or send a shorter one";

const NOT_UNDONE =
  'the job is aborted or owes undos: run those, or complete one that is not aborted with a result';

/** The refusal of a worker that does not hold its job. */
export const NOT_HELD = refused(
  'job_not_held',
  'send the "leaseId" or "receipt" that holds the job: it may have been delivered again',
);

/** The up-to-date record of a job, if the caller may use it in this way. */
export function jobToChange(
  context: PlanContext,
  id: string,
  use: 'produce' | 'consume' | 'notify',
): Job | Refused {
  const { scope } = context;
  const found =
    plannedJob(context, id) ?? (use === 'notify' ? notifiableJob(context, id) : undefined);
  if (found === undefined) return jobNotFound(id);
  if (mayUseJob(scope, found, use)) return new CatchUp(context).of(found);
  return refused(
    scope.narrowing ? 'scope_denied' : 'forbidden',
    `the caller has no grant for "${use}" on the partition of this job`,
  );
}

/** A job that has ended stays as it is, except that it may get a missing result. */
export function planChangeJob(
  context: PlanContext,
  command: Change,
): OutcomeFor<'changeJob'> | Refused {
  const { state, scope } = context;
  const { id, action, progress } = command;
  const job = jobToChange(context, id, action === 'cancel' ? 'produce' : 'consume');
  if ('kind' in job) return job;
  if (action === 'cancel') {
    const cause = command.force === true ? 'force' : 'request';
    const ended = isOpenState(job.state) ? requestCancellation(context, job, cause) : job;
    if (ended.state === 'failed') giveUp(context, ended);
    if (command.force === true && isCancelledJob(ended)) endLeases(context, ended);
    return { kind: 'changeJob', state: ended.state, cancelling: isCancelling(ended) || undefined };
  }
  if (!isOpenState(job.state) && !(action === 'complete' ? lacksResult(job) : awaitsResult(job)))
    return { kind: 'changeJob', state: job.state };
  const holder = holderOf(scope, command, job);
  if (holder === undefined) return NOT_HELD;
  const refusal = lacksKeyFor(state, job) ? LEADER_LACKS_KEY : refuseResults(context, [command]);
  if (refusal !== undefined) return refusal;
  if (action === 'progress') {
    const event = {
      kind: 'reported',
      error: job.error,
      progress: fitProgress(context, job, progress),
    } as const;
    return { kind: 'changeJob', state: raise(context, job, event).state };
  }
  if (refusesSuccess(job, command)) return refused('bad_request', NOT_UNDONE);
  let event = eventOfSuccess(context, job, command);
  if (event.kind === 'completed') {
    // The first result without room ends its job. A later one changes nothing, so its worker is told.
    if (event.error !== undefined && isResultLost(job) && command.result !== undefined)
      return refused('state_full', NO_ROOM);
    if (holder !== 0)
      event = { ...event, unsettledBy: holder, acker: event.result ? job.acker : markOf(command) };
  }
  const changed = raise(context, job, event);
  if (isCancelledJob(changed)) withholdJob(context, changed);
  return { kind: 'changeJob', state: changed.state };
}

/** A number that tells the deliveries of one job apart. */
export function markOf({ leaseId, receipt }: JobHolder): number | undefined {
  return leaseId ? leaseMark(leaseId) : receipt?.[RECEIPT.ATTEMPT];
}

/** The number of the group for which the caller holds a job, 0 if the caller has acked it, or else undefined. */
export function holderOf(scope: Scope, command: JobHolder, job: Job): number | undefined {
  const { state } = scope;
  const { leaseId, receipt } = command;
  if (
    receipt !== undefined &&
    !job.places.some(
      (it) => it.partition === receipt[RECEIPT.PARTITION] && it.offset === receipt[RECEIPT.OFFSET],
    )
  )
    return undefined;
  if (job.phase === 'acked' || lacksResult(job)) {
    const mark = markOf(command);
    return (job.acker ?? mark) === mark ? 0 : undefined;
  }
  if (receipt !== undefined) {
    const named = verifyReceipt(scope, { receipts: receipt }, 0);
    const isLatest = named.code === RECEIPT_CODE.OK || named.code === RECEIPT_CODE.EXPIRED;
    return isLatest && 'group' in named && isJobFor(job, named.group.name)
      ? named.group.number
      : undefined;
  }
  for (const place of job.places) {
    for (const { group, row } of groupsAt(state, job, place)) {
      const cursorRow = state.cursors.find(row, group.number);
      if (cursorRow === 0 || !isInLease(state, cursorRow, place.offset)) continue;
      if (state.cursors.leaseId(cursorRow).every((word, i) => word === leaseId?.[i]))
        return group.number;
    }
  }
  return undefined;
}
