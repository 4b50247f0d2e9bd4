// Reads typed fields from the nodes of a YAML document. Every error names its line.

import { isAlias, isMap, isNode, isScalar, isSeq } from 'yaml';
import type { Document } from 'yaml';
import type { CliError } from '../conventions/exit.ts';
import { flagOf, wholeOf } from '../input/queue-options.ts';

const JSON_NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?([eE][-+]?\d+)?$/;

/** One document, and the way from its nodes to their lines. */
export interface Reading {
  readonly document: Document;
  readonly lineOf: (node: unknown) => number;
  readonly fail: (node: unknown, problem: string) => CliError;
}

/** Reads the value of the field `name`. */
export type Field<T> = (reading: Reading, node: unknown, name: string) => T;

/** The text as it is written: as a number, 007 would be another name. */
export const text: Field<string> = (reading, node, name) => {
  const given = isScalar(node) && node.value !== null ? node.source : valueOf(reading, node);
  if (typeof given === 'string') return given;
  throw reading.fail(
    node,
    `${name} must be text${isMap(node) && node.flow ? ': put it in quotes' : ''}`,
  );
};

/** A value that passes a test. */
export function checked<T>(expected: string, isValid: (value: unknown) => boolean): Field<T> {
  return converted(expected, (value) => (isValid(value) ? (value as T) : undefined));
}

/** A value for which `convert` has a result. */
function converted<T>(expected: string, convert: (value: unknown) => T | undefined): Field<T> {
  return (reading, node, name) => {
    const value = convert(valueOf(reading, node));
    if (value !== undefined) return value;
    throw reading.fail(node, `${name} must be ${expected}`);
  };
}

/** A whole number within bounds, with or without quotes. */
export function wholeIn(min: number, max?: number): Field<number> {
  const range =
    max === undefined ? (min > 0 ? ` of at least ${min}` : '') : ` from ${min} to ${max}`;
  return converted(`a whole number${range}, without a unit`, (value) => wholeOf(value, min, max));
}

export const flag = converted('true or false', flagOf);

/** One of some words, in any case. */
export function oneOf<const T extends string>(...values: T[]): Field<T> {
  return converted(values.join(' or '), (given) => {
    const word = typeof given === 'string' ? given.trim().toLowerCase() : undefined;
    return values.find((it) => it.toLowerCase() === word);
  });
}

/** A mapping with these fields and no others. */
export function mapping<T, Required extends keyof T & string = never>(
  fields: { readonly [Name in keyof T]: Field<T[Name]> },
  ...required: Required[]
): Field<Partial<T> & Pick<T, Required>> {
  return (reading, node, name) => {
    const shape = `${name} has the fields ${Object.keys(fields).join(', ')}`;
    const read: Partial<T> = {};
    for (const [key, value] of entriesOf(reading, node, shape)) {
      if (!Object.hasOwn(fields, key))
        throw reading.fail(value ?? node, `unexpected field "${key}": ${shape}`);
      read[key as keyof T] = fields[key as keyof T](reading, value, key);
    }
    const missing = required.find((key) => read[key] === undefined || read[key] === '');
    if (missing !== undefined) throw reading.fail(node, `${missing} is missing: ${shape}`);
    return read as Partial<T> & Pick<T, Required>;
  };
}

/** A list of such items. */
export function list<T>(item: Field<T>): Field<T[]> {
  return (reading, given, name) => {
    const node = resolved(reading, given);
    if (!isSeq(node)) throw reading.fail(given, `${name} must be a list`);
    return node.items.map((it) => item(reading, it, `an item of ${name}`));
  };
}

/** A mapping of any names to texts. */
export const texts: Field<Record<string, string>> = (reading, node, name) => {
  const entries = [...entriesOf(reading, node, `${name} must map names to texts`)];
  return Object.fromEntries(entries.map(([key, value]) => [key, text(reading, value, key)]));
};

/** Any value as JSON text, with its digits and the order of its keys. */
export const json: Field<string> = (reading, given, name) => {
  const node = resolved(reading, given);
  if (isSeq(node)) return `[${node.items.map((item) => json(reading, item, name)).join()}]`;
  if (isMap(node)) {
    const members = [...entriesOf(reading, node, `${name} must be JSON`)].map(
      ([key, value]) => `${JSON.stringify(key)}:${json(reading, value, name)}`,
    );
    return `{${members.join()}}`;
  }
  if (!isScalar(node) || typeof node.value !== 'number')
    return JSON.stringify(valueOf(reading, node) ?? null);
  if (JSON_NUMBER.test(node.source!)) return node.source!;
  throw reading.fail(node, `${node.source} is no JSON number: put it in quotes if it is text`);
};

/** The plain value of a node. */
export function valueOf({ document, fail }: Reading, node: unknown): unknown {
  try {
    const value: unknown = isNode(node) ? node.toJS(document) : undefined;
    // This throws for an alias that contains itself.
    JSON.stringify(value);
    return value;
  } catch (error) {
    // An alias without its anchor, or too many of them.
    const hint = isAlias(node) ? '. If it is text, put it in quotes' : '';
    throw fail(node, `${(error as Error).message}${hint}`);
  }
}

function resolved(reading: Reading, node: unknown): unknown {
  if (!isAlias(node)) return node;
  valueOf(reading, node);
  return node.resolve(reading.document);
}

/** `<<` merges another mapping, usually an alias. */
function entriesOf(reading: Reading, given: unknown, problem: string): Map<string, unknown> {
  const node = resolved(reading, given);
  if (!isMap(node)) throw reading.fail(given, problem);
  const merge = node.items.find(
    ({ key }) => isScalar(key) && key.type === 'PLAIN' && key.source === '<<',
  );
  const entries =
    merge === undefined ? new Map<string, unknown>() : entriesOf(reading, merge.value, problem);
  for (const item of node.items)
    if (item !== merge) entries.set(text(reading, item.key, 'a key'), item.value);
  return entries;
}
