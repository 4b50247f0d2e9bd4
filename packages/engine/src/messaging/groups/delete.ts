// Deletion of a group of a queue: its cursors, then its registration.

import { EFFECT, SUBSCRIPTION_START } from '@queen-ts/protocol';
import type { DeleteGroupCommand, DeleteGroupOutcome } from '@queen-ts/protocol';
import { PartitionPauses } from '../../state/partition-pauses.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { GroupState } from '../../state/queue-state.ts';
import { stepOf } from '../../state/step.ts';
import { taskExpiry } from '../../state/tasks.ts';
import { partitionsPerStep } from '../../state/work.ts';
import { forgetSkips } from '../delivery-notes/plan.ts';
import { clearControl } from '../flow-control/plan.ts';
import { clearHandouts } from '../pop-mode/forget.ts';
import { revokeReceipts } from '../pop-mode/set-mode.ts';
import { trimPartition } from '../retention/retention.ts';
import { putRoute } from '../routing/rules.ts';
import { revokeCursor } from './moves.ts';

/** A deletion that has taken no step for this long has stopped. A cursor created sooner would make it start over. */
const ABANDONED_AFTER_US = 5_000_000;

/** Plans one step of the deletion. Deleting a group that does not exist succeeds. */
export function planDeleteGroup(
  context: PlanContext,
  command: DeleteGroupCommand,
): DeleteGroupOutcome {
  const { group: name, withRegistration, countedBefore = 0 } = command;
  const queue = context.scope.queueNamed(command.queue, name);
  const group = queue?.groupByName(name);
  const retiring = queue?.retiredQueueOf(name)?.groupByName(name);
  if (withRegistration && retiring?.isRegistered === true) {
    const step = deleteRows(context, command, retiring);
    // Release 0.6.0 let a pop between two steps create a plain group of this name.
    return group?.isRegistered === true ? { ...step, next: step.next ?? 0 } : step;
  }
  if (group === undefined) return outcome(countedBefore, false, undefined);
  if (group.queue.isHidden && withRegistration) {
    const { cursors, deadLetters } = group;
    const { base } = group.queue;
    if (deadLetters === 0) {
      if (group.task !== undefined) context.emit(taskExpiry(context.state, base));
      context.emit({ kind: EFFECT.QUEUE_DELETE, queue: group.queue.number });
      context.jobs.queueChanged(group.queue, { cause: 'groupDeleted' });
      context.jobs.queueChanged(base, { cause: 'groupDeleted', group: name });
      return outcome(cursors, true, undefined);
    }
    // The hidden queue stays for the dead letters, without its route and its copies.
    putRoute(
      context,
      group.queue,
      { wanted: [] },
      {
        group: group.queue.routing!.route!.group!,
        sinceUs: undefined,
      },
    );
  }
  return deleteRows(context, command, group);
}

function deleteRows(
  context: PlanContext,
  command: DeleteGroupCommand,
  group: GroupState,
): DeleteGroupOutcome {
  const { state } = context;
  const { countedBefore = 0 } = command;
  const isRetired = group.queue.isHidden && command.withRegistration;
  const { partitions } = group.queue;
  const pauses = state.feature(PartitionPauses);
  const step = stepOf(context, command);
  const { from } = step;
  const budget = { left: partitionsPerStep(step.budget, group.queue) };
  // A recreated cursor counts deliveries from 1 again, so earlier receipts must not match it.
  if (from === 0) revokeReceipts(context, group, false);
  // Any step may be the last that runs.
  const delayUs = command.withRegistration ? ABANDONED_AFTER_US : 0;
  context.jobs.queueChanged(group.queue, { cause: 'cursorsDeleted', group, delayUs });
  let deleted = countedBefore;
  for (let ordinal = from; ordinal < partitions.end; ordinal += 1) {
    if (budget.left <= 0) return outcome(deleted, false, ordinal);
    const row = partitions.row(ordinal);
    const cursorRow = row === 0 ? 0 : state.cursors.find(row, group.number);
    const isCleared =
      cursorRow === 0 ||
      (forgetSkips(
        context,
        { group: group.number, partition: state.partitions.number.get(row) },
        0,
        budget,
      ) &&
        clearHandouts(context, cursorRow, budget));
    if (!isCleared) return outcome(deleted, false, ordinal);
    budget.left -= 1;
    if (row === 0) continue;
    if (isRetired)
      trimPartition(context, group.queue, row, {
        anyUs: Infinity,
        completedUs: 0,
        cause: 'groupDeleted',
      });
    const partition = state.partitions.number.get(row);
    if (command.withRegistration && pauses.get(group, row, 0) !== undefined) {
      context.emit({ kind: 'partitionPauseSet', partition, group: group.number, pause: undefined });
    }
    if (cursorRow === 0) continue;
    revokeCursor(context, { kind: EFFECT.CURSOR_DELETE, partition, group: group.number });
    deleted += 1;
  }
  if (!command.withRegistration) {
    revokeReceipts(context, group, false);
    return outcome(deleted, false, undefined);
  }
  // A pop between two steps may have created a cursor in a partition already visited. Start over.
  if (group.cursors > 0 || pauses.covers(group)) return outcome(deleted, false, 0);
  if (isRetired && group.queue.retainedMessages > 0) return outcome(deleted, false, 0);
  return outcome(deleted, deleteRegistration(context, group), undefined);
}

/** Returns whether the group was registered. */
function deleteRegistration(context: PlanContext, group: GroupState): boolean {
  clearControl(context, group);
  if (group.task !== undefined) context.emit(taskExpiry(context.state, group.queue.base));
  const wasRegistered = group.isRegistered;
  if (group.deadLetters === 0) context.emit({ kind: EFFECT.GROUP_DELETE, group: group.number });
  else {
    revokeReceipts(context, group, true);
    if (wasRegistered) unregister(context, group);
  }
  context.jobs.queueChanged(group.queue.base, { cause: 'groupDeleted', group: group.name });
  return wasRegistered;
}

/** Unregisters a group that still has dead letters. Its row stays, because they need its name. */
function unregister(context: PlanContext, group: GroupState): void {
  context.emit({
    kind: EFFECT.GROUP_PUT,
    group: group.number,
    queue: group.queue.number,
    name: group.name,
    registered: false,
    registeredUs: context.state.nowUs,
    mode: SUBSCRIPTION_START.ALL,
    fromUs: 0,
    conflation: false,
  });
}

function outcome(
  cursorsDeleted: number,
  registrationDeleted: boolean,
  next: number | undefined,
): DeleteGroupOutcome {
  return { kind: 'deleteGroup', cursorsDeleted, registrationDeleted, next };
}
