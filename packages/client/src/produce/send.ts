// `send()`: one message whose payload is any JSON value, and whose options stand apart from it.

import type { ClientParts } from '../core/client-parts.ts';
import { invalidArgument } from '../errors.ts';
import type { TransactionTimer } from '../features/timers.ts';
import { knownKeys, durationMs } from '../input/arguments.ts';
import { JsonText } from '../input/json-text.ts';
import { mintId } from '../platform/ids.ts';
import { DELAY_KEYS, readDelay } from './delay.ts';
import { partitionOf, readItem, withPlacement, withPriority } from './items.ts';
import type { Destination, Item } from './items.ts';
import type { PushSettings } from './producer.ts';
import type { BufferedResult, PushResult, SendOptions } from './push-types.ts';

const OPTIONS = [
  'partition',
  'transactionId',
  'headers',
  'delay',
  ...DELAY_KEYS,
  'expectedOffset',
  'priority',
];

/** What became of a message. */
export type SendResult = { readonly transactionId: string } & (
  | { readonly status: 'queued' | 'duplicate'; readonly messageId: string; readonly offset: number }
  | { readonly status: 'buffered' }
  | {
      /** With `duplicate`, the other fields describe the original, which is still delayed. */
      readonly status: 'scheduled' | 'duplicate';
      readonly messageId: string;
      readonly offset?: undefined;
      /** Cancels it: `queen.timer(queue).key(timerKey).cancel()`. */
      readonly timerKey: string;
      readonly deliverAt: string;
    }
);

/** Reads the arguments of a `send()`. Throws `invalid_argument`. */
export function readSend(data: unknown, options: SendOptions, destination: Destination): Item {
  if (typeof options !== 'object' || options === null) {
    throw invalidArgument('the options of send() must be an object, such as { partition }');
  }
  knownKeys('send()', options, OPTIONS);
  const { partition, transactionId, headers, delay: duration } = options;
  if (duration !== undefined && options.delayMs !== undefined) {
    throw invalidArgument('send() takes delay or delayMs, not both');
  }
  const delay = readDelay(
    duration === undefined ? options : { ...options, delayMs: durationMs('delay', duration) },
  );
  const item = readItem({ data, partition, transactionId, headers }, destination);
  return withPriority(withPlacement(item, delay, options), options.priority);
}

/** Gives a transaction's timer a delayed message, whose payload is `text`, under a new key. */
export function fillTimer<Timer extends TransactionTimer<unknown, unknown>>(
  timer: Timer,
  item: Item,
  text: string,
): Timer {
  if (item.delay === undefined || !('delayMs' in item.delay)) {
    throw invalidArgument('a message in a transaction takes a delay, not deliverAt');
  }
  timer.key(mintId()).partition(partitionOf(item)).txn(item.transactionId).headers(item.headers);
  timer.delayMs(item.delay.delayMs).priority(item.priority).payload(new JsonText(text));
  return timer;
}

/** Pushes the message. A delayed one skips the buffer, so that its delay starts now and its result has the timer. */
export async function send(
  { producer }: ClientParts,
  item: Item,
  settings: PushSettings,
): Promise<SendResult> {
  const { transactionId } = item;
  const own = item.delay === undefined ? settings : { ...settings, buffer: undefined };
  // V8 may allocate the arrays of a literal in the old generation (ADR 0021).
  const pushed = (await producer.push(Array.of(item), own).promise) as
    [PushResult] | BufferedResult;
  if (!Array.isArray(pushed)) return { status: 'buffered', transactionId };
  const [{ status, message_id: messageId, offset, timerKey, deliverAt }] = pushed;
  const isNew = status !== 'duplicate';
  if (timerKey === undefined) {
    return { status: isNew ? 'queued' : status, transactionId, messageId, offset: offset! };
  }
  const timer = { timerKey, deliverAt: deliverAt! };
  return { status: isNew ? 'scheduled' : status, transactionId, messageId, ...timer };
}
