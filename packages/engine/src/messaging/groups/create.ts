// Creates groups on their first pop, and decides where new cursors start (wire contract §2.3,
// §2.4).

import {
  EFFECT,
  NAME_BUDGET_BYTES,
  QUEUE_MODE_GROUP,
  SUBSCRIPTION_START,
} from '@queen-ts/protocol';
import type { PopCommand, Refused, Subscription, SubscriptionStart } from '@queen-ts/protocol';
import { noNumberLeft } from '../../state/numbers.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { GroupState, QueueState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { OBJECT_BYTES } from '../../state/tenancy/object-bytes.ts';
import { restoreTask } from '../tasks/group.ts';

/** How far in the future a subscription may start, in microseconds: about 70 years. */
const AHEAD_MAX_US = 2 ** 51;

/** Where a subscription starts. */
interface Start {
  readonly mode: SubscriptionStart;
  readonly fromUs: number;
}

/** The quota that a new group needs, assuming the longest name. */
const NEW_GROUP_BYTES = OBJECT_BYTES.GROUP + NAME_BUDGET_BYTES;

/**
 * Refuses a new group for which the queue or its tenant's quota has no room, or whose name is not free yet. A quota never
 * refuses the first group of a queue, so that a tenant can always consume its messages.
 */
export function refuseGroup(
  context: PlanContext,
  queue: QueueState,
  group: string,
): Refused | undefined {
  const known = queue.groupByName(group);
  const refusal = known?.isRegistered ? undefined : refuseBeingDeleted(queue, group);
  if (known !== undefined || refusal !== undefined) return refusal;
  const count = queue.groups.length;
  const isCrowded =
    context.spent.group ||
    count >= context.limits.groupsMax ||
    (count > 0 && context.quotas.isGrowthRefused(context, NEW_GROUP_BYTES));
  return isCrowded ? tooManyGroups(context) : undefined;
}

/** A filtered group keeps its name until the last step of its deletion. */
export function refuseBeingDeleted(queue: QueueState, group: string): Refused | undefined {
  if (queue.retiredQueueOf(group)?.groupByName(group)?.isRegistered !== true) return undefined;
  const message = 'the group is being deleted: retry, or repeat its deletion if that has failed';
  return { kind: 'refused', code: 'retry', message };
}

/** Whether a group is subscribed, is configured or has a cursor. The row of a deleted one stays for its dead letters. */
export function groupExists(state: State, group: GroupState): boolean {
  const hasMode = group.isPopMode || Object.keys(group.consumption.options).length > 0;
  return group.cursors > 0 || group.isRegistered || hasMode || state.flow.groups.has(group);
}

/** The refusal of a request that would need another group. */
export function tooManyGroups(context: PlanContext): Refused {
  if (context.spent.group) return noNumberLeft('group');
  const overQuota = context.quotas.refuseGrowth(context, NEW_GROUP_BYTES);
  if (overQuota !== undefined) return overQuota;
  const { limits } = context;
  const message = `the queue has ${limits.groupsMax} consumer groups, which is the limit: delete unused groups`;
  return { kind: 'refused', code: 'bad_request', message };
}

/**
 * Returns a pop's group, registering it if needed. Registration stores the subscription and
 * conflation.
 */
export function ensureRegistered(
  context: PlanContext,
  queue: QueueState,
  command: Pick<PopCommand, 'group' | 'subscription' | 'conflation'>,
): GroupState {
  const known = queue.groupByName(command.group);
  if (known?.isRegistered === true) return known;
  const group = put(context, queue, {
    name: command.group,
    known,
    isRegistered: true,
    conflation: command.conflation === true && mayConflate(known),
    start: startOf(command.group, command.subscription, context.state),
  });
  restoreTask(context, group);
  return group;
}

/**
 * Whether a group may turn on conflation. In pop mode, workers that share a partition cannot all
 * get its newest message; and that message cannot stand in for hand-outs left from pop mode.
 */
function mayConflate(group: GroupState | undefined): boolean {
  if (group === undefined) return true;
  return !group.isPopMode && group.handouts === 0 && group.consumption.drain === undefined;
}

/**
 * Returns the group of a single-partition pop or a seek, creating it unregistered if it is missing.
 */
export function ensureKnown(context: PlanContext, queue: QueueState, name: string): GroupState {
  const known = queue.groupByName(name);
  if (known !== undefined) return known;
  const start = { mode: SUBSCRIPTION_START.ALL, fromUs: 0 };
  return put(context, queue, { name, known, isRegistered: false, conflation: false, start });
}

/** First offset for a registered group in a partition where it has no cursor. */
export function seedOfGroup(state: State, group: GroupState, partitionRow: number): number {
  return seed(state, partitionRow, group);
}

/**
 * First offset for an unregistered group. The request's own subscription applies, and `new` means
 * the tail unless the request has waited.
 */
export function seedOfCall(state: State, command: PopCommand, partitionRow: number): number {
  const { group, subscription } = command;
  if (
    group !== QUEUE_MODE_GROUP &&
    subscription.mode === 'new' &&
    subscription.sinceUs === undefined
  ) {
    return state.partitions.tail.get(partitionRow);
  }
  return seed(state, partitionRow, startOf(group, subscription, state));
}

function seed(state: State, partitionRow: number, start: Start): number {
  const { partitions, blocks } = state;
  if (start.mode === SUBSCRIPTION_START.ALL) return partitions.logStart.get(partitionRow);
  if (partitions.lastAppendUs.get(partitionRow) < start.fromUs) {
    return partitions.tail.get(partitionRow);
  }
  const since = blocks.firstSince(partitionRow, start.fromUs);
  return since?.baseOffset ?? partitions.tail.get(partitionRow);
}

function startOf(group: string, subscription: Subscription, state: State): Start {
  if (group === QUEUE_MODE_GROUP || subscription.mode === 'all') {
    return { mode: SUBSCRIPTION_START.ALL, fromUs: 0 };
  }
  if (subscription.mode === 'new')
    return { mode: SUBSCRIPTION_START.NEW, fromUs: subscription.sinceUs ?? state.nowUs };
  return { mode: SUBSCRIPTION_START.FROM, fromUs: subscriptionStartUs(state, subscription.fromUs) };
}

/** The log time of a date, or the nearest one that an entry can carry. */
export function subscriptionStartUs(state: State, dateUs: number): number {
  return Math.min(Math.max(state.calendar.logUs(dateUs), 0), state.nowUs + AHEAD_MAX_US);
}

function put(
  context: PlanContext,
  queue: QueueState,
  group: {
    readonly name: string;
    readonly known: GroupState | undefined;
    readonly isRegistered: boolean;
    readonly conflation: boolean;
    readonly start: Start;
  },
): GroupState {
  const { state } = context;
  context.emit({
    kind: EFFECT.GROUP_PUT,
    group: group.known?.number ?? state.nextGroup,
    queue: queue.number,
    name: group.name,
    registered: group.isRegistered,
    registeredUs: state.nowUs,
    mode: group.start.mode,
    fromUs: group.start.fromUs,
    conflation: group.conflation,
  });
  const put = queue.groupByName(group.name)!;
  context.jobs.queueChanged(queue, { cause: 'subscribed', group: put });
  return put;
}
