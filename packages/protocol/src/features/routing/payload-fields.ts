// Reads fields of a JSON payload in place, with the results of JSON.parse, and builds none of its objects. One scan
// finds all wanted fields, and can pause between values and within strings. Its memory does not depend on the payload's size.

import { decodeUtf8 } from '@queen-ts/base';
import { BODY_BOUNDS } from '../../json/bounds.ts';
import {
  BACKSLASH,
  isDigit,
  MINUS,
  OPEN_ARRAY,
  OPEN_OBJECT,
  QUOTE,
} from '../../json/characters.ts';
import { readScalar } from '../../json/document.ts';
import { skipNumber } from '../../json/number.ts';
import { DONE, FAILED, JsonScanner } from '../../json/scanner.ts';
import { stringAt, textStartAt, unescape, UNPAIRED } from '../../json/strings.ts';
import { JSON_DEPTH_MAX } from '../../limits.ts';
import { Field } from './field-tree.ts';
import { LENGTH_MAX } from './where.ts';

/** An integer with so many digits is exact. */
const DIGITS_MAX = 15;
const DOT = 0x2e;

/** Strings are about so many times faster to scan than small values. */
const TEXT_SPEED = 4;

/** Scratch memory for a name with escapes. A longer one is decoded as a string. */
const NAME = new Uint8Array(1024);

/** A field that will be read: `data` or `data.<path>`, and the arrays and objects that it is compared with. */
export interface WantedField {
  readonly path: string;
  readonly containers: readonly unknown[];
}

/** Reusable: one payload after the other. */
export class PayloadFields {
  readonly #scanner = new JsonScanner();
  readonly #root = new Field();
  readonly #byPath = new Map<string, Field>();
  readonly #wanted = new WeakSet<WantedField>();
  #scan = 1;
  /** The start of the next value, and its field. After the scan it is DONE, or FAILED if the payload is not JSON. */
  #at = FAILED;
  #next: Field | undefined = undefined;
  /** Where the scan has paused within that value, if it is a string; else 0. */
  #textAt = 0;
  /** The containers around that value. */
  #depth = 0;
  readonly #open: (Field | undefined)[] = [];
  readonly #isArray: boolean[] = [];

