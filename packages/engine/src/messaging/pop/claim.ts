// The general code for claiming from one partition. It takes the visible messages after the cursor, as far as the
// budget allows, and leases or commits them (wire contract §2.5, §2.6).

import { ZERO_ID } from '@queen-ts/protocol';
import type { CursorPutEffect, EmptyReason, PopCommand } from '@queen-ts/protocol';
import { newCursor } from '../../state/cursors.ts';
import { unsettledRun } from '../../state/handouts.ts';
import { incremented } from '../../state/numbers.ts';
import { PartitionPauses } from '../../state/partition-pauses.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { GroupState } from '../../state/queue-state.ts';
import { keepLeaseTimer, noteBackoff, arm } from '../../state/readiness.ts';
import type { State } from '../../state/state.ts';
import { claimWithinRate } from '../flow-control/throttle.ts';
import {
  copyOf,
  movedTo,
  NO_ATTEMPT,
  readCursor,
  released,
  withRetries,
} from '../groups/cursor-row.ts';
import { putCursor } from '../groups/moves.ts';
import { passNextSkipped, passSkipped, stopAtHeld } from '../groups/skipping.ts';
import { claimShared } from '../pop-mode/claim.ts';
import { keepGuarded } from './job-claims.ts';
import { BatchLimits } from './batch-limits.ts';
import { limitForJobs, recordClaim, takeWithinBudget } from './budget.ts';
import { leaseEndUs, seedOfTarget, visibleEnd } from './claiming.ts';
import type { Claiming, ClaimTarget } from './claiming.ts';
import { countExpiry, mustBeAlone } from './expiries.ts';
import { holdsForeignKey } from './foreign-key.ts';
import { SCANS_PER_SKIP, claimEnd, keptOffsets, takeOffsets } from './gaps.ts';
import { leaseStartUs } from './leases.ts';
import { noteLimited, reserveSolo } from './solo.ts';
import type { TakenSpans } from './spans.ts';

/** Writing this many bytes of dead letters counts as one scan. */
const COST_BYTES_PER_SCAN = 256;

/** Most hand-outs without a message that one move of an ordered cursor drops. */
const REMOVED_STEP = 1024;

/** Claims from a partition. Returns undefined if it claimed something, and otherwise the reason. */
export function claimPartition(
  context: PlanContext,
  claiming: Claiming,
  target: ClaimTarget,
): EmptyReason | undefined {
  // The reason `paused` would tell a worker that its whole group is paused.
  if (isPaused(context.state, target))
    return claiming.pause?.scope === 'partition' ? 'paused' : 'delayed';
  const rate = claiming.partitionRate;
  if (rate === undefined) return claimVisible(context, claiming, target);
  return claimWithinRate(context, claiming, { ...target, rate }, () =>
    claimVisible(context, claiming, target),
  );
}

function isPaused(state: State, { group, row }: ClaimTarget): boolean {
  return state.feature(PartitionPauses).get(group, row, state.nowUs) !== undefined;
}

function claimVisible(
  context: PlanContext,
  claiming: Claiming,
  target: ClaimTarget,
): EmptyReason | undefined {
  const claim = target.group.isPopMode ? claimShared : claimOrdered;
  if (target.queue.jobCount > 0) limitForJobs(claiming);
  do {
    const result = claim(context, claiming, target);
    if (typeof result !== 'number') return result;
    claiming.scansLeft -= result * SCANS_PER_SKIP;
  } while (claiming.scansLeft > 0);
  claiming.isCut = true;
  arm(context.state, target.group, target.row);
  return 'empty';
}

