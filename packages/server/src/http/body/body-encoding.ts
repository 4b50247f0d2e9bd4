// Turns a body as it was sent into UTF-8 without a byte order mark, for every route: gzip is inflated
// and UTF-16, which Windows PowerShell writes, is converted. The size limit and the memory budget apply
// to the result.

import { BrokerError, ignoredValue, quoted } from '@queen-ts/protocol';
import { createGunzip } from 'node:zlib';
import { inBackground } from '../../system/background-calls.ts';
import { BodyBytes } from './body-bytes.ts';
import { bodyTooLarge } from './body.ts';
import type { Reservation } from '../budgets/byte-budget.ts';
import { requestHeader } from '../exchange.ts';
import type { Exchange } from '../exchange.ts';
import { hasInput, warn } from '../input/warn.ts';

const OPEN_OBJECT = 0x7b;
/** The first byte of the binary forms. */
const LETTER_Q = 0x51;
const INFLATE_CHUNK_BYTES = 64 * 1024;

const GZIP = /^(?:x-)?gzip$/;
/** No compression. Clients put the name of a character set here by mistake. */
const NO_CODING = /^(?:identity|none|binary|(?:us-)?ascii|utf-?(?:8|16(?:[lb]e)?)|iso-8859-1)?$/;

interface Limits {
  readonly bytesMax: number;
  readonly reservation: Reservation;
}

/** True for what nearly every request has: a body that needs no decoding. */
export function isPlainBody(exchange: Exchange, body: Uint8Array): boolean {
  if (body.length === 0 || !hasInput(exchange)) return true;
  const isReadable = (body[0] === OPEN_OBJECT || body[0] === LETTER_Q) && body[1] !== 0;
  return isReadable && requestHeader(exchange, 'content-encoding') === undefined;
}

/** Decodes a body. Throws `unsupported_encoding`, `bad_body`, `body_too_large` or `overloaded`. */
export async function decodeBody(
  exchange: Exchange,
  sent: Uint8Array,
  limits: Limits,
): Promise<Uint8Array> {
  const coding = requestHeader(exchange, 'content-encoding')?.trim().toLowerCase() ?? '';
  if (!GZIP.test(coding) && !NO_CODING.test(coding)) {
    const message = `Content-Encoding ${quoted(coding)} is not supported: send gzip or no compression`;
    throw new BrokerError('unsupported_encoding', message);
  }
  // No JSON text starts with these bytes, so they decide, with or without the header.
  if (sent[0] === 0x1f && sent[1] === 0x8b) return toUtf8(await inflate(sent, limits), limits);
  if (GZIP.test(coding)) {
    warn(exchange, ignoredValue('Content-Encoding is ignored: the body is not gzip'));
  }
  return toUtf8(sent, limits);
}

/** Inflates chunk by chunk off the event loop, so a small body cannot take memory before it is counted. */
async function inflate(
  compressed: Uint8Array,
  { bytesMax, reservation }: Limits,
): Promise<Uint8Array> {
  const body = new BodyBytes(undefined, bytesMax);
  const gunzip = createGunzip({ chunkSize: INFLATE_CHUNK_BYTES });
  gunzip.end(compressed);
  const chunks: AsyncIterator<Uint8Array, undefined> = gunzip[Symbol.asyncIterator]();
  try {
    for (;;) {
      const chunk = (await inBackground(chunks.next())).value;
      if (chunk === undefined) return body.finish();
      const sizeBytes = body.sizeBytes + chunk.byteLength;
      if (sizeBytes > bytesMax) throw bodyTooLarge(bytesMax);
      await reservation.widen(compressed.byteLength + sizeBytes);
      // A short chunk is a view of zlib's buffer, which it would keep alive uncounted.
      body.add(chunk.byteLength < INFLATE_CHUNK_BYTES ? new Uint8Array(chunk) : chunk);
    }
  } catch (cause) {
    if (cause instanceof BrokerError) throw cause;
    throw new BrokerError('bad_body', 'the gzip body is damaged or truncated', { cause });
  } finally {
    gunzip.destroy();
  }
}

async function toUtf8(body: Uint8Array, { bytesMax, reservation }: Limits): Promise<Uint8Array> {
  const [first, second, third, fourth] = body;
  if (first === 0xef && second === 0xbb && third === 0xbf) return body.subarray(3);
  // JSON starts with an ASCII character, so without a mark the zero byte tells the byte order.
  const isLittleEndian = (first === 0xff && second === 0xfe) || second === 0;
  const isBigEndian = (first === 0xfe && second === 0xff) || first === 0;
  if (!isLittleEndian && !isBigEndian) return body;
  if ((isLittleEndian && isBigEndian) || (third === 0 && fourth === 0)) {
    throw new BrokerError('unsupported_encoding', 'UTF-32 is not supported: send UTF-8');
  }
  // Two bytes become at most three.
  await reservation.widen(reservation.bytes + Math.ceil(body.byteLength * 1.5));
  const utf8 = new TextEncoder().encode(utf16Text(body, isLittleEndian ? 'utf-16le' : 'utf-16be'));
  if (utf8.byteLength > bytesMax) throw bodyTooLarge(bytesMax);
  return utf8;
}

function utf16Text(body: Uint8Array, encoding: string): string {
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(body);
  } catch (cause) {
    const message = 'the body starts like UTF-16 but is not valid UTF-16: send JSON in UTF-8';
    throw new BrokerError('bad_body', message, { cause });
  }
}