  /** Announces fields. Each field that is read without this costs a scan of its own, once. */
  want(fields: readonly WantedField[] = []): void {
    for (const it of fields) {
      if (this.#wanted.has(it)) continue;
      this.#wanted.add(it);
      const field = this.#fieldAt(it.path);
      for (const container of it.containers) this.#addMembers(field, container);
    }
  }

  /** The bytes are lent until the next call. */
  reset(bytes: Uint8Array): void {
    this.#scanner.reset(bytes);
    this.#restart();
  }

  /** Copies the lent bytes, so that the scan can go on in a later turn. */
  keep(): void {
    this.#scanner.reset(new Uint8Array(this.#scanner.bytes));
  }

  /** Drops the payload and its values. */
  release(): void {
    this.#scanner.reset();
    for (const field of this.#byPath.values()) field.value = undefined;
  }

  get isScanned(): boolean {
    return this.#at < 0;
  }

  /** Scans about so many more bytes, and returns whether the scan has ended. A name or number is never split. */
  scan(sizeBytes: number): boolean {
    const scanner = this.#scanner;
    const { bytes } = scanner;
    const isLast = this.#at + sizeBytes >= bytes.length;
    const end = isLast ? bytes.length + 1 : this.#at + sizeBytes;
    let at = this.#at;
    const window =
      isLast && this.#textAt === 0
        ? undefined
        : windowOf(bytes, Math.max(at, this.#textAt) + TEXT_SPEED * sizeBytes);
    while (at >= 0 && at < end) {
      const field = this.#next;
      const first = bytes[at];
      if (field !== undefined) {
        field.scan = this.#scan;
        field.start = at;
        field.count = 0;
        field.value = undefined;
        field.isPlainText = false;
      }
      if (first === QUOTE && window !== undefined) {
        const textEnd = this.#skipText(window, at);
        if (this.#textAt > 0) break;
        at = textEnd;
      } else if (first === QUOTE) {
        at = scanner.skipString(at);
        if (field !== undefined) field.isPlainText = !scanner.hasEscape;
      } else if (isDigit(first)) at = skipNumber(bytes, at);
      else if ((first !== OPEN_OBJECT && first !== OPEN_ARRAY) || (isLast && !field?.members))
        at = scanner.skipValue(at);
      else {
        const isArray = first === OPEN_ARRAY;
        at = isArray ? scanner.firstElement(at) : scanner.firstMember(at);
        if (at >= 0 && this.#depth < JSON_DEPTH_MAX) {
          this.#open[this.#depth] = field;
          this.#isArray[this.#depth++] = isArray;
          this.#next = this.#enter(field, isArray);
          continue;
        }
        at = at === DONE ? scanner.position : FAILED;
      }
      at = at < 0 ? FAILED : this.#leave(field, at);
    }
    this.#at = at;
    return at < 0;
  }

  /**
   * Returns a scalar, the {@link Field} of an array or object, or undefined if the field is missing or the payload is not
   * JSON. A string may be cut, but is then still longer than any in a filter, and than any name.
   */
  read(path: string): unknown {
    const field = this.find(path);
    return field && this.valueAt(field);
  }

  /** The first half of {@link read}, which decodes nothing. */
  find(path: string): Field | undefined {
    const field = this.#fieldAt(path);
    return this.#isFound(field) ? field : undefined;
  }

  /** The second half. */
  valueAt(field: Field): unknown {
    return (field.value ??= this.#valueOf(field));
  }

  get bytes(): Uint8Array {
    return this.#scanner.bytes;
  }

  /** The source text of a field that is a number. */
  numberText(path: string): string {
    const { start, end } = this.find(path)!;
    return decodeUtf8(this.#scanner.bytes, start, end)!;
  }

  /** Whether a value of {@link read} equals `wanted`, whose depth bounds the recursion. */
  isEqual(found: unknown, wanted: unknown): boolean {
    if (typeof wanted !== 'object' || wanted === null) return found === wanted;
    const scanner = this.#scanner;
    const first = Array.isArray(wanted) ? OPEN_ARRAY : OPEN_OBJECT;
    if (!(found instanceof Field) || scanner.bytes[found.start] !== first) return false;
    const names = Object.keys(wanted);
    if (names.length === 0) return scanner.skipSpace(found.start + 1) === found.end - 1;
    for (const name of names) {
      const member = this.#memberOf(found, name);
      const value: unknown = (wanted as Record<string, unknown>)[name];
      if (!this.#isFound(member) || !this.isEqual(this.#valueOf(member), value)) return false;
    }
    return found.count === names.length;
  }

  /** Skips a string, or sets `#textAt` if it goes on beyond the window. */
  #skipText(window: JsonScanner, start: number): number {
    const end = window.skipString(Math.max(start, this.#textAt - 1));
    const { bytes, failedAt, expected } = window;
    const isCut =
      end === FAILED && failedAt >= bytes.length - 1 && bytes.length < this.bytes.length;
    if (!isCut) this.#textAt = 0;
    else
      this.#textAt = expected.endsWith('\\u')
        ? bytes.lastIndexOf(BACKSLASH, failedAt - 1)
        : failedAt;
    return end;
  }

  #restart(): void {
    this.#scan += 1;
    this.#at = this.#scanner.skipSpace(0);
    this.#next = this.#root;
    this.#depth = this.#textAt = 0;
  }

  #fieldAt(path: string): Field {
    let field = this.#byPath.get(path);
    if (field !== undefined) return field;
    field = this.#root;
    for (const name of path.split('.').slice(1)) field = this.#memberOf(field, name);
    this.#byPath.set(path, field);
    return field;
  }

  #memberOf(field: Field, name: string): Field {
    const known = field.members?.get(name);
    if (known === undefined) this.#restart();
    return known ?? field.add(name);
  }

  #addMembers(field: Field, value: unknown): void {
    if (typeof value !== 'object' || value === null) return;
    for (const [name, it] of Object.entries(value))
      this.#addMembers(this.#memberOf(field, name), it);
  }

  /** Completes the scan first. */
  #isFound(field: Field): boolean {
    if (this.#at >= 0) this.scan(this.#scanner.bytes.length);
    for (let it = field; it.parent !== undefined; it = it.parent)
      if (!this.#isInParent(it)) return false;
    return this.#at === DONE;
  }

  /** The last of repeated members counts, so what was found in an earlier one does not. */
  #isInParent({ scan, start, parent }: Field): boolean {
    return scan === this.#scan && start > parent!.start;
  }

  /** Counts the element or member that the scanner has reached, and returns its field. */
  #enter(parent: Field | undefined, isArray: boolean): Field | undefined {
    if (parent === undefined) return undefined;
    const field = isArray ? parent.elements?.get(parent.count) : this.#named(parent);
    if (field === undefined || !this.#isInParent(field)) parent.count += 1;
    return field;
  }

  /** Goes from the end of a value to the start of the next, or DONE or FAILED. */
  #leave(ended: Field | undefined, valueEnd: number): number {
    const scanner = this.#scanner;
    for (let field = ended, end = valueEnd; ; this.#depth -= 1) {
      if (field !== undefined) field.end = end;
      if (this.#depth === 0) return scanner.expectEnd(end) ? DONE : FAILED;
      const isArray = this.#isArray[this.#depth - 1]!;
      if (isArray && field?.alias !== undefined) {
        this.#next = field.alias;
        return field.start;
      }
      const at = isArray ? scanner.nextElement(end) : scanner.nextMember(end);
      field = this.#open[this.#depth - 1];
      if (at >= 0) this.#next = this.#enter(field, isArray);
      if (at !== DONE) return at;
      end = scanner.position;
    }
  }

  /** The member that has the scanner's last name. */
  #named(parent: Field): Field | undefined {
    const { bytes, nameStart, nameEnd, nameHasEscape } = this.#scanner;
    const spelled = nameEnd - nameStart;
    if (!nameHasEscape) return parent.find(bytes, nameStart, spelled);
    // No route is long enough to name it.
    if (spelled + 2 > BODY_BOUNDS.textBytes) return undefined;
    const size = spelled > NAME.length ? UNPAIRED : unescape(bytes, nameStart, nameEnd, NAME, 0);
    if (size !== UNPAIRED) return parent.find(NAME, 0, size);
    return parent.members?.get(stringAt(bytes, nameStart - 1, nameEnd + 1));
  }

  #valueOf(field: Field): unknown {
    const { bytes } = this.#scanner;
    const { start, end } = field;
    const first = bytes[start];
    if (first === OPEN_OBJECT || first === OPEN_ARRAY) return field;
    if (first === MINUS || isDigit(first)) return numberAt(bytes, start, end);
    if (first !== QUOTE) return readScalar(bytes, start, end);
    if (end - start <= LENGTH_MAX) return stringAt(bytes, start, end);
    return textStartAt(bytes, start, end, LENGTH_MAX);
  }
}

/** A scanner of the bytes up to a little beyond `end`. It has room for an escape, and splits no character. */
function windowOf(bytes: Uint8Array, end: number): JsonScanner {
  let size = end + 8;
  while (size < bytes.length && bytes[size]! >> 6 === 2) size += 1;
  const window = new JsonScanner();
  window.reset(bytes.subarray(0, size));
  return window;
}

/** Few digits and a power of ten are both exact, so their quotient is rounded correctly. */
function numberAt(bytes: Uint8Array, start: number, end: number): number {
  const isNegative = bytes[start] === MINUS;
  let digits = 0;
  let scale = 0;
  for (let at = isNegative ? start + 1 : start; at < end; at += 1) {
    if (bytes[at] === DOT) scale = 1;
    else if (at - start < DIGITS_MAX && isDigit(bytes[at])) {
      digits = digits * 10 + (bytes[at]! - 0x30);
      scale *= 10;
    } else return Number(decodeUtf8(bytes, start, end));
  }
  const value = scale === 0 ? digits : digits / scale;
  return isNegative ? -value : value;
}