/** A number says that it has moved the cursor instead, with so much work, and must be called again. */
function claimOrdered(
  context: PlanContext,
  claiming: Claiming,
  target: ClaimTarget,
): EmptyReason | number | undefined {
  const { state, jobs } = context;
  const { group, row } = target;
  const hasJobs = target.queue.jobCount > 0;
  const { partitions, cursors, skips } = state;
  const cursorRow = cursors.find(row, group.number);
  const blocked = blockedBy(state, group, cursorRow);
  if (blocked !== undefined) return blocked;
  const costBytes = state.openBlocks.costBytes;
  const hasExpired = countExpiry(context, group, cursorRow);
  claiming.scansLeft -= Math.ceil((state.openBlocks.costBytes - costBytes) / COST_BYTES_PER_SCAN);
  if (hasExpired && (isPaused(state, target) || noteBackoff(state, cursorRow, group)))
    return 'delayed';
  const next = nextOffset(state, target, cursorRow);
  const retained = Math.max(next, partitions.logStart.get(row));
  // The messages after the cursor have no gaps, unless pop mode has settled some of them.
  const isWhole = group.handouts === 0 || cursorRow === 0;
  if (!isWhole && skipManyRemoved(context, cursorRow, retained)) return REMOVED_STEP;
  const rest = isWhole
    ? undefined
    : unsettledRun(state.handouts, cursorRow, retained, claiming.messagesLeft + 1);
  const start = rest === undefined ? retained : rest.from;
  if (start >= partitions.tail.get(row)) {
    if (cursorRow !== 0 && next < start) skipRemoved(context, cursorRow, start);
    return 'empty';
  }
  if (passSkipped(context, target, start)) return 1;
  let visibleTo = visibleEnd(state, target.queue, { row, from: start });
  if (visibleTo < 0) return 'window';
  if (start >= visibleTo) return 'delayed';
  // Conflation does not skip a job that has steps.
  if (hasJobs && group.conflation && jobs.unsteppedEnd(target, start, start + 1, 1) === start)
    visibleTo = start + 1;
  const stopAt = group.conflation ? skips.nextHeld(target, start) : start;
  if (stopAt < visibleTo && stopAtHeld(context, target, stopAt)) return 'delayed';
  const end = group.conflation
    ? skips.keptEnd(target, start, visibleTo)
    : claimEnd(state, target, start, visibleTo, claiming.messagesLeft);
  const cursor =
    cursorRow === 0
      ? newCursor(partitions.number.get(row), group.number, next)
      : readCursor(state, cursorRow);
  const from = group.conflation ? end - 1 : start;
  const isSolo = !claiming.command.autoAck && mustBeAlone(group, cursor, from);
  if (isSolo && !reserveSolo(state, claiming, target)) return 'empty';
  const batchTo =
    hasJobs && !group.conflation ? state.feature(BatchLimits).endOf(target, start) : end;
  const visible = Math.min(end, rest?.toExclusive ?? end, batchTo);
  if (hasJobs && claiming.command.autoAck && keepGuarded(context, target, from, visible)) return 1;
  return deliver(context, claiming, target, { cursor, start, from, toExclusive: visible });
}

/** What a claim may take. `from` is its first message, and only conflation lets its lease `start` before that. */
interface Offer {
  readonly cursor: CursorPutEffect;
  readonly start: number;
  readonly from: number;
  readonly toExclusive: number;
}

function deliver(
  context: PlanContext,
  claiming: Claiming,
  target: ClaimTarget,
  offer: Offer,
): EmptyReason | undefined {
  const { state, jobs } = context;
  const { queue, row } = target;
  const { cursor, from } = offer;
  const { autoAck } = claiming.command;
  const hasJobs = queue.jobCount > 0;
  const taken = hasJobs
    ? takeJobs(context, claiming, target, offer)
    : takeWithinBudget(context, claiming, row, from, offer.toExclusive);
  const { spans, toExclusive } = taken;
  if (holdsForeignKey(state, claiming.command, row, spans)) {
    return leaveForeign(state, claiming, target);
  }
  let marks = hasJobs && autoAck ? jobs.delivered(target, spans, 'autoAck') : undefined;
  const attempt = autoAck
    ? commit(context, cursor, toExclusive)
    : lease(context, claiming, target, { cursor, from: offer.start, toExclusive });
  if (autoAck) passNextSkipped(context, target);
  else if (hasJobs) marks = jobs.delivered(target, spans, 'lease');
  // Skipped offsets at the end are no sign that the bytes have run out.
  const end = state.skips.isSkipped(target, toExclusive) ? toExclusive : offer.toExclusive;
  recordClaim(state, claiming, { queue, row, from, end, attempt, jobs: marks }, taken);
  if (!context.hasRoom()) claiming.bytesLeft = 0;
  return undefined;
}

/** Finds the messages of a range that fit the budget, and whose records fit the entry. */
function takeJobs(
  context: PlanContext,
  claiming: Claiming,
  target: ClaimTarget,
  range: Offer,
): TakenSpans {
  const { from, toExclusive } = range;
  const countMax = claiming.messagesLeft;
  const offsets = keptOffsets(context, claiming, target, { from, toExclusive, countMax });
  const wanted = offsets ? offsets.at(-1)! + 1 : Math.min(toExclusive, from + countMax);
  const end = context.jobs.fittingEnd(target, from, wanted, { bytes: context.roomBytes });
  if (offsets === undefined) return takeWithinBudget(context, claiming, target.row, from, end);
  return takeOffsets(
    context,
    claiming,
    target.row,
    offsets.filter((offset) => offset < end),
  );
}

/** Why an ordered group may not claim from a partition, whatever messages it holds. */
function blockedBy(state: State, group: GroupState, cursorRow: number): EmptyReason | undefined {
  const isLeased = cursorRow !== 0 && state.cursors.isLeased(cursorRow, state.nowUs);
  // If time was set back after the lease's timer fired, nothing else would make the partition ready again.
  if (isLeased) keepLeaseTimer(state, cursorRow, group);
  if (isLeased) return 'leased';
  return noteBackoff(state, cursorRow, group) ? 'delayed' : undefined;
}

/**
 * Leaves a partition to a node that can decrypt it. It ends the pop, because other partitions probably have the same
 * key.
 */
