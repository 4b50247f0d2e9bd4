// Removes the partitions of deleted queues in bounded steps.

import { EFFECT } from '@queen-ts/protocol';
import { clearHandouts } from '../pop-mode/forget.ts';
import type { RowBudget } from '../pop-mode/forget.ts';
import type { QueueState } from '../state/queue-state.ts';
import type { PlanContext } from './context.ts';

/**
 * Removes up to `budget` partitions, and fewer when groups in pop mode have much there. Returns how many it removed;
 * `budget` also means that there is more to do.
 */
export function planHousekeeping(context: PlanContext, budget: number): number {
  const { state } = context;
  const handouts = { left: context.limits.stepRowsMax };
  for (let steps = 0; steps < budget; steps += 1) {
    const queue = state.deletedQueues[0];
    if (queue === undefined) return steps;
    const row = queue.partitions.last();
    if (!clearPartition(context, { queue, row }, handouts)) return budget;
    const partition = state.partitions.number.get(row);
    context.emit({ kind: EFFECT.PARTITION_DELETE, partition });
  }
  return budget;
}

/** Forgets what groups in pop mode have of a partition; false when some is left for the next step. */
function clearPartition(
  context: PlanContext,
  { queue, row }: { readonly queue: QueueState; readonly row: number },
  budget: RowBudget,
): boolean {
  return queue.groups.every((group) => {
    const cursorRow = group.handouts === 0 ? 0 : context.state.cursors.find(row, group.number);
    return cursorRow === 0 || clearHandouts(context, cursorRow, budget);
  });
}
