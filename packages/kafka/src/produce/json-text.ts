// Writes bytes as the content of a JSON string: escaped if they are text, else as base64. No JavaScript string is made.

import { copyBytes, encodeUtf8, skipNonAscii } from '@queen-ts/base';
import type { ByteWriter } from '@queen-ts/base';

/** What {@link escapedSize} returns for bytes that are not UTF-8. */
export const NOT_TEXT = -1;

/** The digits of hexadecimal numbers. */
export const HEX = encodeUtf8('0123456789abcdef');

const BASE64 = encodeUtf8('ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/');
const PADDING = 0x3d;

/** For each ASCII byte, what stands for it in a JSON string. */
const ESCAPES = Array.from({ length: 0x80 }, (_, byte) =>
  encodeUtf8(JSON.stringify(String.fromCharCode(byte)).slice(1, -1)),
);
const ESCAPE_SIZES = Uint8Array.from(ESCAPES, ({ length }) => length);

/** The size of `size` bytes in a JSON string, or {@link NOT_TEXT}. */
export function escapedSize(bytes: Uint8Array, from: number, size: number): number {
  const end = from + size;
  let total = size;
  for (let at = from; at < end;) {
    const byte = bytes[at]!;
    if (byte < 0x80) {
      total += ESCAPE_SIZES[byte]! - 1;
      at += 1;
    } else {
      at = skipNonAscii(bytes, at, end);
      if (at < 0) return NOT_TEXT;
    }
  }
  return total;
}

/** Writes text whose {@link escapedSize} is `escaped`. */
export function writeEscaped(
  writer: ByteWriter,
  bytes: Uint8Array,
  from: number,
  size: number,
  escaped: number,
): void {
  let to = writer.reserve(escaped);
  const target = writer.bytes;
  if (escaped === size) return copyBytes(bytes, from, from + size, target, to);
  for (let at = from; at < from + size; at += 1) {
    const byte = bytes[at]!;
    if (byte >= 0x80 || ESCAPE_SIZES[byte] === 1) target[to++] = byte;
    else {
      const escape = ESCAPES[byte]!;
      for (let i = 0; i < escape.length; i += 1) target[to++] = escape[i]!;
    }
  }
}

/** The size of `size` bytes in base64. */
export function base64Size(size: number): number {
  return Math.ceil(size / 3) * 4;
}

/** Writes `size` bytes as base64 with padding. */
export function writeBase64(
  writer: ByteWriter,
  bytes: Uint8Array,
  from: number,
  size: number,
): void {
  let to = writer.reserve(base64Size(size));
  const { view } = writer;
  const end = from + size;
  let at = from;
  for (; at + 3 <= end; at += 3, to += 4) {
    view.setInt32(to, base64Of((bytes[at]! << 16) | (bytes[at + 1]! << 8) | bytes[at + 2]!));
  }
  if (at === end) return;
  const hasTwo = at + 2 === end;
  view.setInt32(to, base64Of((bytes[at]! << 16) | (hasTwo ? bytes[at + 1]! << 8 : 0)));
  if (!hasTwo) view.setUint8(to + 2, PADDING);
  view.setUint8(to + 3, PADDING);
}

/** The four characters of 24 bits, as a big-endian word. */
function base64Of(bits: number): number {
  const high = (BASE64[bits >> 18]! << 24) | (BASE64[(bits >> 12) & 63]! << 16);
  return high | (BASE64[(bits >> 6) & 63]! << 8) | BASE64[bits & 63]!;
}
