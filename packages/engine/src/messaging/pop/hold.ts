// Decides how long a pop waits for a fuller batch (`minPopWaitTime`). Only a pop of a whole queue waits, and only
// while it could claim some messages but fewer than it asked for.

import type { PopCommand } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import type { Member } from '../../state/pools/pool.ts';
import type { GroupState, QueueState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { holdOf } from '../flow-control/throttle.ts';
import { countVisible } from './claim.ts';
import { walk } from './candidates.ts';

const US_PER_MS = 1000;

/** The partitions that are examined. A group with more ready ones does not wait. */
const SCANNED_MAX = 1024;

/** Returns the wait in microseconds, or 0 if the pop should be planned now. It changes no row. */
export function holdUs(context: PlanContext, command: PopCommand): number {
  const { state } = context;
  const { scope, batch } = command;
  if (scope.kind !== 'queue' || batch <= 1 || state.maintenance.popPaused) return 0;
  const queue = context.scope.queueNamed(scope.queue, command.group);
  const waitMs = queue?.options.minPopWaitTime ?? 0;
  const group = queue?.groupByName(command.group);
  // A conflating group gets one message from each partition, so it has no batch to fill.
  if (queue === undefined || waitMs === 0 || group?.isRegistered !== true || group.conflation) {
    return 0;
  }
  if (holdOf(state, group) !== undefined) return 0;
  const count = countClaimable(context, command, { queue, group });
  return count > 0 && count < batch ? waitMs * US_PER_MS : 0;
}

/** The number of messages that the pop could claim now, up to its batch size. */
function countClaimable(
  context: PlanContext,
  { batch, partitions }: PopCommand,
  { queue, group }: { readonly queue: QueueState; readonly group: GroupState },
): number {
  const { state } = context;
  for (let walked = 0; group.walkFrom < queue.partitions.end;) {
    if (walked > SCANNED_MAX) return batch;
    const from = group.walkFrom;
    walk(state, group);
    walked += group.walkFrom - from;
  }
  if (group.seat?.isActive) return countInPool(state, group.seat as Member, { batch, partitions });
  const { size } = group.ready;
  if (size > SCANNED_MAX || group.coldCount > 0) return batch;
  let count = 0;
  let partitionsLeft = partitions > 0 ? partitions : Infinity;
  // One turn of the whole ring leaves its order as it was.
  for (let i = 0; i < size; i += 1) {
    const ordinal = group.ready.shift();
    const row = queue.partitions.row(ordinal);
    const visible = row === 0 ? 0 : countVisible(state, { queue, group, row, seed: undefined });
    if (row !== 0) group.ready.push(ordinal);
    if (visible === 0 || partitionsLeft === 0) continue;
    partitionsLeft -= 1;
    count += visible;
  }
  return Math.min(count, batch);
}

function countInPool(
  state: State,
  member: Member,
  { batch, partitions }: Pick<PopCommand, 'batch' | 'partitions'>,
): number {
  const { group } = member;
  if (member.readyCount > SCANNED_MAX || member.heldBy !== undefined) return batch;
  const counts = Array.from(member.ordinals(), (ordinal) =>
    countVisible(state, {
      queue: group.queue,
      group,
      row: group.queue.partitions.row(ordinal),
      seed: undefined,
    }),
  );
  const taken = counts.filter((it) => it > 0).slice(0, partitions > 0 ? partitions : undefined);
  return Math.min(
    batch,
    taken.reduce((a, b) => a + b, 0),
  );
}
