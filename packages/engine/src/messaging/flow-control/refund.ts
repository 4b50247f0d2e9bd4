// Returns the rate tokens of leased messages that no handler has started.

import type { PlanContext } from '../../state/plan-context.ts';
import { wakeGroup } from '../../state/readiness.ts';
import { countLeased } from '../pop/gaps.ts';
import { memberOf, refundToPool } from '../pools/members.ts';
import { isConflated } from '../pop/leases.ts';

/** The messages of a cursor's lease behind all of `named`, without skipped ones. It is 0 in a group without flow control or a pool. */
export function countUnstarted(
  context: PlanContext,
  cursorRow: number,
  named: readonly number[],
): number {
  const { state } = context;
  const { cursors, groups, flow } = state;
  const group = groups.get(cursors.index.groupOf(cursorRow));
  if (
    group === undefined ||
    !(flow.covers(group) || memberOf(state, group)) ||
    !cursors.hasLease(cursorRow)
  )
    return 0;
  const { leaseFrom, leaseToExclusive } = cursors.deliveries;
  const end = leaseToExclusive.get(cursorRow);
  let from = isConflated(state, group, cursorRow)
    ? end - 1
    : Math.max(cursors.next.get(cursorRow), leaseFrom.get(cursorRow));
  for (const offset of named) from = Math.max(from, offset + 1);
  return countLeased(context, cursorRow, from, end);
}

/** Puts `count` tokens back into the buckets of a cursor's group and partition. */
export function refund(context: PlanContext, cursorRow: number, count: number): void {
  if (count === 0) return;
  const { state } = context;
  const { cursors, groups, partitions, flow, nowUs } = state;
  const group = groups.get(cursors.index.groupOf(cursorRow))!;
  refundToPool(context, group, cursors.index.partitionOf(cursorRow), count);
  const { rate, partitionRate } = flow.limitsOf(group);
  if (partitionRate !== undefined) {
    const partition = partitions.number.get(cursors.index.partitionOf(cursorRow));
    const bucket = flow.buckets.get(group.number, partition, partitionRate, nowUs);
    context.emit(bucket.take(group.number, partition, -count));
  }
  if (rate === undefined) return;
  context.emit(flow.buckets.get(group.number, 0, rate, nowUs).take(group.number, 0, -count));
  wakeGroup(state, group);
}
