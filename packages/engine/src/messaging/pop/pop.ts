// Plans one attempt to claim from a queue, from one of its partitions, or from all queues with some labels (wire
// contract §2). The broker, and not the engine, keeps long polls waiting.

import { assert, encodeUtf8, unreachable } from '@queen-ts/base';
import { mayRegister, QUEUE_MODE_GROUP } from '@queen-ts/protocol';
import type { EmptyReason, PopCommand, PopOutcome, Refused } from '@queen-ts/protocol';
import { newCursor } from '../../state/cursors.ts';
import { pauseAt } from '../../state/partition-pauses.ts';
import { changingPools } from '../../state/pools/running.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { GroupState, QueueState } from '../../state/queue-state.ts';
import { noteWorker } from '../delivery-notes/plan.ts';
import { popLabels } from '../discovery/pop-labels.ts';
import { claimWithinLimits } from '../flow-control/throttle.ts';
import { ensureKnown, ensureRegistered, refuseGroup, seedOfCall } from '../groups/create.ts';
import { putCursor } from '../groups/moves.ts';
import { claimPinnedInPool } from '../pools/claim.ts';
import { memberOf } from '../pools/members.ts';
import { recallAttempt, receiptsOf } from '../pop-mode/recall.ts';
import { ensureQueue, refuseNewQueue } from '../queues/create.ts';
import { withAttempts } from './attempts.ts';
import { limitForGroup, startClaiming } from './budget.ts';
import { responseLeaseId, claimPartition } from './claim.ts';
import type { Claiming, ClaimTarget } from './claiming.ts';
import { waitsForPartition } from './cold.ts';
import { FirstDeliveries } from './first-deliveries.ts';
import { foreignKey } from './foreign-key.ts';
import { admitGroup, claimQueue, countBlocked, isUnfit } from './pop-queue.ts';
import { completeRecalled } from './recalled.ts';
import { noteSolo } from './solo.ts';
import { admitFilter, withFilter } from '../routing/filtered-groups.ts';

/** Plans a pop. */
export function planPop(context: PlanContext, command: PopCommand): PopOutcome | Refused {
  const refusal = refuse(command) ?? refuseFilter(context, command);
  if (refusal !== undefined) return refusal;
  assert(
    command.autoAck || command.leaseId.some((word) => word !== 0),
    'a pop with the lease id zero',
  );
  context.isPopLoading = false;
  const claiming = startClaiming(context, command);
  if (context.state.maintenance.popPaused) claiming.reason = 'paused';
  else {
    const repeated = recallAttempt(context, command);
    if (repeated !== undefined) return completeRecalled(context, command, repeated);
    const { scope } = command;
    const noQueue = scope.kind === 'queue' ? refuseNewQueue(context, scope.queue) : undefined;
    if (noQueue !== undefined) return noQueue;
    popScope(context, claiming);
    noteSolo(context, claiming);
    noteWorker(context, command.shared, claiming.heldUntilUs);
  }
  for (const [group, ordinal] of claiming.passedOver) group.offer(ordinal);
  if (claiming.problem !== undefined && claiming.claims.length === 0) {
    return { kind: 'refused', code: 'bad_request', message: claiming.problem };
  }
  if (claiming.isForeign && claiming.claims.length === 0) return foreignKey();
  if (claiming.noGroup !== undefined && claiming.claims.length === 0) return claiming.noGroup;
  let outcome = withFilter(claiming.route, withAttempts(context.state, outcomeOf(claiming)));
  if (claiming.holdsSlots) outcome = { ...outcome, holdsSlots: true };
  // It would tell a narrowed caller that other keys are active.
  if (claiming.sharesSlots && context.scope.narrowing === undefined)
    outcome = { ...outcome, sharesSlots: true };
  const { pause } = claiming;
  if (pause !== undefined && outcome.emptyReason === 'paused') return { ...outcome, pause };
  const receipts = receiptsOf(context.state, claiming.claims);
  return receipts === undefined ? outcome : { ...outcome, receipts };
}

function refuse(command: PopCommand): Refused | undefined {
  if (command.conflation !== true) return undefined;
  if (command.group === QUEUE_MODE_GROUP) {
    return { kind: 'refused', code: 'bad_request', message: 'conflation needs a consumerGroup' };
  }
  if (!command.autoAck) return undefined;
  const message = 'conflation cannot be combined with autoAck or commitOnDelivery';
  return { kind: 'refused', code: 'bad_request', message };
}

function refuseFilter(context: PlanContext, command: PopCommand): Refused | undefined {
  const { where, scope } = command;
  if (where === undefined || scope.kind === 'labels') return undefined;
  let { subscription } = command;
  if (subscription.mode === 'new' && subscription.sinceUs !== undefined)
    subscription = { mode: 'from', fromUs: context.state.calendar.dateUs(subscription.sinceUs) };
  return admitFilter(context, scope.queue, { ...command, where, subscription });
}

