// The members of one kind of object by number: where each one's value lies. Of repeated members the
// last counts, as in JSON.parse; unknown ones are only checked. Both set the scanner's `needsReview`.
//
// The objects of a list often differ in one value only. Where an object has the same bytes as the one
// before it, up to the value of a member that the caller names (the pivot) and from there to its end, it
// is not scanned again: equal bytes have equal members at equal distances.

import { decodeText } from './bounds.ts';
import { isDigit, LETTER_N, MINUS, QUOTE } from './characters.ts';
import { FAILED } from './scanner.ts';
import type { JsonScanner } from './scanner.ts';
import { stringAt } from './strings.ts';
import type { NameSet } from './strings.ts';

/** {@link MemberSpans.starts} of a member that did not occur. */
export const ABSENT = -1;

/** Reusable: one object after the other. */
export class MemberSpans {
  /** Start of each member's value, or ABSENT. */
  readonly starts: number[];
  /** End of each member's value; meaningless when absent. */
  readonly ends: number[];
  /** 1 where the value is a string spelled with an escape. */
  readonly hasEscape: number[];

  readonly #names: NameSet;
  readonly #pivot: number;
  /** Start of the object that was read last, or ABSENT when the next one cannot be compared with it. */
  #start = ABSENT;
  /** Its end; meaningless without a start. */
  #end = 0;
  /** The end of the prefix that this object shares with the previous one, or ABSENT. */
  #sharedEnd = ABSENT;
  #isSharedBehind = false;
  #hasRepeats = false;

  /** @param pivot number of the member at whose value objects of a list begin to differ. */
  constructor(names: NameSet, pivot = ABSENT) {
    this.#names = names;
    this.#pivot = pivot;
    // Many requests make several of these, and a typed array costs ten times as much to make.
    this.starts = names.zeros.map(() => ABSENT);
    this.ends = names.zeros.slice();
    this.hasEscape = names.zeros.slice();
  }

  /** Forgets everything. To be called before the scanner gets other bytes. */
  clear(): void {
    for (let member = 0; member < this.starts.length; member++) this.starts[member] = ABSENT;
    this.#start = ABSENT;
    this.#sharedEnd = ABSENT;
    this.#isSharedBehind = false;
    this.#hasRepeats = false;
  }

  /** True when the object has the bytes of the one before it everywhere but in the pivot's value. */
  get isLikeBefore(): boolean {
    return this.#isSharedBehind;
  }

  /**
   * Reads the object at `start`, whose first byte the caller has seen to be `{`. Returns the
   * position after it, or FAILED.
   */
  read(scanner: JsonScanner, start: number): number {
    const pivotStart = this.#pivotOfSharedHead(scanner, start);
    let at: number;
    if (pivotStart === ABSENT) {
      this.clear();
      at = scanner.firstMember(start);
    } else {
      const pivotEnd = scanner.skipValue(pivotStart);
      if (pivotEnd < 0) return FAILED;
      this.#share(scanner, start, pivotStart, pivotEnd);
      if (this.#isSharedBehind) return this.#end;
      at = scanner.nextMember(pivotEnd);
    }
    while (at >= 0) {
      const member = this.#names.match(scanner);
      const end = scanner.skipValue(at);
      if (end < 0) return FAILED;
      if (member >= 0) this.record(scanner, member, at, end);
      else scanner.needsReview = true;
      at = scanner.nextMember(end);
    }
    if (at === FAILED) return FAILED;
    if (this.#pivot !== ABSENT) this.#start = start;
    this.#end = scanner.position;
    return this.#end;
  }

  /** Notes a value that was just skipped. */
  record(scanner: JsonScanner, member: number, start: number, end: number): void {
    if (this.starts[member] !== ABSENT) {
      this.#hasRepeats = true;
      scanner.needsReview = true;
    }
    this.starts[member] = start;
    this.ends[member] = end;
    // For a string value, the string skipped last is the value itself.
    this.hasEscape[member] = scanner.hasEscape && scanner.bytes[start] === QUOTE ? 1 : 0;
  }

  /** True when the member is absent or null. */
  isNone(bytes: Uint8Array, member: number): boolean {
    const start = this.starts[member]!;
    return start === ABSENT || bytes[start] === LETTER_N;
  }

  /** True when the member is a string. */
  isString(bytes: Uint8Array, member: number): boolean {
    const start = this.starts[member]!;
    return start !== ABSENT && bytes[start] === QUOTE;
  }

  /** True when the member is a number. */
  isNumber(bytes: Uint8Array, member: number): boolean {
    const start = this.starts[member]!;
    return start !== ABSENT && (bytes[start] === MINUS || isDigit(bytes[start]));
  }

  /** The member as a name: a string, or a number as it is written. Undefined for anything else. */
  name(bytes: Uint8Array, member: number): string | undefined {
    const start = this.starts[member]!;
    if (this.isString(bytes, member)) return stringAt(bytes, start, this.ends[member]!);
    return this.isNumber(bytes, member) ? decodeText(bytes, start, this.ends[member]!) : undefined;
  }

  /** True when the member is `""`. */
  isEmptyString(bytes: Uint8Array, member: number): boolean {
    return this.isString(bytes, member) && this.ends[member]! - this.starts[member]! === 2;
  }

  /** True when the value is known to be spelled as in the object before. */
  isShared(member: number): boolean {
    const start = this.starts[member]!;
    if (start === ABSENT || member === this.#pivot) return false;
    return this.#isSharedBehind || start < this.#sharedEnd;
  }

  /** The start of the pivot's value if the object at `start` equals the previous one up to there; else ABSENT. */
  #pivotOfSharedHead(scanner: JsonScanner, start: number): number {
    const before = this.#start;
    if (before === ABSENT || this.#hasRepeats) return ABSENT;
    const pivotStart = this.starts[this.#pivot]!;
    const isShared = pivotStart !== ABSENT && scanner.isRepeated(before, pivotStart, start);
    // This object may have more white space before the value than the other.
    return isShared ? scanner.skipSpace(pivotStart + start - before) : ABSENT;
  }

  /**
   * Reuses the previous object's spans once the pivot's value was skipped. It shifts the spans before the pivot to
   * `start`. It shifts those after the pivot if the rest is equal too, and otherwise clears them.
   */
  #share(scanner: JsonScanner, start: number, pivotStart: number, pivotEnd: number): void {
    const { starts, ends } = this;
    const pivot = this.#pivot;
    const headShift = start - this.#start;
    const tailShift = pivotEnd - ends[pivot]!;
    this.#isSharedBehind = scanner.isRepeated(ends[pivot]!, this.#end, pivotEnd);
    for (let member = 0; member < starts.length; member++) {
      if (starts[member] === ABSENT || member === pivot) continue;
      const isBefore = starts[member]! < starts[pivot]!;
      if (!isBefore && !this.#isSharedBehind) {
        starts[member] = ABSENT;
        continue;
      }
      starts[member]! += isBefore ? headShift : tailShift;
      ends[member]! += isBefore ? headShift : tailShift;
    }
    starts[pivot] = ABSENT;
    this.record(scanner, pivot, pivotStart, pivotEnd);
    this.#sharedEnd = pivotStart;
    this.#start = start;
    this.#end += tailShift;
  }
}
