// Walks a JSON body along the fields that its route knows, and reports what the route's parser passes
// over. Payloads are skipped, never decoded. The hot routes come here only when their scanner asks for it.
// The walk also counts what it passes, so a parser that runs after it meets a bounded number of values.

import { transactionHead } from '../binary/outline.ts';
import { BrokerError } from '../errors.ts';
import type { ErrorCode } from '../errors.ts';
import { priorityIn } from '../features/pools/priority.ts';
import { BODY_BOUNDS } from '../json/bounds.ts';
import { OPEN_ARRAY, OPEN_OBJECT, QUOTE } from '../json/characters.ts';
import { readDocument } from '../json/document.ts';
import { FAILED, JsonScanner } from '../json/scanner.ts';
import { NameSet, stringAt } from '../json/strings.ts';
import { keepValueEnds, LARGE_VALUE_BYTES } from '../json/value-ends.ts';
import { isOddName, NAME_FIELDS } from './odd-names.ts';
import { quoted } from './warning.ts';

/** The longest escape, literal or character. */
const TOKEN_BYTES_MAX = 6;

const PRIORITY_BYTES_MAX = 32;

/** The known parts of a JSON value. With neither `fields` nor `element` it may be anything. */
export interface BodyShape {
  /** Present where the value may be an object with named fields. */
  readonly fields?: KnownFields;
  /** Present where the value may be an array. */
  readonly element?: BodyShape;
  /** Most elements that the route's parser takes in an array. */
  readonly elementsMax?: number;
  /** JSON Schema type names. */
  readonly types?: ReadonlySet<string>;
  /** True where the value is not a payload. */
  readonly isTyped?: boolean;
}

/** The fields of one kind of object. */
export class KnownFields {
  readonly names: readonly string[];
  readonly shapes: readonly BodyShape[];
  readonly matcher: NameSet;
  readonly holdsName: readonly boolean[];
  /** The position of a message's `priority`, or -1. The queue option of that name may be any integer. */
  readonly priorityAt: number;
  /** True when the route's parser decides about other fields by itself. */
  readonly decidesItself: boolean;

  constructor(shapes: ReadonlyMap<string, BodyShape>, decidesItself: boolean) {
    this.names = [...shapes.keys()];
    this.shapes = [...shapes.values()];
    this.matcher = new NameSet(this.names);
    this.holdsName = this.names.map((name) => NAME_FIELDS.has(name));
    this.priorityAt = shapes.has('payload') ? this.names.indexOf('priority') : -1;
    this.decidesItself = decidesItself;
  }
}

/** A field of a body. It is valid only during the call that reports it. */
export interface SentField {
  readonly name: string;
  /** Path of its object, such as `items[3]`; empty for the body itself. */
  readonly place: string;
  /** The names that its object may have. */
  readonly known: readonly string[];
  /** The JSON text of its value. */
  readonly value: Uint8Array;
}

/** Receives what a review finds, in the order of the body. */
export interface BodyReviewer {
  /** The code that refuses a body with too many elements; `bad_request` when absent. */
  readonly tooManyCode?: ErrorCode;
  /** The shape of the value of an unknown field; absent, it may be anything. */
  readonly unknownShape?: BodyShape;
  /** True once no further unknown field can change the result. They are then only counted. */
  readonly ignoresUnknownFields?: boolean;
  unknownField(field: SentField): void;
  repeatedField(field: SentField): void;
  /** Follows the body, and each object with an unknown or repeated field. `has` tells which of its `known` names it has. */
  endOfObject?(known: readonly string[], has: (name: string) => boolean): void;
  /** `name` is the value of the field `field`; it may be odd. */
  name(field: string, name: string): void;
  /** The `priority` of a message is not one. */
  invalidPriority?(field: SentField): void;
}

/**
 * Reviews a JSON body, or the head of a binary transaction. False when it is not valid JSON: what was
 * reported until then means nothing. Throws BrokerError beyond {@link BODY_BOUNDS}.
 */
export function reviewBody(body: Uint8Array, shape: BodyShape, reviewer: BodyReviewer): boolean {
  const json = transactionHead(body) ?? body;
  const walk = new Walk(json, reviewer);
  const end = walk.value(walk.scanner.skipSpace(0), shape);
  keepValueEnds(json, walk.ends);
  return end >= 0 && walk.scanner.expectEnd(end);
}