function leaveForeign(state: State, claiming: Claiming, { group, row }: ClaimTarget): EmptyReason {
  const ordinal = state.partitions.ordinal.get(row);
  if (group.seat?.isActive) group.seat.offer(ordinal);
  else if (group.isRegistered && ordinal < group.walkFrom) group.ready.push(ordinal);
  claiming.isForeign = true;
  claiming.partitionsLeft = 0;
  return 'empty';
}

/**
 * How many messages a claim would find in a partition, ignoring the budget. It is Infinity if some are due for
 * redelivery, because those never wait for a fuller batch.
 */
export function countVisible(state: State, target: ClaimTarget): number {
  const { group, queue, row } = target;
  if (isPaused(state, target)) return 0;
  const cursorRow = state.cursors.find(row, group.number);
  if (cursorRow !== 0 && state.cursors.isLeased(cursorRow, state.nowUs)) return 0;
  if (!group.isPopMode && state.cursors.backoffUntilUs(cursorRow) > state.nowUs) return 0;
  if (state.handouts.phases.ready(cursorRow) > 0) return Infinity;
  const fresh = state.handouts.fresh(cursorRow, nextOffset(state, target, cursorRow));
  const start = Math.max(fresh, state.partitions.logStart.get(row));
  if (start >= state.partitions.tail.get(row)) return 0;
  return Math.max(0, visibleEnd(state, queue, { row, from: start }) - start);
}

/** A cheap test of whether a group may find messages in a partition. It can give false positives. */
export function mayClaim(state: State, group: GroupState, row: number): boolean {
  const { partitions, cursors } = state;
  const tail = partitions.tail.get(row);
  const cursorRow = group.cursors === 0 ? 0 : cursors.find(row, group.number);
  if (cursorRow !== 0) return cursors.next.get(cursorRow) < tail;
  return partitions.logStart.get(row) < tail && partitions.lastAppendUs.get(row) >= group.fromUs;
}

function nextOffset(state: State, target: ClaimTarget, cursorRow: number): number {
  return cursorRow === 0 ? seedOfTarget(state, target) : state.cursors.next.get(cursorRow);
}

/** Moves a cursor past the messages that retention removed before the group got them. */
function skipRemoved(context: PlanContext, cursorRow: number, next: number): void {
  putCursor(context, {
    ...released(movedTo(readCursor(context.state, cursorRow), next)),
    ...NO_ATTEMPT,
  });
}

/** Passes one step of the hand-outs below `retained`, if more than that are left from pop mode. */
function skipManyRemoved(context: PlanContext, cursorRow: number, retained: number): boolean {
  const { handouts } = context.state;
  let row = handouts.first(cursorRow);
  for (let count = 0; row !== 0 && handouts.offset.get(row) < retained; count += 1) {
    if (count === REMOVED_STEP) {
      skipRemoved(context, cursorRow, handouts.offset.get(row));
      return true;
    }
    row = handouts.next(row);
  }
  return false;
}

/** Commits on delivery, without a lease. Returns the attempt, which is always the first. */
function commit(context: PlanContext, cursor: CursorPutEffect, toExclusive: number): number {
  putCursor(context, { ...released(movedTo(cursor, toExclusive)), ...NO_ATTEMPT });
  return 1;
}

function lease(
  context: PlanContext,
  claiming: Claiming,
  target: ClaimTarget,
  batch: {
    readonly cursor: CursorPutEffect;
    readonly from: number;
    readonly toExclusive: number;
  },
): number {
  const { cursor } = batch;
  const { command } = claiming;
  // A conflated delivery counts its attempts at the cursor, so a newer message does not reset them.
  const attemptFrom = target.group.conflation ? cursor.next : batch.from;
  const isRepeat = cursor.attemptCount > 0 && cursor.attemptFrom === attemptFrom;
  const attemptCount = isRepeat ? incremented(cursor.attemptCount) : 1;
  // A retry count that names no message belongs to the one at the cursor, which retention may have removed.
  const isUnnamed = (cursor.retries?.failedToExclusive ?? 0) === 0;
  const isCountStale = isUnnamed && batch.from > cursor.next && !isRepeat;
  const leased = copyOf(
    cursor.retries === undefined
      ? cursor
      : withRetries(cursor, { soloLease: 0, backoffUntilUs: 0 }),
  );
  if (isCountStale) leased.retryCount = 0;
  leased.leaseId = command.leaseId;
  leased.leaseExpiresUs = leaseEndUs(context.state, claiming, target.queue);
  leased.leaseFrom = batch.from;
  leased.leaseToExclusive = batch.toExclusive;
  leased.leasedUs = leaseStartUs(context.state, target.group);
  leased.worker = command.shared?.worker ?? 0;
  leased.attemptFrom = attemptFrom;
  leased.attemptCount = attemptCount;
  putCursor(context, leased);
  noteLimited(context.state, claiming, target.group, target.row);
  return attemptCount;
}

/** The lease id for the response. It is zero if the pop committed on delivery or claimed nothing. */
export function responseLeaseId(claiming: Claiming): PopCommand['leaseId'] {
  const { command, claims } = claiming;
  return command.autoAck || claims.length === 0 ? ZERO_ID : command.leaseId;
}
