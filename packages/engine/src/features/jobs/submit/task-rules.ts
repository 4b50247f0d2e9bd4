// What the definition of a task asks of each submit, whichever client has sent it.

import { shown, TASK_GROUP } from '@queen-ts/protocol';
import type { JobItem, JobsCommand, QueueOptions, Refused } from '@queen-ts/protocol';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { KnownTask, QueueState } from '../../../state/queue-state.ts';
import { taskNamed, Tasks } from '../../../state/tasks.ts';

/** The workers of a task also run the jobs of its queue that name no group. */
function isForTask(group: string | undefined): boolean {
  return group === undefined || group === TASK_GROUP;
}

/** The options that give a job of this group its deadline and its lifetime. */
export function lifetimesOf(
  queue: QueueState,
  group: string | undefined,
): Pick<QueueOptions, 'jobDeadlineSeconds' | 'jobKeepSeconds'> {
  return (queue.task !== undefined && isForTask(group) ? queue.task : queue).options;
}

/** The definition that a worker has stored for such a job. */
export function bindingTask(
  context: PlanContext,
  { queue, group }: { readonly queue: string; readonly group?: string | undefined },
): KnownTask | undefined {
  if (context.state.feature(Tasks).table.count === 0 || !isForTask(group)) return undefined;
  const task = taskNamed(context, queue, context.scope.queueNamed(queue));
  return task?.isProvisional === false ? task : undefined;
}

/** The refusal of a job, a schedule or a timer that names no partition. */
export function needsPartition(queue: string): Refused {
  const message = `the task ${shown(queue)} is ordered: pass the partition that its definition gives`;
  return { kind: 'refused', code: 'bad_request', message };
}

export function refuseForTask(task: KnownTask, item: JobItem): Refused | undefined {
  if (task.ordered && item.lacksPartition) return needsPartition(item.queue);
  if (task.debounce === undefined || item.followUp || item.skipsDebounce) return undefined;
  const cure =
    item.key === undefined
      ? 'pass the key that its definition gives'
      : 'a job with a key takes no delay or dependsOn, and a call needs the debounce in its contract';
  const message = `the task ${shown(item.queue)} is debounced: ${cure}`;
  return { kind: 'refused', code: 'bad_request', message };
}

/** A key is all that the job of a debounced task needs. A child was placed as it was sent, so it stays as it is. */
export function withDebounce(context: PlanContext, command: JobsCommand): JobsCommand {
  const hasOnlyKey = (it: JobItem): boolean =>
    it.key !== undefined &&
    !(it.followUp ?? it.skipsDebounce) &&
    it.delayUs + it.dependsOn.length === 0;
  if (command.calls !== undefined || !command.items.some(hasOnlyKey)) return command;
  const items = command.items.map((item): JobItem => {
    const debounce = hasOnlyKey(item) ? bindingTask(context, item)?.debounce : undefined;
    if (debounce === undefined) return item;
    const { waitMs, atMostMs } = debounce;
    const most = atMostMs !== undefined && { delayUsMax: atMostMs * 1000 };
    return { ...item, followUp: true, delayUs: waitMs * 1000, ...most };
  });
  return { ...command, items };
}
