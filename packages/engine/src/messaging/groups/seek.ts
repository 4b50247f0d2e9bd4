// Plans a seek, which moves cursors forward or back to a timestamp, or to the end. It drops live
// leases, and resets counters, attempts and the last settled lease.

import { encodeUtf8 } from '@queen-ts/base';
import type {
  EndedDeliveries,
  Refused,
  SeekCommand,
  SeekOutcome,
  SeekTarget,
} from '@queen-ts/protocol';
import { newCursor } from '../../state/cursors.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { GroupState, QueueState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { stepOf } from '../../state/step.ts';
import { partitionsPerStep } from '../../state/work.ts';
import { forgetSkips } from '../delivery-notes/plan.ts';
import { endFailurePause } from '../flow-control/failure-pauses.ts';
import { forgetHandouts } from '../pop-mode/forget.ts';
import type { RowBudget } from '../pop-mode/forget.ts';
import { ensureKnown, refuseGroup } from './create.ts';
import { putCursor } from './moves.ts';

type Target = SeekTarget | { readonly kind: 'offset'; readonly offset: number };

/** The state of a seek while it is planned. */
interface Seeking {
  readonly command: Pick<SeekCommand, 'group' | 'countedBefore'> & { readonly target: Target };
  readonly queue: QueueState;
  readonly budget: RowBudget;
  ended: EndedDeliveries | undefined;
}

/** Plans one step of a seek. Cursors are created where they are missing. */
export function planSeek(context: PlanContext, command: SeekCommand): SeekOutcome | Refused {
  const { state } = context;
  const queue = context.scope.queueNamed(command.queue, command.group);
  if (queue === undefined) return notFound();
  const noGroup = refuseGroup(context, queue, command.group);
  if (noGroup !== undefined) return noGroup;
  const { from, budget } = stepOf(context, command);
  const isPopMode = queue.groupByName(command.group)?.isPopMode === true;
  const ended = command.endedBefore ?? (isPopMode ? { revoked: 0, clearedSettled: 0 } : undefined);
  const left = command.partition === undefined ? partitionsPerStep(budget, queue) : budget;
  const seeking = { command, queue, budget: { left }, ended };
  if (command.partition === undefined) return seekAll(context, seeking, from);
  const name = encodeUtf8(command.partition);
  const row = state.partitions.names.find(queue.number, name, 0, name.length);
  if (row === 0) return notFound();
  const isDone = seekPartition(context, seeking, row);
  return outcomeOf(seeking, isDone ? 1 : 0, isDone ? undefined : 0);
}

/** Moves one cursor to a retained offset or the tail, in one step however many hand-outs it has. */
export function seekToOffset(
  context: PlanContext,
  queue: QueueState,
  { group, row, offset }: { readonly group: string; readonly row: number; readonly offset: number },
): void {
  const isPopMode = queue.groupByName(group)?.isPopMode === true;
  const ended = isPopMode ? { revoked: 0, clearedSettled: 0 } : undefined;
  const command = { group, target: { kind: 'offset', offset } } as const;
  seekPartition(context, { command, queue, budget: { left: Infinity }, ended }, row);
}

/** Whether a group is in pop mode, or has something left from it. */
export function hasHandoutHistory(group: GroupState): boolean {
  return group.isPopMode || group.handouts > 0 || group.exits.length > 0;
}

function seekAll(context: PlanContext, seeking: Seeking, from: number): SeekOutcome {
  const { command, queue, budget } = seeking;
  const { partitions } = queue;
  let partitionsUpdated = command.countedBefore ?? 0;
  for (let ordinal = from; ordinal < partitions.end; ordinal += 1) {
    if (budget.left <= 0) return outcomeOf(seeking, partitionsUpdated, ordinal);
    const row = partitions.row(ordinal);
    const isDone = row === 0 || seekPartition(context, seeking, row);
    if (!isDone) return outcomeOf(seeking, partitionsUpdated, ordinal);
    budget.left -= 1;
    if (row !== 0) partitionsUpdated += 1;
  }
  return outcomeOf(seeking, partitionsUpdated, undefined);
}

/** Moves the cursor of a partition. Returns false if it got only part of the way. */
function seekPartition(context: PlanContext, seeking: Seeking, row: number): boolean {
  const { state } = context;
  const group = ensureKnown(context, seeking.queue, seeking.command.group);
  const target = offsetOf(state, row, seeking.command.target);
  endFailurePause(context, group, row);
  const partition = state.partitions.number.get(row);
  const cursorRow = state.cursors.find(row, group.number);
  const place = { group: group.number, partition };
  const hasSkipsLeft = cursorRow !== 0 && !forgetSkips(context, place, target, seeking.budget);
  if (hasSkipsLeft && seeking.budget.left !== Infinity) return false;
  // A group with pop mode history must also forget its hand-outs and exits; others need only a new
  // row.
  if (cursorRow === 0 || !hasHandoutHistory(group)) {
    putCursor(context, newCursor(partition, group.number, target));
    return true;
  }
  const { handouts, cursors } = state;
  const leased = handouts.leased(cursorRow);
  const settled = handouts.settledAhead(cursorRow, cursors.next.get(cursorRow));
  const fresh = handouts.fresh(cursorRow, cursors.next.get(cursorRow));
  const { isDone, next, skipped } = forgetHandouts(context, cursorRow, target, seeking.budget);
  putCursor(context, newCursor(partition, group.number, next));
  if (seeking.ended === undefined) return isDone;
  const passed = skipped + (isDone ? Math.max(0, target - fresh) : 0);
  if (passed > 0) group.count('skipped', passed);
  const { revoked, clearedSettled } = seeking.ended;
  const settledLeft = handouts.settledAhead(cursorRow, cursors.next.get(cursorRow));
  seeking.ended = {
    revoked: revoked + leased - handouts.leased(cursorRow),
    clearedSettled: clearedSettled + settled - settledLeft,
  };
  return isDone;
}

function outcomeOf(
  { ended }: Seeking,
  partitionsUpdated: number,
  next: number | undefined,
): SeekOutcome {
  return { kind: 'seek', found: true, partitionsUpdated, ended, next };
}

/**
 * Resolves a seek target. Timestamps are per append, so a timestamp resolves to an append's first
 * offset or to the tail.
 */
function offsetOf(state: State, row: number, target: Target): number {
  const { partitions, blocks } = state;
  if (target.kind === 'offset') return target.offset;
  if (target.kind === 'end') return partitions.tail.get(row);
  const sinceUs = state.calendar.logUs(target.atUs);
  return blocks.firstSince(row, sinceUs)?.baseOffset ?? partitions.tail.get(row);
}

function notFound(): SeekOutcome {
  return { kind: 'seek', found: false, partitionsUpdated: 0, next: undefined };
}
