// Plans queue deletion. Later commands no longer see the queue, and housekeeping removes its
// contents.

import { EFFECT } from '@queen-ts/protocol';
import type { DeleteQueueCommand, DeleteQueueOutcome } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import { chargeWork } from '../../state/work.ts';

/** Plans a deletion. A queue that does not exist is no error. */
export function planDeleteQueue(
  context: PlanContext,
  command: DeleteQueueCommand,
): DeleteQueueOutcome {
  const queue = context.scope.queueNamed(command.queue);
  if (queue !== undefined) {
    // Lanes are removed at once.
    chargeWork(context.state, queue.laneCount);
    context.emit({ kind: EFFECT.QUEUE_DELETE, queue: queue.number });
  }
  return { kind: 'deleteQueue', queue: command.queue, existed: queue !== undefined };
}
