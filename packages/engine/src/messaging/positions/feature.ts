// The `positions` rider: moves or removes single cursors, as a seek does, together with the rest of a transaction.

import { encodeUtf8, utf8Size } from '@queen-ts/base';
import { EFFECT } from '@queen-ts/protocol';
import type { CommandOf, OutcomeFor, Position, Refused } from '@queen-ts/protocol';
import type { EngineFeature } from '../../state/feature.ts';
import type { RiderDecision, RiderFailure } from '../../state/feature-types.ts';
import { noNumberLeft } from '../../state/numbers.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { namedBytes, OBJECT_BYTES } from '../../state/tenancy/object-bytes.ts';
import { partitionWork, subscriptionWork, WORK } from '../../state/work.ts';
import {
  ensureRegistered,
  refuseBeingDeleted,
  seedOfGroup,
  tooManyGroups,
} from '../groups/create.ts';
import { revokeCursor } from '../groups/moves.ts';
import { hasHandoutHistory, seekToOffset } from '../groups/seek.ts';

/** Most pop mode hand-outs that one transaction may revoke. */
const REVOKED_MAX = 16_384;

/**
 * Upper bounds on the effect bytes of one position, excluding its names, and of revoking one
 * message.
 */
const POSITION_BYTES = 256;
const REVOKED_BYTES = 32;

/** This feature has no state, and is reachable only through transactions. */
export const POSITIONS: EngineFeature = {
  commands: {
    positions: () => ({
      kind: 'refused',
      code: 'bad_request',
      message: 'positions are set by a transaction',
    }),
  },
  riders: { positions: preparePositions },
  effects: {},
  checkpoint: () => [],
  dump: () => [],
  data: null,
};

function preparePositions(
  context: PlanContext,
  { positions }: CommandOf<'positions'>,
): RiderDecision<OutcomeFor<'positions'>> {
  const { state, scope, limits } = context;
  const newGroups = new Map<QueueState, Set<string>>();
  const subscribing = new Set<string>();
  let revoked = 0;
  let bytes = 0;
  let work = 0;
  for (const [i, { queue: name, partition, group, offset }] of positions.entries()) {
    const queue = scope.queueNamed(name, group);
    if (queue === undefined) {
      return failed('queue_not_found', `positions[${i}]: no queue ${JSON.stringify(name)} exists`);
    }
    const row = partitionRowOf(state, queue, partition);
    const tail = row === 0 ? 0 : state.partitions.tail.get(row);
    if (offset !== undefined && offset > tail) {
      const message = `positions[${i}].offset is ${offset}, but the partition ends at ${tail}: a position cannot skip messages that are not pushed yet`;
      return failed('bad_request', message);
    }
    const known = queue.groupByName(group);
    const taken =
      known?.isRegistered || offset === undefined ? undefined : refuseBeingDeleted(queue, group);
    if (taken !== undefined) return taken;
    if (known === undefined && offset !== undefined) {
      const names = (newGroups.get(queue) ?? new Set<string>()).add(group);
      newGroups.set(queue, names);
      if (queue.groups.length + names.size > limits.groupsMax) return tooManyGroups(context);
    }
    bytes += POSITION_BYTES + utf8Size(partition) + utf8Size(group);
    // The groups that this command creates are visited too.
    const newCount = newGroups.get(queue)?.size ?? 0;
    work += WORK.PARTITION + partitionWork(queue, row === 0) + newCount * WORK.CURSOR_VISIT;
    if (known?.isRegistered !== true && !subscribing.has(`${queue.number} ${group}`)) {
      subscribing.add(`${queue.number} ${group}`);
      work += subscriptionWork(queue);
    }
    const cursorRow = known === undefined || row === 0 ? 0 : state.cursors.find(row, known.number);
    if (cursorRow !== 0) revoked += state.handouts.open(cursorRow);
  }
  if (revoked > REVOKED_MAX) {
    const message = `the positions would revoke more than ${REVOKED_MAX} messages in flight: seek the group instead`;
    return failed('too_large', message);
  }
  const refusal =
    refuseWithoutNumbers(context, positions) ??
    context.quotas.refuseGrowth(context, createdBytesOf(context, positions));
  if (refusal !== undefined) return refusal;
  return {
    kind: 'prepared',
    growthBytes: 0,
    partitions: positions.filter(({ offset }) => offset !== undefined),
    cost: { bytes: bytes + revoked * REVOKED_BYTES, work: work + revoked * WORK.MESSAGE },
    commit() {
      for (const position of positions) setPosition(context, position);
      return { kind: 'positions' };
    },
  };
}

