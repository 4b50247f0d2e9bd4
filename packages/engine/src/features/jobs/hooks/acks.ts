// Gives the items of acks to their jobs.

import { ACK_STATUS } from '@queen-ts/protocol';
import type { AckCommand, JobReport } from '@queen-ts/protocol';
import { leasedRange } from '../../../messaging/groups/moves.ts';
import { stopAtHeld } from '../../../messaging/groups/skipping.ts';
import type {
  AckReports,
  AckedBatch,
  Barrier,
  CursorMove,
  GroupAt,
  HandoutVerdict,
  MoveCursor,
  NamedBatch,
} from '../../../state/job-hooks.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import { GuardedMessages } from '../../../state/skips/guarded.ts';
import type { State } from '../../../state/state.ts';
import { clearProvisional } from '../cancellation/provisional-cursors.ts';
import { noteRetryDelay } from '../cancellation/retry-delays.ts';
import { endBackoffLater } from '../cancellation/backoffs.ts';
import { unblockGroup, unblockNextLater } from '../cancellation/unblock.ts';
import { NOT_ITS_CODE, keepOpen, refusesSuccess } from '../history/guard.ts';
import { amend, raise } from '../lifecycle/raise.ts';
import type { Acked } from '../lifecycle/reports.ts';
import { completeJob, lacksResult } from '../lifecycle/reports.ts';
import { jobAt, placeAt } from '../places.ts';
import { completePlainJob } from '../ranges/plain-jobs.ts';
import { awaitsResult, isJobFor, isOpenState, isWithheld, leaseMark } from '../records/record.ts';
import { fitError, fitProgress } from '../records/room.ts';
import { Jobs } from '../records/state.ts';
import { sweepJobs } from '../sweep.ts';
import { publicErrors } from './failures.ts';
import { hasCancelled, returnJobs } from './moves.ts';

/** An overtaken job waits at least this long for its own ack, also if its lease has ended or it has none. */
const OVERTAKEN_US_MIN = 2_000_000;

type Report = JobReport | null | undefined;

/** See `JobHooks.settling`. */
export function settleBatch<T extends CursorMove>(
  context: PlanContext,
  { cursorRow, command, marks }: AckedBatch,
  move: MoveCursor<T>,
): T {
  const { state } = context;
  const { cursors, partitions } = state;
  const at = ownerOf(state, cursorRow);
  const from = Math.max(cursors.next.get(cursorRow), partitions.logStart.get(at.row));
  const [heldFrom, heldTo] = leasedRange(state, at.group, cursorRow);
  const isCompleted = (item: number): boolean => command.statuses[item] === ACK_STATUS.COMPLETED;
  const acker = heldTo > 0 ? leaseMark(cursors.leaseId(cursorRow)) : undefined;
  const leaseEndUs = heldTo && cursors.deliveries.leaseExpiresUs.get(cursorRow);
  // An ack of whole leases has no items, so it overtakes nothing.
  const resultDueUs =
    'kind' in command ? Math.max(state.nowUs + OVERTAKEN_US_MIN, leaseEndUs) : undefined;
  const errors = publicErrors(state, at, command.errors, marks);
  // Failures come first, because a dead letter ends its job.
  marks.items.forEach((item, i) => {
    if (!isCompleted(item) && heldTo > 0) noteSignal(context, at, marks.offsets[i]!, command, item);
  });
  const barrier = barrierOf(state, at, Math.max(from, heldFrom), { command, marks });
  const result = move(errors, barrier);
  if (result.delayedOffset !== undefined && at.group.queue.jobCount > 0)
    noteRetryDelay(context, at, result.delayedOffset, cursors.backoffUntilUs(cursorRow));
  const next = cursors.next.get(cursorRow);
  marks.items.forEach((item, i) => {
    const offset = marks.offsets[i]!;
    if (isCompleted(item) && offset >= from && offset < next)
      complete(context, at, offset, command.reports?.[item], { acker });
  });
  sweep(context, at, [from, Math.min(heldFrom, next)], { cause: 'conflated' });
  sweep(context, at, [Math.max(from, heldFrom), Math.min(next, heldTo || next)], {
    cause: 'acked',
    acker,
    resultDueUs,
  });
  if (barrier?.isCompleted && barrier.offset === next) keepAt(context, at, next);
  clearProvisional(context, at);
  if (!cursors.hasLease(cursorRow)) {
    returnJobs(context, at, [Math.max(next, heldFrom), heldTo], true);
    if (next < heldTo) unblockGroup(context, at, next);
  }
  if (hasCancelled(state, at.row)) unblockNextLater(context, at);
  return result;
}

/** The first guarded job that an ack could pass, without a failure or with a report that must not end it. */
function barrierOf(
  state: State,
  at: GroupAt,
  from: number,
  { command, marks: { offsets, items } }: Omit<AckedBatch, 'cursorRow'>,
): Barrier | undefined {
  const guarded = state.feature(GuardedMessages);
  let offset = guarded.next(at, from);
  if (offset === Infinity) return undefined;
  const named = Map.groupBy(items, (_, i) => offsets[i]!);
  let [passedTo, completedTo] = [0, 0];
  items.forEach((item, i) => {
    const [status, end] = [command.statuses[item], offsets[i]! + 1];
    if (status !== ACK_STATUS.RETRY) passedTo = Math.max(passedTo, end);
    if (status === ACK_STATUS.COMPLETED) completedTo = Math.max(completedTo, end);
  });
  for (; offset < passedTo; offset = guarded.next(at, offset + 1)) {
    const own = named.get(offset) ?? [];
    if (own.some((item) => command.statuses[item] !== ACK_STATUS.COMPLETED)) continue;
    if (refusesSuccess(jobAt(state, at, offset), command.reports?.[own[0] ?? -1]))
      return { offset, isCompleted: offset < completedTo };
  }
  return undefined;
}

