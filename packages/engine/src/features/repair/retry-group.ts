// Ends all backoffs of a group, and the pauses that failures have caused, in one pass over its partitions. Leases, other
// pauses and counts of failures stay.

import type { CommandOf, OutcomeFor } from '@queen-ts/protocol';
import { HELD_US } from '@queen-ts/protocol';
import { endFailurePause } from '../../messaging/flow-control/failure-pauses.ts';
import { readCursor, withRetries } from '../../messaging/groups/cursor-row.ts';
import { putCursor, putHandout } from '../../messaging/groups/moves.ts';
import { isLeased, readHandout, waiting } from '../../messaging/pop-mode/handout-row.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { GroupState } from '../../state/queue-state.ts';
import { isSpent, readyUs } from '../../state/readiness.ts';
import type { State } from '../../state/state.ts';
import { chargeWork, partitionsPerStep, partitionWork } from '../../state/work.ts';

/** Looking at a row counts as this part of changing it. */
const VISIT_SHARE = 1 / 32;

/** The progress of a step, and how many more rows it may change. */
interface Pass {
  ordinal: number;
  offset: number;
  retried: number;
  left: number;
}

/** Plans one step. */
export function planRetryGroup(
  context: PlanContext,
  command: CommandOf<'retryGroup'>,
): OutcomeFor<'retryGroup'> {
  const { state, limits } = context;
  const { kind, previous } = command;
  const queue = context.scope.queueNamed(command.queue, command.group);
  const group = queue?.groupByName(command.group);
  if (queue === undefined || group === undefined) {
    return {
      kind,
      result: queue === undefined ? 'noQueue' : 'noGroup',
      retried: 0,
      next: undefined,
    };
  }
  const rowsMax = partitionsPerStep(limits.stepRowsMax, queue);
  const pass = {
    ordinal: 0,
    offset: 0,
    ...previous?.next,
    retried: previous?.retried ?? 0,
    left: rowsMax,
  };
  while (pass.ordinal < queue.partitions.end && pass.left > 0) {
    const row = queue.partitions.row(pass.ordinal);
    const cursorRow = row === 0 ? 0 : state.cursors.find(row, group.number);
    if (endFailurePause(context, group, row)) {
      pass.retried += 1;
      pass.left -= 1;
    }
    if (group.isPopMode) {
      if (!retryMessages(context, group, cursorRow, pass)) break;
    } else if (isBackoff(state, state.cursors.backoffUntilUs(cursorRow))) {
      putCursor(context, withRetries(readCursor(state, cursorRow), { backoffUntilUs: 0 }));
      pass.retried += 1;
      pass.left -= 1;
    }
    pass.ordinal += 1;
    pass.offset = 0;
    pass.left -= VISIT_SHARE;
  }
  const { ordinal, offset, retried, left } = pass;
  chargeWork(state, (rowsMax - left) * partitionWork(queue));
  return {
    kind,
    result: 'done',
    retried,
    next: ordinal < queue.partitions.end ? { ordinal, offset } : undefined,
  };
}

/** A held offset stays held. */
function isBackoff({ nowUs }: State, untilUs: number): boolean {
  return untilUs > nowUs && untilUs !== HELD_US;
}

/** Returns false if the step ends before the cursor's last hand-out. */
function retryMessages(
  context: PlanContext,
  group: GroupState,
  cursorRow: number,
  pass: Pass,
): boolean {
  const { state } = context;
  const { handouts, nowUs } = state;
  for (let row = handouts.firstFrom(cursorRow, pass.offset); row !== 0; row = handouts.next(row)) {
    pass.offset = handouts.offset.get(row);
    if (pass.left <= 0) return false;
    pass.left -= VISIT_SHARE;
    if (
      isLeased(state, row) ||
      isSpent(state, row, group) ||
      !isBackoff(state, readyUs(state, row, group))
    )
      continue;
    putHandout(context, { ...readHandout(state, row), ...waiting(nowUs) });
    pass.retried += 1;
    pass.left -= 1;
  }
  return true;
}
