// Reads fields of a JSON payload in place, with the results of JSON.parse, and builds none of its objects.
//
// An object on the way to a field is scanned once, whatever the number of fields that are read from it. That leaves
// an index of eight bytes for each of its members, outside the heap. Other objects, and arrays, take no memory.

import { decodeUtf8, encodeUtf8 } from '@queen-ts/base';
import { BODY_BOUNDS } from '../../json/bounds.ts';
import { isDigit, MINUS, OPEN_ARRAY, OPEN_OBJECT, QUOTE } from '../../json/characters.ts';
import { readScalar } from '../../json/document.ts';
import { FAILED, JsonScanner } from '../../json/scanner.ts';
import { stringAt, textStartAt, unescape } from '../../json/strings.ts';
import { LENGTH_MAX } from './where.ts';

/** The position of a value that does not exist. */
const MISSING = FAILED;

/** In the index instead of a name's position: the members of an object begin here. */
const OBJECT = -1;

/** The size of the index between payloads, in numbers. */
const INDEX_LENGTH = { FIRST: 128, KEPT: 16_384 } as const;

/** The end of a larger value is remembered. */
const LARGE_VALUE_BYTES = 4096;

/** An integer with so many digits is exact. */
const DIGITS_MAX = 15;

interface Step {
  readonly name: string;
  /** Undefined if the name has an unpaired surrogate, which only an escape can spell. */
  readonly utf8: Uint8Array | undefined;
  readonly hash: number;
  /** The element that it names in an array, or -1. */
  readonly element: number;
}

/** A compiled `data` or `data.<path>`. */
export interface Path {
  readonly field: string;
  readonly steps: readonly Step[];
}

export function pathOf(field: string): Path {
  const stepOf = (name: string): Step => {
    const utf8 = name.isWellFormed() ? encodeUtf8(name) : undefined;
    const hash = utf8 === undefined ? 0 : hashOf(utf8, 0, utf8.length);
    return { name, utf8, hash, element: /^\d+$/.test(name) ? Number(name) : -1 };
  };
  return { field, steps: field.split('.').slice(1).map(stepOf) };
}

/** An array or object of a payload, with the members that comparisons have needed so far. */
export class Container {
  readonly members = new Map<string, unknown>();
  readonly isArray: boolean;
  readonly start: number;
  /** The start of the last member that was read; before the first, that of the container. */
  last: number;
  isComplete = false;

  constructor(start: number, isArray: boolean) {
    this.start = this.last = start;
    this.isArray = isArray;
  }
}

/** Reusable: one payload after the other. */
export class PayloadFields {
  readonly #scanner = new JsonScanner();
  /** Pairs of a name's hash, xor the start of its object, and the position of the name. */
  #index = new Int32Array(INDEX_LENGTH.FIRST);
  #indexLength = 0;
  #unescaped = new Uint8Array(0);
  #largeEnds: Map<number, number> | undefined;
  /** The start of the payload's value, or MISSING if it is not JSON. Undefined before the first scan. */
  #root: number | undefined;
  /** The value of each field, and the number of the payload from which it was read. */
  readonly #values = new Map<string, { payload: number; value: unknown }>();
  #payload = 0;

  /** The bytes are lent until the next call. */
  reset(bytes: Uint8Array): void {
    this.#scanner.reset(bytes);
    if (this.#index.length > INDEX_LENGTH.KEPT) this.#index = new Int32Array(INDEX_LENGTH.KEPT);
    this.#indexLength = 0;
    this.#largeEnds = this.#root = undefined;
    this.#payload += 1;
  }

  /**
   * Returns a scalar, a {@link Container}, or undefined if the field is missing or the payload is not JSON. A string
   * may be cut, but is then still longer than any in a filter, and than any name.
   */
  read(path: Path): unknown {
    let known = this.#values.get(path.field);
    if (known === undefined) this.#values.set(path.field, (known = { payload: 0, value: null }));
    if (known.payload !== this.#payload) {
      known.value = this.#valueAt(this.#find(path));
      known.payload = this.#payload;
    }
    return known.value;
  }

  /** The source text of a field that is a number. */
  numberText(path: Path): string {
    const start = this.#find(path);
    return decodeUtf8(this.#scanner.bytes, start, this.#skip(start))!;
  }

  /** Whether a value of {@link read} equals `wanted`, whose depth bounds the recursion. */
  isEqual(found: unknown, wanted: unknown): boolean {
    if (typeof wanted !== 'object' || wanted === null) return found === wanted;
    if (!(found instanceof Container) || found.isArray !== Array.isArray(wanted)) return false;
    const members = Object.entries(wanted);
    this.#readMembers(found, members.length + 1);
    return (
      found.members.size === members.length &&
      members.every(([name, it]) => this.isEqual(found.members.get(name), it))
    );
  }

  #find({ steps }: Path): number {
    let at = (this.#root ??= this.#scanRoot(steps));
    for (let level = 0; level < steps.length && at !== MISSING; level += 1) {
      const first = this.#scanner.bytes[at];
      if (first === OPEN_OBJECT) at = this.#member(at, steps, level);
      else at = first === OPEN_ARRAY ? this.#element(at, steps[level]!.element) : MISSING;
    }
    return at;
  }

  /** Checks the whole payload, so that no later scan can fail. */
  #scanRoot(steps: readonly Step[]): number {
    const start = this.#scanner.skipSpace(0);
    const end = this.#scan(start, steps, 0);
    return end !== FAILED && this.#scanner.expectEnd(end) ? start : MISSING;
  }

  /** Skips a value, and indexes the objects in it that are on the way of the steps from `level` on. */
  #scan(start: number, steps: readonly Step[], level: number): number {
    const scanner = this.#scanner;
    if (level === steps.length || scanner.bytes[start] !== OPEN_OBJECT) return this.#skip(start);
    const wanted = steps[level]!.hash;
    this.#add(start, OBJECT);
    let at = scanner.firstMember(start);
    while (at >= 0) {
      const hash = this.#nameHash();
      this.#add(hash ^ start, scanner.nameStart - 1);
      const end = hash === wanted ? this.#scan(at, steps, level + 1) : this.#skip(at);
      at = end === FAILED ? FAILED : scanner.nextMember(end);
    }
    return at === FAILED ? FAILED : scanner.position;
  }

