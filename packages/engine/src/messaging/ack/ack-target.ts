// Handles one ack target: checks its lease, finds the offsets of its items, and gives the verdicts that do not depend
// on how the batch is settled (wire contract §3.2, steps 1 to 4).

import { ACK_ERROR, ACK_LEASE, ACK_STATUS, ID_WORDS } from '@queen-ts/protocol';
import type { AckCommand } from '@queen-ts/protocol';
import type { DeadLetterRange } from '../../state/dead-letters.ts';
import type { GroupAt } from '../../state/job-hooks.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { holdsLease, isConflated } from '../pop/leases.ts';
import { searchAhead, searchBatch, searchConsumed } from './ack-search.ts';
import type { AckVerdicts, AckWork, FoundCursor } from './ack-work.ts';
import { noteOvertaken, settleOvertaken, unnamedRanges } from './overtaken.ts';
import { deadLettersCostMax, settle } from './settle.ts';
import type { Marks, Settling } from './settle.ts';

/** The dead letters that a repeated ack searches for the ones it wrote. */
const DEAD_LETTERS_SEARCHED_MAX = 65_536;

/** The cost of looking at one dead letter, in bytes. */
const DEAD_LETTER_COST_BYTES = 16;

/** The parents of other groups that an ack without a lease may pass. */
const PARENTS_SEARCHED_MAX = 1000;

/** The result of searching a target's batch. */
interface ResolvedPlace {
  readonly queue: QueueState;
  readonly partitionRow: number;
  readonly next: number;
  /** False if the budget ran out before the end of the batch. */
  readonly isWhole: boolean;
  /** An offset that represents the part of a leased batch that retention removed, or -1. */
  readonly removed: number;
}

/** A target that has been decided but not yet applied. */
export interface ExaminedTarget {
  readonly work: AckWork;
  readonly settling: Settling;
}

/** Decides one target and applies its effects. */
export function settleTarget(context: PlanContext, work: AckWork): void {
  work.budget.beginTarget();
  const found = findCursor(context, work);
  if (typeof found === 'number') {
    refuseTarget(work, found);
    return;
  }
  if (!holdsLease(context.state, work.command, work.target.items[0]!, found.cursorRow)) {
    judgeUnheldLease(context, work, found);
    settleOvertaken(context, work, found, work.target.items);
    return;
  }
  const settling = resolveTarget(context, work, found);
  if (settling !== undefined) settleExamined(context, { work, settling });
  const { items } = work.target;
  if (settling?.marks.items.length === items.length) return;
  const marked = new Set(settling?.marks.items);
  settleOvertaken(
    context,
    work,
    found,
    items.filter((item) => !marked.has(item)),
  );
}

/**
 * Decides one target of a transaction without changing the state. Every lease that an item names must be held and must
 * cover the item's message; other items get an error. Returns undefined if there is nothing to settle.
 */
export function examineTarget(context: PlanContext, work: AckWork): ExaminedTarget | undefined {
  const { state } = context;
  const { command, target, verdicts, budget } = work;
  if (budget.isSpent) {
    refuseTarget(work, ACK_ERROR.TOO_MUCH);
    return undefined;
  }
  budget.beginTarget();
  const found = findCursor(context, work);
  if (typeof found === 'number') {
    refuseTarget(work, found);
    return undefined;
  }
  for (const item of target.items) {
    if (!holdsLease(state, command, item, found.cursorRow)) {
      verdicts.errors[item] = ACK_ERROR.INVALID_LEASE;
    }
  }
  const settling = resolveTarget(context, work, found);
  for (const item of target.items) {
    const isNoopUnderLease = verdicts.noops[item] === 1 && !namesNoLease(command, item);
    if (isNoopUnderLease) verdicts.errors[item] = ACK_ERROR.UNRESOLVABLE;
  }
  if (settling === undefined) return undefined;
  // A single dead letter is written whatever its size.
  context.letters.bytesLeft -= deadLettersCostMax(context, settling);
  if (context.letters.bytesLeft < 0 && settling.marks.items.length > 1) {
    refuseTarget(work, ACK_ERROR.TOO_MUCH);
  }
  return { work, settling };
}

/** Applies what was decided for a target. */
export function settleExamined(context: PlanContext, examined: ExaminedTarget): void {
  const { work, settling } = examined;
  const { command, target, verdicts } = work;
  const unnamed = unnamedRanges(context.state, settling);
  const result = settle(context, settling);
  if (unnamed !== undefined) noteOvertaken(context, settling.cursorRow, unnamed);
  if (result.stoppedAt !== undefined) refuseFrom(settling.marks, verdicts, result.stoppedAt);
  target.items.forEach((item) => {
    if (result.isReleased) verdicts.leaseReleased[item] = 1;
    if (verdicts.errors[item] !== ACK_ERROR.NONE) return;
    const isDeadLettered = result.deadLettered > 0 && asksForDeadLetter(command.statuses[item]!);
    verdicts.deadLettered[item] = isDeadLettered ? 1 : 0;
  });
}

