// The digits of the numbers in popped payloads. A stream's functions get JavaScript numbers, which may
// be rounded, so the stream remembers what was written and writes that again.

import type { Message } from '../../consume/message.ts';
import { QueenError } from '../../errors.ts';
import { mintId } from '../../platform/ids.ts';

const INTEGER = /^-?\d+$/;

type Owner = Record<string, unknown>;

/** The integers beyond 2^53 that a window's state holds, as their messages spelled them. */
export type Digits = readonly string[];

/** What a value was made from. */
export type Origin = Message | Digits;

/** The numbers that JavaScript may write differently, by the object or array that holds them, and their key there. */
const PLACED = new WeakMap<object, Map<string, string>>();

/** The integers beyond 2^53 of an origin by their rounded value, which identifies them after a function has copied them. */
const INTEGERS = new WeakMap<object, Map<number, Set<string>>>();

const NO_INTEGERS = new Map<number, Set<string>>();

/** Reads pops in two steps: `parse` turns such numbers into marked strings, and `restore` turns them back. */
export class NumberReader {
  /** No payload can contain it. */
  readonly #mark = `${mintId()}:`;
  readonly #usesBigInts: boolean;
  #onRounded: ((message: Message) => void) | undefined;

  /** @param onRounded gets the first message with an integer beyond 2^53 that functions see as a number. */
  constructor(bigInts: boolean, onRounded: (message: Message) => void) {
    this.#onRounded = onRounded;
    this.#usesBigInts = bigInts;
  }

  readonly parse = (text: string): unknown => {
    const tokens = /"|-?\d[\d.eE+-]*/g;
    let marked = '';
    let from = 0;
    for (let match; (match = tokens.exec(text)) !== null;) {
      const [token] = match;
      if (token === '"') tokens.lastIndex = endOfString(text, match.index);
      else if (token.length > 15 || String(Number(token)) !== token) {
        marked += `${text.slice(from, match.index)}"${this.#mark}${token}"`;
        from = tokens.lastIndex;
      }
    }
    return JSON.parse(marked + text.slice(from));
  };

