// Claims for one group from the partitions of one queue, in the order of the group's ready ring.

import type { EmptyReason } from '@queen-ts/protocol';
import { PartitionPauses } from '../../state/partition-pauses.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import { changingPools } from '../../state/pools/running.ts';
import type { GroupState, QueueState } from '../../state/queue-state.ts';
import { claimWithinLimits, holdOf, isPartitionWaiting } from '../flow-control/throttle.ts';
import { ensureRegistered, refuseGroup } from '../groups/create.ts';
import { claimFlows } from '../pools/claim.ts';
import { choosingMemberOf } from '../pools/members.ts';
import { problemOf } from '../pop-mode/claim.ts';
import { limitForGroup, mayClaimMore } from './budget.ts';
import { Candidates } from './candidates.ts';
import { claimPartition } from './claim.ts';
import type { Claiming } from './claiming.ts';
import { FirstDeliveries } from './first-deliveries.ts';

/** Reading a block header counts as this many scans. */
const SCANS_PER_READ = 32;

/**
 * A claim visits every group of the queue, as do its renewal, release and ack. This many groups count as one scan,
 * which keeps each of those within the work of one command.
 */
const GROUPS_PER_SCAN = 24;

/** The reasons for an empty pop that come from a limit of pop mode or from a change of mode. */
const BLOCKS: ReadonlySet<EmptyReason> = new Set([
  'inflight_cap',
  'unsettled_cap',
  'node_cap',
  'share_limit',
  'draining',
]);

/** Registers the pop's group on a queue. Returns undefined if that is refused, and notes why in `claiming`. */
export function admitGroup(
  context: PlanContext,
  claiming: Claiming,
  queue: QueueState,
): GroupState | undefined {
  const { command } = claiming;
  const noGroup = refuseGroup(context, queue, command.group);
  if (noGroup !== undefined) {
    claiming.noGroup = noGroup;
    return undefined;
  }
  if (isUnfit(claiming, queue.groupByName(command.group))) return undefined;
  return ensureRegistered(context, queue, command);
}

/** Claims for a registered group until the pop's budget is spent or no partition is ready. */
export function claimQueue(context: PlanContext, claiming: Claiming, group: GroupState): void {
  limitForGroup(claiming, group);
  const claimedBefore = claiming.claims.length;
  const found = claimWithinLimits(context, claiming, group, () =>
    claimReady(context, claiming, group),
  );
  if (found !== undefined) claiming.reason = found;
  if (claiming.claims.length > claimedBefore) return;
  const reason = found ?? standingReason(context, group);
  countBlocked(group, reason);
  if (claiming.reason === 'empty') claiming.reason = reason;
}

/** Claims from ready partitions. Returns what held the last one back that had messages. */
function claimReady(
  context: PlanContext,
  claiming: Claiming,
  group: GroupState,
): EmptyReason | undefined {
  const member = choosingMemberOf(context, group);
  if (member !== undefined)
    return changingPools(context.state, () =>
      claimFlows(context, claiming, member, (firsts, row) =>
        claimRow(context, claiming, firsts, group, row),
      ),
    );
  const firsts = new FirstDeliveries(context, claiming, group);
  const candidates = new Candidates(context, claiming, group);
  let found: EmptyReason | undefined;
  while (mayClaimMore(claiming)) {
    const row = candidates.next();
    if (row === 0) break;
    // A resumed partition is in the ring too, so its cursor must show this claim at once.
    const reason = claimRow(
      context,
      claiming,
      candidates.isAtStart ? undefined : firsts,
      group,
      row,
    );
    if (reason !== undefined && reason !== 'empty') found = reason;
  }
  firsts.finish();
  return found;
}

/** Claims from one ready partition, and charges the pop for the search. */
function claimRow(
  context: PlanContext,
  claiming: Claiming,
  firsts: FirstDeliveries | undefined,
  group: GroupState,
  row: number,
): EmptyReason | undefined {
  const { blocks } = context.state;
  const { queue } = group;
  const readsBefore = blocks.reads;
  const reason = firsts?.claim(row, undefined)
    ? undefined
    : claimPartition(context, claiming, { queue, group, row, seed: undefined });
  claiming.scansLeft -= (blocks.reads - readsBefore) * SCANS_PER_READ;
  claiming.scansLeft -= Math.floor(queue.groups.length / GROUPS_PER_SCAN);
  if (reason !== undefined) claiming.scansLeft -= 1;
  return reason;
}

/** Whether the request is invalid for this group. The pop may still claim from other queues. */
export function isUnfit(claiming: Claiming, group: GroupState | undefined): boolean {
  const problem = group?.isPopMode === true ? problemOf(claiming.command, group) : undefined;
  claiming.problem ??= problem;
  return problem !== undefined;
}

/** Counts an attempt that a limit or a change of mode blocked. */
export function countBlocked(group: GroupState, reason: EmptyReason): void {
  if (BLOCKS.has(reason)) group.count(`blocked:${reason}`);
}

/**
 * Why a ring is empty although the queue may hold messages for the group. The reason describes the whole queue,
 * because a group does not know which of its partitions are waiting. A window or delay may therefore be reported for
 * messages that the group has already passed.
 */
export function standingReason({ state, capped }: PlanContext, group: GroupState): EmptyReason {
  const hold = holdOf(state, group);
  if (hold !== undefined) return hold;
  if (group.seat?.heldBy !== undefined) return group.seat.heldBy;
  if (isPartitionWaiting(state, group)) return 'rate_limit';
  if (group.leases > 0) return 'leased';
  if (group.backoffs > 0 && !group.isPopMode) return 'delayed';
  if (group.handouts > 0 && group.isPopMode) return group.blockedBy;
  if (group.isPopMode && capped.has(group)) return 'node_cap';
  if (state.feature(PartitionPauses).failedByGroup.has(group.number)) return 'delayed';
  return group.queue.holdAt(state.nowUs) ?? 'empty';
}
