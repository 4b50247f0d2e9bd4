// Derives a request id from an `Idempotency-Key`. It is the keyed hash of tenant, request and key, so a client cannot
// forge the id of another's request, and remembered requests hold no text.

import { hash128, utf8Size, writeUtf8 } from '@queen-ts/base';
import type { HashKey } from '@queen-ts/base';
import { IDEMPOTENCY_KEY_BYTES_MAX } from '../limits.ts';
import { ID_WORDS } from './commands.ts';
import type { RequestId } from './ids.ts';
import type { Refused } from './outcomes.ts';

/** Keeps these hashes apart from those of transaction ids. */
const DOMAIN = 'idempotency-key';

const SCRATCH = new Uint8Array(4096);

/**
 * Reads the header's value, and refuses one that is empty, too long or invalid Unicode.
 * @param context `request` identifies the rest of the request. A different request under the same key is a separate
 * write, and never gets the outcome of the first.
 */
export function clientRequestId(
  key: string,
  context: { readonly hashKey: HashKey; readonly tenant: string; readonly request: string },
): RequestId | Refused {
  const size = utf8Size(key);
  if (size === 0 || size > IDEMPOTENCY_KEY_BYTES_MAX || !key.isWellFormed()) {
    const message = `Idempotency-Key must have 1 to ${IDEMPOTENCY_KEY_BYTES_MAX} bytes of text`;
    return { kind: 'refused', code: 'bad_request', message };
  }
  const text = `${DOMAIN}\n${context.tenant}\n${context.request}\n${key}`;
  const bytes = 3 * text.length <= SCRATCH.length ? SCRATCH : new Uint8Array(3 * text.length);
  const words = new Uint32Array(ID_WORDS);
  hash128(context.hashKey, bytes, 0, writeUtf8(text, bytes), words, 0);
  return { words: [words[0]!, words[1]!, words[2]!, words[3]!], isClientKey: true };
}
