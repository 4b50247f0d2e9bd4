// Estimates the cost of a command that cannot be planned in steps. The check precedes the first
// effect, because effects cannot be undone, an entry has a maximum size, and all other requests
// wait while the command is planned.

import { utf8Size } from '@queen-ts/base';
import {
  BLOCK_FRAME_SIZE,
  BLOCK_HEADER_SIZE,
  BLOCK_KEY_SIZE,
  BLOCK_LINKS_SIZE_MAX,
  BLOCK_MESSAGE_ID_SIZE,
  BLOCK_TRACE_ID_SIZE,
  LANE_SIZE_MAX,
  MINTED_TXN,
  POOL_LIMITS,
  PUSH_GROUP,
  PUSH_ITEM,
} from '@queen-ts/protocol';
import type { PushCommand, Refused } from '@queen-ts/protocol';
import { nextLinksSizeMax } from './block-links.ts';
import type { PlanContext } from './plan-context.ts';
import type { QueueState } from './queue-state.ts';
import { chargeWork, entryWork, flowWork, newNameWork, partitionWork, WORK } from './work.ts';
import type { Cost } from './work.ts';

/** A cost of zero bytes and zero work. */
export const NO_COST: Cost = { bytes: 0, work: 0 };

/**
 * Upper bound on the size of the effects that create a partition and append to it, excluding its
 * name.
 */
const PARTITION_EFFECTS_BYTES = 64;

/** Upper bound on the size of the effect that marks a partition, as its first conditional append does. A queue's takes two. */
const MARK_BYTES = 32;

/** The effect that gives a partition a priority, at most. */
const PRIORITY_BYTES = 32;

/**
 * Upper bound on the size of the effect that creates a queue, excluding its name and the labels
 * derived from it.
 */
const QUEUE_EFFECT_BYTES = 192;

/** Upper bound on a block's overhead per message of a client's push, excluding the transaction id and payload. */
export const MESSAGE_BYTES =
  BLOCK_FRAME_SIZE + BLOCK_KEY_SIZE + BLOCK_TRACE_ID_SIZE + BLOCK_MESSAGE_ID_SIZE;

/** Upper bound on the size of a lane block without its pointers, and of its part of the effect. */
const LANE_BYTES = LANE_SIZE_MAX.HEADER + BLOCK_LINKS_SIZE_MAX + 64;

/** The same for a pointer without its name. */
const POINTER_BYTES = LANE_SIZE_MAX.POINTER + 10;

/** The sum of two costs. */
export function addCosts(a: Cost, b: Cost): Cost {
  return { bytes: a.bytes + b.bytes, work: a.work + b.work };
}

/** Returns a refusal if the cost exceeds the size or work limit of a command. */
export function refuseCost({ limits }: PlanContext, { bytes, work }: Cost): Refused | undefined {
  const { commandBytesMax, commandWorkMax } = limits;
  if (bytes > commandBytesMax) {
    return tooLarge(
      `this request could add ${bytes} bytes to the log in one step, and the limit is ${commandBytesMax}. ` +
        'The "sub" of the token is stored once for each partition, and dead letters copy their messages',
    );
  }
  const total = Math.ceil(work + entryWork(bytes));
  if (total <= commandWorkMax) return undefined;
  return tooLarge(
    `this request would take ${total} units of work in one step, and the limit is ${commandWorkMax}. ` +
      'The work grows with its size, and with the partitions that it changes, times the consumer groups of their queues, and with long new names',
  );
}

/** Like {@link refuseCost}, but also charges an admitted command's work to the planning cycle. */
export function admitCost(context: PlanContext, cost: Cost): Refused | undefined {
  const refusal = refuseCost(context, cost);
  if (refusal === undefined) chargeWork(context.state, cost.work);
  return refusal;
}

/** The cost of creating the queue of this name. */
export function newQueueCost(name: string): Cost {
  const size = utf8Size(name);
  return { bytes: QUEUE_EFFECT_BYTES + 2 * size, work: WORK.NEW_QUEUE + newNameWork(size) };
}

/**
 * Upper bound on the bytes that appending one message to an existing queue adds, excluding its
 * strings and payload.
 */
export const APPEND_BYTES =
  MARK_BYTES + PARTITION_EFFECTS_BYTES + BLOCK_HEADER_SIZE + BLOCK_LINKS_SIZE_MAX + MESSAGE_BYTES;

/** What such a message adds to a lane, excluding its partition's name. */
export const LANE_APPEND_BYTES = LANE_BYTES + POINTER_BYTES;

