// Plans queue deletion. Later commands no longer see the queue, and housekeeping removes its
// contents.

import { EFFECT } from '@queen-ts/protocol';
import type { DeleteQueueCommand, DeleteQueueOutcome, Refused } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import { chargeWork } from '../../state/work.ts';
import { noteDeleted } from '../routing/expiry.ts';

/** Plans one step. The queue goes in the last, after the messages that features hold for it. A queue that does not exist is no error. */
export function planDeleteQueue(
  context: PlanContext,
  command: DeleteQueueCommand,
): DeleteQueueOutcome | Refused {
  const queue = context.scope.queueNamed(command.queue);
  const { from = queue?.number } = command;
  const outcome = {
    kind: 'deleteQueue',
    queue: command.queue,
    existed: from !== undefined,
  } as const;
  if (queue === undefined || queue.number !== from) return outcome;
  if (
    command.isForced !== true &&
    queue.routing?.readers.some(({ group }) => group === undefined)
  ) {
    const message = `other queues read "${queue.name}": delete them, end their reading, or send force=true`;
    return { kind: 'refused', code: 'has_readers', message };
  }
  const removal = { beforeUs: undefined, isFirstStep: command.from === undefined };
  if (!context.features.removeMessages(context, queue, removal).isDone)
    return { ...outcome, next: from };
  // Lanes are removed at once.
  chargeWork(context.state, queue.laneCount);
  noteDeleted(context, queue);
  const deleted = queue.withHidden.reverse();
  for (const { number } of deleted) context.emit({ kind: EFFECT.QUEUE_DELETE, queue: number });
  for (const it of deleted) context.jobs.queueChanged(it, { cause: 'queueDeleted' });
  return outcome;
}