  /** Changes the message in place. It uses no recursion, since a payload may be nested deeply. */
  restore(message: Message): void {
    const owners: object[] = [message];
    for (let owner; (owner = owners.pop()) !== undefined;) {
      for (const [key, value] of Object.entries(owner) as [string, unknown][]) {
        if (typeof value === 'object' && value !== null) owners.push(value);
        if (typeof value !== 'string' || !value.startsWith(this.#mark)) continue;
        const text = value.slice(this.#mark.length);
        (owner as Owner)[key] = this.#valueOf(text, message, { owner, key });
      }
    }
  }

  #valueOf(text: string, message: Message, { owner, key }: Place): number | bigint {
    const value = Number(text);
    const isLarge = INTEGER.test(text) && !Number.isSafeInteger(value);
    if (isLarge && this.#usesBigInts) return BigInt(text);
    remember({ owner, key }, text);
    if (!isLarge) return value;
    addInteger(message, text);
    this.#onRounded?.(message);
    this.#onRounded = undefined;
    return value;
  }
}

/** Where a value is. */
export interface Place {
  readonly owner: object;
  readonly key: string;
}

/**
 * A number as `origin` spelled it; undefined if JavaScript's spelling is the one to use.
 * Throws `invalid_payload` for a copy that may come from two different integers.
 */
export function digitsOf(value: number, origin?: Origin, place?: Place): string | undefined {
  const text = place && spellingAt(place, value);
  // A window's state keeps only the spelling of integers from batch to batch.
  const isKept = Array.isArray(origin) ? integersOf(origin).has(value) : origin !== undefined;
  return text !== undefined && isKept ? text : onlyOne(integersOf(origin).get(value) ?? []);
}

/** An integer that JSON would round or refuse as a string of its digits, and any other value as it is. */
export function withDigits(value: unknown, origin: Origin | undefined): unknown {
  if (typeof value === 'bigint') return String(value);
  const digits = typeof value === 'number' ? digitsOf(value, origin) : undefined;
  return digits === undefined || digits === String(value) ? value : digits;
}

/** Throws `invalid_payload` if `state` holds an integer of `message` that JavaScript has rounded. */
export function refuseRounded(state: unknown, message: Message | undefined): void {
  const integers = integersOf(message);
  if (integers.size === 0) return;
  for (const { value } of largeIntegersIn(state)) {
    const rounded = [...(integers.get(value) ?? [])].find((text) => text !== String(value));
    if (rounded !== undefined)
      throw roundingError(`the state would hold ${rounded} as ${String(value)}`);
  }
}

/**
 * The digits of the large integers that `state` has copied from `message` or from the state before, and
 * whether it has others, which were computed. Two that are the same number are told apart by the payloads' objects
 * that hold them; `placed` records that for {@link recall}. Throws `invalid_payload` for a bare copy of such a number.
 */
export function digitsIn(
  state: unknown,
  message: Message | undefined,
  before: Digits = [],
): { readonly digits: Digits; readonly placed: Digits; readonly hasComputed: boolean } {
  const added = integersOf(message);
  if (added.size === 0 && before.length === 0)
    return { digits: before, placed: [], hasComputed: false };
  const held = integersOf(before);
  const found = largeIntegersIn(state);
  const placed = found.map(({ value, ...place }) => spellingAt(place, value) ?? '');
  const kept = new Set(placed);
  const texts = found.map(({ value }, i) => {
    const fresh = [...(added.get(value) ?? [])];
    // A new integer that is not in its own object may have been assigned to an older one.
    const isSure = placed[i] !== '' && fresh.every((text) => kept.has(text));
    return isSure ? placed[i] : onlyOne(new Set([...(held.get(value) ?? []), ...fresh]));
  });
  const digits = texts.filter((text) => text !== undefined);
  return { digits: [...new Set(digits)], placed, hasComputed: digits.length < texts.length };
}

/** Restores the digits of the payloads' objects in a state that was stored. */
export function recall(state: unknown, placed: Digits = []): void {
  const found = placed.length === 0 ? [] : largeIntegersIn(state);
  if (found.length !== placed.length) return;
  for (const [i, place] of found.entries()) if (placed[i] !== '') remember(place, placed[i]!);
}

function remember({ owner, key }: Place, text: string): void {
  PLACED.set(owner, (PLACED.get(owner) ?? new Map<string, string>()).set(key, text));
}

function spellingAt({ owner, key }: Place, value: number): string | undefined {
  const text = PLACED.get(owner)?.get(key);
  return Number(text) === value ? text : undefined;
}

function integersOf(origin: Origin | undefined): ReadonlyMap<number, ReadonlySet<string>> {
  if (Array.isArray(origin) && !INTEGERS.has(origin))
    for (const text of origin as Digits) addInteger(origin, text);
  return (origin && INTEGERS.get(origin)) ?? NO_INTEGERS;
}

function addInteger(origin: Origin, text: string): void {
  const integers = INTEGERS.get(origin) ?? new Map<number, Set<string>>();
  INTEGERS.set(
    origin,
    integers.set(Number(text), (integers.get(Number(text)) ?? new Set<string>()).add(text)),
  );
}

function largeIntegersIn(state: unknown): (Place & { readonly value: number })[] {
  const found = [];
  // A set is also the queue of the walk, and ends cycles.
  const owners = new Set<object>([[state]]);
  for (const owner of owners) {
    const isCollection = owner instanceof Map || owner instanceof Set;
    for (const [key, value] of Object.entries(isCollection ? [...owner] : owner) as [
      string,
      unknown,
    ][]) {
      if (typeof value === 'object' && value !== null) owners.add(value);
      else if (Number.isInteger(value) && !Number.isSafeInteger(value))
        found.push({ owner, key, value: value as number });
    }
  }
  return found;
}

function onlyOne([first, second]: Iterable<string>): string | undefined {
  if (second === undefined) return first;
  throw roundingError(`${first} and ${second} are the same JavaScript number`);
}

function roundingError(problem: string): QueenError {
  return new QueenError('invalid_payload', `${problem}: pass bigInts: true to run()`);
}

/** The position after the string that opens at `start`. */
function endOfString(text: string, start: number): number {
  for (let end = text.indexOf('"', start + 1); end >= 0; end = text.indexOf('"', end + 1)) {
    let backslashes = 0;
    while (text[end - 1 - backslashes] === '\\') backslashes += 1;
    if (backslashes % 2 === 0) return end + 1;
  }
  return text.length;
}
