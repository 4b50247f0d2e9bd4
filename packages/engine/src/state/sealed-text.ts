// Texts that may quote a payload, as an encrypted queue stores them: the errors of acks, the state of streams and the data
// of traces. The leader seals them, and each node opens what it returns. A sealed text is still text, so no record changes its form.

import { decodeUtf8, encodeUtf8 } from '@queen-ts/base';
import { NO_OPENER, SEAL_SIZE } from '@queen-ts/protocol';
import type { Refused } from '@queen-ts/protocol';
import type { QueueState } from './queue-state.ts';
import { Routes } from './routing/routes.ts';
import type { State } from './state.ts';

/** The first character of a sealed text, which no JSON text begins with. Base64 follows. */
const MARK = '\u0001';

/** The first byte of a binding. Those of messages and jobs start with 1 to 4. */
const BINDING = '\u0005';

/** The most bytes that sealing adds to four thirds of a text's size. */
export const SEALED_TEXT_OVERHEAD = MARK.length + 4 * Math.ceil((SEAL_SIZE + 2) / 3);

/** The refusal of data that the leader cannot seal. */
export const LEADER_LACKS_KEY: Refused = {
  kind: 'refused',
  code: 'encryption_key_missing',
  message:
    'the data must be encrypted and the leader has no key: set QUEEN_ENCRYPTION_KEY on every member',
};

/** Whether the texts of a queue must be sealed. */
export function sealsTexts(state: State, queue: QueueState): boolean {
  return queue.base.options.encryptionEnabled && !state.feature(Routes).isSealingWaived;
}

/** The size of the longest text whose sealed form has at most `bytesMax` bytes. */
export function sealableBytes(bytesMax: number): number {
  return Math.floor((bytesMax - MARK.length) / 4) * 3 - SEAL_SIZE;
}

/** Undefined if this node has no key. It opens only with the same `purpose`. */
export function sealText(
  state: State,
  tenant: string,
  purpose: string,
  text: Uint8Array,
): string | undefined {
  const cipher = state.feature(Routes).cipherOf?.(tenant);
  return cipher && MARK + cipher.seal(text, encodeUtf8(BINDING + purpose)).toBase64();
}

/** Returns a text that is not sealed as it is. Throws `encryption_key_mismatch`. */
export function openText(state: State, tenant: string, purpose: string, stored: string): string {
  if (!isSealedText(stored)) return stored;
  const opener = state.feature(Routes).cipherOf?.(tenant).opener ?? NO_OPENER;
  const plain = opener.open(Uint8Array.fromBase64(stored.slice(1)), encodeUtf8(BINDING + purpose));
  return decodeUtf8(plain, 0, plain.length)!;
}

/** A user's error may begin with the mark too, so the rest must have the form. */
function isSealedText(text: string): boolean {
  const isLongEnough = text.length > (SEAL_SIZE * 4) / 3 && text.length % 4 === MARK.length;
  return text.startsWith(MARK) && isLongEnough && /^[a-z\d+/]+={0,2}$/i.test(text.slice(1));
}
