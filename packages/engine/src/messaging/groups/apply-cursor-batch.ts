// Applies the effects that lease or complete many cursors of one group, each as one loop over its columns.
// They leave the same rows as one cursor put for each partition would.

import { InvariantError } from '@queen-ts/base';
import { ZERO_ID } from '@queen-ts/protocol';
import type { CursorsCompleteEffect, CursorsLeaseEffect } from '@queen-ts/protocol';
import { groupByNumber, partitionRowByNumber } from '../../state/invariants.ts';
import { PREFETCH_ROWS, prefetchNumbered } from '../../state/prefetch.ts';
import type { GroupState } from '../../state/queue-state.ts';
import { arm, countSlot, forgetLease, noteLeased } from '../../state/readiness.ts';
import type { State } from '../../state/state.ts';
import { DeliveryNotes } from '../delivery-notes/state.ts';

/** Leases the next messages of idle cursors, and creates the cursors that do not exist. */
export function applyCursorsLease(state: State, effect: CursorsLeaseEffect): void {
  const { cursors, nowUs } = state;
  const { deliveries } = cursors;
  const { leaseId, leaseExpiresUs, worker, partitions, froms, sizes } = effect;
  const group = touchGroup(state, effect.group);
  const terms = { group: group.number, leaseId, leaseExpiresUs, leasedUs: nowUs, worker };
  const lease = deliveries.leases.open(terms);
  const joinsPool = group.seat !== undefined && state.leaseEnds.has(lease);
  let messages = 0;
  for (let i = 0; i < partitions.length; i += 1) {
    prefetchAt(state, group, partitions, i);
    const partitionRow = partitionRowByNumber(state, partitions[i]!);
    const from = froms[i]!;
    const toExclusive = from + sizes[i]!;
    const row = touchCursor(state, group, partitionRow, from, true);
    const isValid =
      cursors.isIdle(row) &&
      cursors.next.get(row) === from &&
      from < toExclusive &&
      toExclusive <= state.partitions.tail.get(partitionRow);
    if (!isValid) throw mismatch(group, partitions[i]!, from);
    deliveries.addFirstAttempt(row, lease, from, toExclusive);
    if (joinsPool) countSlot(state, row, group, 1);
    messages += toExclusive - from;
  }
  noteLeased(state, lease, group, partitions.length, messages);
}

/** Moves cursors past their leased batches, or past messages that were committed on delivery. */
export function applyCursorsComplete(state: State, effect: CursorsCompleteEffect): void {
  const { cursors } = state;
  const { deliveries } = cursors;
  const { partitions, nexts } = effect;
  const group = touchGroup(state, effect.group);
  const notes = state.feature(DeliveryNotes);
  const hasErrors = notes.hasErrors(group.number);
  let knownLease = 0;
  let leaseId = ZERO_ID;
  for (let i = 0; i < partitions.length; i += 1) {
    prefetchAt(state, group, partitions, i);
    const partition = partitions[i]!;
    const partitionRow = partitionRowByNumber(state, partition);
    const next = nexts[i]!;
    const tail = state.partitions.tail.get(partitionRow);
    const row = touchCursor(state, group, partitionRow, next, false);
    const isValid = cursors.next.get(row) <= next && next <= tail && !cursors.hasRetries(row);
    if (!isValid) throw mismatch(group, partition, next);
    const lease = deliveries.lease.get(row);
    if (lease !== 0) {
      if (lease !== knownLease) leaseId = deliveries.leases.id(lease);
      knownLease = lease;
      forgetLease(state, row, group);
      cursors.putSettled(row, leaseId, deliveries.leaseFrom.get(row), next);
    }
    deliveries.remove(row);
    cursors.next.set(row, next);
    if (hasErrors) notes.forgetError(group.queue.tenant, { group: group.number, partition });
    if (next < tail) arm(state, group, partitionRow);
  }
}

/** Prefetches on a follower. The leader has just read these rows to plan the effect. */
function prefetchAt(
  state: State,
  group: GroupState,
  partitions: readonly number[],
  position: number,
): void {
  if (position % PREFETCH_ROWS === 0 && !state.isSignalling)
    prefetchNumbered(state, partitions, position, group);
}

/** Marks a group as active. These effects do not maintain hand-outs, so it must have none. */
function touchGroup(state: State, number: number): GroupState {
  const group = groupByNumber(state, number);
  if (group.handouts > 0) throw new InvariantError(`group ${number} has hand-outs`);
  group.activeUs = state.nowUs;
  return group;
}

/** Tells the totals that a cursor will stand at `next`, and returns its row. A missing cursor is created there. */
function touchCursor(
  state: State,
  group: GroupState,
  partitionRow: number,
  next: number,
  isLeased: boolean,
): number {
  const { cursors, partitions } = state;
  const known = cursors.find(partitionRow, group.number);
  state.totals.beforeCursorPut(group, partitionRow, known, next, isLeased);
  partitions.activeUs.set(partitionRow, state.nowUs);
  if (known !== 0) return known;
  if (partitions.queue.get(partitionRow) !== group.queue.number) {
    throw mismatch(group, partitions.number.get(partitionRow), next);
  }
  const row = cursors.add(partitionRow, group.number);
  cursors.next.set(row, next);
  cursors.putSettled(row, ZERO_ID, 0, 0);
  group.cursors += 1;
  return row;
}

function mismatch(group: GroupState, partition: number, offset: number): InvariantError {
  return new InvariantError(
    `cursor of group ${group.number} in partition ${partition} at ${offset}`,
  );
}
