// Builds one JSON response as bytes: constant fragments, spliced spans and the few scalar forms that
// responses have. It does not check that the pieces make a document; the routes' tests do.

import {
  copyBytes,
  encodeUtf8,
  parseUuid,
  TIMESTAMP_US_SIZE,
  unclearedBytes,
  UUID_TEXT_SIZE,
  writeTimestampUs,
  writeUtf8,
  writeUuidText,
} from '@queen-ts/base';
import type { Slab } from '@queen-ts/base';
import { partitionIdText } from '../commands/partition-id.ts';
import { BACKSLASH, DIGIT_0, IN_STRING, QUOTE, STRING_CLASS } from '../json/characters.ts';

/** Up to this size a loop beats `set`: commas and brackets are most of what is written. */
const LOOP_SIZE_MAX = 8;
/** The same for text, which otherwise goes through the encoder. */
const LOOP_LENGTH_MAX = 40;

/** Bytes of `\u001f`, the longest escape. */
const ESCAPE_SIZE_MAX = 6;
/** Bytes of one UTF-16 unit, at most. */
const UTF8_SIZE_MAX = 3;
const DIGIT_9 = 0x39;
const LETTER_A = 0x61;
const LETTER_F = 0x66;
const PARTITION_WORDS = Uint32Array.from(parseUuid(partitionIdText(1))!);
const HEX_DIGITS = encodeUtf8('0123456789abcdef');

/** Returns the bytes of a constant piece of a response. */
export function fragment(text: string): Uint8Array {
  return encodeUtf8(text);
}

/** Decimal digits of an integer in [0, 2^53). */
export function digitCount(value: number): number {
  let count = 1;
  for (let power = 10; power <= value; power *= 10) count += 1;
  return count;
}

/** Whether an integer has more digits than the one before it. */
export function isPowerOfTen(value: number): boolean {
  let power = 10;
  while (power < value) power *= 10;
  return power === value;
}

/** A growing response. */
export class JsonWriter {
  #bytes: Uint8Array;
  #at = 0;

  /**
   * @param sizeHint expected size in bytes; growing past it costs a copy.
   * @param slab holds a small response that is sent at once.
   */
  constructor(sizeHint: number, slab?: Slab) {
    this.#bytes = slab?.uncleared(sizeHint) ?? unclearedBytes(sizeHint);
  }

  /** Appends bytes as they are. */
  raw(bytes: Uint8Array): void {
    const at = this.#reserve(bytes.length);
    if (bytes.length > LOOP_SIZE_MAX) this.#bytes.set(bytes, at);
    else for (let i = 0; i < bytes.length; i += 1) this.#bytes[at + i] = bytes[i]!;
  }

