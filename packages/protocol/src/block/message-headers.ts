// Message headers: their rules, and how they are stored in front of a payload
// (docs/internals/format/entry.md). Blocks, parts of a push and dead letters carry the two
// together, as one opaque span.
//
//   offset size  field
//   0      1     255, with which neither JSON nor a sealed payload starts
//   1      3     size n of the headers in bytes, little-endian
//   4      n     the headers: a JSON object of strings, never encrypted
//   4+n          the payload
//
// In a replayed dead letter the n bytes start with its original transaction id as a JSON string, and any headers
// follow as `,"headers":{…}`. So a response takes them as they are.

import { CodecError, decodeUtf8, encodeUtf8, utf8Size } from '@queen-ts/base';
import { shown } from '../json/shown.ts';

/** Limits on the headers of one message. */
export interface HeaderLimits {
  readonly countMax: number;
  /** UTF-8 of all names and values. */
  readonly bytesMax: number;
}

/** Defaults of `QUEEN_MAX_HEADERS` and `QUEEN_MAX_HEADER_BYTES`. */
export const HEADER_LIMITS_DEFAULT: HeaderLimits = { countMax: 64, bytesMax: 8192 };

/** The size of the mark and the length in front of stored headers. */
export const HEADERS_PREFIX_SIZE = 4;

const MARK = 0xff;
const QUOTE = 0x22;
const NAME_LENGTH_MAX = 64;
const NAME = new RegExp(`^[a-z0-9._-]{1,${NAME_LENGTH_MAX}}$`);
const NAME_BYTES = Uint8Array.from({ length: 256 }, (_, byte) =>
  Number(NAME.test(String.fromCharCode(byte))),
);
const RESERVED_PREFIX = 'queen-';
/** Longer JSON is not parsed: no headers within the highest limits need this much, even if escaped. */
const JSON_SIZE_MAX = 512 * 1024;
const NONE = new Uint8Array(0);

/**
 * Validates the `headers` of a request, given as valid JSON, and returns their stored form, which is empty for null
 * and `{}`. A string says what is wrong, as the rest of a sentence that starts with the field's name.
 */
export function parseHeaders(json: Uint8Array, limits: HeaderLimits): Uint8Array | string {
  if (json.length > JSON_SIZE_MAX) {
    return `is too large: at most ${limits.bytesMax} bytes of names and values are allowed`;
  }
  const value: unknown = JSON.parse(decodeUtf8(json, 0, json.length)!);
  if (value === null) return NONE;
  if (typeof value !== 'object' || Array.isArray(value)) {
    return 'must be an object of strings, such as {"tenant":"acme"}';
  }
  return storedHeaders(Object.entries(value), limits);
}

/** As {@link parseHeaders}, for pairs with distinct names. */
export function storedHeaders(
  pairs: readonly (readonly [name: string, value: unknown])[],
  limits: HeaderLimits,
): Uint8Array | string {
  if (pairs.length === 0) return NONE;
  if (pairs.length > limits.countMax) {
    return `has ${pairs.length} names: at most ${limits.countMax} are allowed`;
  }
  let bytes = 0;
  for (const [name, text] of pairs) {
    const problem = problemOf(name, text);
    if (problem !== undefined) return problem;
    bytes += name.length + utf8Size(text as string);
  }
  if (bytes > limits.bytesMax) {
    return `has ${bytes} bytes of names and values: at most ${limits.bytesMax} are allowed`;
  }
  return storedForm(JSON.stringify(Object.fromEntries(pairs)));
}

/** Stored headers that also name the message's original transaction id, unless an earlier replay has done that. */
export function withOriginalId(headers: Uint8Array, transactionId: string): Uint8Array {
  if (hasOriginalId(headers)) return headers;
  const id = JSON.stringify(transactionId);
  if (headers.length === 0) return storedForm(id);
  return storedForm(`${id},"headers":${decodeUtf8(headers, HEADERS_PREFIX_SIZE, headers.length)!}`);
}

/** Adds a header of the broker's to the stored headers of a new message. */
export function withHeader(stored: Uint8Array, name: string, value: string): Uint8Array {
  return storedForm(JSON.stringify({ ...headersOf(stored), [name]: value }));
}

/** The reserved header in which a linked message names its origin. */
export const LINK_HEADER = 'queen-link';

/** From the second link of a chain on, the origin of the first. Only a message with a generated transaction id has it. */
const FIRST_LINK_HEADER = 'queen-first-link';

/** The JSON text of the origin of a message's first link; undefined if it was never linked. */
export function firstLinkOf(stored: Uint8Array): string | undefined {
  const headers = headersOf(stored) as Partial<Record<string, string>> | undefined;
  return headers?.[FIRST_LINK_HEADER] ?? headers?.[LINK_HEADER];
}

/**
 * The stored headers of a link: those of its source, then its own, then `queen-link` with its origin. A string says what
 * is wrong, as in {@link parseHeaders}.
 */
