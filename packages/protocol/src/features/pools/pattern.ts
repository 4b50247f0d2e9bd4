// The pattern that says which part of a partition's name is its key in a pool. It works on UTF-8, so a pop decodes no name.

import { encodeUtf8 } from '@queen-ts/base';

const KEY = '{key}';
const WILDCARDS = /\{key\}|\*/g;

/** What is wrong with a pattern, if anything is. */
export function patternProblem(pattern: string): string | undefined {
  if (pattern.split(KEY).length !== 2) return `must contain ${KEY} exactly once, as in "${KEY}/*"`;
  const literals = pattern.split(WILDCARDS);
  if (literals.slice(1, -1).includes('')) return `needs literal text between ${KEY} and each *`;
  if (literals.some((it) => /[{}]/.test(it))) return `has braces outside ${KEY}`;
  return pattern.isWellFormed() ? undefined : 'must be valid Unicode';
}

/** The partitions that a grant must cover so that a key is its own: one name, or all with a prefix. */
export function partitionsOfKey(pattern: string, key: string): string | { prefix: string } {
  const star = pattern.indexOf('*');
  const head = (star < 0 ? pattern : pattern.slice(0, star)).replace(KEY, () => key);
  if (key === '') return { prefix: '' };
  return star < 0 ? head : { prefix: head };
}

/** `{key}` and each `*` end at the first occurrence of the text that follows them. The last text must end the name. */
export class KeyPattern {
  /** Where {@link match} has found the key. */
  from = 0;
  toExclusive = 0;
  readonly #literals: readonly Uint8Array[];
  /** The position of the literal that follows the key. */
  readonly #keyEnd: number;

  /** @param pattern has no {@link patternProblem}. */
  constructor(pattern: string) {
    this.#literals = pattern.split(WILDCARDS).map((it) => encodeUtf8(it));
    this.#keyEnd = pattern.match(WILDCARDS)!.indexOf(KEY) + 1;
  }

  /** Finds the key in a name. A name that does not match has the empty key. */
  match(name: Uint8Array, start: number, end: number): void {
    const literals = this.#literals;
    const last = literals.length - 1;
    const limit = end - literals[last]!.length;
    let at = start + literals[0]!.length;
    this.from = this.toExclusive = start;
    if (at > limit || !isAt(name, start, literals[0]!) || !isAt(name, limit, literals[last]!))
      return;
    let [from, toExclusive] = [0, 0];
    for (let i = 1; i <= last; i += 1) {
      const literal = literals[i]!;
      let found = i === last ? limit : at;
      for (
        ;
        i < last && !(found + literal.length <= limit && isAt(name, found, literal));
        found += 1
      )
        if (found >= limit) return;
      if (i === this.#keyEnd) [from, toExclusive] = [at, found];
      at = found + literal.length;
    }
    this.from = from;
    this.toExclusive = toExclusive;
  }
}

function isAt(name: Uint8Array, at: number, literal: Uint8Array): boolean {
  for (let i = 0; i < literal.length; i += 1) if (name[at + i] !== literal[i]) return false;
  return true;
}
