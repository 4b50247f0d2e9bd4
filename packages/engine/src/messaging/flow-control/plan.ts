// Plans pauses, resumptions and changes of limits, and removes the buckets that are full again.

import type { CommandOf, GroupLimits, OutcomeFor, Pause, Rate, Refused } from '@queen-ts/protocol';
import { NO_LIMITS, pauseEndUs } from '../../state/flow-controls.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { GroupState, QueueState } from '../../state/queue-state.ts';
import { chargeWork, WORK } from '../../state/work.ts';
import { ensureKnown, refuseGroup } from '../groups/create.ts';

const US_PER_MS = 1000;

type Result = OutcomeFor<'setPause'>['result'];

/** Plans a pause or its end. A pause never shortens one that is in force, so a worker cannot undo an operator's. */
export function planSetPause(
  context: PlanContext,
  command: CommandOf<'setPause'>,
): OutcomeFor<'setPause'> | Refused {
  const result = setPause(context, command);
  return typeof result === 'string' ? { kind: 'setPause', result } : result;
}

function setPause(context: PlanContext, command: CommandOf<'setPause'>): Result | Refused {
  const { flow, nowUs } = context.state;
  const queue = context.scope.queueNamed(command.queue, command.group);
  if (queue === undefined) return 'noQueue';
  const group = command.group === undefined ? undefined : queue.groupByName(command.group);
  const isNewGroup = command.group !== undefined && group === undefined;
  const current = isNewGroup ? undefined : flow.ownPause(queue, group, nowUs);
  const pause = pauseOf(command, nowUs);
  const isUnchanged = pause ? pauseEndUs(pause) <= pauseEndUs(current) : current === undefined;
  if (isUnchanged) return 'unchanged';
  if (command.group !== undefined) {
    return setGroup(context, queue, command.group, { pause, limits: flow.limitsOf(group) });
  }
  chargeWork(context.state, queue.groups.length * WORK.GROUP_VISIT);
  context.emit({ kind: 'queuePauseSet', queue: queue.number, pause });
  return 'changed';
}

/** The pause that a command asks for. */
export function pauseOf(
  { pause }: Pick<CommandOf<'setPause'>, 'pause'>,
  sinceUs: number,
): Pause | undefined {
  if (pause === undefined) return undefined;
  const { durationMs, by, reason } = pause;
  const untilUs = durationMs === undefined ? undefined : sinceUs + durationMs * US_PER_MS;
  return { sinceUs, untilUs, by, reason };
}

/** Replaces the limits of a group. The same limits again change nothing, and no change refills a bucket. */
export function planSetLimits(
  context: PlanContext,
  { queue: name, group: groupName, limits }: CommandOf<'setLimits'>,
): OutcomeFor<'setLimits'> | Refused {
  const { flow, nowUs } = context.state;
  const queue = context.scope.queueNamed(name, groupName);
  if (queue === undefined) return { kind: 'setLimits', result: 'noQueue' };
  const group = queue.groupByName(groupName);
  if (areSameLimits(limits, flow.limitsOf(group)))
    return { kind: 'setLimits', result: 'unchanged' };
  const pause = group && flow.ownPause(queue, group, nowUs);
  const result = setGroup(context, queue, groupName, { pause, limits });
  return typeof result === 'string' ? { kind: 'setLimits', result } : result;
}

function areSameLimits(a: GroupLimits, b: GroupLimits): boolean {
  return (
    a.maxInFlight === b.maxInFlight &&
    isSameRate(a.rate, b.rate) &&
    isSameRate(a.partitionRate, b.partitionRate)
  );
}

/** Whether two rates are equal, or both absent. */
export function isSameRate(a: Rate | undefined, b: Rate | undefined): boolean {
  return a?.count === b?.count && a?.perMs === b?.perMs && a?.burst === b?.burst;
}

/** Creates the group if it is missing, so that its first pop is already limited. */
function setGroup(
  context: PlanContext,
  queue: QueueState,
  name: string,
  control: { readonly pause: Pause | undefined; readonly limits: GroupLimits },
): Result | Refused {
  const noGroup = refuseGroup(context, queue, name);
  if (noGroup !== undefined) return noGroup;
  const isNew = queue.groupByName(name) === undefined;
  const group = ensureKnown(context, queue, name).number;
  context.emit({ kind: 'groupControlSet', group, ...control });
  return isNew ? 'created' : 'changed';
}

/** Removes the pause and the limits of a group that is being deleted. */
export function clearControl(context: PlanContext, group: GroupState): void {
  if (!context.state.flow.groups.has(group)) return;
  context.emit({
    kind: 'groupControlSet',
    group: group.number,
    pause: undefined,
    limits: NO_LIMITS,
  });
}
