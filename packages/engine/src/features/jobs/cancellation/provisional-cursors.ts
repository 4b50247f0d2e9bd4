// The totals subtract cancelled jobs by cursor, so the leader gives a subscribed group one wherever such a job lies
// ahead. That cursor is provisional until a command uses it: a change of the subscription still moves its start.

import { EFFECT } from '@queen-ts/protocol';
import { seedOfGroup } from '../../../messaging/groups/create.ts';
import { revokeCursor } from '../../../messaging/groups/moves.ts';
import { ensureCursor } from '../../../messaging/pop-mode/claim.ts';
import type { GroupAt } from '../../../state/job-hooks.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { GroupState } from '../../../state/queue-state.ts';
import { firstKeys } from '../../../state/scans.ts';
import type { State } from '../../../state/state.ts';
import { OBJECT_BYTES } from '../../../state/tenancy/object-bytes.ts';
import type { Row } from '../../../tables/page.ts';
import { fitsShare } from '../../quotas/state-growth.ts';
import { SIDE, lastNumber, numbersKey, sideKey } from '../records/keys.ts';
import { setSide } from '../records/side-rows.ts';
import { Jobs } from '../records/state.ts';
import { SkippedPlaces } from './skipped-places.ts';

/** How often a mark is checked for whether its partition is gone. */
const RECHECK_US = 86_400_000_000;

/** About what a mark takes beside its tenant, and how long a group waits for that room. */
const MARK_BYTES = 48;
const NO_ROOM_WAIT_US = 60_000_000;

/** Whether the budget and the quota have room for a provisional cursor. If not, the group gets its cursors later. */
export function admitProvisional(context: PlanContext, group: GroupState, from = 0): boolean {
  const { tenant } = group.queue;
  const hasRoom = context.within(
    { access: { tenant } },
    () =>
      fitsShare(context, MARK_BYTES + tenant.length) &&
      !context.quotas.isGrowthRefused(context, MARK_BYTES + OBJECT_BYTES.CURSOR),
  );
  if (!hasRoom) createCursorsLater(context, group, from, NO_ROOM_WAIT_US);
  return hasRoom;
}

export function isProvisional(state: State, at: GroupAt): boolean {
  const { side, provisional } = state.feature(Jobs);
  return provisional.has(at.group.number) && side.get(keyOf(state, at)) !== undefined;
}

export function markProvisional(context: PlanContext, at: GroupAt): void {
  const { state } = context;
  if (!isProvisional(state, at))
    setSide(context, keyOf(state, at), numbersKey(), state.nowUs + RECHECK_US);
}

/** Call it when a cursor has changed. */
export function clearProvisional(context: PlanContext, at: GroupAt): void {
  if (isProvisional(context.state, at)) setSide(context, keyOf(context.state, at));
}

/** See `JobHooks.dropProvisionalCursor`. */
export function dropProvisionalCursor(
  context: PlanContext,
  { queue, number }: GroupState,
): boolean {
  const { side, provisional } = context.state.feature(Jobs);
  if (!provisional.has(number)) return false;
  const key = firstKeys(side, sideKey(queue.tenant, SIDE.PROVISIONAL, queue.number, number), 1)[0]!;
  setSide(context, key);
  if (hasCursor(context.state, key))
    revokeCursor(context, {
      kind: EFFECT.CURSOR_DELETE,
      partition: lastNumber(key),
      group: number,
    });
  return true;
}

/** Removes a mark that is due, unless its cursor exists. */
export function reviewProvisional(context: PlanContext, { key, value }: Row): void {
  if (hasCursor(context.state, key)) setSide(context, key, value, context.state.nowUs + RECHECK_US);
  else setSide(context, key);
}

/** Schedules the creation of a subscribed group's cursors in the partitions with cancelled jobs, from `from` on. */
export function createCursorsLater(
  context: PlanContext,
  group: GroupState,
  from = 0,
  delayUs = 0,
): void {
  const { state } = context;
  const { queue } = group;
  const partition = state.feature(SkippedPlaces).partitionFrom(queue.number, from);
  if (partition === undefined || !group.isRegistered || queue.isDeleted) return;
  setSide(
    context,
    sideKey(queue.tenant, SIDE.CURSORS, group.number),
    numbersKey(partition),
    state.nowUs + delayUs,
  );
}

/** Handles one partition of a `CURSORS` row. */
export function stepCursors(context: PlanContext, { key, value }: Row): void {
  const { state } = context;
  setSide(context, key);
  const group = state.groups.get(lastNumber(key));
  if (!group?.isRegistered || group.queue.isDeleted) return;
  createCursorsLater(context, group, lastNumber(value) + 1);
  const row = state.partitions.numbers.get(lastNumber(value));
  if (row === 0 || state.cursors.find(row, group.number) !== 0 || !context.admitsPartition(row))
    return;
  const at = { group, row };
  const seed = seedOfGroup(state, group, row);
  if (state.skips.count(at, seed) === 0) return;
  if (!admitProvisional(context, group, lastNumber(value))) return;
  ensureCursor(context, { ...at, queue: group.queue, seed: undefined });
  markProvisional(context, at);
}

function hasCursor({ partitions, cursors }: State, key: Uint8Array): boolean {
  const row = partitions.numbers.get(lastNumber(key));
  return row !== 0 && cursors.find(row, lastNumber(key, 1)) !== 0;
}

function keyOf({ partitions }: State, { group: { queue, number }, row }: GroupAt): Uint8Array {
  return sideKey(queue.tenant, SIDE.PROVISIONAL, queue.number, number, partitions.number.get(row));
}
