// HMAC-SHA-256 (RFC 2104, FIPS 180-4) for messages of a few blocks. `node:crypto` spends most of its time on setting
// up each call. This hashes the two key blocks once, and allocates nothing. No branch or index depends on a secret.

import { hash } from 'node:crypto';

const BLOCK_SIZE = 64;
const STATE_WORDS = 8;

/** Size of a digest in bytes. */
export const DIGEST_SIZE = 32;

/** Most bytes that padding adds to a message. */
export const PADDING_SIZE_MAX = BLOCK_SIZE + 8;

const PRIMES = Array.from({ length: 310 }, (_, i) => i + 2).filter((number, _, all) =>
  all.every((divisor) => divisor >= number || number % divisor !== 0),
);

/** The first 32 bits after the point. */
const fraction = (value: number): number => (value % 1) * 2 ** 32;

const INITIAL = Int32Array.from(PRIMES.slice(0, STATE_WORDS), (it) => fraction(Math.sqrt(it)));
const ROUND_CONSTANTS = Int32Array.from(PRIMES, (it) => fraction(Math.cbrt(it)));

/** The message schedule, whose first 16 words are the block. */
const W = new Int32Array(64);
const STATE = new Int32Array(STATE_WORDS);

/** An HMAC under one key. */
export class ShortHmac {
  readonly #inner: Int32Array;
  readonly #outer: Int32Array;

  constructor(secret: Uint8Array) {
    const key = new Uint8Array(BLOCK_SIZE);
    key.set(secret.length > BLOCK_SIZE ? hash('sha256', secret, 'buffer') : secret);
    this.#inner = stateAfterKey(key, 0x36);
    this.#outer = stateAfterKey(key, 0x5c);
  }

  /** Writes the digest of `message[0, size)` to `digest`. Overwrites up to {@link PADDING_SIZE_MAX} bytes after the message. */
  digest(message: Uint8Array, size: number, digest: Uint8Array): void {
    const end = (size + PADDING_SIZE_MAX) & -BLOCK_SIZE;
    message[size] = 0x80;
    for (let at = size + 1; at < end; at += 1) message[at] = 0;
    for (let at = 0; at < end; at += BLOCK_SIZE) {
      loadBlock(message, at);
      if (at + BLOCK_SIZE === end) W[15] = (BLOCK_SIZE + size) * 8;
      compress(at === 0 ? this.#inner : STATE);
    }
    for (let i = 0; i < STATE_WORDS; i += 1) {
      W[i] = STATE[i]!;
      W[STATE_WORDS + i] = 0;
    }
    W[STATE_WORDS] = 1 << 31;
    W[15] = (BLOCK_SIZE + DIGEST_SIZE) * 8;
    compress(this.#outer);
    for (let i = 0; i < DIGEST_SIZE; i += 1) digest[i] = STATE[i >> 2]! >>> (24 - 8 * (i & 3));
  }
}

function stateAfterKey(key: Uint8Array, pad: number): Int32Array {
  const padded = key.map((byte) => byte ^ pad);
  loadBlock(padded, 0);
  compress(INITIAL);
  return STATE.slice();
}

function loadBlock(bytes: Uint8Array, from: number): void {
  for (let i = 0, at = from; i < 16; i += 1, at += 4) {
    W[i] = (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!;
  }
}

/** Sets {@link STATE} to the state that follows `before` and the block in {@link W}. */
function compress(before: Int32Array): void {
  for (let i = 16; i < 64; i += 1) {
    const x = W[i - 15]!;
    const y = W[i - 2]!;
    const s0 = ((x >>> 7) | (x << 25)) ^ ((x >>> 18) | (x << 14)) ^ (x >>> 3);
    const s1 = ((y >>> 17) | (y << 15)) ^ ((y >>> 19) | (y << 13)) ^ (y >>> 10);
    W[i] = (W[i - 16]! + s0 + W[i - 7]! + s1) | 0;
  }
  let a = before[0]!;
  let b = before[1]!;
  let c = before[2]!;
  let d = before[3]!;
  let e = before[4]!;
  let f = before[5]!;
  let g = before[6]!;
  let h = before[7]!;
  for (let i = 0; i < 64; i += 1) {
    const s1 = ((e >>> 6) | (e << 26)) ^ ((e >>> 11) | (e << 21)) ^ ((e >>> 25) | (e << 7));
    const s0 = ((a >>> 2) | (a << 30)) ^ ((a >>> 13) | (a << 19)) ^ ((a >>> 22) | (a << 10));
    const t1 = (h + s1 + (g ^ (e & (f ^ g))) + ROUND_CONSTANTS[i]! + W[i]!) | 0;
    const t2 = (s0 + ((a & b) | (c & (a | b)))) | 0;
    h = g;
    g = f;
    f = e;
    e = (d + t1) | 0;
    d = c;
    c = b;
    b = a;
    a = (t1 + t2) | 0;
  }
  STATE[0] = before[0]! + a;
  STATE[1] = before[1]! + b;
  STATE[2] = before[2]! + c;
  STATE[3] = before[3]! + d;
  STATE[4] = before[4]! + e;
  STATE[5] = before[5]! + f;
  STATE[6] = before[6]! + g;
  STATE[7] = before[7]! + h;
}