/**
 * The memory of the new partitions and groups, with their cursors. Moving an existing group in an
 * existing partition is free, like an ack.
 */
function createdBytesOf({ state, scope }: PlanContext, positions: readonly Position[]): number {
  const created = new Map<string, number>();
  let cursors = 0;
  for (const { queue: name, partition, group, offset } of positions) {
    if (offset === undefined) continue;
    const queue = scope.queueNamed(name, group)!;
    const isNewPartition = partitionRowOf(state, queue, partition) === 0;
    const isNewGroup = queue.groupByName(group) === undefined;
    if (isNewPartition)
      created.set(`${queue.number} p ${partition}`, namedBytes('PARTITION', partition));
    if (isNewGroup) created.set(`${queue.number} g ${group}`, namedBytes('GROUP', group));
    if (isNewPartition || isNewGroup) cursors += 1;
  }
  return [...created.values()].reduce((sum, bytes) => sum + bytes, cursors * OBJECT_BYTES.CURSOR);
}

function refuseWithoutNumbers(
  { state, scope, spent }: PlanContext,
  positions: readonly Position[],
): Refused | undefined {
  for (const { queue: name, partition, group, offset } of positions) {
    if (offset === undefined) continue;
    const queue = scope.queueNamed(name, group)!;
    if (spent.group && queue.groupByName(group) === undefined) return noNumberLeft('group');
    if (spent.partition && partitionRowOf(state, queue, partition) === 0)
      return noNumberLeft('partition');
  }
  return undefined;
}

function setPosition(context: PlanContext, position: Position): void {
  const { state } = context;
  const { partition, group, offset, subscriptionMode: mode } = position;
  const queue = context.scope.queueNamed(position.queue, group)!;
  if (offset === undefined) return forget(context, queue, position);
  if (partitionRowOf(state, queue, partition) === 0) {
    context.emit({ kind: EFFECT.PARTITION_PUT, queue: queue.number, name: encodeUtf8(partition) });
  }
  ensureRegistered(context, queue, { group, subscription: { mode }, conflation: undefined });
  const row = partitionRowOf(state, queue, partition);
  const retained = Math.max(offset, state.partitions.logStart.get(row));
  seekToOffset(context, queue, { group, row, offset: retained });
}

/** The group starts in the partition as if it had never read it. */
function forget(context: PlanContext, queue: QueueState, position: Position): void {
  const { state } = context;
  const group = queue.groupByName(position.group);
  const row = partitionRowOf(state, queue, position.partition);
  if (group === undefined || row === 0 || state.cursors.find(row, group.number) === 0) return;
  if (hasHandoutHistory(group)) {
    // A new cursor would count deliveries from 1 again, and old receipts would match it.
    const offset = seedOfGroup(state, group, row);
    return seekToOffset(context, queue, { group: group.name, row, offset });
  }
  const partition = state.partitions.number.get(row);
  revokeCursor(context, { kind: EFFECT.CURSOR_DELETE, partition, group: group.number });
  context.jobs.queueChanged(group.queue, { cause: 'cursorsDeleted', group, delayUs: 0 });
}

function partitionRowOf(state: State, queue: QueueState, partition: string): number {
  const name = encodeUtf8(partition);
  return state.partitions.names.find(queue.number, name, 0, name.length);
}

function failed(reason: string, message: string): RiderFailure {
  return { kind: 'failed', reason, message };
}
