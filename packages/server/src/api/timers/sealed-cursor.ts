// The `nextAfter` of a page that ends at someone else's timer. It is encrypted, because it holds that timer's key.

import { createCipheriv, createDecipheriv, hash, randomBytes } from 'node:crypto';

const MARK = '~';
const NONCE_BYTES = 12;
const HEAD_BYTES = NONCE_BYTES + 16;

/** @param hashKey the cluster's secret, so that every member can open the cursor. */
export function sealCursor(hashKey: Uint32Array, timerKey: string): string {
  const nonce = randomBytes(NONCE_BYTES);
  const cipher = createCipheriv('aes-256-gcm', keyOf(hashKey), nonce);
  const sealed = [cipher.update(timerKey), cipher.final()];
  return MARK + Buffer.concat([nonce, cipher.getAuthTag(), ...sealed]).toString('base64url');
}

/** The timer key in a cursor. Any other text is a timer key itself. */
export function openCursor(hashKey: Uint32Array, after: string): string {
  const bytes = Buffer.from(after.slice(MARK.length), 'base64url');
  if (!after.startsWith(MARK) || bytes.length < HEAD_BYTES) return after;
  const decipher = createDecipheriv('aes-256-gcm', keyOf(hashKey), bytes.subarray(0, NONCE_BYTES));
  decipher.setAuthTag(bytes.subarray(NONCE_BYTES, HEAD_BYTES));
  try {
    return Buffer.concat([
      decipher.update(bytes.subarray(HEAD_BYTES)),
      decipher.final(),
    ]).toString();
  } catch {
    return after;
  }
}

function keyOf(hashKey: Uint32Array): Buffer {
  return hash('sha256', `timer cursor ${hashKey.join()}`, 'buffer');
}
