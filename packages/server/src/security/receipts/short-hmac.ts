// HMAC-SHA-256 (RFC 2104) as two one-shot hashes of `node:crypto`. For a short message, `createHmac` spends most of its
// time on setting up each call.

import { hash } from 'node:crypto';

const BLOCK_SIZE = 64;

/** Size of a digest in bytes. */
export const DIGEST_SIZE = 32;

/** An HMAC under one key. */
export class ShortHmac {
  /** Each has a padded key, and then room for what is hashed with it. */
  #inner = new Uint8Array(BLOCK_SIZE);
  readonly #outer = new Uint8Array(BLOCK_SIZE + DIGEST_SIZE);

  constructor(secret: Uint8Array) {
    const key = secret.length > BLOCK_SIZE ? hash('sha256', secret, 'buffer') : secret;
    for (let i = 0; i < BLOCK_SIZE; i += 1) {
      this.#inner[i] = (key[i] ?? 0) ^ 0x36;
      this.#outer[i] = (key[i] ?? 0) ^ 0x5c;
    }
  }

  /** Writes the digest of `message[0, size)` to `digest`. */
  digest(message: Uint8Array, size: number, digest: Uint8Array): void {
    if (this.#inner.length !== BLOCK_SIZE + size) {
      const padded = this.#inner.subarray(0, BLOCK_SIZE);
      this.#inner = new Uint8Array(BLOCK_SIZE + size);
      this.#inner.set(padded);
    }
    for (let i = 0; i < size; i += 1) this.#inner[BLOCK_SIZE + i] = message[i]!;
    putDigest(this.#inner, this.#outer, BLOCK_SIZE);
    putDigest(this.#outer, digest, 0);
  }
}

/** A digest that is returned as bytes would allocate a buffer outside the heap. */
function putDigest(data: Uint8Array, target: Uint8Array, at: number): void {
  const digest = hash('sha256', data, 'binary');
  for (let i = 0; i < DIGEST_SIZE; i += 1) target[at + i] = digest.charCodeAt(i);
}
