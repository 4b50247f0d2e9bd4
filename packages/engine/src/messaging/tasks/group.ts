// What a task asks of its queue and its group, which get it again when they come back after a deletion.

import { CONSUMPTION, EFFECT } from '@queen-ts/protocol';
import type { QueueOptionsPatch, TaskDefinition } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import { IN_ORDER } from '../../state/queue-state.ts';
import type { GroupState } from '../../state/queue-state.ts';
import { taskSet } from '../../state/tasks.ts';

/** All jobs of a task may be in one partition, so it gets the highest cap. */
export const INDEPENDENT = { maxInFlight: 20_000, lateAck: 'accept' } as const;

/** Workers renew their leases, so this is how long the jobs of a dead worker wait. */
const LEASE_SECONDS = 30;

/** The options of a queue that is created for a task. */
export function newTaskQueue({ options }: TaskDefinition): QueueOptionsPatch {
  return { preset: 'jobs', leaseTime: LEASE_SECONDS, durableSteps: options.durableSteps ?? null };
}

/** Call it for a group that has just been registered. */
export function restoreTask(context: PlanContext, group: GroupState): void {
  const { task, consumption } = group;
  if (task?.isExpiring !== true) return;
  context.emit(taskSet(group.queue.base, task));
  const isUnused = group.leases + group.handouts === 0 && !group.conflation;
  if (task.ordered || group.isPopMode || !isUnused || context.state.receiptKeys.length === 0)
    return;
  context.emit({
    kind: EFFECT.GROUP_MODE,
    group: group.number,
    ...IN_ORDER,
    mode: CONSUMPTION.POP,
    version: consumption.version + 1,
    epoch: consumption.epoch + 1,
    options: INDEPENDENT,
  });
}
