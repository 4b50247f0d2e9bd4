// Keeps the digits of JSON numbers that a double cannot hold, such as 64-bit ids in payloads. The SDK
// parses responses itself, so such a number passes through it wrapped in an object. Browsers without
// `JSON.rawJSON` round them. A payload is also remembered as it was written, with the order of its keys.

import { JsonText } from '@queen-ts/client';
import { compact, nestingOf, parsePayloadsWith } from '@queen-ts/client/internal';

const WRAPPER_KEY = '\u0000number';
const MAY_BE_INEXACT = /\d{16}|\d[\d.]{16}|\de[+-]?\d{3}\s*[,\]}]/i;

const { rawJSON } = JSON as { rawJSON?: (text: string) => unknown };

/** The text of each payload that is an object, an array or a wrapped number. A query that shares structure may lose it. */
const SOURCES = new WeakMap<object, string>();

const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\}|\[\]|[{}[\],:]/g;
const INDENTS_MAX = 40;

/** Parses a response body for {@link stringifyExact}. */
export function parseResponse(text: string): unknown {
  return parsePayloadsWith(text, (source) => {
    const parsed: unknown = JSON.parse(wrapInexactNumbers(source));
    const isRespelled = typeof parsed === 'number' && String(parsed) !== source;
    const value = isRespelled ? { [WRAPPER_KEY]: source } : parsed;
    if (typeof value === 'object' && value !== null) SOURCES.set(value, source);
    return value;
  });
}

/** Rewrites JSON so that {@link stringifyExact} can restore its numbers. */
export function wrapInexactNumbers(text: string): string {
  if (rawJSON === undefined || !MAY_BE_INEXACT.test(text)) return text;
  try {
    return JSON.stringify(parseWith(text, (source) => ({ [WRAPPER_KEY]: source })));
  } catch {
    // Not JSON, which is for the SDK to report.
    return text;
  }
}

/** Parses JSON so that `JSON.stringify` gives the same digits. Throws a SyntaxError. */
export function parseExact(text: string): unknown {
  return parseWith(text, rawJSON ?? Number);
}

/** What a person typed into the form field `name`, to be sent as it is. Its error names the field. */
export function parseTyped(name: string, text: string): unknown {
  try {
    return new JsonText(compact(new JsonText(text).text));
  } catch (cause) {
    throw new Error(`The ${name} is not valid JSON: ${(cause as Error).message}`, { cause });
  }
}

/** Serializes a value from a response. */
export function stringifyExact(value: unknown, indent?: number): string {
  const source = SOURCES.get(value as object);
  if (source === undefined) return JSON.stringify(value ?? null, unwrap, indent);
  if (indent === undefined) return compact(source);
  let depth = 0;
  return compact(source).replace(TOKEN, (token) => {
    if (token.length > 1 || token === ':') return token === ':' ? ': ' : token;
    depth += nestingOf(token);
    const line = `\n${' '.repeat(indent * Math.min(depth, INDENTS_MAX))}`;
    return nestingOf(token) < 0 ? line + token : token + line;
  });
}

function unwrap(_key: string, value: unknown): unknown {
  const source = (value as Record<string, unknown> | null)?.[WRAPPER_KEY];
  const isNumber =
    typeof source === 'string' && /^-?(0|[1-9]\d*)(\.\d+)?(e[+-]?\d+)?$/i.test(source);
  return isNumber && rawJSON !== undefined ? rawJSON(source) : value;
}

function parseWith(text: string, keep: (source: string) => unknown): unknown {
  return JSON.parse(text, (_key, value: unknown, context?: { source?: string }) => {
    const source = context?.source;
    if (typeof value !== 'number' || source === undefined || source === String(value)) return value;
    return source.length > 15 || /e/i.test(source) ? keep(source) : value;
  });
}
