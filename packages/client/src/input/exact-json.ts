// JSON that keeps a payload's values: an integer beyond 2^53 is a `bigint`, and what JSON would lose is refused.
// Every send and pop comes here, so a cheap check decides whether the built-in functions are enough.

import { mintId } from '../platform/ids.ts';
import { stringEnd } from './json-source.ts';
import { JsonText } from './json-text.ts';

/** The digits of 2^53. */
const DIGITS_MIN = 16;

/** A deeper value may be a cycle, which `JSON.stringify` reports. */
const DEPTH_MAX = 256;

/** Like `JSON.parse`, but an integer beyond 2^53 is a `bigint`. It uses no recursion, since a payload may be nested deeply. */
export function parseExact(text: string): unknown {
  const plain: unknown = JSON.parse(text);
  if (!mayHaveLargeInteger(text)) return plain;
  // Such an integer passes through `JSON` as a string with this prefix. No input can know it.
  const mark = `${mintId()}:`;
  const tokens = /"|-?\d[\d.eE+-]*/g;
  let marked = '';
  let from = 0;
  for (let match; (match = tokens.exec(text)) !== null;) {
    const [token] = match;
    if (token === '"') tokens.lastIndex = stringEnd(text, match.index);
    else if (token.length >= DIGITS_MIN && /^-?\d+$/.test(token) && isLarge(token)) {
      marked += `${text.slice(from, match.index)}"${mark}${token}"`;
      from = tokens.lastIndex;
    }
  }
  if (from === 0) return plain;
  const root = { value: JSON.parse(marked + text.slice(from)) as unknown };
  const owners: object[] = [root];
  for (let owner; (owner = owners.pop() as Record<string, unknown> | undefined) !== undefined;) {
    for (const key of Object.keys(owner)) {
      const value = owner[key];
      if (typeof value === 'object' && value !== null) owners.push(value);
      else if (typeof value === 'string' && value.startsWith(mark))
        owner[key] = BigInt(value.slice(mark.length));
    }
  }
  return root.value;
}

/** Whether a client's `parseJson` is not a function of the application. */
export function isBuiltIn(parseJson: (text: string) => unknown): boolean {
  return parseJson === parseExact || parseJson === JSON.parse;
}

/** The parser for a payload by itself. A function of the application expects whole responses. */
export function payloadParser(parseJson: (text: string) => unknown): (text: string) => unknown {
  return isBuiltIn(parseJson) ? parseJson : parseExact;
}

/** False is certain. It reads every 16th character, and looks around only at a digit. */
export function mayHaveLargeInteger(text: string): boolean {
  for (let at = DIGITS_MIN - 1; at < text.length; at += DIGITS_MIN) {
    if (!isDigitAt(text, at)) continue;
    let from = at;
    while (from > at - DIGITS_MIN && isDigitAt(text, from - 1)) from -= 1;
    // These digits were looked at before, or they are a fraction or a string.
    if (from === at - DIGITS_MIN || text[from - 1] === '.' || text[from - 1] === '"') continue;
    let to = at + 1;
    while (isDigitAt(text, to)) to += 1;
    if (to - from >= DIGITS_MIN && text[to] !== '"' && isLarge(text.slice(from, to))) return true;
  }
  return false;
}

function isDigitAt(text: string, at: number): boolean {
  if (at < 0 || at >= text.length) return false;
  const code = text.charCodeAt(at);
  return code >= 0x30 && code <= 0x39;
}

function isLarge(integer: string): boolean {
  return !Number.isSafeInteger(Number(integer));
}

/** Like `JSON.stringify`, but it writes a `bigint` and a `JsonText` as they are, and throws for a value that it would lose. */
export function stringifyExact(root: unknown): string | undefined {
  if (isPlain(root, 0)) return JSON.stringify(root);
  if (root instanceof JsonText) return root.text;
  const mark = mintId();
  const texts: string[] = [];
  const marked = JSON.stringify(
    root,
    function (this: Record<string, unknown>, key, value: unknown) {
      // `value` is the result of `toJSON()`.
      const given = this[key];
      if (given instanceof JsonText || typeof value === 'bigint') {
        texts.push(given instanceof JsonText ? given.text : String(value as bigint));
        return mark;
      }
      // With its digits alone, it would be read as a `bigint`.
      if (Number.isInteger(value) && !Number.isSafeInteger(value)) {
        texts.push((value as number).toExponential());
        return mark;
      }
      const lost =
        given instanceof Date && value === null ? 'an invalid Date' : describeLoss(value);
      if (lost === undefined) return value;
      const place = key === '' ? 'it' : JSON.stringify(key);
      throw new TypeError(`${place} is ${lost}: convert it to plain data`);
    },
  ) as string | undefined;
  let next = 0;
  return texts.length === 0 ? marked : marked!.replaceAll(`"${mark}"`, () => texts[next++]!);
}

/** True only if `JSON.stringify` alone is right. */
function isPlain(value: unknown, depth: number): boolean {
  if (typeof value === 'number') return Math.abs(value) <= Number.MAX_SAFE_INTEGER;
  if (typeof value !== 'object') return typeof value !== 'bigint';
  if (value === null) return true;
  if (depth > DEPTH_MAX) return false;
  if (typeof (value as { toJSON?: unknown }).toJSON === 'function')
    return value instanceof Date && !Number.isNaN(value.getTime());
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i += 1) if (!isPlain(value[i], depth + 1)) return false;
    return true;
  }
  if (value.constructor !== Object && describeLoss(value) !== undefined) return false;
  for (const key in value) {
    const member = (value as Record<string, unknown>)[key];
    if (typeof member !== 'string' && !isPlain(member, depth + 1)) return false;
  }
  return true;
}

/** What a value is, if JSON has no form for it. Its members are not looked at. */
function describeLoss(value: unknown): string | undefined {
  if (typeof value === 'number') return Number.isFinite(value) ? undefined : String(value);
  if (typeof value !== 'object' || value === null) return undefined;
  const type = Object.prototype.toString.call(value).slice('[object '.length, -1);
  if (type === 'Number') return describeLoss(Number(value));
  if (type === 'Object' || type === 'Array' || type === 'String' || type === 'Boolean')
    return undefined;
  // A built-in object has its content elsewhere. A class of the application may have a tag too.
  const isLost = type === 'Error' || ArrayBuffer.isView(value) || Object.keys(value).length === 0;
  return isLost ? `of the type ${type}` : undefined;
}