/** The cost of a push in which no item is a duplicate. */
export function pushCost(context: PlanContext, command: PushCommand): Cost {
  const { state, scope, limits } = context;
  const { groupColumns, queues, text, producerSub } = command;
  const headBytes = BLOCK_HEADER_SIZE + (producerSub === null ? 0 : utf8Size(producerSub));
  let bytes = command.expectedOffsets
    ? (groupColumns.length / PUSH_GROUP.WIDTH + 2 * queues.length) * MARK_BYTES
    : 0;
  let work = command.itemCount * WORK.MESSAGE;
  if (command.priorities !== undefined) {
    const marks = Math.min(
      command.itemCount,
      (POOL_LIMITS.priorityMax * groupColumns.length) / PUSH_GROUP.WIDTH,
    );
    bytes += marks * PRIORITY_BYTES;
    work += marks * WORK.ROW;
  }
  const known: (QueueState | undefined)[] = [];
  for (const name of queues) {
    const queue = scope.queueNamed(name);
    known.push(queue);
    if (queue !== undefined) continue;
    const cost = newQueueCost(name);
    bytes += cost.bytes;
    work += cost.work;
  }
  // A push to few partitions is charged the worst case for each, which avoids looking them up.
  const isWide = groupColumns.length * limits.groupsMax > limits.commandWorkMax;
  for (let group = 0; group < groupColumns.length; group += PUSH_GROUP.WIDTH) {
    const queue = known[groupColumns[group + PUSH_GROUP.QUEUE]!];
    const nameStart = groupColumns[group + PUSH_GROUP.NAME_START]!;
    const nameLength = groupColumns[group + PUSH_GROUP.NAME_LENGTH]!;
    // Cap the size: a larger block is refused.
    bytes += Math.min(headBytes + messageBytes(command, group), limits.entryBytesMax);
    bytes += PARTITION_EFFECTS_BYTES + nameLength;
    if (queue?.routing?.route !== undefined) bytes += MARK_BYTES;
    if (queue === undefined) work += WORK.PARTITION + newNameWork(nameLength);
    else if (isWide) {
      const row = state.partitions.names.find(queue.number, text, nameStart, nameLength);
      work += partitionWork(queue, row === 0);
      if (row === 0) work += newNameWork(nameLength);
      else bytes += nextLinksSizeMax(state.blocks, row);
    } else {
      work += partitionWork(queue);
      bytes += BLOCK_LINKS_SIZE_MAX;
    }
  }
  if (state.flow.pools.size > 0) work += flowsWork(command, known);
  return addCosts({ bytes, work }, laneCost(command, known));
}

/** A push offers each partition to every group that keeps flows, and does so again for each priority that it sets. */
function flowsWork(
  { groupColumns, priorities }: PushCommand,
  known: readonly (QueueState | undefined)[],
): number {
  const works = known.map((it) => (it === undefined ? 0 : flowWork(it)));
  let work = 0;
  for (let group = 0; group < groupColumns.length; group += PUSH_GROUP.WIDTH) {
    const itemCount = groupColumns[group + PUSH_GROUP.ORDER_COUNT]!;
    const marks = priorities === undefined ? 0 : Math.min(itemCount, POOL_LIMITS.priorityMax);
    work += (1 + marks) * works[groupColumns[group + PUSH_GROUP.QUEUE]!]!;
  }
  return work;
}

/**
 * What a push adds to the lanes of its topics.
 * @param queues by position in `command.queues`.
 */
export function laneCost(command: PushCommand, queues: readonly (QueueState | undefined)[]): Cost {
  let laneCount = 0;
  for (const queue of queues) laneCount += queue?.laneCount ?? 0;
  if (laneCount === 0) return NO_COST;
  const { groupColumns, itemCount, lanes } = command;
  const groupCount = groupColumns.length / PUSH_GROUP.WIDTH;
  const touched = Math.min(laneCount, groupCount);
  let bytes = touched * LANE_BYTES + groupCount * POINTER_BYTES;
  if (lanes !== undefined) bytes += itemCount * LANE_SIZE_MAX.RUN;
  for (let group = 0; group < groupColumns.length; group += PUSH_GROUP.WIDTH) {
    bytes += groupColumns[group + PUSH_GROUP.NAME_LENGTH]!;
  }
  return { bytes, work: touched * WORK.PARTITION };
}

function messageBytes(
  { groupColumns, itemColumns, order, prebuilt }: PushCommand,
  group: number,
): number {
  const from = groupColumns[group + PUSH_GROUP.ORDER_START]!;
  const count = groupColumns[group + PUSH_GROUP.ORDER_COUNT]!;
  let bytes = count * MESSAGE_BYTES;
  if (prebuilt !== undefined) return bytes + prebuilt[group / PUSH_GROUP.WIDTH]!.frameBytes;
  for (let i = from; i < from + count; i += 1) {
    const item = order[i]! * PUSH_ITEM.WIDTH;
    const txnLength = itemColumns[item + PUSH_ITEM.TXN_LENGTH]!;
    bytes += itemColumns[item + PUSH_ITEM.PAYLOAD_LENGTH]!;
    if (txnLength !== MINTED_TXN) bytes += txnLength;
  }
  return bytes;
}

function tooLarge(cause: string): Refused {
  const message = `${cause}. Nothing was changed: split it into smaller requests`;
  return { kind: 'refused', code: 'too_large', message };
}
