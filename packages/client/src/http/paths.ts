// Builds paths and query strings. Every name is URL-encoded.

import { invalidArgument } from '../errors.ts';
import { timestamp } from '../input/arguments.ts';

/** Query parameters. Those that are null or undefined are left out. */
export type Query = Readonly<Record<string, string | number | boolean | Date | null | undefined>>;

/** A template tag for a path below `/api/v1`; each value becomes one path segment. */
export function api(parts: TemplateStringsArray, ...names: readonly (string | number)[]): string {
  let path = `/api/v1${parts[0]}`;
  for (const [i, name] of names.entries()) path += segment(name) + parts[i + 1];
  return path;
}

/** The query string with its `?`, or nothing when there is no parameter. */
export function queryString(query: Query = {}): string {
  let text = '';
  for (const [name, value] of Object.entries(query)) {
    if (value === undefined || value === null) continue;
    const plain = value instanceof Date ? timestamp(value) : String(value);
    text += `${text === '' ? '?' : '&'}${encode(name)}=${encode(plain)}`;
  }
  return text;
}

export function segment(name: string | number): string {
  if (name === '' || (typeof name !== 'string' && typeof name !== 'number')) {
    throw invalidArgument('a name in this call is missing or empty');
  }
  if (name === '.' || name === '..') {
    throw invalidArgument(
      `the name "${name}" cannot be part of a URL path, where it would select another route: ` +
        'use another name',
    );
  }
  return encode(String(name));
}

function encode(text: string): string {
  try {
    return encodeURIComponent(text);
  } catch (cause) {
    throw invalidArgument(`${JSON.stringify(text)} is not well-formed Unicode`, cause);
  }
}
