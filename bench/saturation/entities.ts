// The pushes and acks of the entity load, for the stand-in of the clients. A transaction id is its message's partition
// and offset, so an ack needs no payload.

import { formatUuid } from '@queen-ts/base';
import { partitionIdText } from '@queen-ts/protocol';
import type { PopOutcome } from '@queen-ts/protocol';
import { nowUs, PayloadMaker, randomBelow } from '../load/message.ts';
import { times } from '../runner/timing.ts';
import { GROUP, nameOf, PAYLOAD_BYTES, PUSH_MESSAGES, QUEUE } from './control.ts';

const DIGITS = 8;
const NAME_AT = `{"queue":"${QUEUE}","partition":"p`.length;
const ID_AT = NAME_AT + DIGITS + '","transactionId":"p'.length;
const ITEMS_AT = '{"items":['.length;

/**
 * Returns a function that gives a producer's next body. Each producer has partitions of its own and one push in flight,
 * so it knows their offsets. The body is valid until the next call.
 */
export function entityPushes(
  producer: number,
  producers: number,
  partitions: number,
): () => Uint8Array {
  const payloads = new PayloadMaker(PAYLOAD_BYTES);
  const items = times(PUSH_MESSAGES, (i) => {
    const place = `"partition":"${nameOf(0)}","transactionId":"${idOf(nameOf(0), 0)}"`;
    return `{"queue":"${QUEUE}",${place},"payload":${payloads.make(i, nowUs())}}`;
  });
  const body = Buffer.from(`{"items":[${items.join()}]}`);
  const itemBytes = Buffer.byteLength(items[0]!) + 1;
  // The fill has stored offset 0.
  const offsets = new Uint32Array(Math.floor(partitions / producers)).fill(1);
  const stride = Math.floor(offsets.length / PUSH_MESSAGES);
  const write = (at: number, value: number): void => {
    for (let i = DIGITS - 1, rest = value; i >= 0; i -= 1, rest = Math.floor(rest / 10))
      body[at + i] = 48 + (rest % 10);
  };
  return () => {
    for (let i = 0, at = ITEMS_AT; i < PUSH_MESSAGES; i += 1, at += itemBytes) {
      const place = i * stride + randomBelow(stride);
      write(at + NAME_AT, place * producers + producer);
      write(at + ID_AT, place * producers + producer);
      write(at + ID_AT + DIGITS + 1, offsets[place]!++);
    }
    return body;
  };
}

/** The body that completes each message of a pop by its transaction id. */
export function entityAck({ claims, leaseId }: PopOutcome): Uint8Array {
  const rest = `","leaseId":"${formatUuid(leaseId)}","status":"completed"}`;
  const acks: string[] = [];
  for (const { partition, partitionNumber, spans } of claims) {
    const place = `","partitionId":"${partitionIdText(partitionNumber)}${rest}`;
    for (const { baseOffset, first, count } of spans)
      for (let i = 0; i < count; i += 1)
        acks.push(`{"transactionId":"${idOf(partition, baseOffset + first + i)}${place}`);
  }
  return Buffer.from(`{"acknowledgments":[${acks.join()}],"consumerGroup":"${GROUP}"}`, 'latin1');
}

function idOf(partition: string, offset: number): string {
  return `${partition}-${String(offset).padStart(DIGITS, '0')}`;
}