/** Recursion is as deep as the shape, whatever the body. Methods return an end position or FAILED. */
class Walk {
  readonly scanner = new JsonScanner();
  readonly ends = new Map<number, number>();
  readonly #reviewer: BodyReviewer;
  readonly #path: (string | number)[] = [];
  /** For each field, the start of the last object that had it. */
  readonly #lastSeen = new Map<KnownFields, Int32Array>();
  /** Sees the body only up to the bound of a misplaced value. */
  #bounded: JsonScanner | undefined;
  #elementCount = 0;
  #unusedCount = 0;

  constructor(body: Uint8Array, reviewer: BodyReviewer) {
    this.scanner.reset(body);
    this.#reviewer = reviewer;
  }

  value(start: number, shape: BodyShape): number {
    const first = this.scanner.bytes[start];
    const end = isContainer(first) ? this.#container(start, shape) : this.scanner.skipValue(start);
    // A parser must scan a string itself, to learn whether it has an escape.
    if (end - start >= LARGE_VALUE_BYTES && first !== QUOTE) this.ends.set(start, end);
    return end;
  }

  #container(start: number, { fields, element, elementsMax, isTyped }: BodyShape): number {
    const first = this.scanner.bytes[start];
    if (first === OPEN_OBJECT && fields !== undefined) return this.#object(start, fields);
    if (first === OPEN_ARRAY && element !== undefined)
      return this.#array(start, element, elementsMax);
    return isTyped === true ? this.#skipMisplaced(start) : this.scanner.skipValue(start);
  }

  /** Reads no further than the bound: the parser would scan all of it again, only to refuse it. */
  #skipMisplaced(start: number): number {
    const { bytes } = this.scanner;
    const bound = start + BODY_BOUNDS.misplacedBytes;
    if (bytes.length <= bound) return this.scanner.skipValue(start);
    const scanner = (this.#bounded ??= new JsonScanner());
    // Most values also end before the bound of an earlier one.
    const nearEnd = scanner.skipValue(start);
    if (nearEnd >= 0) return nearEnd;
    scanner.reset(bytes.subarray(0, bound));
    const end = scanner.skipValue(start);
    // The failure is at the start of the token that the bound cuts.
    if (end < 0 && scanner.failedAt > bound - TOKEN_BYTES_MAX) {
      const message = `${this.#place()} is an array or object of more than ${BODY_BOUNDS.misplacedBytes} bytes: see /docs for what belongs there`;
      throw new BrokerError('bad_request', message);
    }
    return end;
  }

  #array(start: number, element: BodyShape, elementsMax = Infinity): number {
    const { scanner } = this;
    // The parser of every list with a limit refuses an element of another type.
    const types = elementsMax < Infinity && element.isTyped === true ? element.types : undefined;
    let misplacedBytes = 0;
    let at = scanner.firstElement(start);
    for (let position = 0; at >= 0; position += 1) {
      this.#countElement(position, elementsMax);
      const end = this.#child(position, at, element);
      if (end < 0) return FAILED;
      if (types !== undefined && isMisplaced(scanner.bytes[at], types)) misplacedBytes += end - at;
      if (misplacedBytes > BODY_BOUNDS.misplacedBytes) {
        const message = `${this.#place()} has elements of the wrong type: see /docs for what belongs there`;
        throw new BrokerError('bad_request', message);
      }
      at = scanner.nextElement(end);
    }
    return at === FAILED ? FAILED : scanner.position;
  }

  #countElement(position: number, elementsMax: number): void {
    this.#elementCount += 1;
    const isFarTooLong = position >= elementsMax + BODY_BOUNDS.excessElements;
    if (!isFarTooLong && this.#elementCount <= BODY_BOUNDS.elements) return;
    const problem = isFarTooLong
      ? `${this.#place()} may have at most ${elementsMax} elements`
      : `the lists of the body have more than ${BODY_BOUNDS.elements} elements`;
    throw new BrokerError(
      this.#reviewer.tooManyCode ?? 'bad_request',
      `${problem}: split it into smaller requests`,
    );
  }

  #place(): string {
    return this.#path.length === 0 ? 'the body' : quoted(placeOf(this.#path));
  }

  #object(start: number, fields: KnownFields): number {
    const { scanner } = this;
    let lastSeen = this.#lastSeen.get(fields);
    if (lastSeen === undefined) {
      lastSeen = new Int32Array(fields.names.length).fill(-1);
      this.#lastSeen.set(fields, lastSeen);
    }
    let unusedCount = 0;
    let at = scanner.firstMember(start);
    while (at >= 0) {
      const field = fields.matcher.match(scanner);
      const isKnown = field >= 0;
      const isUsed = isKnown && lastSeen[field] !== start;
      if (!isUsed) this.#countUnused(++unusedCount);
      const end = isKnown
        ? this.#child(fields.names[field]!, at, fields.shapes[field]!)
        : this.#unknown(at, fields);
      if (end < 0) return FAILED;
      if (isKnown) {
        const name = fields.names[field]!;
        if (!isUsed) this.#reviewer.repeatedField(this.#sent(name, fields, at, end));
        lastSeen[field] = start;
        if (fields.holdsName[field]!) this.#checkName(name, at, end);
        if (field === fields.priorityAt) this.#checkPriority(this.#sent(name, fields, at, end));
      }
      at = scanner.nextMember(end);
    }
    if (unusedCount > 0 || this.#path.length === 0) {
      const { names } = fields;
      this.#reviewer.endOfObject?.(names, (name) => lastSeen[names.indexOf(name)] === start);
    }
    return at === FAILED ? FAILED : scanner.position;
  }

  #unknown(start: number, fields: KnownFields): number {
    const { bytes, nameStart, nameEnd } = this.scanner;
    const { unknownShape = {}, ignoresUnknownFields } = this.#reviewer;
    const isReported = !fields.decidesItself && ignoresUnknownFields !== true;
    // Decoding a million names would cost more than the scan.
    const isTooLong = nameEnd - nameStart + 2 > BODY_BOUNDS.textBytes;
    if (!isReported && !isTooLong && !isContainer(bytes[start]))
      return this.value(start, unknownShape);
    const name = stringAt(bytes, nameStart - 1, nameEnd + 1);
    const end = this.#child(name, start, unknownShape);
    if (end >= 0 && isReported) this.#reviewer.unknownField(this.#sent(name, fields, start, end));
    return end;
  }

  #countUnused(ofObject: number): void {
    const { unusedFields, unusedFieldsOfObject } = BODY_BOUNDS;
    this.#unusedCount += 1;
    if (this.#unusedCount <= unusedFields && ofObject <= unusedFieldsOfObject) return;
    const [place, limit] =
      ofObject > unusedFieldsOfObject
        ? [placeOf(this.#path), unusedFieldsOfObject]
        : ['', unusedFields];
    const message = `${place || 'the body'} has more than ${limit} unknown or repeated fields: leave them out`;
    throw new BrokerError('bad_request', message);
  }

  #child(step: string | number, start: number, shape: BodyShape): number {
    // Nothing is reported from within a string, so it needs no path.
    if (this.scanner.bytes[start] === QUOTE) return this.scanner.skipValue(start);
    this.#path.push(step);
    const end = this.value(start, shape);
    this.#path.pop();
    return end;
  }

  #checkName(field: string, start: number, end: number): void {
    const { bytes, hasEscape } = this.scanner;
    if (bytes[start] !== QUOTE) return;
    if (hasEscape || isOddName(bytes, start + 1, end - 1)) {
      this.#reviewer.name(field, stringAt(bytes, start, end));
    }
  }

  #checkPriority(field: SentField): void {
    const { value } = field;
    const document = value.length > PRIORITY_BYTES_MAX ? undefined : readDocument(value);
    if (document?.ok !== true || priorityIn(document.value) === undefined)
      this.#reviewer.invalidPriority?.(field);
  }

  #sent(name: string, fields: KnownFields, start: number, end: number): SentField {
    const { bytes } = this.scanner;
    return new WalkedField(name, fields.names, { path: this.#path, bytes, start, end });
  }
}