export function linkHeaders(
  stored: {
    readonly source: Uint8Array;
    readonly own: Uint8Array;
    readonly hasGeneratedId?: boolean;
  },
  origin: { readonly queue: string; readonly partition: string; readonly offset: number },
  limits: HeaderLimits,
): Uint8Array | string {
  const merged = { ...headersOf(stored.source), ...headersOf(stored.own) };
  // Without this, each link of a chain could add to them.
  const ordinary = Object.entries(merged).filter(([name]) => !name.startsWith(RESERVED_PREFIX));
  const checked = stored.own.length === 0 ? NONE : storedHeaders(ordinary, limits);
  if (typeof checked === 'string') return checked;
  const first = stored.hasGeneratedId === true ? firstLinkOf(stored.source) : undefined;
  const headers = storedForm(
    JSON.stringify({
      ...merged,
      [FIRST_LINK_HEADER]: first,
      [LINK_HEADER]: JSON.stringify(origin),
    }),
  );
  const originalId = originalIdOf(stored.source);
  return originalId === undefined ? headers : withOriginalId(headers, originalId);
}

/** Parses stored headers. */
export function headersOf(stored: Uint8Array): object | undefined {
  if (stored.length === 0) return undefined;
  const text = decodeUtf8(stored, HEADERS_PREFIX_SIZE, stored.length)!;
  const members = hasOriginalId(stored) ? `"id":${text}` : `"headers":${text}`;
  return (JSON.parse(`{${members}}`) as { readonly headers?: object }).headers;
}

/** Whether stored headers start with an original transaction id. */
export function hasOriginalId(headers: Uint8Array): boolean {
  return headers[HEADERS_PREFIX_SIZE] === QUOTE;
}

/** The original transaction id in stored headers, if they have one. */
export function originalIdOf(headers: Uint8Array): string | undefined {
  if (!hasOriginalId(headers)) return undefined;
  const members = decodeUtf8(headers, HEADERS_PREFIX_SIZE, headers.length)!;
  return (JSON.parse(`{"id":${members}}`) as { readonly id: string }).id;
}

function storedForm(text: string): Uint8Array {
  const stored = encodeUtf8(' '.repeat(HEADERS_PREFIX_SIZE) + text);
  putHeadersPrefix(stored, 0, stored.length);
  return stored;
}

/** Writes the prefix of the stored headers at [start, end). */
export function putHeadersPrefix(bytes: Uint8Array, start: number, end: number): void {
  const size = end - start - HEADERS_PREFIX_SIZE;
  bytes[start] = MARK;
  bytes[start + 1] = size;
  bytes[start + 2] = size >> 8;
  bytes[start + 3] = size >> 16;
}

/** Whether the `size` bytes at `start` are a name that a message's header may have. */
export function isHeaderName(bytes: Uint8Array, start: number, size: number): boolean {
  if (size === 0 || size > NAME_LENGTH_MAX) return false;
  let isReserved = size >= RESERVED_PREFIX.length;
  for (let i = 0; i < size; i += 1) {
    const byte = bytes[start + i]!;
    if (NAME_BYTES[byte] === 0) return false;
    isReserved &&= i >= RESERVED_PREFIX.length || byte === RESERVED_PREFIX.charCodeAt(i);
  }
  return !isReserved;
}

/**
 * Size of the stored headers with which the `size` bytes at `start` begin; 0 without any. Throws
 * CodecError when they reach beyond those bytes.
 */
export function headersSizeAt(bytes: Uint8Array, start: number, size: number): number {
  if (size === 0 || bytes[start] !== MARK) return 0;
  const total =
    HEADERS_PREFIX_SIZE +
    (bytes[start + 1]! | (bytes[start + 2]! << 8) | (bytes[start + 3]! << 16));
  if (total > size) throw new CodecError(`headers of ${total} bytes in a message of ${size}`);
  return total;
}

/** A message's headers and payload. Both are views of the stored bytes. */
export interface MessageContent {
  /** In their stored form; empty without any. */
  readonly headers: Uint8Array;
  readonly payload: Uint8Array;
}

/** Splits what is stored of a message. Throws as {@link headersSizeAt} does. */
export function splitContent(content: Uint8Array): MessageContent {
  const size = headersSizeAt(content, 0, content.length);
  if (size === 0) return { headers: NONE, payload: content };
  return { headers: content.subarray(0, size), payload: content.subarray(size) };
}

/** The inverse of {@link splitContent}. Without headers it returns the payload itself. */
export function joinContent({ headers, payload }: MessageContent): Uint8Array {
  if (headers.length === 0) return payload;
  const content = new Uint8Array(headers.length + payload.length);
  content.set(headers);
  content.set(payload, headers.length);
  return content;
}

/** The JSON text of stored headers that are not empty. */
export function headersJson(headers: Uint8Array): Uint8Array {
  return headers.subarray(HEADERS_PREFIX_SIZE);
}

function problemOf(name: string, value: unknown): string | undefined {
  if (!NAME.test(name)) {
    return `has the name ${shown(name)}: use 1 to 64 of the characters a-z, 0-9, ".", "_" and "-"`;
  }
  if (name.startsWith(RESERVED_PREFIX)) {
    return `has the name ${shown(name)}: names that start with "${RESERVED_PREFIX}" are reserved`;
  }
  if (typeof value !== 'string') return `has a value for ${shown(name)} that must be a string`;
  if (value.isWellFormed()) return undefined;
  return `has an unpaired surrogate in ${shown(name)}: send valid Unicode`;
}
