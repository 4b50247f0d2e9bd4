// Removes the partitions of deleted queues in bounded steps.

import { EFFECT } from '@queen-ts/protocol';
import type { BackgroundWork } from '../../state/background/work.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';
import { chargeWork, partitionWork, WORK } from '../../state/work.ts';
import { clearHandouts } from '../pop-mode/forget.ts';
import type { RowBudget } from '../pop-mode/forget.ts';

/** Work limit of one call, in the cost bytes that `OpenBlocks` counts. */
const COST_BYTES_MAX = 4 * 1024 * 1024;

/** The partitions that a queue loses in one turn. */
const TURN_PARTITIONS = 64;

/**
 * Up to this many dead letters in a queue are removed with their partitions, without separate
 * effects.
 */
const DEAD_LETTERS_AT_ONCE_MAX = 65_536;

/** One step in each cycle, while a deleted queue has partitions. */
export const QUEUE_REMOVAL: BackgroundWork = {
  job: 'queue removal',
  nextUs: ({ deletedTurns }) => (deletedTurns.size > 0 ? 0 : Infinity),
  planItem(context) {
    const budget = context.limits.stepRowsMax;
    return planHousekeeping(context, budget) === budget ? 'paused' : 'idle';
  },
};

/**
 * Removes up to `budget` partitions, and fewer when they have many groups, hand-outs or dead letters.
 * Returns how many it removed;
 * `budget` also means that there is more to do.
 */
export function planHousekeeping(context: PlanContext, budget: number): number {
  const { state } = context;
  const handouts = { left: context.limits.stepRowsMax };
  const costEnd = state.openBlocks.costBytes + COST_BYTES_MAX;
  const turns = state.deletedTurns.take((it) => context.quarantine.admits(it, 'partitions'));
  let queue: QueueState | undefined;
  for (let steps = 0; steps < budget; steps += 1) {
    if (steps % TURN_PARTITIONS === 0 || queue!.partitions.count === 0) queue = turns.next().value;
    if (queue === undefined) return steps;
    const row = queue.partitions.last();
    if (!clearDeadLetters(context, { queue, row })) return budget;
    chargeWork(state, partitionWork(queue));
    if (!clearPartition(context, { queue, row }, handouts)) return budget;
    const partition = state.partitions.number.get(row);
    context.emit({ kind: EFFECT.PARTITION_DELETE, partition });
    if (state.openBlocks.costBytes >= costEnd) return budget;
  }
  return budget;
}

/**
 * Deletes a partition's dead letters before the partition, if its queue has many. Returns false
 * when some are left.
 */
export function clearDeadLetters(
  context: PlanContext,
  { queue, row }: { readonly queue: QueueState; readonly row: number },
): boolean {
  const { state, limits } = context;
  const { deadLetters } = state;
  for (let left = limits.stepRowsMax; queue.deadLetters > DEAD_LETTERS_AT_ONCE_MAX; left -= 1) {
    const letterRow = deadLetters.newestOf(row);
    if (letterRow === 0) break;
    if (left === 0) return false;
    chargeWork(state, WORK.ROW);
    context.emit({
      kind: EFFECT.DEAD_LETTER_DELETE,
      deadLetter: deadLetters.number.get(letterRow),
    });
  }
  return true;
}

/** Drops a partition's hand-outs. Returns false when some are left for the next step. */
export function clearPartition(
  context: PlanContext,
  { queue, row }: { readonly queue: QueueState; readonly row: number },
  budget: RowBudget,
): boolean {
  return queue.groups.every((group) => {
    const cursorRow = group.handouts === 0 ? 0 : context.state.cursors.find(row, group.number);
    return cursorRow === 0 || clearHandouts(context, cursorRow, budget);
  });
}
