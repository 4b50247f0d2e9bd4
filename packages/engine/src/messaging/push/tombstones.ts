// Recognises pushes that remove keys from a compacted topic. They must work at a limit, because they make room.

import { hash128, HASH_WORDS } from '@queen-ts/base';
import {
  BLOCK_FLAG,
  isTombstone,
  NO_LANE,
  PUSH_ITEM,
  recordKey,
  SEALING,
} from '@queen-ts/protocol';
import type { State } from '../../state/state.ts';
import { laneOfGroup } from '../lanes/lane-writer.ts';
import { cleanupRulesOf } from '../lanes/rules.ts';
import type { PushPlan } from './push-plan.ts';
import { sealingOf } from './sealing.ts';

const HASH = new Uint32Array(HASH_WORDS);
const HASH_BYTES = new Uint8Array(HASH.buffer);

/** Whether the plan's current group has only tombstones, for a partition or for compacted keys that exist. */
export function removesKeys({ identity, lanes }: State, plan: PushPlan): boolean {
  const lane = laneOfGroup(plan);
  if (lane === NO_LANE) return false;
  const { command, queuePosition, partitionName: name } = plan;
  const queue = plan.queues[queuePosition]!;
  if (cleanupRulesOf(queue).compactAfterUs === Infinity) return false;
  const { body: bytes, itemColumns } = command;
  const flags = sealingOf(command, queuePosition) === SEALING.SEALED ? BLOCK_FLAG.ENCRYPTED : 0;
  return plan.survivors.subarray(0, plan.count).every((position) => {
    const payloadStart = itemColumns[position * PUSH_ITEM.WIDTH + PUSH_ITEM.PAYLOAD_START]!;
    const payloadLength = itemColumns[position * PUSH_ITEM.WIDTH + PUSH_ITEM.PAYLOAD_LENGTH]!;
    if (!isTombstone({ bytes, payloadStart, payloadLength, flags })) return false;
    if (plan.row !== 0) return true;
    const key = recordKey(bytes, payloadStart, payloadLength) ?? name;
    hash128(identity!.hashKey, key, 0, key.length, HASH, 0);
    const known = lanes.survivors.withKeyOf({ queue: queue.number, lane, keyHash: HASH_BYTES });
    // With any name, the tombstones of one key could create any number of partitions.
    return known?.name.length === name.length && known.name.every((byte, i) => byte === name[i]);
  });
}
