// The requests with which a consumer settles what it has popped.

import { partitionPosition } from './message.ts';
import type { PushedMessage, ReceivedMessage } from './message.ts';
import type { LoadOptions } from './options.ts';
import { itemText } from './queues.ts';

/** Requests to send one after the other. */
export interface Settlement {
  readonly path: string;
  /** Each body with the number of messages that it settles. */
  readonly bodies: readonly { readonly text: string | Uint8Array; readonly count: number }[];
}

/** A message of a durable queue, with what its ack names. */
export interface DurableMessage extends ReceivedMessage {
  readonly transactionId: string;
  readonly partitionId: string;
  readonly leaseId: string;
}

/** What a consumer of a load works on. */
interface Place {
  readonly load: Pick<LoadOptions, 'ack' | 'queues'> & Partial<Pick<LoadOptions, 'keys' | 'wire'>>;
  readonly queue: string;
  readonly group: number;
}

/** Queue that a transaction moves messages to. */
export function movedQueue(queue: string): string {
  return `${queue}-moved`;
}

/** Returns one ack for all messages, one for each, or one transaction, as the load asks. */
export function settlementOf(messages: readonly DurableMessage[], place: Place): Settlement {
  if (place.load.ack === 'transaction') return transactionOf(messages, place);
  if (place.load.ack === 'lease') {
    const text = `{"leases":[{"leaseId":"${messages[0]!.leaseId}"}]}`;
    return { path: '/api/v1/ack/leases', bodies: [{ text, count: messages.length }] };
  }
  const consumerGroup = `"consumerGroup":"g${place.group}"`;
  const response = (place.load.wire ?? 'json') === 'json' ? '' : ',"answer":"counts"';
  return {
    path: '/api/v1/ack/batch',
    bodies: settlementBodies(
      place.load,
      messages.map(ackText),
      (acks) => `{"acknowledgments":[${acks}],${consumerGroup}${response}}`,
    ),
  };
}

/** One body for all acks, or one for each. */
export function settlementBodies(
  { ack }: Pick<LoadOptions, 'ack'>,
  acks: readonly string[],
  bodyOf: (acks: string) => string,
): Settlement['bodies'] {
  return ack === 'each'
    ? acks.map((text) => ({ text: bodyOf(text), count: 1 }))
    : [{ text: bodyOf(acks.join(',')), count: acks.length }];
}

/** Acks the messages and pushes a copy of each, with ids, so that nothing is moved twice. */
function transactionOf(messages: readonly DurableMessage[], place: Place): Settlement {
  const { load, queue, group } = place;
  const copies = movedCopies(messages).map((copy) => itemText(load, movedQueue(queue), copy));
  const text = `{"operations":[${transactionAcks(messages, group)},{"type":"push","items":[${copies.join(',')}]}]}`;
  return { path: '/api/v1/transaction', bodies: [{ text, count: messages.length }] };
}

/** The ack operations of a transaction, separated by commas. */
export function transactionAcks(messages: readonly DurableMessage[], group: number): string {
  const head = `{"type":"ack","consumerGroup":"g${group}",`;
  return messages.map((message) => head + ackText(message).slice(1)).join(',');
}

/** What a transaction pushes for the messages that it acks. */
export function movedCopies(messages: readonly DurableMessage[]): PushedMessage[] {
  return messages.map(({ partition, data }) => {
    const position = partitionPosition(partition);
    return { position, id: `${position}-${data.s}`, payload: JSON.stringify(data) };
  });
}

function ackText({ transactionId, partitionId, leaseId }: DurableMessage): string {
  return `{"transactionId":${JSON.stringify(transactionId)},"partitionId":"${partitionId}","leaseId":"${leaseId}","status":"completed"}`;
}