/** Refuses the items from `offset` on, where the room for dead letters ran out. They will be delivered again. */
function refuseFrom({ items, offsets }: Marks, verdicts: AckVerdicts, offset: number): void {
  items.forEach((item, i) => {
    if (offsets[i]! >= offset) verdicts.errors[item] = ACK_ERROR.TOO_MUCH;
  });
}

/** Returns the cursor of a target, or an `ACK_ERROR` if it has none. */
function findCursor(
  { state, scope }: PlanContext,
  { command, target }: AckWork,
): FoundCursor | number {
  const partitionRow = state.partitions.numbers.get(target.partition);
  // The partition may have been removed since the previous step.
  const queue = scope.queueOf(partitionRow);
  if (queue === undefined) return ACK_ERROR.UNKNOWN_PARTITION;
  const group = queue.groupByName(command.group);
  if (group?.isPopMode === true) {
    const isNamed = command.leaseKinds[target.items[0]!] === ACK_LEASE.NAMED;
    return isNamed ? ACK_ERROR.NO_RECEIPT : ACK_ERROR.RECEIPT_REQUIRED;
  }
  const cursorRow = group === undefined ? 0 : state.cursors.find(partitionRow, group.number);
  if (group === undefined || cursorRow === 0) return ACK_ERROR.UNRESOLVABLE;
  return { queue, group, partitionRow, cursorRow };
}

/**
 * Finds the offsets of a target's items, and gives verdicts to those outside its batch.
 * Retention does not wait for leases. If it has removed the start of a leased batch, an id that is not in the rest
 * counts as removed. This loses no message, because such an item settles only offsets that are gone.
 */
function resolveTarget(
  context: PlanContext,
  work: AckWork,
  { queue, group, partitionRow, cursorRow }: FoundCursor,
): Settling | undefined {
  const { cursors, partitions } = context.state;
  const { command, target } = work;
  const from = cursors.next.get(cursorRow);
  const isLeased = cursors.hasLease(cursorRow);
  const toExclusive = isLeased
    ? cursors.deliveries.leaseToExclusive.get(cursorRow)
    : partitions.tail.get(partitionRow);
  context.matcher.start(command, target.items);
  let isWhole = true;
  const range = { partitionRow, from, toExclusive };
  // The delivered message comes first, because one that the pop skipped may have the same id.
  if (isLeased && isConflated(context.state, group, cursorRow))
    searchBatch(context, { ...range, from: Math.max(from, toExclusive - 1) });
  if (isLeased && !group.conflation) searchBatch(context, range);
  else if (context.matcher.unresolved > 0) isWhole = searchAhead(context, work, range);
  const heldFrom = cursors.heldFrom(cursorRow);
  const removedTo = Math.min(partitions.logStart.get(partitionRow), toExclusive);
  const isHeld = command.acceptsLate ? isLeased : cursors.isLeased(cursorRow, context.state.nowUs);
  const removed = isHeld && heldFrom < removedTo ? removedTo - 1 : -1;
  if (!isLeased && queue.jobCount > 0)
    refuseFromParent(context, work, { group, row: partitionRow }, from);
  const marks = collectMarks(context, work, { queue, partitionRow, next: from, isWhole, removed });
  return marks === undefined ? undefined : { queue, cursorRow, marks, command };
}

/** No worker holds the next step of a parent while the cursor has no lease, so no ack may complete or pass it. */
function refuseFromParent(
  { state, matcher, jobs }: PlanContext,
  { target, verdicts }: AckWork,
  at: GroupAt,
  next: number,
): void {
  const from = Math.max(next, state.partitions.logStart.get(at.row));
  const last = target.items.reduce((max, _, i) => Math.max(max, matcher.offset(i)), -1);
  const end = jobs.unsteppedEnd(at, from, last + 1, PARENTS_SEARCHED_MAX);
  target.items.forEach((item, position) => {
    if (matcher.offset(position) >= end) verdicts.errors[item] = ACK_ERROR.INVALID_LEASE;
  });
}

function namesNoLease(command: AckCommand, item: number): boolean {
  return command.leaseKinds[item] === ACK_LEASE.NONE;
}

