// A push of one message that the engine itself makes, for a replayed dead letter or a fired timer.

import { assert, encodeUtf8, hash128 } from '@queen-ts/base';
import { ID_WORDS } from '@queen-ts/protocol';
import type { Id128, PushCommand } from '@queen-ts/protocol';
import type { State } from '../state/state.ts';

/** A message and its destination. */
export interface SingleMessage {
  readonly queue: string;
  readonly partition: string;
  readonly transactionId: string;
  /** The payload, behind its stored headers if it has any. */
  readonly content: Uint8Array;
  readonly messageId: Id128;
  readonly producerSub: string | null;
  /** `SEALING` of the payload. */
  readonly sealing: number;
}

/** The command that the receiving node would have prepared for the message. */
export function singlePush({ identity }: State, message: SingleMessage): PushCommand {
  assert(identity !== undefined, 'a message before the genesis');
  const id = encodeUtf8(message.transactionId);
  const name = encodeUtf8(message.partition);
  const text = new Uint8Array(id.length + name.length);
  text.set(id);
  text.set(name, id.length);
  const txnHashes = new Uint32Array(ID_WORDS);
  hash128(identity.hashKey, id, 0, id.length, txnHashes, 0);
  return {
    kind: 'push',
    itemCount: 1,
    queues: [message.queue],
    body: message.content,
    text,
    // Columns in the order of PUSH_ITEM and PUSH_GROUP.
    itemColumns: Uint32Array.of(0, id.length, 0, message.content.length, 0),
    txnHashes,
    groupColumns: Uint32Array.of(0, id.length, name.length, 0, 1),
    order: Uint32Array.of(0),
    idBase: message.messageId,
    producerSub: message.producerSub,
    sealings: Uint8Array.of(message.sealing),
  };
}
