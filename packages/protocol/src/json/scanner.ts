// A strict JSON scanner over bytes. It accepts exactly what JSON.parse accepts of the decoded text,
// builds nothing and tells where values start and end, so that they can be copied as they were sent.
// Nesting is a counter, not a call: depth costs no stack.
//
// Methods take and return positions. FAILED says that the input is malformed and that `failedAt` and
// `expected` hold why; DONE says that a container is finished and that `position` is just behind it.

import { skipNonAscii } from '@queen-ts/base';
import { JSON_DEPTH_MAX } from '../limits.ts';
import {
  CLOSE_ARRAY,
  CLOSE_OBJECT,
  COLON,
  COMMA,
  hexValue,
  IN_STRING,
  isDigit,
  LETTER_U,
  MINUS,
  OPEN_ARRAY,
  OPEN_OBJECT,
  QUOTE,
  STRING_CLASS,
} from './characters.ts';
import { skipNumber } from './number.ts';
import { skipPlainElements } from './plain-elements.ts';
import { valueEndsOf } from './value-ends.ts';
import type { ValueEnds } from './value-ends.ts';

/** Returned instead of a position: the input is malformed. */
export const FAILED = -1;

/** Returned instead of a position: no further member or element. */
export const DONE = -2;

/** The arrays of a shorter value are too short to gain from `skipPlainElements`. */
const LONG_VALUE_BYTES = 1024;

const NO_BYTES = new Uint8Array(0);
const NO_VIEW = new DataView(NO_BYTES.buffer);
const TRUE = asciiBytes('true');
const FALSE = asciiBytes('false');
const NULL = asciiBytes('null');
/** Their first four bytes. */
const [TRUE_WORD, FALSE_WORD, NULL_WORD] = [TRUE, FALSE, NULL].map(({ buffer }) =>
  new DataView(buffer).getInt32(0),
);
/** The high bits of four bytes, as the number that bitwise operators give. */
const ALL_HIGH_BITS = 0x80808080 | 0;
/** Two bytes as a little-endian number. */
const COMMA_QUOTE = COMMA | (QUOTE << 8);
const OPEN_QUOTE = OPEN_OBJECT | (QUOTE << 8);
const QUOTE_COLON = QUOTE | (COLON << 8);

/** 1 for each byte that completes an escape after its backslash. */
const SINGLE_ESCAPES = new Uint8Array(256);
for (const byte of asciiBytes('"\\/bfnrt')) SINGLE_ESCAPES[byte] = 1;
/** Closing byte of every container that is open inside `skipValue`, which runs to its end: scanners share it. */
const CLOSERS = new Uint8Array(JSON_DEPTH_MAX);

/** Reusable: `reset` gives it other bytes. */
export class JsonScanner {
  bytes: Uint8Array = NO_BYTES;
  /** The same bytes, to look at four at a time. */
  #view: DataView = NO_VIEW;
  #ends: ValueEnds | undefined;
  /** The position of the syntax error. It is valid after FAILED. */
  failedAt = 0;
  /** What was expected there, for the error message. */
  expected = '';
  /** Position after the container that {@link nextMember} or {@link nextElement} ended. */
  position = 0;
  /** Bytes of the last member name between its quotes: [nameStart, nameEnd). */
  nameStart = 0;
  nameEnd = 0;
  /** True when the last member name is spelled with an escape. */
  nameHasEscape = false;
  /** True when the last string skipped is spelled with an escape. */
  hasEscape = false;
  /** Set by the readers of these bytes when they pass over an unknown or repeated member, or an odd name. */
  needsReview = false;

  /** Starts over with other bytes. They are lent: drop them with another `reset`. */
  reset(bytes: Uint8Array = NO_BYTES): void {
    this.bytes = bytes;
    this.#view =
      bytes === NO_BYTES ? NO_VIEW : new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.#ends = valueEndsOf(bytes);
    this.failedAt = 0;
    this.expected = '';
    this.needsReview = false;
  }

  /** After FAILED: what is wrong, as a clause. */
  get problem(): string {
    if (this.skipSpace(0) === this.bytes.length) return 'it is empty, expected a JSON value';
    const problem = `expected ${this.expected} at byte ${this.failedAt}`;
    const isBinary = this.failedAt < 2 && this.bytes[this.failedAt]! < 0x20;
    return isBinary ? `${problem}; is it UTF-8? Declare gzip or UTF-16 in the headers` : problem;
  }

