// Reads the operations of a request in place. Unlike `readDocument` it builds nothing for unknown or nested
// values, and keeps the text of a value exact.

import { decodeUtf8 } from '@queen-ts/base';
import { decodeText } from '../json/bounds.ts';
import { BACKSLASH, OPEN_ARRAY, OPEN_OBJECT, QUOTE } from '../json/characters.ts';
import { readScalar } from '../json/document.ts';
import { ABSENT, MemberSpans } from '../json/member-spans.ts';
import type { JsonScanner } from '../json/scanner.ts';
import { NameSet, unescape } from '../json/strings.ts';

const SPACE = 0x20;

/** A value in a body that has been scanned and is valid JSON. */
export interface JsonSource {
  readonly scanner: JsonScanner;
  readonly start: number;
}

/** The field names of one kind of object. */
export class FieldNames<Name extends string> {
  readonly names: readonly Name[];
  readonly set: NameSet;

  constructor(names: readonly Name[]) {
    this.names = names;
    this.set = new NameSet(names);
  }
}

/** Whether a value is an array. */
export function isArrayAt({ scanner, start }: JsonSource): boolean {
  return scanner.bytes[start] === OPEN_ARRAY;
}

/** The elements of an array; undefined when it has more than `countMax`. */
export function elementsOf(
  { scanner, start }: JsonSource,
  countMax: number,
): JsonSource[] | undefined {
  const elements: JsonSource[] = [];
  for (let at = scanner.firstElement(start); at >= 0;) {
    if (elements.push({ scanner, start: at }) > countMax) return undefined;
    at = scanner.nextElement(scanner.skipValue(at));
  }
  return elements;
}

/** A scalar as `readDocument` gives it. An array or an object is returned empty. */
export function scalarOf({ scanner, start }: JsonSource): unknown {
  return scalarAt(scanner.bytes, start, scanner.skipValue(start));
}

function scalarAt(bytes: Uint8Array, start: number, end: number): unknown {
  const first = bytes[start];
  if (first === OPEN_ARRAY) return [];
  return first === OPEN_OBJECT ? {} : readScalar(bytes, start, end);
}

/** One object. A field that is null counts as absent, except in {@link source} and {@link json}. */
export class SentObject<Name extends string> {
  readonly #scanner: JsonScanner;
  readonly #names: readonly Name[];
  readonly #spans: MemberSpans;

  private constructor({ scanner, start }: JsonSource, fields: FieldNames<Name>) {
    this.#scanner = scanner;
    this.#names = fields.names;
    this.#spans = new MemberSpans(fields.set);
    this.#spans.read(scanner, start);
  }

  /** Undefined when the value is not an object. An unknown or repeated field sets the scanner's `needsReview`. */
  static at<Name extends string>(
    source: JsonSource,
    fields: FieldNames<Name>,
  ): SentObject<Name> | undefined {
    const isObject = source.scanner.bytes[source.start] === OPEN_OBJECT;
    return isObject ? new SentObject(source, fields) : undefined;
  }

  /** Goes on to another object of the same body, which costs less than a new reader. False when it is not an object. */
  moveTo(start: number): boolean {
    if (this.#scanner.bytes[start] !== OPEN_OBJECT) return false;
    this.#spans.read(this.#scanner, start);
    return true;
  }

  /** Where the fields of the present object are, by their positions among the names. */
  get spans(): MemberSpans {
    return this.#spans;
  }

  has(name: Name): boolean {
    return !this.#spans.isNone(this.#scanner.bytes, this.#names.indexOf(name));
  }

  /** The first field that is present and not among `allowed`. */
  fieldOutside(allowed: readonly Name[]): Name | undefined {
    const { bytes } = this.#scanner;
    return this.#names.find((name, i) => !this.#spans.isNone(bytes, i) && !allowed.includes(name));
  }

  /** The field as {@link scalarOf} gives it. */
  get(name: Name): unknown {
    const field = this.#names.indexOf(name);
    const start = this.#spans.starts[field]!;
    if (start === ABSENT) return undefined;
    const { bytes } = this.#scanner;
    const end = this.#spans.ends[field]!;
    if (this.#isPlainString(field)) return decodeText(bytes, start + 1, end - 1);
    return scalarAt(bytes, start, end) ?? undefined;
  }

  /**
   * The UTF-8 of a string of any length; a view of the body unless it has escapes. Undefined for any other
   * value, and for a string with an unpaired surrogate.
   */
  utf8(name: Name): Uint8Array | undefined {
    const { bytes } = this.#scanner;
    const field = this.#names.indexOf(name);
    if (!this.#spans.isString(bytes, field)) return undefined;
    const [from, to] = [this.#spans.starts[field]! + 1, this.#spans.ends[field]! - 1];
    if (this.#isPlainString(field)) return bytes.subarray(from, to);
    const text = new Uint8Array(to - from);
    const size = unescape(bytes, from, to, text, 0);
    return size < 0 ? undefined : text.subarray(0, size);
  }

  source(name: Name): JsonSource | undefined {
    const start = this.#spans.starts[this.#names.indexOf(name)]!;
    return start === ABSENT ? undefined : { scanner: this.#scanner, start };
  }

  /** The text of a present field without white space between tokens; undefined beyond `bytesMax`. */
  json(name: Name, bytesMax: number): string | undefined {
    const { bytes } = this.#scanner;
    const field = this.#names.indexOf(name);
    const [start, end] = [this.#spans.starts[field]!, this.#spans.ends[field]!];
    /** A copy, from the first white space on. */
    let compact: Uint8Array | undefined;
    let size = 0;
    let isInString = false;
    let isEscaped = false;
    for (let at = start; at < end; at += 1) {
      const byte = bytes[at]!;
      if (byte <= SPACE && !isInString) {
        compact ??= new Uint8Array(bytes.subarray(start, Math.min(end, start + bytesMax)));
        continue;
      }
      if (size === bytesMax) return undefined;
      if (byte === QUOTE && !isEscaped) isInString = !isInString;
      isEscaped = byte === BACKSLASH && !isEscaped;
      if (compact !== undefined) compact[size] = byte;
      size += 1;
    }
    return compact === undefined ? decodeUtf8(bytes, start, end) : decodeUtf8(compact, 0, size);
  }

  #isPlainString(field: number): boolean {
    return this.#spans.isString(this.#scanner.bytes, field) && this.#spans.hasEscape[field] === 0;
  }
}