/** Gives the verdicts for a lease that is no longer held. Only a repeat of the ack that settled it succeeds. */
function judgeUnheldLease(context: PlanContext, work: AckWork, cursor: FoundCursor): void {
  const { state, matcher } = context;
  const { command, target, verdicts } = work;
  const { cursors } = state;
  const { cursorRow } = cursor;
  const at = target.items[0]! * ID_WORDS;
  const settled = cursors.settledLeaseId(cursorRow);
  const toExclusive = cursors.settledToExclusive.get(cursorRow);
  if (toExclusive === 0 || settled.some((word, i) => word !== command.leaseIds[at + i])) {
    refuseTarget(work, ACK_ERROR.INVALID_LEASE);
    return;
  }
  const from = cursors.settledFrom.get(cursorRow);
  matcher.start(command, target.items);
  const { partitionRow } = cursor;
  const range = { partitionRow, from, toExclusive };
  if (cursor.group.conflation) searchAhead(context, work, range);
  else searchBatch(context, range);
  const group = cursor.group.number;
  const hasDeadLetter = hasDeadLetterIn(state, partitionRow, { group, from, toExclusive });
  target.items.forEach((item, position) => {
    if (matcher.offset(position) < 0) {
      verdicts.errors[item] = ACK_ERROR.INVALID_LEASE;
      return;
    }
    verdicts.leaseReleased[item] = 1;
    const status = command.statuses[item]!;
    const mayBeDropped = status === ACK_STATUS.FAILED && !cursor.queue.keepsDeadLetters;
    // This is no repeat: the message was completed, and the worker must not take its failure for recorded.
    if (status !== ACK_STATUS.COMPLETED && !hasDeadLetter && !mayBeDropped)
      verdicts.errors[item] = ACK_ERROR.UNRESOLVABLE;
    verdicts.noops[item] = status === ACK_STATUS.COMPLETED ? 1 : 0;
    if (cursor.group.queue.jobCount > 0)
      (verdicts.noopOffsets ??= new Map()).set(item, matcher.offset(position));
    verdicts.deadLettered[item] = asksForDeadLetter(status) && hasDeadLetter ? 1 : 0;
  });
}

/** Whether the newest dead letters of a partition include one of the group in a range. */
function hasDeadLetterIn(state: State, partitionRow: number, range: DeadLetterRange): boolean {
  const { deadLetters, openBlocks } = state;
  const searched = Math.min(deadLetters.count, DEAD_LETTERS_SEARCHED_MAX);
  openBlocks.charge(searched * DEAD_LETTER_COST_BYTES);
  return deadLetters.hasIn(partitionRow, range, DEAD_LETTERS_SEARCHED_MAX);
}

/** Gives verdicts to unresolved items and returns the others with their offsets, or undefined if there are none. */
function collectMarks(
  context: PlanContext,
  work: AckWork,
  place: ResolvedPlace,
): Marks | undefined {
  const { matcher } = context;
  const { next, removed } = place;
  const { command, target, verdicts } = work;
  if (matcher.unresolved > 0) judgeUnresolved(context, work, place);
  const offsets: number[] = [];
  const items: number[] = [];
  target.items.forEach((item, position) => {
    const found = matcher.offset(position);
    const offset = found < 0 ? removed : found;
    if (offset < next || verdicts.errors[item] !== ACK_ERROR.NONE) return;
    offsets.push(offset);
    items.push(item);
  });
  return items.length === 0 ? undefined : { offsets, items, statuses: command.statuses };
}

/** Gives verdicts to ids outside the batch. A completed one succeeds if its message is below the cursor. */
function judgeUnresolved(context: PlanContext, work: AckWork, place: ResolvedPlace): void {
  const { matcher } = context;
  const { command, target, verdicts } = work;
  const { queue, partitionRow, next, isWhole, removed } = place;
  const isOpen = (position: number): boolean =>
    matcher.offset(position) < 0 &&
    command.statuses[target.items[position]!] === ACK_STATUS.COMPLETED;
  const isKnown = isWhole && searchConsumed(context, work, { queue, partitionRow, next, isOpen });
  target.items.forEach((item, position) => {
    if (verdicts.noops[item] === 1) return;
    const offset = matcher.offset(position);
    const isCompleted = command.statuses[item] === ACK_STATUS.COMPLETED;
    if (offset >= next) return;
    if (offset >= 0 && queue.jobCount > 0) (verdicts.noopOffsets ??= new Map()).set(item, offset);
    if (offset >= 0 && isCompleted) verdicts.noops[item] = 1;
    else if (isKnown && removed >= 0) return;
    else verdicts.errors[item] = isKnown ? ACK_ERROR.UNRESOLVABLE : ACK_ERROR.TOO_MUCH;
  });
}

function asksForDeadLetter(status: number): boolean {
  return status === ACK_STATUS.FAILED || status === ACK_STATUS.DLQ;
}

/** Refuses all items of a target. */
export function refuseTarget(
  { target, verdicts }: Pick<AckWork, 'target' | 'verdicts'>,
  error: number,
): void {
  for (const item of target.items) verdicts.errors[item] = error;
}
