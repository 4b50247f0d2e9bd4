// What a push that is submitted in parts needs so that a quota treats it as one request.

import { BLOCK_FRAME_SIZE, ID_WORDS, PUSH_ITEM, PUSH_PART, PUSH_STATUS } from '@queen-ts/protocol';
import type { ErrorCode, PushCommand, PushOutcome, Refused } from '@queen-ts/protocol';

const QUOTA_CODES: ReadonlySet<ErrorCode> = new Set([
  'feature_gated',
  'quota_exceeded',
  'storage_quota_exceeded',
  'rate_limited',
]);

/** Whether a quota refused the command. */
export function isQuotaRefusal({ code }: Refused): boolean {
  return QUOTA_CODES.has(code);
}

/** The `rest` of the first part of `push`, which holds the items at `positions`. */
export function* restAfter(
  push: PushCommand,
  positions: Uint32Array,
): Generator<void, NonNullable<PushCommand['rest']>> {
  const { itemColumns, order, queues } = push;
  let bytes = 0;
  // Parts take their items from `order`, front to back.
  for (let place = positions.length; place < order.length; place += 1) {
    if (place % PUSH_PART.GROUPS_MAX === 0) yield;
    const position = order[place]!;
    const item = position * PUSH_ITEM.WIDTH;
    const isRepeat = itemColumns[item + PUSH_ITEM.FIRST_POSITION] !== position;
    if (!isRepeat) bytes += BLOCK_FRAME_SIZE + itemColumns[item + PUSH_ITEM.PAYLOAD_LENGTH]!;
  }
  return { queues, bytes };
}

/** An outcome in which every item of a part failed with the refusal. */
export function refusedPart({ itemCount }: PushCommand, { code, message }: Refused): PushOutcome {
  const error = { code, message };
  return {
    kind: 'push',
    statuses: new Uint8Array(itemCount).fill(PUSH_STATUS.ERROR),
    offsets: new Float64Array(itemCount),
    messageIds: new Uint32Array(itemCount * ID_WORDS),
    errors: new Map(Array.from({ length: itemCount }, (_, position) => [position, error])),
  };
}
