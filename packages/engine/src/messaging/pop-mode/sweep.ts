// The sweep, which does the work that cannot wait for a pop: it ends messages that have used up
// their deliveries, completes mode changes once nothing is in flight, and drops old receipt keys.

import { EFFECT, END_REASON } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import { endWindow, isAtLimit, isLost, startWalk } from '../../state/readiness.ts';
import { appendNotices } from '../dead-letters/notices.ts';
import { passSkipped } from '../groups/skipping.ts';
import { sweepExpiries } from '../pop/expiries.ts';
import { spareBatched } from './delivery-limit.ts';
import { endMessage, settleLost } from './end-message.ts';
import { handoutRoomOf } from './handout-room.ts';
import { keysInUse } from './receipt-keys.ts';
import { settleDrain } from './set-mode.ts';

/**
 * Most messages that one sweep visits, and its work limit in the cost bytes that `OpenBlocks`
 * counts.
 */
const LOOKED_AT_MAX = 1000;
const COST_BYTES_MAX = 4 * 1024 * 1024;

/** Whether there is something to sweep, or may soon be. */
export function needsSweep({ state, capped }: PlanContext): boolean {
  const { handouts, draining, receiptKeys, cursors, leaseEnds, expiredSolos } = state;
  if (expiredSolos.size > 0 || (cursors.retries.count > 0 && leaseEnds.size > 0)) return true;
  return handouts.count > 0 || capped.size > 0 || draining.size > 0 || receiptKeys.length > 1;
}

/** Plans one sweep. Returns whether nothing is left for a further one now. */
export function planSweep(context: PlanContext): boolean {
  const { state, capped } = context;
  // Other background work may have used a part of the step.
  context.letters.restart(Math.max(1, context.letters.bytesMax - context.stepBytes));
  let isComplete = endSpent(context);
  isComplete = context.letters.hasRoom && sweepExpiries(context) && isComplete;
  const costEnd = state.openBlocks.costBytes + COST_BYTES_MAX;
  for (const group of state.draining) {
    if (!context.quarantine.admits(group.queue, group.name)) continue;
    isComplete = state.openBlocks.costBytes < costEnd && settleDrain(context, group) && isComplete;
  }
  appendNotices(context);
  for (const [group, open] of capped) {
    if (handoutRoomOf(state, group, open) <= 0) continue;
    startWalk(state, group);
    capped.delete(group);
  }
  const keys = keysInUse(state);
  if (keys.length < state.receiptKeys.length) {
    context.emit({ kind: EFFECT.RECEIPT_KEYS, keys });
  }
  return isComplete;
}

/** Processes the hand-outs in `state.spent`. Returns whether none is left. */
function endSpent(context: PlanContext): boolean {
  const { state, letters } = context;
  const { handouts, spent, openBlocks } = state;
  const costEnd = openBlocks.costBytes + COST_BYTES_MAX;
  for (let looked = 0; looked < LOOKED_AT_MAX && openBlocks.costBytes < costEnd; looked += 1) {
    if (!letters.hasRoom) break;
    const row = spent.shift();
    if (row < 0) return true;
    // The row may have been freed or reused since it was queued.
    if (handouts.isLive(row)) endRow(context, row);
  }
  return spent.size === 0;
}

function endRow(context: PlanContext, row: number): void {
  const { state } = context;
  const { cursors, groups } = state;
  const cursorRow = state.handouts.cursorOf(row);
  const group = groups.get(cursors.index.groupOf(cursorRow));
  const isQueueLive = state.queueOf(cursors.index.partitionOf(cursorRow)) !== undefined;
  if (group === undefined || !isQueueLive || !group.isPopMode) return;
  if (!context.admitsPartition(cursors.index.partitionOf(cursorRow))) {
    state.spent.push(row);
    return;
  }
  if (isLost(state, row)) return settleLost(context, row);
  // The message may have been delivered again meanwhile.
  if (state.handouts.visibleUs.get(row) > state.nowUs) return;
  if (state.handouts.isClaimed(row) && isAtLimit(state, row, group)) {
    const at = { group, row: cursors.index.partitionOf(cursorRow) };
    if (passSkipped(context, at, state.handouts.offset.get(row))) return;
    if (spareBatched(context, group, row)) return;
    endMessage(context, row, { group, reason: END_REASON.MAX_DELIVERIES });
  } else endWindow(state, row, group);
}
