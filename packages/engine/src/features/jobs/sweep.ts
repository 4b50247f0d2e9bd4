// Ends the jobs in a range of messages. One effect can remove or skip millions, so what exceeds the budget of
// the entry is stored with its cause, and goes on in the next cycles. The stored sweeps of a queue keep their order.

import { encodeUtf8 } from '@queen-ts/base';
import type { JobState } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import type { State } from '../../state/state.ts';
import { WORK, chargeWork } from '../../state/work.ts';
import type { Row } from '../../tables/page.ts';
import { amend, endJob, raise } from './lifecycle/raise.ts';
import { completeJob } from './lifecycle/reports.ts';
import type { Acked } from './lifecycle/reports.ts';
import { completePlainJob } from './ranges/plain-jobs.ts';
import { BEYOND, SIDE, lastNumber, sideKey } from './records/keys.ts';
import { isAwaited, isUnsettled, retainedRow } from './places.ts';
import type { Job, JobPlace } from './records/record.ts';
import { JOB_FLAG, hasFlag, isHeldJob, isJobFor, isOpenState } from './records/record.ts';
import { setSide } from './records/side-rows.ts';
import { decodeSweep } from './records/sweep-index.ts';
import type { SweptRange } from './records/sweep-index.ts';
import { Jobs } from './records/state.ts';

/** The names are stored. */
export const JOB_ENDS = {
  expired: ['expired', "its message has outlived the queue's retention"],
  purged: ['purged', 'its queue was purged'],
  erased: ['erased', 'its partition was erased'],
  queueDeleted: ['removed', 'its queue was deleted'],
  groupDeleted: ['removed', 'its group was deleted'],
  subscription: ['removed', 'the subscription of its group starts after it'],
  skipped: ['removed', 'its message was skipped'],
  conflated: ['removed', 'conflation has skipped it for a newer message'],
  filtered: ['removed', 'the filter of its group leaves it out'],
} as const satisfies Record<string, readonly [JobState, string]>;

/** Acks get a larger part of an entry than removals, because their jobs have waiting clients. */
const ACK_STEPS = 8;

interface Sweep extends Acked, SweptRange {
  readonly cause: keyof typeof JOB_ENDS | 'acked' | 'revoked';
  /** The group that has passed the messages. Without it, they are gone for all. */
  readonly group?: string | undefined;
  /** Spares the jobs that entered their partition at this time or later. */
  readonly beforeUs?: number;
}

/** The jobs that the sweeps of commands have visited in the cycle at `nowUs`. Not replicated. */
class Swept {
  nowUs = 0;
  count = 0;
}

/** Ends the jobs of a range, now or in the next cycles. */
export function sweepJobs(context: PlanContext, tenant: string, sweep: Sweep): void {
  const { state, limits } = context;
  if (sweep.from.offset >= (sweep.toExclusive ?? Infinity)) return;
  const { side, sweeps } = state.feature(Jobs);
  const { queue } = sweep.from;
  const isBehind = sweeps.hasAnyIn(queue);
  const swept = state.feature(Swept);
  if (swept.nowUs !== state.nowUs) Object.assign(swept, { nowUs: state.nowUs, count: 0 });
  // No earlier sweep can end a job whose message was still there to be acked.
  const steps = sweep.cause === 'acked' ? ACK_STEPS : Number(!isBehind);
  const rest = advance(context, sweep, swept, limits.stepRowsMax * steps);
  if (rest === undefined) return;
  const turn = isBehind
    ? lastNumber(side.floor(sideKey(tenant, SIDE.SWEEP, queue, BEYOND))!.key) + 1
    : 0;
  setSide(context, sideKey(tenant, SIDE.SWEEP, queue, turn), rest, state.nowUs);
}

/** Goes on with a stored sweep. */
export function resumeSweep(context: PlanContext, { key, value, deadlineUs }: Row): void {
  const sweep = decodeSweep(value) as Sweep;
  const countMax = Math.ceil(context.limits.stepRowsMax / 8);
  setSide(context, key, advance(context, sweep, { count: 0 }, countMax), deadlineUs);
}

/** Returns the stored form of what is left, if anything is. */
function advance(
  context: PlanContext,
  sweep: Sweep,
  swept: { count: number },
  countMax: number,
): Uint8Array | undefined {
  const { state } = context;
  const jobs = state.feature(Jobs);
  const { toExclusive, cause, group = '' } = sweep;
  const acker = cause === 'acked' && state.queues.get(sweep.from.queue)?.groupByName(group);
  for (let { from } = sweep; ;) {
    const found = jobs.places.activeFrom(from, toExclusive === undefined ? 'queue' : 'partition');
    if (found === undefined || found.offset >= (toExclusive ?? Infinity)) return undefined;
    const { serial, ...place } = found;
    if (swept.count >= countMax || !context.hasRoom())
      return encodeUtf8(JSON.stringify({ ...sweep, from: place }));
    // Judging a job visits the groups of its queue.
    swept.count += 1 + ((state.queues.get(place.queue)?.groups.length ?? 0) >> 5);
    chargeWork(state, 1);
    if (!(acker && completePlainJob(context, acker, found, undefined, sweep)))
      visit(context, sweep, jobs.get(serial)!, place);
    from = { ...place, offset: place.offset + 1 };
  }
}