  /** Returns the first position from `start` on that is no white space. */
  skipSpace(start: number): number {
    // Most JSON has no white space, and this part is short enough to be inlined.
    return start < this.bytes.length && this.bytes[start]! > 0x20 ? start : this.#skipSpaces(start);
  }

  #skipSpaces(start: number): number {
    const { bytes } = this;
    let at = start;
    while (at < bytes.length) {
      const byte = bytes[at]!;
      if (byte > 0x20) break;
      if (byte !== 0x20 && byte !== 0x0a && byte !== 0x0d && byte !== 0x09) break;
      at += 1;
    }
    return at;
  }

  /** Checks the value that starts at `start` and returns the position after it, or FAILED. */
  skipValue(start: number): number {
    const knownEnd = this.#ends?.get(start);
    if (knownEnd !== undefined) return knownEnd;
    const { bytes } = this;
    if (start < bytes.length && bytes[start] === QUOTE) return this.skipString(start);
    const at = this.#skipPlainMembers(start, OPEN_QUOTE);
    if (at === start) return this.#skipNested(start, 0);
    const next = this.skipSpace(at);
    if (bytes[next] === CLOSE_OBJECT) return next + 1;
    CLOSERS[0] = CLOSE_OBJECT;
    return this.#skipNested(this.#skipComma(next, CLOSE_OBJECT), 1);
  }

  /** Skips the value at `start`, and the rest of the `openCount` containers around it. */
  #skipNested(start: number, openCount: number): number {
    const { bytes } = this;
    const closers = CLOSERS;
    let depth = openCount;
    let at = start;
    while (at >= 0) {
      const first = at < bytes.length ? bytes[at]! : 0;
      if (first === QUOTE) at = this.skipString(at);
      else if (first === OPEN_OBJECT || first === OPEN_ARRAY) {
        // Both closing brackets are two above their opening one.
        const closer = first + 2;
        if (depth === JSON_DEPTH_MAX) return this.failDepth(at);
        do closers[depth++] = closer;
        while (bytes[++at] === first && first === OPEN_ARRAY && depth < JSON_DEPTH_MAX);
        at = this.skipSpace(at);
        if (bytes[at] !== closer) {
          at = first === OPEN_OBJECT ? this.#skipName(at) : at;
          continue;
        }
      } else at = this.#skipScalar(at, first);
      if (at < 0) return FAILED;
      if (depth > 0 && closers[depth - 1] === CLOSE_OBJECT)
        at = this.#skipPlainMembers(at, COMMA_QUOTE);
      // A value ended here, or an empty container is about to.
      while (depth > 0 && bytes[(at = this.skipSpace(at))] === closers[depth - 1]) {
        do at += 1;
        while (--depth > 0 && bytes[at] === closers[depth - 1]);
      }
      if (depth === 0) return at;
      if (at - start > LONG_VALUE_BYTES && closers[depth - 1] === CLOSE_ARRAY)
        at = skipPlainElements(bytes, at);
      at = this.#skipComma(at, closers[depth - 1]!);
    }
    return FAILED;
  }

  /**
   * Opens the object at `start`, whose first byte the caller has seen to be `{`. Returns the
   * position of the first member's value, with its name in the fields, or DONE or FAILED.
   */
  firstMember(start: number): number {
    const at = this.skipSpace(start + 1);
    return this.bytes[at] === CLOSE_OBJECT ? this.#close(at) : this.#skipName(at);
  }

  /** Goes from the end of a member's value to the next member's value, or DONE or FAILED. */
  nextMember(valueEnd: number): number {
    const at = this.skipSpace(valueEnd);
    return this.bytes[at] === CLOSE_OBJECT ? this.#close(at) : this.#skipComma(at, CLOSE_OBJECT);
  }

  /** Opens the array at `start`. Returns the position of its first element, or DONE. */
  firstElement(start: number): number {
    const at = this.skipSpace(start + 1);
    return this.bytes[at] === CLOSE_ARRAY ? this.#close(at) : at;
  }

  /** Goes from the end of an element to the start of the next one, or DONE or FAILED. */
  nextElement(valueEnd: number): number {
    const at = this.skipSpace(valueEnd);
    return this.bytes[at] === CLOSE_ARRAY ? this.#close(at) : this.#skipComma(at, CLOSE_ARRAY);
  }

  /** True when nothing but white space follows; else the scanner has failed. */
  expectEnd(start: number): boolean {
    const at = this.skipSpace(start);
    if (at === this.bytes.length) return true;
    this.fail(at, 'the end of the body');
    return false;
  }

  /** Skips the string that starts at `start`, whose first byte the caller has seen to be a quote. */
  skipString(start: number): number {
    const at = skipPlain(this.#view, start + 1, this.bytes.length);
    this.hasEscape = false;
    return at < this.bytes.length && this.bytes[at] === QUOTE ? at + 1 : this.#skipRestOfString(at);
  }

  #skipRestOfString(start: number): number {
    const { bytes } = this;
    for (let at = start; ; at = skipPlain(this.#view, at, bytes.length)) {
      while (at < bytes.length && STRING_CLASS[bytes[at]!] === IN_STRING.PLAIN) at += 1;
      if (at === bytes.length) return this.fail(at, 'the closing quote of a string');
      if (bytes[at] === QUOTE) return at + 1;
      at = this.#skipSpecial(at);
      if (at < 0) return FAILED;
    }
  }

  /** Whether the bytes at `at` equal those at [from, toExclusive). Unless those are valid JSON, it may miss a repeat. */
  isRepeated(from: number, toExclusive: number, at: number): boolean {
    const { bytes } = this;
    const view = this.#view;
    const shift = at - from;
    if (toExclusive + shift > bytes.length) return false;
    if (toExclusive - from >= 8) {
      const last = toExclusive - 8;
      for (let i = from; i < last; i += 8) if (!areEightEqual(view, i, i + shift)) return false;
      return areEightEqual(view, last, last + shift);
    }
    for (let i = from; i < toExclusive; i += 1) if (bytes[i] !== bytes[i + shift]) return false;
    return true;
  }

  /** Records a failure and returns FAILED. */
  fail(at: number, expected: string): number {
    this.failedAt = at;
    this.expected = expected;
    return FAILED;
  }

  /** Records that a container at `at` would be too deep, and returns FAILED. */
  failDepth(at: number): number {
    return this.fail(at, `at most ${JSON_DEPTH_MAX} levels of nested arrays and objects`);
  }

  /**
   * Skips members as long as they have no white space, escape or container. Most of a payload is like that. Returns the
   * end of the last value.
   * @param firstLead the two bytes before the first name.
   */
  #skipPlainMembers(start: number, firstLead: number): number {
    const { bytes } = this;
    const view = this.#view;
    const end = bytes.length;
    let at = start;
    for (
      let lead = firstLead;
      at + 2 <= end && view.getUint16(at, true) === lead;
      lead = COMMA_QUOTE
    ) {
      const nameEnd = skipPlain(view, at + 2, end);
      if (nameEnd + 3 > end || view.getUint16(nameEnd, true) !== QUOTE_COLON) break;
      if (bytes[nameEnd + 2] === QUOTE) {
        const textEnd = skipPlain(view, nameEnd + 3, end);
        if (textEnd === end || bytes[textEnd] !== QUOTE) break;
        at = textEnd + 1;
      } else {
        const valueEnd =
          bytes[nameEnd + 2]! > COLON
            ? skipWord(view, nameEnd + 2, end)
            : skipNumber(bytes, nameEnd + 2);
        if (valueEnd < 0) break;
        at = valueEnd;
      }
    }
    return at;
  }

  #skipName(at: number): number {
    const { bytes } = this;
    if (bytes[at] !== QUOTE) return this.fail(at, 'a member name in double quotes');
    const end = this.skipString(at);
    if (end < 0) return FAILED;
    this.nameStart = at + 1;
    this.nameEnd = end - 1;
    this.nameHasEscape = this.hasEscape;
    const colon = this.skipSpace(end);
    if (bytes[colon] !== COLON) return this.fail(colon, "':' after a member name");
    return this.skipSpace(colon + 1);
  }

  /** Skips the comma between two values of a container and, in objects, the next name. */
  #skipComma(at: number, closer: number): number {
    const isObject = closer === CLOSE_OBJECT;
    if (this.bytes[at] !== COMMA) return this.fail(at, isObject ? "',' or '}'" : "',' or ']'");
    const next = this.skipSpace(at + 1);
    return isObject ? this.#skipName(next) : next;
  }

  #close(at: number): number {
    this.position = at + 1;
    return DONE;
  }

  #skipScalar(at: number, first: number): number {
    if (first === MINUS || isDigit(first)) {
      const end = skipNumber(this.bytes, at);
      return end < 0 ? this.fail(~end, 'a digit') : end;
    }
    if (first === TRUE[0]) return this.#skipLiteral(at, TRUE);
    if (first === FALSE[0]) return this.#skipLiteral(at, FALSE);
    if (first === NULL[0]) return this.#skipLiteral(at, NULL);
    return this.fail(at, 'a JSON value');
  }

  #skipLiteral(at: number, literal: Uint8Array): number {
    for (let i = 0; i < literal.length; i++) {
      if (this.bytes[at + i] !== literal[i]) return this.fail(at, 'true, false or null');
    }
    return at + literal.length;
  }

  /** Skips one escape or a run of multi-byte characters inside a string. */
  #skipSpecial(at: number): number {
    const { bytes } = this;
    const kind = STRING_CLASS[bytes[at]!];
    if (kind === IN_STRING.CONTROL) return this.fail(at, 'control characters to be escaped');
    if (kind === IN_STRING.NON_ASCII) {
      const next = skipNonAscii(bytes, at, bytes.length);
      return next < 0 ? this.fail(at, 'valid UTF-8') : next;
    }
    this.hasEscape = true;
    const escaped = bytes[at + 1];
    if (escaped === LETTER_U) return this.#skipUnicodeEscape(at);
    if (escaped !== undefined && SINGLE_ESCAPES[escaped] === 1) return at + 2;
    return this.fail(at, 'an escape like \\n or \\u0041');
  }

  #skipUnicodeEscape(at: number): number {
    for (let i = at + 2; i < at + 6; i++) {
      const byte = this.bytes[i];
      if (byte === undefined || hexValue(byte) < 0) {
        return this.fail(i, 'four hexadecimal digits after \\u');
      }
    }
    return at + 6;
  }
}

