// Walks a JSON body along the fields that its route knows, and reports what the route's parser passes
// over. Payloads are skipped, never decoded. The hot routes come here only when their scanner asks for it.

import { OPEN_ARRAY, OPEN_OBJECT, QUOTE } from '../json/characters.ts';
import { FAILED, JsonScanner } from '../json/scanner.ts';
import { NameSet, stringAt } from '../json/strings.ts';
import { isOddName, NAME_FIELDS } from './odd-names.ts';

/** The known parts of a JSON value. With neither `fields` nor `element` it may be anything. */
export interface BodyShape {
  /** Present where the value may be an object with named fields. */
  readonly fields?: KnownFields;
  /** Present where the value may be an array. */
  readonly element?: BodyShape;
}

/** The fields of one kind of object. */
export class KnownFields {
  readonly names: readonly string[];
  readonly shapes: readonly BodyShape[];
  readonly matcher: NameSet;
  /** True when the route's parser decides about other fields by itself. */
  readonly decidesItself: boolean;

  constructor(shapes: ReadonlyMap<string, BodyShape>, decidesItself: boolean) {
    this.names = [...shapes.keys()];
    this.shapes = [...shapes.values()];
    this.matcher = new NameSet(this.names);
    this.decidesItself = decidesItself;
  }
}

/** A field of a body. */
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
  unknownField(field: SentField): void;
  repeatedField(field: SentField): void;
  /** `name` is the value of the field `field`; it may be odd. */
  name(field: string, name: string): void;
}

/** Reviews a body. False when it is not valid JSON: what was reported until then means nothing. */
export function reviewBody(body: Uint8Array, shape: BodyShape, reviewer: BodyReviewer): boolean {
  const walk = new Walk(body, reviewer);
  const end = walk.value(walk.scanner.skipSpace(0), shape);
  return end >= 0 && walk.scanner.expectEnd(end);
}

/** Recursion is as deep as the shape, whatever the body. Methods return an end position or FAILED. */
class Walk {
  readonly scanner = new JsonScanner();
  readonly #reviewer: BodyReviewer;
  readonly #path: (string | number)[] = [];
  /** For each field, the start of the last object that had it. */
  readonly #lastSeen = new Map<KnownFields, Int32Array>();

  constructor(body: Uint8Array, reviewer: BodyReviewer) {
    this.scanner.reset(body);
    this.#reviewer = reviewer;
  }

  value(start: number, { fields, element }: BodyShape): number {
    const first = this.scanner.bytes[start];
    if (first === OPEN_OBJECT && fields !== undefined) return this.#object(start, fields);
    if (first === OPEN_ARRAY && element !== undefined) return this.#array(start, element);
    return this.scanner.skipValue(start);
  }

  #array(start: number, element: BodyShape): number {
    const { scanner } = this;
    let at = scanner.firstElement(start);
    for (let position = 0; at >= 0; position += 1) {
      const end = this.#child(position, at, element);
      at = end < 0 ? FAILED : scanner.nextElement(end);
    }
    return at === FAILED ? FAILED : scanner.position;
  }

  #object(start: number, fields: KnownFields): number {
    const { scanner } = this;
    const lastSeen = this.#lastSeen.get(fields) ?? new Int32Array(fields.names.length).fill(-1);
    this.#lastSeen.set(fields, lastSeen);
    let at = scanner.firstMember(start);
    while (at >= 0) {
      const field = fields.matcher.match(scanner);
      const name =
        fields.names[field] ?? stringAt(scanner.bytes, scanner.nameStart - 1, scanner.nameEnd + 1);
      const end = field < 0 ? scanner.skipValue(at) : this.#child(name, at, fields.shapes[field]!);
      if (end < 0) return FAILED;
      if (field >= 0) {
        if (lastSeen[field] === start)
          this.#reviewer.repeatedField(this.#sent(name, fields, at, end));
        lastSeen[field] = start;
        if (NAME_FIELDS.has(name)) this.#checkName(name, at, end);
      } else if (!fields.decidesItself)
        this.#reviewer.unknownField(this.#sent(name, fields, at, end));
      at = scanner.nextMember(end);
    }
    return at === FAILED ? FAILED : scanner.position;
  }

  #child(step: string | number, start: number, shape: BodyShape): number {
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

  #sent(name: string, fields: KnownFields, start: number, end: number): SentField {
    const steps = this.#path.map((step) => (typeof step === 'number' ? `[${step}]` : `.${step}`));
    const value = this.scanner.bytes.subarray(start, end);
    return { name, place: steps.join('').replace(/^\./, ''), known: fields.names, value };
  }
}