/** Applies the stored sweeps that have yet to reach an open job, and returns its record. */
export function applySweeps(context: PlanContext, job: Job): Job {
  const jobs = context.state.feature(Jobs);
  if (jobs.sweeps.count === 0 || isHeldJob(job)) return job;
  for (const [sweep, place] of sweepsOf(context.state, job, 'all')) {
    const current = jobs.at(place);
    if (current !== undefined) visit(context, sweep, current, place);
  }
  return jobs.get(job.serial)!;
}

/** The stored sweeps that have yet to reach the places of a job. */
function* sweepsOf(state: State, job: Job, which: 'all' | 'acks'): Generator<[Sweep, JobPlace]> {
  const { side, sweeps } = state.feature(Jobs);
  for (const place of job.places) {
    for (const turn of sweeps.turnsAt(place, which)) {
      chargeWork(state, WORK.ROW);
      const { value } = side.get(sideKey(job.tenant, SIDE.SWEEP, place.queue, turn))!;
      const sweep = decodeSweep(value) as Sweep;
      const { from, toExclusive = Infinity } = sweep;
      const isAhead = (place.partition - from.partition || place.offset - from.offset) >= 0;
      if (isAhead && place.offset < toExclusive) yield [sweep, place];
    }
  }
}

function visit(context: PlanContext, sweep: Sweep, job: Job, place: JobPlace): void {
  // A leader of release 0.5.0 may have marked a job as removed whose ack was still to be swept.
  const isConcerned =
    isOpenState(job.state) || (job.state === 'removed' && sweep.cause === 'acked');
  if (isConcerned && job.enteredUs < (sweep.beforeUs ?? Infinity))
    judge(context, sweep, job, place);
  else if (
    hasFlag(job, JOB_FLAG.UNACKED) &&
    job.state === 'completed' &&
    !isUnsettled(context.state, job)
  )
    amend(context, job, { kind: 'settled' });
}

/** The stored sweep of an ack that has settled a job's message or a copy. */
function pendingAckOf(state: State, job: Job): Sweep | undefined {
  if (!state.feature(Jobs).sweeps.hasAcks) return undefined;
  for (const [sweep] of sweepsOf(state, job, 'acks')) if (isJobFor(job, sweep.group!)) return sweep;
  return undefined;
}

function judge(context: PlanContext, sweep: Sweep, job: Job, place: JobPlace): void {
  const { state } = context;
  const { cause, group, toExclusive } = sweep;
  if (group !== undefined && !isJobFor(job, group)) return;
  if (cause === 'acked') return completeJob(context, job, undefined, sweep);
  const ack = pendingAckOf(state, job);
  if (ack !== undefined) return completeJob(context, job, undefined, ack);
  // A job that names no group does not end because one group comes or goes.
  const isForOthers =
    job.group === undefined && (cause === 'groupDeleted' || cause === 'subscription');
  const isGone = group === undefined && (toExclusive !== undefined || cause === 'queueDeleted');
  const position = job.places.findIndex(({ partition }) => partition === place.partition);
  // The loss of a copy that no group has read leaves the original to a group that is yet to come.
  const wasUnread =
    isGone && job.attempts === 0 && state.queues.get(place.queue)?.isHidden !== true;
  const hopefulFrom = isForOthers || wasUnread ? 0 : isGone ? position : Infinity;
  if (
    cause !== 'revoked' &&
    !(isForOthers && group !== undefined) &&
    !isAwaited(state, job, hopefulFrom)
  ) {
    const [end, text] = JOB_ENDS[cause];
    endJob(context, job, end, text);
  } else if (job.phase === 'running' && !isWithWorker(state, job))
    raise(context, job, { kind: 'returned', isRefunded: false });
}

/** Whether the group that got a job last has a lease or a receipt for it, live or expired. */
function isWithWorker(state: State, job: Job): boolean {
  const group = job.runner;
  const { cursors, handouts } = state;
  return job.places.some((place) => {
    const row = retainedRow(state, place);
    const cursorRow = row === 0 || group === 0 ? 0 : cursors.find(row, group);
    if (cursorRow === 0) return false;
    const handout = handouts.find(cursorRow, place.offset);
    return (
      (handout !== 0 && handouts.isClaimed(handout)) || isInLease(state, cursorRow, place.offset)
    );
  });
}

/** Whether the lease of a cursor, live or expired, covers an offset. */
export function isInLease({ cursors }: State, cursorRow: number, offset: number): boolean {
  return (
    offset >= cursors.heldFrom(cursorRow) &&
    offset < cursors.deliveries.leaseToExclusive.get(cursorRow)
  );
}