function keepAt(context: PlanContext, at: GroupAt, offset: number): void {
  keepOpen(context, jobAt(context.state, at, offset)!, NOT_ITS_CODE);
  stopAtHeld(context, at, offset);
}

/** See `JobHooks.completingLease`. */
export function completeLease(context: PlanContext, cursorRow: number, named?: NamedBatch): void {
  const { state } = context;
  const at = ownerOf(state, cursorRow);
  const [from, toExclusive] = leasedRange(state, at.group, cursorRow);
  const acked = {
    acker: leaseMark(state.cursors.leaseId(cursorRow)),
  };
  for (let offset = from; named?.reports && offset < toExclusive; offset += 1) {
    const report = named.reports[named.first + offset - from];
    if (report) complete(context, at, offset, report, acked);
  }
  const retained = Math.max(from, state.partitions.logStart.get(at.row));
  sweep(context, at, [retained, toExclusive], { cause: 'acked', ...acked });
}

/** See `JobHooks.settlingHandout`. */
export function settleHandout(
  context: PlanContext,
  row: number,
  command: AckReports,
  item: number,
): HandoutVerdict {
  const { state } = context;
  const { handouts } = state;
  const [at, offset] = [ownerOf(state, handouts.cursorOf(row)), handouts.offset.get(row)];
  const [status, report] = [command.statuses[item]!, command.reports?.[item]];
  const errors =
    command.errors && publicErrors(state, at, command.errors, { items: [item], offsets: [offset] });
  const acked = { acker: handouts.attempt.get(row) || undefined };
  if (status === ACK_STATUS.COMPLETED && completePlain(context, at, offset, report, acked))
    return { status, errors };
  const job = jobAt(state, at, offset);
  if (job?.state === 'completed') amend(context, job, { kind: 'settled' });
  if (isWithheld(job)) return { status: ACK_STATUS.COMPLETED, errors };
  if (status !== ACK_STATUS.COMPLETED) noteSignal(context, at, offset, command, item);
  else if (refusesSuccess(job, report)) {
    keepAt(context, at, offset);
    return { status: undefined, errors };
  } else if (isOpenState(job?.state)) completeJob(context, job!, report, acked);
  return { status, errors };
}

/** See `JobHooks.ackedLate`. */
export function followLateAck(
  context: PlanContext,
  command: AckCommand,
  item: number,
  offset: number | undefined,
): string | undefined {
  const { state, scope } = context;
  const jobs = state.feature(Jobs);
  const [report, partition] = [command.reports?.[item], command.partitions[item]!];
  const row = scope.partitionRow(partition);
  const placed =
    offset === undefined || row === 0 ? undefined : jobs.at(placeAt(state, row, offset));
  if (command.statuses[item] !== ACK_STATUS.COMPLETED) {
    const at = { group: state.queueOf(row)!.groupByName(command.group)!, row };
    if (placed?.phase === 'overtaken' && placed.runner === at.group.number)
      raise(context, placed, { kind: 'withdrawn' });
    noteSignal(context, at, offset!, command, item);
    return (
      publicErrors(state, at, command.errors, { items: [item], offsets: [offset!] })?.[item] ??
      undefined
    );
  }
  const job = report?.id === undefined ? placed : jobs.find(scope.tenant, report.id);
  if (job === undefined || !lacksResult(job) || !isJobFor(job, command.group)) return undefined;
  const isNews = report?.result !== undefined || awaitsResult(job);
  if (
    isNews &&
    job.places.some((it) => it.partition === partition && it.offset === (offset ?? it.offset))
  )
    completeJob(context, job, report);
  return undefined;
}

function ownerOf({ cursors, groups }: State, cursorRow: number): GroupAt {
  return {
    group: groups.get(cursors.index.groupOf(cursorRow))!,
    row: cursors.index.partitionOf(cursorRow),
  };
}

function sweep(
  context: PlanContext,
  { group, row }: GroupAt,
  [from, toExclusive]: readonly [number, number],
  how: Acked & { readonly cause: 'acked' | 'conflated' },
): void {
  if (from < toExclusive)
    sweepJobs(context, group.queue.tenant, {
      ...how,
      from: placeAt(context.state, row, from),
      toExclusive,
      group: group.name,
    });
}

/** Completes the job at an offset, if the group has an open one there. */
function complete(
  context: PlanContext,
  at: GroupAt,
  offset: number,
  report: Report,
  acked: Acked,
): void {
  if (completePlain(context, at, offset, report, acked)) return;
  const job = jobAt(context.state, at, offset);
  if (isOpenState(job?.state)) completeJob(context, job!, report, acked);
}

function completePlain(
  context: PlanContext,
  { group, row }: GroupAt,
  offset: number,
  report: Report,
  acked: Acked,
): boolean {
  const { state } = context;
  const { queue, partition } = placeAt(state, row, offset);
  const serial = state.feature(Jobs).places.serialAt({ queue, partition, offset });
  return completePlainJob(context, group, { queue, partition, offset, serial }, report, acked);
}

/** Stores the error and progress of an item that does not complete its job. */
function noteSignal(
  context: PlanContext,
  at: GroupAt,
  offset: number,
  { statuses, errors, reports }: AckReports,
  item: number,
): void {
  const job = jobAt(context.state, at, offset);
  if (job === undefined || !isOpenState(job.state)) return;
  const text = errors?.[item];
  const noted = raise(context, job, {
    kind: statuses[item] === ACK_STATUS.RETRY ? 'reported' : 'attemptFailed',
    error: text ? fitError(context, job, text) : job.error,
    progress: fitProgress(context, job, reports?.[item]?.progress),
  });
  endBackoffLater(context, noted, at, offset);
}
