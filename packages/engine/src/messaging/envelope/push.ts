// Turns envelopes into the push command that a receiving node would have prepared for them.

import { hash128, putUtf8, utf8Size } from '@queen-ts/base';
import { ID_WORDS, PUSH_ITEM, SEALING } from '@queen-ts/protocol';
import type { Id128, PushCommand } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import type { Envelope } from './envelope.ts';

/** An envelope on its way to a queue. */
export interface Outgoing {
  readonly queue: string;
  readonly txn: string;
  readonly envelope: Envelope;
}

/**
 * The push of one or more messages, whose ids count from `idBase`. They have one producer, and those of one queue are
 * all sealed or all plain. A payload that was stored before its queue began to encrypt stays plain, as older messages do.
 */
export function pushOfEnvelopes(
  { state, slab }: PlanContext,
  messages: readonly Outgoing[],
  idBase: Id128,
): PushCommand {
  const itemCount = messages.length;
  let [textSize, bodySize] = [0, 0];
  for (const { txn, envelope } of messages) {
    textSize += utf8Size(txn) + utf8Size(envelope.partition);
    bodySize += envelope.headers.length + envelope.payload.length;
  }
  const [text, body] = [slab.bytes(textSize), slab.bytes(bodySize)];
  const itemColumns = slab.words(itemCount * PUSH_ITEM.WIDTH);
  const txnHashes = slab.words(itemCount * ID_WORDS);
  const queues = new Map<string, Map<string, number[]>>();
  const sealings: number[] = [];
  let [textAt, bodyAt] = [0, 0];
  messages.forEach(({ queue, txn, envelope: { partition, headers, payload, isSealed } }, i) => {
    const end = putUtf8(text, textAt, txn);
    hash128(state.identity!.hashKey, text, textAt, end, txnHashes, i * ID_WORDS);
    body.set(headers, bodyAt);
    body.set(payload, bodyAt + headers.length);
    const size = headers.length + payload.length;
    // The order of `PUSH_ITEM`.
    itemColumns.set([textAt, end - textAt, bodyAt, size, i], i * PUSH_ITEM.WIDTH);
    textAt = end;
    bodyAt += size;
    if (!queues.has(queue)) {
      queues.set(queue, new Map());
      sealings.push(isSealed ? SEALING.SEALED : SEALING.WAIVED);
    }
    const partitions = queues.get(queue)!;
    if (partitions.get(partition)?.push(i) === undefined) partitions.set(partition, [i]);
  });
  const groups: number[] = [];
  const order: number[] = [];
  for (const [queue, partitions] of [...queues.values()].entries()) {
    for (const [name, positions] of partitions) {
      const end = putUtf8(text, textAt, name);
      // The order of `PUSH_GROUP`.
      groups.push(queue, textAt, end - textAt, order.length, positions.length);
      order.push(...positions);
      textAt = end;
    }
  }
  return {
    kind: 'push',
    itemCount,
    queues: [...queues.keys()],
    body,
    text,
    itemColumns,
    txnHashes,
    groupColumns: new Uint32Array(groups),
    order: new Uint32Array(order),
    idBase,
    producerSub: messages[0]!.envelope.producerSub,
    sealings: new Uint8Array(sealings),
    ...(messages.some((it) => it.envelope.priority) && {
      priorities: Uint8Array.from(messages, (it) => it.envelope.priority ?? 0),
    }),
    madeBy: 'engine',
  };
}
