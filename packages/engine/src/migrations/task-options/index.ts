// Release 0.7.0 has kept the definition of a task in the options of its queue and the mode of its group.

import { TASK_GROUP, TASK_OPTION_NAMES, taskOptionsOf } from '@queen-ts/protocol';
import type { TaskDefinition } from '@queen-ts/protocol';
import type { QueueState } from '../../state/queue-state.ts';

/** What a worker has left there, if one has. What that release has not stored is taken from `asked`. */
export function definitionInOptions(
  queue: QueueState,
  asked: TaskDefinition,
): TaskDefinition | undefined {
  const group = queue.groupByName(TASK_GROUP);
  if (group === undefined || !queue.options.durableSteps) return undefined;
  const off = { backoffMs: [], backoffJitterPercent: 0 };
  const set = TASK_OPTION_NAMES.filter((name) => name in queue.options);
  const options = Object.fromEntries(set.map((name) => [name, queue.options[name]]));
  const ordered = !group.isPopMode;
  return { ...asked, ordered, options: taskOptionsOf({ ...off, ...options }) };
}
