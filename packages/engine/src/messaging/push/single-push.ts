// Builds the push of one message that the engine makes itself, for a replayed dead letter or a fired timer.

import { assert, encodeUtf8, hash128, HASH_WORDS, putUtf8, utf8Size } from '@queen-ts/base';
import { ID_WORDS, PUSH_GROUP, PUSH_ITEM } from '@queen-ts/protocol';
import type { Id128, PushCommand } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';

/** A message and its destination. */
export interface SingleMessage {
  readonly queue: string;
  readonly partition: string;
  readonly transactionId: string;
  /** The payload, after its stored headers if it has any. */
  readonly content: Uint8Array;
  readonly messageId: Id128;
  readonly producerSub: string | null;
  /** `SEALING` of the payload. */
  readonly sealing: number;
  readonly priority?: number | undefined;
}

/** The command that the receiving node would have prepared for the message. */
export function singlePush({ state, slab }: PlanContext, message: SingleMessage): PushCommand {
  const { identity } = state;
  assert(identity !== undefined, 'a message before the genesis');
  const { transactionId, partition, content } = message;
  const text = slab.bytes(utf8Size(transactionId) + utf8Size(partition));
  const idSize = putUtf8(text, 0, transactionId);
  putUtf8(text, idSize, partition);
  const txnHashes = new Uint32Array(ID_WORDS);
  hash128(identity.hashKey, text, 0, idSize, txnHashes, 0);
  // All other columns are 0.
  const itemColumns = new Uint32Array(PUSH_ITEM.WIDTH);
  itemColumns[PUSH_ITEM.TXN_LENGTH] = idSize;
  itemColumns[PUSH_ITEM.PAYLOAD_LENGTH] = content.length;
  const groupColumns = new Uint32Array(PUSH_GROUP.WIDTH);
  groupColumns[PUSH_GROUP.NAME_START] = idSize;
  groupColumns[PUSH_GROUP.NAME_LENGTH] = text.length - idSize;
  groupColumns[PUSH_GROUP.ORDER_COUNT] = 1;
  const sealings = new Uint8Array(1);
  sealings[0] = message.sealing;
  return {
    kind: 'push',
    itemCount: 1,
    queues: [message.queue],
    body: content,
    text,
    itemColumns,
    txnHashes,
    groupColumns,
    order: new Uint32Array(1),
    idBase: message.messageId,
    producerSub: message.producerSub,
    sealings,
    ...(message.priority ? { priorities: Uint8Array.of(message.priority) } : undefined),
    madeBy: 'engine',
  };
}

/** A UUID of version 7. The engine has no randomness, so a keyed hash of the entry's position stands in for it. */
export function derivedId({ state, head, payload }: PlanContext, salt: string): Id128 {
  const seed = encodeUtf8(`${state.nowUs} ${head.effectCount} ${payload.length} ${salt}`);
  const words = new Uint32Array(HASH_WORDS);
  hash128(state.identity!.hashKey, seed, 0, seed.length, words, 0);
  const ms = Math.floor(state.calendar.dateUs(state.nowUs) / 1000);
  return [
    Math.floor(ms / 2 ** 16),
    (ms % 2 ** 16) * 2 ** 16 + 0x7000 + (words[0]! >>> 20),
    0x8000_0000 + (words[1]! >>> 2),
    words[2]! >>> 1,
  ];
}
