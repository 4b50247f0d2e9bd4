// Changes a group's stored subscription. Partitions without a cursor start at the new timestamp.

import { assert } from '@queen-ts/base';
import { EFFECT, QUEUE_MODE_GROUP, SUBSCRIPTION_START } from '@queen-ts/protocol';
import type { SubscribeCommand, SubscribeOutcome } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';
import { chargeWork, COST_BYTES_PER_WORK, STEP_WORK } from '../../state/work.ts';
import { subscriptionStartUs } from './create.ts';

/** The progress of a subscription change, carried between its steps. */
class Progress {
  readonly queues: Iterator<QueueState, undefined>;
  queuesUpdated = 0;
  /** The queue whose provisional cursors are being deleted. */
  unfinished: QueueState | undefined;

  constructor(queues: Iterator<QueueState, undefined>) {
    this.queues = queues;
  }
}

/** Plans one step of the change, for every queue where the group is registered; cursors stay where they are. */
export function planSubscribe(context: PlanContext, command: SubscribeCommand): SubscribeOutcome {
  const { state, scope, limits } = context;
  if (command.group === QUEUE_MODE_GROUP) return { kind: 'subscribe', queuesUpdated: 0 };
  const { from: progress = new Progress(state.tenants.queuesOf(scope.tenant).values()) } = command;
  assert(progress instanceof Progress, 'a subscription change goes on where no step ended');
  const updatedEnd = progress.queuesUpdated + limits.stepRowsMax;
  const costEnd = state.openBlocks.costBytes + STEP_WORK * COST_BYTES_PER_WORK;
  while (progress.queuesUpdated < updatedEnd && state.openBlocks.costBytes < costEnd) {
    const queue = progress.unfinished ?? progress.queues.next().value;
    progress.unfinished = undefined;
    if (queue === undefined) return { kind: 'subscribe', queuesUpdated: progress.queuesUpdated };
    chargeWork(state, 1);
    const group = queue.groupByName(command.group);
    if (group?.isRegistered !== true || queue.isDeleted || !scope.has(queue)) continue;
    if (queue.jobCount > 0 && context.jobs.dropProvisionalCursor(group)) {
      progress.unfinished = queue;
      continue;
    }
    context.emit({
      kind: EFFECT.GROUP_PUT,
      group: group.number,
      queue: queue.number,
      name: group.name,
      registered: true,
      registeredUs: group.registeredUs,
      mode: SUBSCRIPTION_START.FROM,
      fromUs: subscriptionStartUs(state, command.fromUs),
      conflation: group.conflation,
    });
    context.jobs.queueChanged(queue, { cause: 'subscribed', group });
    progress.queuesUpdated += 1;
  }
  return { kind: 'subscribe', queuesUpdated: progress.queuesUpdated, next: progress };
}
