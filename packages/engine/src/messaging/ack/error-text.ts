// The error text of an ack, in the form that dead letters, hand-outs and delivery notes store.

import { decodeUtf8, encodeUtf8 } from '@queen-ts/base';
import { BrokerError, STACK_MARK } from '@queen-ts/protocol';
import type { QueueState } from '../../state/queue-state.ts';
import { openText, sealableBytes, sealsTexts, sealText } from '../../state/sealed-text.ts';
import type { State } from '../../state/state.ts';

/** The line between an error and the data that the broker has attached to it. */
export const ATTACHMENT_MARK = '\n--- data ---\n';

const NOT_STORED = '(not stored: the queue is encrypted, and the leader had no key)';
const UNREADABLE = '(encrypted with a key that this node lacks)';

/** An error text in its parts. */
export interface ErrorText {
  readonly error: string;
  readonly errorStack?: string;
}

/** Splits a stored error text. */
export function splitStack(text: string): ErrorText {
  const at = text.indexOf(STACK_MARK);
  if (at < 0) return { error: text };
  return { error: text.slice(0, at), errorStack: text.slice(at + STACK_MARK.length) };
}

/** An error without the data that the broker has attached. */
export function withoutAttachment(error: string): string {
  return error.split(ATTACHMENT_MARK, 1)[0]!;
}

/** What a queue stores of an error, in at most `bytesMax` bytes. */
export function storedError(
  state: State,
  queue: QueueState,
  text: string,
  bytesMax: number,
): string {
  if (text === '') return text;
  if (sealsTexts(state, queue))
    return (
      sealText(state, queue.tenant, 'error', cutUtf8(text, sealableBytes(bytesMax))) ?? NOT_STORED
    );
  const bytes = cutUtf8(text, bytesMax);
  return decodeUtf8(bytes, 0, bytes.length) ?? '';
}

/** The text of a stored error. One that this node cannot open must not fail the request that it is a detail of. */
export function openError(state: State, tenant: string, stored: string): string {
  try {
    return openText(state, tenant, 'error', stored);
  } catch (error) {
    if (error instanceof BrokerError) return UNREADABLE;
    throw error;
  }
}

/** The UTF-8 of a text, cut between characters to at most `bytesMax` bytes. */
function cutUtf8(text: string, bytesMax: number): Uint8Array {
  const bytes = encodeUtf8(text);
  if (bytes.length <= bytesMax) return bytes;
  let end = bytesMax;
  while (end > 0 && (bytes[end]! & 0xc0) === 0x80) end -= 1;
  return bytes.subarray(0, end);
}
