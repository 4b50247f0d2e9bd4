// Whole JSON bodies as values, for requests that are too rare to be read in place. Differs from JSON.parse in
// three ways: a failure says where, depth costs no stack, and a number that is not spelled as an integer
// never passes for one.

import { BrokerError } from '../errors.ts';
import { JSON_DEPTH_MAX } from '../limits.ts';
import { BODY_BOUNDS, decodeText } from './bounds.ts';
import { isDigit, MINUS, OPEN_ARRAY, OPEN_OBJECT, QUOTE } from './characters.ts';
import { DONE, FAILED, JsonScanner } from './scanner.ts';
import { stringAt } from './strings.ts';

const INTEGER_FORM = /^-?\d+$/;

/**
 * A number that has a fraction or an exponent (`1.0`, `1e3`), or exceeds 2^53. It keeps its text, so that no caller
 * uses a rounded value by mistake.
 */
export class RawNumber {
  /** As it was sent. */
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }

  /** True when it is only too large: there is neither a fraction nor an exponent. */
  get isInteger(): boolean {
    return INTEGER_FORM.test(this.text);
  }
}

/** A body's value, or what is wrong with its JSON as a clause (`expected … at byte …`, `it is empty`). */
export type DocumentResult =
  { readonly ok: true; readonly value: unknown } | { readonly ok: false; readonly problem: string };

type Members = Record<string, unknown>;

/** A container whose elements are being read. */
type Open =
  | { readonly kind: 'array'; readonly value: unknown[] }
  | { readonly kind: 'object'; readonly value: Members };

/**
 * Reads a body. A member named `__proto__` is one like any other; of repeated members the last counts.
 * Numbers are safe integers or {@link RawNumber}. Keeps nothing of `body`. Throws `bad_request` beyond
 * {@link BODY_BOUNDS}.
 */
export function readDocument(body: Uint8Array): DocumentResult {
  refuseTooManyValues(body);
  const scanner = new JsonScanner();
  scanner.reset(body);
  const value = new DocumentReader(scanner, 'build').read();
  if (value !== undefined) return { ok: true, value };
  return { ok: false, problem: scanner.problem };
}

/** Throws `bad_request` at the first value beyond the bound of a document. Counting is much cheaper than building. */
export function refuseTooManyValues(body: Uint8Array): void {
  // A value takes at least two bytes.
  if (body.length <= 2 * BODY_BOUNDS.documentValues) return;
  const scanner = new JsonScanner();
  scanner.reset(body);
  new DocumentReader(scanner, 'count').read();
}

/** Whether a value of {@link readDocument} is an object. */
export function isJsonObject(value: unknown): value is Readonly<Members> {
  if (value instanceof RawNumber) return false;
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Reads one document. JSON has no undefined, so that value signals a scanner failure. */
class DocumentReader {
  readonly #scanner: JsonScanner;
  readonly #open: Open[] = [];
  readonly #builds: boolean;
  #root: unknown;

  constructor(scanner: JsonScanner, task: 'count' | 'build') {
    this.#builds = task === 'build';
    this.#scanner = scanner;
  }

  read(): unknown {
    const scanner = this.#scanner;
    let at = scanner.skipSpace(0);
    for (let count = 0; at >= 0; count += 1) {
      if (count === BODY_BOUNDS.documentValues) {
        const message = `the body has more than ${count} JSON values: split it into smaller requests`;
        throw new BrokerError('bad_request', message);
      }
      at = this.#readValue(at);
      while (at === DONE) {
        this.#open.pop();
        at = this.#next(scanner.position);
      }
      if (at >= 0 && this.#open.length === 0) {
        return scanner.expectEnd(at) ? this.#root : undefined;
      }
    }
    return undefined;
  }

  /** Reads a scalar or opens a container; returns where the next value starts, DONE or FAILED. */
  #readValue(at: number): number {
    const scanner = this.#scanner;
    const first = scanner.bytes[at];
    if (first === OPEN_OBJECT || first === OPEN_ARRAY) return this.#openContainer(at, first);
    const end = scanner.skipValue(at);
    if (end < 0) return FAILED;
    if (this.#builds) this.#put(readScalar(scanner.bytes, at, end));
    return this.#next(end);
  }

  #openContainer(at: number, first: number): number {
    const scanner = this.#scanner;
    if (this.#open.length === JSON_DEPTH_MAX) {
      return scanner.failDepth(at);
    }
    const container: Open =
      first === OPEN_ARRAY ? { kind: 'array', value: [] } : { kind: 'object', value: {} };
    if (this.#builds) this.#put(container.value);
    this.#open.push(container);
    return first === OPEN_ARRAY ? scanner.firstElement(at) : scanner.firstMember(at);
  }

  /** Advances past the value that ended at `end`. Returns `end` once no container is open. */
  #next(end: number): number {
    const container = this.#open.at(-1);
    if (container === undefined) return end;
    const scanner = this.#scanner;
    return container.kind === 'array' ? scanner.nextElement(end) : scanner.nextMember(end);
  }

  /** Adds a value to the open container. In an object, its key is the scanner's last member name. */
  #put(value: unknown): void {
    const container = this.#open.at(-1);
    if (container === undefined) this.#root = value;
    else if (container.kind === 'array') container.value.push(value);
    else putMember(container.value, this.#name(), value);
  }

  #name(): string {
    const { bytes, nameStart, nameEnd } = this.#scanner;
    return stringAt(bytes, nameStart - 1, nameEnd + 1);
  }
}

/** Assigning `__proto__` would change the prototype, so that name is defined as an own property. */
function putMember(members: Members, name: string, value: unknown): void {
  if (name !== '__proto__') members[name] = value;
  else {
    const property = { value, writable: true, enumerable: true, configurable: true };
    Object.defineProperty(members, name, property);
  }
}

/** The scanned scalar at [start, end), as {@link readDocument} gives it. */
export function readScalar(bytes: Uint8Array, start: number, end: number): unknown {
  const first = bytes[start]!;
  if (first === QUOTE) return stringAt(bytes, start, end);
  if (first === MINUS || isDigit(first)) return numberAt(bytes, start, end);
  // The scanner knows only three literals.
  if (first === 0x74) return true;
  return first === 0x66 ? false : null;
}

function numberAt(bytes: Uint8Array, start: number, end: number): number | RawNumber {
  const text = decodeText(bytes, start, end);
  const number = INTEGER_FORM.test(text) ? Number(text) : Number.NaN;
  return Number.isSafeInteger(number) ? number : new RawNumber(text);
}
