// Parses the text form of a filter: `data.size >= 3 and headers.lang in ('de', 'fr')`.

import { BrokerError } from '../../errors.ts';
import { shown } from '../../json/shown.ts';

const NORMAL = ['=', '!=', '<', '<=', '>', '>=', 'in', 'exists', 'prefix', '!prefix'] as const;

/** One test of a message's field. `exists` has no value. */
export interface Condition {
  readonly field: string;
  readonly op: (typeof NORMAL)[number];
  readonly value?: unknown;
}

/** The normal form of each operator. */
export const OPERATORS: ReadonlyMap<string, Condition['op']> = new Map([
  ...NORMAL.map((op) => [op, op] as const),
  ['==', '='],
  ['<>', '!='],
]);

/** A filter is not valid. The message names the place and the cause. */
export class WhereError extends BrokerError {
  constructor(message: string) {
    super('bad_where', message);
  }
}

const SPACE = /\s*/y;
const WORD = /[\p{L}\p{N}_.-]+/uy;
const OPERATOR = /[=!<>]=|<>|[=<>]|(?:!?prefix|in|exists)(?![\p{L}\p{N}_.-])/iuy;
const AND = /and(?![\p{L}\p{N}_.-])/iuy;
const CONSTANT =
  /(?:true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:e[+-]?\d+)?)(?![\p{L}\p{N}_.-])/iuy;
const JSON_TOKEN = /"(?:[^"\\]|\\.)*"|[^"]/y;

/** Returns each condition as `[field, op, value]`, with its place for error messages. Throws {@link WhereError}. */
export function readWhereText(
  text: string,
): { readonly sent: unknown[]; readonly place: string }[] {
  const parser = new Parser(text);
  const conditions = [];
  while (!parser.isAtEnd) {
    if (conditions.length > 0) parser.expect(AND, '"and" (there is no "or": use "in")');
    const { place } = parser;
    const field = parser.expect(WORD, 'a field such as data.type');
    const op = parser.expect(OPERATOR, 'an operator such as =, in or exists').toLowerCase();
    const value = op === 'exists' ? null : op === 'in' ? parser.list() : parser.literal();
    conditions.push({ sent: [field, op, value], place });
  }
  return conditions;
}

class Parser {
  readonly #text: string;
  #at = 0;

  constructor(text: string) {
    this.#text = text;
    this.#moveTo(0);
  }

  get isAtEnd(): boolean {
    return this.#at === this.#text.length;
  }

  get place(): string {
    return `where, at character ${this.#at + 1}`;
  }

  expect(pattern: RegExp, what: string): string {
    const token = this.#take(pattern);
    if (token !== undefined) return token;
    const found = this.isAtEnd ? 'the end' : shown(this.#text.slice(this.#at, this.#at + 20));
    throw new WhereError(`${this.place}: expected ${what}, found ${found}`);
  }

  list(): unknown[] {
    const end = this.expect(/[([]/y, 'a list such as (1, 2)') === '(' ? /\)/y : /]/y;
    const values = [];
    while (this.#take(end) === undefined) {
      if (values.length > 0) this.expect(/,/y, 'a comma or the end of the list');
      values.push(this.literal());
    }
    return values;
  }

  literal(): unknown {
    const text = this.#text;
    const quote = text[this.#at];
    if (quote === '{' || quote === '[') return this.#json();
    if (quote !== "'" && quote !== '"') {
      const what = 'a string in quotes, a number, true, false, null, or a JSON array or object';
      return JSON.parse(this.expect(CONSTANT, what).toLowerCase());
    }
    let value = '';
    for (let at = this.#at + 1; at < text.length; at += 1) {
      if (text[at] === quote && text[at + 1] !== quote) {
        this.#moveTo(at + 1);
        return value;
      }
      if (text[at] === quote || text[at] === '\\') at += 1;
      value += text[at] ?? '';
    }
    throw new WhereError(`${this.place}: the string has no closing quote`);
  }

  /** Reads an array or object. */
  #json(): unknown {
    const { place } = this;
    const start = this.#at;
    for (let depth = 0, token; (token = this.#take(JSON_TOKEN)) !== undefined;) {
      if (token === '{' || token === '[') depth += 1;
      else if ((token === '}' || token === ']') && --depth === 0) break;
    }
    try {
      return JSON.parse(this.#text.slice(start, this.#at).trimEnd());
    } catch {
      throw new WhereError(`${place}: the array or object is not valid JSON`);
    }
  }

  #take(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.#at;
    const token = pattern.exec(this.#text)?.[0];
    if (token !== undefined) this.#moveTo(this.#at + token.length);
    return token;
  }

  /** Goes to the first token at or after `at`. */
  #moveTo(at: number): void {
    SPACE.lastIndex = at;
    SPACE.test(this.#text);
    this.#at = SPACE.lastIndex;
  }
}