interface FieldSource {
  readonly path: readonly (string | number)[];
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
}

/** Computes its path and value lazily, because a reviewer inspects only a few of up to a million fields. */
class WalkedField implements SentField {
  readonly name: string;
  readonly known: readonly string[];
  readonly #source: FieldSource;

  constructor(name: string, known: readonly string[], source: FieldSource) {
    this.name = name;
    this.known = known;
    this.#source = source;
  }

  get place(): string {
    return placeOf(this.#source.path);
  }

  get value(): Uint8Array {
    const { bytes, start, end } = this.#source;
    return bytes.subarray(start, end);
  }
}

function placeOf(path: FieldSource['path']): string {
  const steps = path.map((step) => (typeof step === 'number' ? `[${step}]` : `.${step}`));
  return steps.join('').replace(/^\./, '');
}

function isContainer(first: number | undefined): boolean {
  return first === OPEN_OBJECT || first === OPEN_ARRAY;
}

/** Whether the value that starts with `first` is a string, array or object that `types` does not allow. */
function isMisplaced(first: number | undefined, types: ReadonlySet<string>): boolean {
  if (first === OPEN_OBJECT) return !types.has('object');
  if (first === OPEN_ARRAY) return !types.has('array');
  return first === QUOTE && !types.has('string');
}