/**
 * Returns the first position from `start` on whose byte is not plain (`IN_STRING`), or stops earlier within four
 * bytes of `end`. It computes the position from bits, because a loop over bytes mispredicts its end in every string.
 */
function skipPlain(view: DataView, start: number, end: number): number {
  let at = start;
  for (const last = (end - 4) | 0; at <= last; at = (at + 4) | 0) {
    const word = view.getInt32(at, true);
    // Flipping bit 1 puts the quote right after the control characters. A byte from 0x80 on keeps its high bit in one of
    // the two differences. Only the lowest set bit is exact, because a subtraction may borrow from the next byte.
    const controlOrQuote = (word ^ 0x02020202) - 0x21212121;
    const backslash = (word ^ 0x5c5c5c5c) - 0x01010101;
    const stops = (controlOrQuote | backslash) & ALL_HIGH_BITS;
    if (stops !== 0) return at + 3 - (Math.clz32(stops ^ (stops - 1)) >> 3);
  }
  return at;
}

/** Equal floats have equal bytes, except for the two zeros. No eight bytes of valid JSON are a zero or a NaN. */
function areEightEqual(view: DataView, a: number, b: number): boolean {
  const value = view.getFloat64(a, true);
  return value === view.getFloat64(b, true) && value !== 0;
}

/** Returns the position after `true`, `false` or `null`, if one is at `at` and not at the very end; else FAILED. */
function skipWord(view: DataView, at: number, end: number): number {
  if (at + FALSE.length > end) return FAILED;
  const word = view.getInt32(at);
  if (word === TRUE_WORD || word === NULL_WORD) return at + 4;
  return word === FALSE_WORD && view.getUint8(at + 4) === FALSE[4] ? at + 5 : FAILED;
}

function asciiBytes(text: string): Uint8Array {
  return Uint8Array.from(text, (char) => char.charCodeAt(0));
}
