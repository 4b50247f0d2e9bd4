// Decides whether a group may claim: a pause, a limit or a change of mode can hold it back. It narrows the pop's budget
// before the group claims, and takes tokens for what was claimed. A pop that is held back sets the timer or flag that
// will wake it, so nothing polls.

import type { EmptyReason, Rate } from '@queen-ts/protocol';
import { inFlightOf } from '../../state/flow-controls.ts';
import type { LimitReason } from '../../state/flow-controls.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { GroupState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import type { Claiming, ClaimTarget } from '../pop/claiming.ts';

/** A claim. It returns why it found nothing, if it knows. */
type Claim = () => EmptyReason | undefined;

/** Why a group may claim nothing now, or undefined. The group is woken when that changes. */
export function holdOf(
  state: State,
  group: GroupState,
): 'paused' | 'draining' | LimitReason | undefined {
  // In pop mode, a group that changes its mode still gets redeliveries.
  const isDraining = !group.isPopMode && group.consumption.drain !== undefined;
  return flowHoldOf(state, group) ?? (isDraining ? 'draining' : undefined);
}

function flowHoldOf(state: State, group: GroupState): 'paused' | LimitReason | undefined {
  const { flow, nowUs } = state;
  if (!flow.covers(group)) return undefined;
  const pause = flow.pauseOf(group.queue, group, nowUs);
  if (pause !== undefined) {
    if (pause.untilUs !== undefined) flow.groupWaits.schedule(group.number, pause.untilUs);
    return 'paused';
  }
  const { rate, maxInFlight = Infinity } = flow.limitsOf(group);
  const bucket = rate && flow.buckets.get(group.number, 0, rate, nowUs);
  if (bucket?.tokens === 0) {
    flow.groupWaits.schedule(group.number, bucket.readyUs);
    return 'rate_limit';
  }
  if (inFlightOf(group) < maxInFlight) return undefined;
  flow.full.add(group);
  return 'inflight_limit';
}

/** Whether a partition of the group may still wait for its own rate. */
export function isPartitionWaiting({ flow, nowUs }: State, group: GroupState): boolean {
  return flow.covers(group) && (flow.groups.get(group)?.partitionWaitUs ?? 0) > nowUs;
}

/** Runs `claim` within the limits of the whole group, or returns what holds the group back. */
export function claimWithinLimits(
  context: PlanContext,
  claiming: Claiming,
  group: GroupState,
  claim: Claim,
): EmptyReason | undefined {
  const { state } = context;
  const { flow, nowUs } = state;
  const hold = holdOf(state, group);
  if (hold === 'draining' || !flow.covers(group)) return hold ?? claim();
  if (hold === 'paused') claiming.pause ??= flow.pauseOf(group.queue, group, nowUs);
  else if (hold !== undefined) flow.groups.get(group)!.blocked[hold] += 1;
  if (hold !== undefined) return hold;
  const { rate, partitionRate, maxInFlight = Infinity } = flow.limitsOf(group);
  const bucket = rate && flow.buckets.get(group.number, 0, rate, nowUs);
  // A pop that commits on delivery puts nothing in flight.
  const slots = claiming.command.autoAck ? Infinity : maxInFlight - inFlightOf(group);
  claiming.partitionRate = partitionRate;
  const { reason, count } = claimAtMost(claiming, Math.min(slots, bucket?.tokens ?? slots), claim);
  claiming.partitionRate = undefined;
  if (bucket !== undefined && count > 0) context.emit(bucket.take(group.number, 0, count));
  return reason;
}

/** Runs `claim` within the rate of one partition. A partition without tokens returns to the ready ring by a timer. */
export function claimWithinRate(
  context: PlanContext,
  claiming: Claiming,
  { group, row, rate }: ClaimTarget & { readonly rate: Rate },
  claim: Claim,
): EmptyReason | undefined {
  const { flow, cursors, partitions, nowUs } = context.state;
  const partition = partitions.number.get(row);
  const bucket = flow.buckets.get(group.number, partition, rate, nowUs);
  if (bucket.tokens > 0) {
    const { reason, count } = claimAtMost(claiming, bucket.tokens, claim);
    if (count > 0) context.emit(bucket.take(group.number, partition, count));
    return reason;
  }
  // The cursor exists, because removing a cursor also removes its bucket.
  const cursorRow = cursors.find(row, group.number);
  if (cursors.next.get(cursorRow) >= partitions.tail.get(row)) return 'empty';
  flow.partitionWaits.schedule(cursorRow, bucket.readyUs);
  const control = flow.groups.get(group)!;
  control.partitionWaitUs = Math.max(control.partitionWaitUs, bucket.readyUs);
  control.blocked.rate_limit += 1;
  return 'rate_limit';
}

/** Lets `claim` take at most `countMax` messages. The rest of the budget stays for other partitions and queues. */
export function claimAtMost(
  claiming: Claiming,
  countMax: number,
  claim: Claim,
): { readonly reason: EmptyReason | undefined; readonly count: number } {
  const countBefore = claiming.messageCount;
  const withheld = Math.max(0, claiming.messagesLeft - countMax);
  claiming.messagesLeft -= withheld;
  const reason = claim();
  claiming.messagesLeft += withheld;
  return { reason, count: claiming.messageCount - countBefore };
}
