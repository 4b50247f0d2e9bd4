// Writes and reads the text of one tenant's receipts. The tag covers the tenant, a line feed and the text before the tag.

import { decodeReceipt, RECEIPT, RECEIPT_LENGTH_MAX, RECEIPT_PREFIX } from '@queen-ts/protocol';
import type { ReceiptKey } from '@queen-ts/protocol';
import { putVarint } from '@queen-ts/base';
import { DIGEST_SIZE, ShortHmac } from './short-hmac.ts';

/** Size of the tag in bytes, and of its text. */
const TAG_SIZE = 16;
const TAG_LENGTH = 22;

const TOKEN = /^r1\.\d{1,9}\.[\w-]{1,100}\.[\w-]{22}(?:\.(?:0|[1-9]\d{0,5}))?$/;
const DOT = 0x2e;
const DIGIT_0 = 0x30;

const BASE64URL = Buffer.from('ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_');
const BASE64URL_VALUES = Uint8Array.from({ length: 128 }, (_, code) => BASE64URL.indexOf(code));

const FIELDS = new Uint8Array(RECEIPT_LENGTH_MAX);
const DIGEST = new Uint8Array(DIGEST_SIZE);

const hmacs = new WeakMap<Uint8Array, ShortHmac>();

/** The message of the tag, which starts with the tenant that was used last. */
let text = Buffer.alloc(0);
let textTenant: string | undefined;
let tokenStart = 0;

/** The id of the key that a token names; undefined if the text is no token. */
export function keyIdOf(token: string): number | undefined {
  if (!TOKEN.test(token)) return undefined;
  let id = 0;
  for (let i = RECEIPT_PREFIX.length; token.charCodeAt(i) !== DOT; i += 1)
    id = id * 10 + token.charCodeAt(i) - DIGIT_0;
  return id;
}

/** Where the position of a receipt from a run begins, after its dot. 0 if the token has none. */
export function positionStartOf(token: string): number {
  const start = token.lastIndexOf('.') + 1;
  return token.length - start < TAG_LENGTH ? start : 0;
}

/** The position at the end of a token; -1 if that is not a number in its shortest form. */
export function positionIn(token: string, start: number): number {
  const digitCount = token.length - start;
  if (digitCount < 1 || digitCount > 6) return -1;
  if (digitCount > 1 && token.charCodeAt(start) === DIGIT_0) return -1;
  let position = 0;
  for (let i = start; i < token.length; i += 1) {
    const digit = token.charCodeAt(i) - DIGIT_0;
    if (digit < 0 || digit > 9) return -1;
    position = position * 10 + digit;
  }
  return position;
}

/** The token of a receipt's or a run's fields. */
export function signedToken(tenant: string, key: ReceiptKey, fields: ArrayLike<number>): string {
  useTenant(tenant);
  let size = 0;
  for (let i = 0; i < fields.length; i += 1) size = putVarint(FIELDS, size, fields[i]!);
  const head = `${RECEIPT_PREFIX}${key.id}.`;
  const end = putBase64(FIELDS, size, putAscii(head, head.length));
  return text.toString('latin1', tokenStart, putTag(key, end));
}

/** The fields of a token that has a {@link keyIdOf} and no position; undefined unless `key` has signed it for the tenant. */
export function genuineFields(
  tenant: string,
  key: ReceiptKey,
  token: string,
  width: number = RECEIPT.WIDTH,
): readonly number[] | undefined {
  useTenant(tenant);
  const fieldsEnd = token.length - TAG_LENGTH - 1;
  putTag(key, putAscii(token, fieldsEnd));
  // It takes the same time wherever the tags differ.
  let difference = 0;
  for (let i = fieldsEnd; i < token.length; i += 1)
    difference |= text[tokenStart + i]! ^ token.charCodeAt(i);
  if (difference !== 0) return undefined;
  let size = 0;
  let bits = 0;
  let bitCount = 0;
  for (let i = token.indexOf('.', RECEIPT_PREFIX.length) + 1; i < fieldsEnd; i += 1) {
    bits = (bits << 6) | BASE64URL_VALUES[token.charCodeAt(i)]!;
    bitCount += 6;
    if (bitCount >= 8) FIELDS[size++] = bits >> (bitCount -= 8);
  }
  return decodeReceipt(FIELDS, size, width);
}

function useTenant(tenant: string): void {
  if (tenant === textTenant) return;
  const capacity = 3 * tenant.length + 1 + RECEIPT_LENGTH_MAX;
  if (text.length < capacity) text = Buffer.alloc(capacity);
  tokenStart = text.write(`${tenant}\n`);
  textTenant = tenant;
}

/** Writes the start of a token. This and the following functions return where they have ended. */
function putAscii(start: string, length: number): number {
  for (let i = 0; i < length; i += 1) text[tokenStart + i] = start.charCodeAt(i);
  return tokenStart + length;
}

function putTag({ secret }: ReceiptKey, at: number): number {
  let hmac = hmacs.get(secret);
  if (hmac === undefined) hmacs.set(secret, (hmac = new ShortHmac(secret)));
  hmac.digest(text, at, DIGEST);
  text[at] = DOT;
  return putBase64(DIGEST, TAG_SIZE, at + 1);
}

function putBase64(bytes: Uint8Array, size: number, from: number): number {
  let at = from;
  let bits = 0;
  let bitCount = 0;
  for (let i = 0; i < size; i += 1) {
    bits = (bits << 8) | bytes[i]!;
    for (bitCount += 8; bitCount >= 6;) text[at++] = BASE64URL[(bits >> (bitCount -= 6)) & 63]!;
  }
  if (bitCount > 0) text[at++] = BASE64URL[(bits << (6 - bitCount)) & 63]!;
  return at;
}
