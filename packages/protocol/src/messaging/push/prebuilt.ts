// Builds the bodies of a push's blocks before it is planned, on a thread that can be multiplied. The planner then adds
// a header and links to each body, and need not look at its messages (ADR 0076).

import { ByteWriter } from '@queen-ts/base';
import { blockBodySize, writeBlockBody } from '../../block/block-writer.ts';
import type { BlockItems } from '../../block/block-writer.ts';
import { ID_WORDS, MINTED_TXN, PUSH_GROUP, PUSH_ITEM } from '../../commands/commands.ts';
import type { PrebuiltBody, PushCommand } from '../../commands/commands.ts';
import type { PushOutcome } from '../../commands/outcomes.ts';
import { NO_TIMESTAMP, recordTimestamp } from '../lanes/record-headers.ts';

/** With fewer messages in the average block, the planner would save too little. */
const BLOCK_ITEMS_MIN = 8;

/** Each block stores the producer's `sub`, so many blocks can be far larger than the request that the budgets counted. */
const GROWTH_MAX = 2;

/** The bodies are one more copy, which the memory budgets have no room for in the largest pushes. */
const BYTES_MAX = 4 * 1024 * 1024;

/**
 * Returns an equivalent push whose `body` consists of block bodies, or the same push if that would not pay.
 * Pass its outcome to {@link withItemResults}.
 */
export function prebuildPush(command: PushCommand): PushCommand {
  const { groupColumns, itemCount, order, clientIds, delays } = command;
  const groupCount = groupColumns.length / PUSH_GROUP.WIDTH;
  if (itemCount < BLOCK_ITEMS_MIN * groupCount || clientIds || delays) return command;
  const groups = Array.from({ length: groupCount }, (_, i): BlockItems => {
    const from = groupColumns[i * PUSH_GROUP.WIDTH + PUSH_GROUP.ORDER_START]!;
    const count = groupColumns[i * PUSH_GROUP.WIDTH + PUSH_GROUP.ORDER_COUNT]!;
    return { command, positions: order, from, toExclusive: from + count };
  });
  const capacity = groups.reduce((sum, items) => sum + blockBodySize(items), 0);
  if (capacity > Math.min(BYTES_MAX, GROWTH_MAX * command.body.length)) return command;
  const writer = new ByteWriter({ capacity });
  const itemColumns = command.itemColumns.slice();
  const prebuilt = groups.map((items) => buildBody(writer, items, itemColumns));
  return { ...command, body: writer.bytes, itemColumns, prebuilt };
}

/** Writes one body, and points the payload spans of `itemColumns` into it. */
function buildBody(writer: ByteWriter, items: BlockItems, itemColumns: Uint32Array): PrebuiltBody {
  const start = writer.length;
  const flags = writeBlockBody(writer, items);
  const end = writer.length;
  let maxTimestamp = NO_TIMESTAMP;
  let usesAppendTime = false;
  let at = end;
  for (let i = items.toExclusive - 1; i >= items.from; i -= 1) {
    const item = items.positions[i]! * PUSH_ITEM.WIDTH;
    const size = itemColumns[item + PUSH_ITEM.PAYLOAD_LENGTH]!;
    at -= size;
    itemColumns[item + PUSH_ITEM.PAYLOAD_START] = at;
    const timestamp = recordTimestamp(writer.bytes, at, size);
    if (timestamp === undefined) usesAppendTime = true;
    else maxTimestamp = Math.max(maxTimestamp, timestamp);
    const txnLength = itemColumns[item + PUSH_ITEM.TXN_LENGTH]!;
    if (txnLength !== MINTED_TXN) at -= txnLength;
  }
  return { start, end, flags, frameBytes: end - at, maxTimestamp, usesAppendTime };
}

/** Fills the columns of an outcome that has only `baseOffsets`. Returns any other as it is. */
export function withItemResults(outcome: PushOutcome, command: PushCommand): PushOutcome {
  if (outcome.baseOffsets === undefined) return outcome;
  const { groupColumns, order, itemCount, idBase } = command;
  const offsets = new Float64Array(itemCount);
  const messageIds = new Uint32Array(itemCount * ID_WORDS);
  let stored = 0;
  for (const [group, baseOffset] of outcome.baseOffsets.entries()) {
    const from = groupColumns[group * PUSH_GROUP.WIDTH + PUSH_GROUP.ORDER_START]!;
    const count = groupColumns[group * PUSH_GROUP.WIDTH + PUSH_GROUP.ORDER_COUNT]!;
    for (let i = 0; i < count; i += 1, stored += 1) {
      const position = order[from + i]!;
      offsets[position] = baseOffset + i;
      const at = position * ID_WORDS;
      for (let word = 0; word < ID_WORDS; word += 1) messageIds[at + word] = idBase[word]!;
      messageIds[at + 3]! += stored;
    }
  }
  const statuses = new Uint8Array(itemCount);
  return { kind: 'push', statuses, offsets, messageIds, errors: undefined };
}
