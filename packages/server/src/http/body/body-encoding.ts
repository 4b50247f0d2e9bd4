// Turns a body as it was sent into UTF-8 without a byte order mark, for every route: gzip is inflated
// and UTF-16, which Windows PowerShell writes, is converted. The size limit and the memory budget apply
// to the result.

import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';
import { BrokerError, quoted } from '@queen-ts/protocol';
import { createGunzip } from 'node:zlib';
import { inBackground } from '../../system/background-calls.ts';
import { BodyBytes } from './body-bytes.ts';
import { bodyTooLarge } from './body.ts';
import type { Reservation } from '../budgets/byte-budget.ts';
import { requestHeader } from '../exchange.ts';
import type { Exchange } from '../exchange.ts';
import { hasInput } from '../input/warn.ts';

const OPEN_OBJECT = 0x7b;
/** The first byte of the binary forms. */
const LETTER_Q = 0x51;
const INFLATE_CHUNK_BYTES = 64 * 1024;

/** Other names are ignored: some clients declare ISO-8859-1 by default, whatever they send. */
const UTF16_CHARSET = /;\s*charset="?(utf-16(?:[lb]e)?)/i;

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
  const body = GZIP.test(coding) ? await inflate(sent, limits) : sent;
  const declared = UTF16_CHARSET.exec(requestHeader(exchange, 'content-type') ?? '')?.[1];
  const encoding = getBOMEncoding(body) ?? declared;
  return encoding === undefined ? body : toUtf8(body, encoding, limits);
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
    throw new BrokerError(
      'bad_body',
      'the body is not gzip, or is damaged: check its Content-Encoding',
      { cause },
    );
  } finally {
    gunzip.destroy();
  }
}

async function toUtf8(
  body: Uint8Array,
  encoding: string,
  { bytesMax, reservation }: Limits,
): Promise<Uint8Array> {
  // Two bytes become at most three.
  await reservation.widen(reservation.bytes + Math.ceil(body.byteLength * 1.5));
  const utf8 = new TextEncoder().encode(textOf(body, encoding));
  if (utf8.byteLength > bytesMax) throw bodyTooLarge(bytesMax);
  return utf8;
}

function textOf(body: Uint8Array, encoding: string): string {
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(body);
  } catch (cause) {
    const message = `the body is not valid ${encoding.toUpperCase()}: send JSON in UTF-8`;
    throw new BrokerError('bad_body', message, { cause });
  }
}
