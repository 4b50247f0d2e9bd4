// Drops hand-outs in bounded steps when their cursor is moved or removed. Each step leaves a valid
// cursor, so nothing is lost if the leader never plans the next: messages before the target are
// skipped from the lowest offset up, and those after it become fresh from the highest offset down.

import { EFFECT } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import { revokeCursor } from '../groups/moves.ts';

/** The number of rows that a step may still change. */
export interface RowBudget {
  left: number;
}

/** The progress of one step. */
export interface ForgetProgress {
  /** Whether the cursor's own effect can remove the remaining hand-outs within the budget. */
  readonly isDone: boolean;
  /** The cursor's offset after this step. */
  readonly next: number;
  /** Number of unsettled hand-outs that the cursor skips on the way to `next`. */
  readonly skipped: number;
}

/**
 * Revokes the receipts of a cursor, and forgets as many of its hand-outs as the budget allows. A cursor effect with
 * `next` must follow, unless the cursor is to be removed.
 * @param target offset that the cursor moves to; 0 when it is to be removed.
 */
export function forgetHandouts(
  context: PlanContext,
  cursorRow: number,
  target: number,
  budget: RowBudget,
): ForgetProgress {
  const { state } = context;
  const { handouts, cursors, partitions } = state;
  const next = cursors.next.get(cursorRow);
  let skipped = 0;
  let first = handouts.first(cursorRow);
  while (first !== 0 && budget.left > 0 && handouts.offset.get(first) < target) {
    skipped += 1;
    budget.left -= 1;
    first = handouts.next(first);
  }
  const left = handouts.open(cursorRow) - skipped;
  const isPast = first === 0 || handouts.offset.get(first) >= target;
  const isDone = isPast && left <= budget.left;
  let fresh = isDone ? target : handouts.fresh(cursorRow, next);
  if (isDone) budget.left -= left;
  let last = handouts.last(cursorRow);
  for (; !isDone && isPast && budget.left > 0; budget.left -= 1) {
    fresh = handouts.offset.get(last);
    last = handouts.previous(last);
  }
  revokeCursor(context, {
    kind: EFFECT.HANDOUT_RESET,
    partition: partitions.number.get(cursors.index.partitionOf(cursorRow)),
    group: cursors.index.groupOf(cursorRow),
    turn: (handouts.turn(cursorRow) + 1) >>> 0,
    fresh,
  });
  if (isDone) return { isDone, next: target, skipped };
  const standsAt = isPast ? target : handouts.offset.get(first);
  return { isDone, next: Math.max(next, standsAt), skipped };
}

/**
 * Drops the hand-outs of a cursor that is about to be removed. Returns true once so few are left
 * that removing the cursor is a bounded step.
 */
export function clearHandouts(context: PlanContext, cursorRow: number, budget: RowBudget): boolean {
  const open = context.state.handouts.open(cursorRow);
  if (open > budget.left) return forgetHandouts(context, cursorRow, 0, budget).isDone;
  budget.left -= open;
  return true;
}
