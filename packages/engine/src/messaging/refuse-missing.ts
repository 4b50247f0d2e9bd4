// The condition of a change that must not create its queue or group (`Queen-If-Exists`).

import { formatUuid } from '@queen-ts/base';
import { shown } from '@queen-ts/protocol';
import type { Command, Refused } from '@queen-ts/protocol';
import type { PlanContext } from '../state/plan-context.ts';
import { groupExists } from './groups/create.ts';

/** Refuses a command with `ifExists` if its queue or group is gone. Each step of a long one is checked. */
export function refuseMissing(
  { state, scope }: PlanContext,
  command: Command,
): Refused | undefined {
  const { ifExists } = command;
  if (ifExists === undefined) return undefined;
  const { queue: name, group: groupName } = ifExists;
  const queue = scope.queueNamed(name);
  if (queue === undefined) return missing(`the queue ${shown(name)} does not exist`);
  if (ifExists.queueId !== undefined && ifExists.queueId !== formatUuid(queue.id))
    return missing(`the queue ${shown(name)} has another id: it was deleted and created again`);
  if (groupName === undefined) return undefined;
  const group = scope.queueNamed(name, groupName)?.groupByName(groupName);
  return group !== undefined && groupExists(state, group)
    ? undefined
    : missing(`the queue ${shown(name)} has no group ${shown(groupName)}`);
}

function missing(cause: string): Refused {
  return { kind: 'refused', code: 'precondition_failed', message: `nothing was changed: ${cause}` };
}