function popScope(context: PlanContext, claiming: Claiming): void {
  const { scope } = claiming.command;
  switch (scope.kind) {
    case 'queue':
      return popQueue(context, claiming, scope.queue);
    case 'partition':
      return popPartition(context, claiming, scope);
    case 'labels':
      return popLabels(context, claiming, {
        tenant: context.scope.tenant,
        namespace: scope.namespace,
        task: scope.task,
      });
    default:
      return unreachable(scope);
  }
}

function popQueue(context: PlanContext, claiming: Claiming, name: string): void {
  const queue = ensureQueue(context, name).queueOfGroup(claiming.command.group);
  claiming.route = queue.routing?.route;
  const group = admitGroup(context, claiming, queue);
  if (group !== undefined) claimQueue(context, claiming, group);
}

function popPartition(
  context: PlanContext,
  claiming: Claiming,
  scope: { readonly queue: string; readonly partition: string },
): void {
  const { state } = context;
  const { command } = claiming;
  const queue = context.scope.queueNamed(scope.queue, command.group);
  claiming.route = queue?.routing?.route;
  if (queue === undefined) {
    // No stored policy can conflict, so the response echoes the request.
    claiming.isConflating = command.conflation === true;
    return;
  }
  const noGroup = refuseGroup(context, queue, command.group);
  if (noGroup !== undefined) {
    claiming.noGroup = noGroup;
    return;
  }
  if (isUnfit(claiming, queue.groupByName(command.group))) return;
  if (command.conflation === true) registerConflating(context, claiming, queue);
  const name = encodeUtf8(scope.partition);
  const row = state.partitions.names.find(queue.number, name, 0, name.length);
  let group = queue.groupByName(command.group);
  if (group !== undefined) limitForGroup(claiming, group);
  claiming.pause = pauseAt(state, { queue, group, row }, state.nowUs);
  if (claiming.pause !== undefined) claiming.reason = 'paused';
  if (row === 0) return;
  claiming.partitionsLeft = 1;
  const isRegistered = group?.isRegistered === true;
  const seed = isRegistered ? undefined : seedOfCall(state, command, row);
  if (group === undefined) {
    // Queue mode always starts at the beginning, so nothing needs to be stored before its first delivery.
    const { logStart, tail } = state.partitions;
    if (command.group === QUEUE_MODE_GROUP && logStart.get(row) === tail.get(row)) return;
    group = ensureKnown(context, queue, command.group);
  }
  const target = { queue, group, row, seed };
  if (claiming.pause === undefined && waitsForPartition(context, claiming, target)) return;
  const reason = claimWithinLimits(context, claiming, group, () =>
    claimPinned(context, claiming, target),
  );
  if (reason === undefined) return;
  countBlocked(group, reason);
  claiming.reason = reason;
  if (seed !== undefined) keepSeed(context, group, row, seed);
}

/** A caller that shares the group with other entities gets every message instead, and is told of the conflict. */
function registerConflating(context: PlanContext, claiming: Claiming, queue: QueueState): void {
  const { command } = claiming;
  const { narrowing } = context.scope;
  if (narrowing === undefined || mayRegister(narrowing.layers, queue.name, command.group))
    ensureRegistered(context, queue, command);
  else claiming.isConflict = queue.groupByName(command.group)?.conflation !== true;
}

function claimPinned(
  context: PlanContext,
  claiming: Claiming,
  target: ClaimTarget,
): EmptyReason | undefined {
  const member = memberOf(context.state, target.group);
  if (member !== undefined)
    return changingPools(context.state, () =>
      claimPinnedInPool(context, claiming, { member, row: target.row }, (firsts, row) =>
        firsts.claim(row, target.seed) ? undefined : claimPartition(context, claiming, target),
      ),
    );
  const firsts = new FirstDeliveries(context, claiming, target.group);
  if (!firsts.claim(target.row, target.seed)) return claimPartition(context, claiming, target);
  firsts.finish();
  return undefined;
}

/** Stores where an unregistered group starts. Its first pop decides that, even if it finds nothing. */
function keepSeed(context: PlanContext, group: GroupState, row: number, seed: number): void {
  const { state } = context;
  if (group.name === QUEUE_MODE_GROUP || state.cursors.find(row, group.number) !== 0) return;
  putCursor(context, newCursor(state.partitions.number.get(row), group.number, seed));
}

function outcomeOf(claiming: Claiming): PopOutcome {
  const { command, claims, messageCount } = claiming;
  return {
    kind: 'pop',
    leaseId: responseLeaseId(claiming),
    autoAck: command.autoAck,
    group: command.group,
    claims,
    messageCount,
    emptyReason: claims.length === 0 ? claiming.reason : undefined,
    isCut: claims.length === 0 && claiming.isCut,
    conflation: claiming.isConflating,
    conflationConflict: claiming.isConflict,
  };
}