  /** Searches from the end, because the last of repeated members counts. */
  #member(start: number, steps: readonly Step[], level: number): number {
    const index = this.#index;
    const step = steps[level]!;
    const key = step.hash ^ start;
    for (let i = this.#indexLength - 2; i >= 0; i -= 2) {
      const found = index[i];
      if (found !== key && found !== start) continue;
      const name = index[i + 1]!;
      if (name === OBJECT && found === start) return MISSING;
      // Equal names have equal hashes, so equal keys then mean the same object.
      const at = name !== OBJECT && found === key ? this.#valueIfNamed(name, step) : MISSING;
      if (at !== MISSING) return at;
    }
    this.#scan(start, steps, level);
    return this.#member(start, steps, level);
  }

  #valueIfNamed(start: number, { name, utf8 }: Step): number {
    const scanner = this.#scanner;
    const { bytes } = scanner;
    const end = scanner.skipString(start);
    if (scanner.hasEscape) {
      if (this.#stringAt(start, end, name.length) !== name) return MISSING;
    } else {
      if (utf8?.length !== end - start - 2) return MISSING;
      for (let i = 0; i < utf8.length; i += 1) if (bytes[start + 1 + i] !== utf8[i]) return MISSING;
    }
    return scanner.skipSpace(scanner.skipSpace(end) + 1);
  }

  #element(start: number, element: number): number {
    if (element < 0) return MISSING;
    let at = this.#scanner.firstElement(start);
    for (let i = 0; i < element && at >= 0; i += 1) at = this.#scanner.nextElement(this.#skip(at));
    return at < 0 ? MISSING : at;
  }

  /** Goes on until the container has `count` different members, or ends. */
  #readMembers(container: Container, count: number): void {
    const scanner = this.#scanner;
    const { members, isArray, start } = container;
    while (members.size < count && !container.isComplete) {
      const { last } = container;
      let at;
      if (last === start) at = isArray ? scanner.firstElement(start) : scanner.firstMember(start);
      else if (isArray) at = scanner.nextElement(this.#skip(last));
      else at = scanner.nextMember(this.#skip(last));
      container.isComplete = at < 0;
      if (at < 0) return;
      const name = isArray
        ? String(members.size)
        : this.#stringAt(scanner.nameStart - 1, scanner.nameEnd + 1, LENGTH_MAX);
      members.set(name, this.#valueAt(at));
      container.last = at;
    }
  }

  #valueAt(start: number): unknown {
    if (start === MISSING) return undefined;
    const { bytes } = this.#scanner;
    const first = bytes[start];
    if (first === OPEN_OBJECT || first === OPEN_ARRAY)
      return new Container(start, first === OPEN_ARRAY);
    const end = this.#skip(start);
    if (first === QUOTE) return this.#stringAt(start, end, LENGTH_MAX);
    if (first === MINUS || isDigit(first)) return numberAt(bytes, start, end);
    return readScalar(bytes, start, end);
  }

  /** All of a string, or more than `length` UTF-16 units of it. */
  #stringAt(start: number, end: number, length: number): string {
    const { bytes } = this.#scanner;
    if (end - start <= LENGTH_MAX) return stringAt(bytes, start, end);
    return textStartAt(bytes, start, end, length);
  }

  #skip(start: number): number {
    const known = this.#largeEnds?.get(start);
    if (known !== undefined) return known;
    const end = this.#scanner.skipValue(start);
    if (end - start > LARGE_VALUE_BYTES) (this.#largeEnds ??= new Map()).set(start, end);
    return end;
  }

  /** The hash of the scanner's last member name. */
  #nameHash(): number {
    const { bytes, nameStart, nameEnd, nameHasEscape } = this.#scanner;
    if (!nameHasEscape) return hashOf(bytes, nameStart, nameEnd);
    const size = nameEnd - nameStart;
    // No route is long enough to name it.
    if (size > BODY_BOUNDS.textBytes) return 0;
    if (size > this.#unescaped.length) this.#unescaped = new Uint8Array(2 * size);
    return hashOf(this.#unescaped, 0, unescape(bytes, nameStart, nameEnd, this.#unescaped, 0));
  }

  #add(key: number, name: number): void {
    const at = this.#indexLength;
    if (at === this.#index.length) {
      const grown = new Int32Array(2 * at);
      grown.set(this.#index);
      this.#index = grown;
    }
    this.#index[at] = key;
    this.#index[at + 1] = name;
    this.#indexLength = at + 2;
  }
}

/** 0 for no bytes. */
function hashOf(bytes: Uint8Array, from: number, toExclusive: number): number {
  let hash = 0;
  for (let at = from; at < toExclusive; at += 1) hash = Math.imul(hash ^ bytes[at]!, 0x01000193);
  return hash;
}

function numberAt(bytes: Uint8Array, start: number, end: number): number {
  let [value, at] = [0, start];
  for (; at - start < DIGITS_MAX && isDigit(bytes[at]); at += 1)
    value = value * 10 + (bytes[at]! - 0x30);
  return at === end ? value : Number(decodeUtf8(bytes, start, end));
}
