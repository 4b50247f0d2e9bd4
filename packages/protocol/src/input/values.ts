// Readers of numbers, booleans and names for every route. Each takes a value of a JSON body or the text of
// a query parameter, accepts the spellings that have one meaning, and returns undefined for all others.

import { RawNumber } from '../json/document.ts';

const DECIMAL = /^[+-]?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?$/;

const BOOLEANS: ReadonlyMap<string, boolean> = new Map([
  ['true', true],
  ['1', true],
  ['yes', true],
  ['on', true],
  ['false', false],
  ['0', false],
  ['no', false],
  ['off', false],
]);

/** A decimal number, also in a string: `1.5`, `"1.5"`, `1e3`. Infinite when it is too large. */
export function readNumber(value: unknown): number | undefined {
  if (typeof value === 'number') return value;
  const text = textOf(value)?.trim();
  return text !== undefined && DECIMAL.test(text) ? Number(text) : undefined;
}

/** A safe integer: `30`, `"30"`, `30.0` or `3e1`, but not `30.5`. Never negative zero. */
export function readInteger(value: unknown): number | undefined {
  const number = readNumber(value);
  return number !== undefined && Number.isSafeInteger(number) ? number + 0 : undefined;
}

/** `true`/`false`, `1`/`0`, `yes`/`no` or `on`/`off`, in any case, also in a string. */
export function readBoolean(value: unknown): boolean | undefined {
  if (typeof value === 'boolean') return value;
  const text = textOf(value);
  return text === undefined ? undefined : BOOLEANS.get(text.trim().toLowerCase());
}

/** A name or an id: a string, or a number as it is written, so that no digit is rounded away. */
export function readName(value: unknown): string | undefined {
  return textOf(value);
}

function textOf(value: unknown): string | undefined {
  if (typeof value === 'string') return value;
  if (typeof value === 'number') return String(value);
  return value instanceof RawNumber ? value.text : undefined;
}