  /** Appends bytes [from, toExclusive) as they are. */
  span(bytes: Uint8Array, from: number, toExclusive: number): void {
    const at = this.#reserve(toExclusive - from);
    copyBytes(bytes, from, toExclusive, this.#bytes, at);
  }

  /** Bytes so far, which is where the next piece will start. */
  get size(): number {
    return this.#at;
  }

  /** Appends once more what was written at [from, toExclusive). */
  again(from: number, toExclusive: number): void {
    const at = this.#reserve(toExclusive - from);
    this.#bytes.copyWithin(at, from, toExclusive);
  }

  /** Increments the decimal number that ends before `end`. The caller ensures that it gets no longer. */
  countUp(end: number): void {
    const bytes = this.#bytes;
    let at = end - 1;
    while (bytes[at] === DIGIT_9) bytes[at--] = DIGIT_0;
    bytes[at]! += 1;
  }

  /** The same for a hexadecimal number. */
  countUpHex(end: number): void {
    const bytes = this.#bytes;
    let at = end - 1;
    while (bytes[at] === LETTER_F) bytes[at--] = DIGIT_0;
    bytes[at] = bytes[at] === DIGIT_9 ? LETTER_A : bytes[at]! + 1;
  }

  /** Writes bytes [from, toExclusive), which are few, over those at `at`. */
  overwrite(at: number, bytes: Uint8Array, from: number, toExclusive: number): void {
    const target = this.#bytes;
    for (let i = from; i < toExclusive; i++) target[at - from + i] = bytes[i]!;
  }

  /** Appends the id at `words[wordsAt]` as text, without quotes. */
  uuid(words: ArrayLike<number>, wordsAt: number): void {
    const at = this.#reserve(UUID_TEXT_SIZE);
    writeUuidText(words, wordsAt, this.#bytes, at);
  }

  /** Appends the wire form of a partition number, without quotes. */
  partitionId(partitionNumber: number): void {
    PARTITION_WORDS[2] = (PARTITION_WORDS[2]! & ~0xffff) | (partitionNumber / 2 ** 32);
    PARTITION_WORDS[3] = partitionNumber;
    this.uuid(PARTITION_WORDS, 0);
  }

  /** Appends an instant as text, without quotes. */
  timestampUs(us: number): void {
    const at = this.#reserve(TIMESTAMP_US_SIZE);
    writeTimestampUs(us, this.#bytes, at);
  }

  /** Appends an integer in [0, 2^53). */
  integer(value: number): void {
    const size = digitCount(value);
    const start = this.#reserve(size);
    let rest = value;
    for (let at = start + size - 1; at >= start; at--) {
      const quotient = Math.floor(rest / 10);
      this.#bytes[at] = 0x30 + (rest - quotient * 10);
      rest = quotient;
    }
  }

  /** Appends the JSON string at [from, toExclusive), or the number that is there as a string. */
  stringSpan(json: Uint8Array, from: number, toExclusive: number): void {
    const isNumber = json[from] !== 0x22;
    if (isNumber) this.json('"');
    this.span(json, from, toExclusive);
    if (isNumber) this.json('"');
  }

  /** Appends valid UTF-8 [from, toExclusive) as the inside of a JSON string. */
  text(utf8: Uint8Array, from: number, toExclusive: number): void {
    const start = this.#reserve((toExclusive - from) * ESCAPE_SIZE_MAX);
    const bytes = this.#bytes;
    let to = start;
    for (let at = from; at < toExclusive; at++) {
      const byte = utf8[at]!;
      const kind = STRING_CLASS[byte];
      if (kind === IN_STRING.PLAIN || kind === IN_STRING.NON_ASCII) bytes[to++] = byte;
      else if (kind === IN_STRING.CONTROL) to = writeControl(byte, bytes, to);
      else {
        bytes[to++] = BACKSLASH;
        bytes[to++] = byte;
      }
    }
    this.#at = to;
  }

  /** Appends text that is a piece of JSON already. */
  json(text: string): void {
    const at = this.#reserve(text.length * UTF8_SIZE_MAX);
    if (text.length <= LOOP_LENGTH_MAX && this.#putAscii(text, at)) return;
    this.#at = at + writeUtf8(text, this.#bytes.subarray(at));
  }

  /** Appends a value of any JSON type through JSON.stringify: names, texts of errors. */
  value(value: unknown): void {
    this.json(JSON.stringify(value));
  }

  /** Appends a text as a JSON string. Printable ASCII, which most names are, needs no encoder. */
  string(text: string): void {
    const start = this.#reserve(text.length + 2);
    const bytes = this.#bytes;
    let at = start;
    bytes[at++] = QUOTE;
    for (let i = 0; i < text.length; i++) {
      const unit = text.charCodeAt(i);
      if (unit >= 0x80 || STRING_CLASS[unit] !== IN_STRING.PLAIN) {
        this.#at = start;
        return this.value(text);
      }
      bytes[at++] = unit;
    }
    bytes[at] = QUOTE;
  }

  /** Returns the response. The writer must not be used again. */
  finish(): Uint8Array {
    return this.#bytes.subarray(0, this.#at);
  }

  /** Ends the response with `text` at `at`, which is reserved; false unless it is ASCII. */
  #putAscii(text: string, at: number): boolean {
    const bytes = this.#bytes;
    for (let i = 0; i < text.length; i++) {
      const unit = text.charCodeAt(i);
      if (unit >= 0x80) return false;
      bytes[at + i] = unit;
    }
    this.#at = at + text.length;
    return true;
  }

  #reserve(size: number): number {
    const start = this.#at;
    const end = start + size;
    if (end > this.#bytes.length) {
      const bytes = new Uint8Array(Math.max(end, this.#bytes.length * 2));
      bytes.set(this.#bytes.subarray(0, start));
      this.#bytes = bytes;
    }
    this.#at = end;
    return start;
  }
}

function writeControl(byte: number, bytes: Uint8Array, at: number): number {
  bytes[at] = BACKSLASH;
  bytes[at + 1] = 0x75;
  bytes[at + 2] = 0x30;
  bytes[at + 3] = 0x30;
  bytes[at + 4] = HEX_DIGITS[byte >> 4]!;
  bytes[at + 5] = HEX_DIGITS[byte & 15]!;
  return at + ESCAPE_SIZE_MAX;
}
