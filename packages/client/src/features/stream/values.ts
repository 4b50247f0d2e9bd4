// A stream's results and state as JSON. A value that `JSON.stringify` would change is kept or refused.

import { QueenError } from '../../errors.ts';
import { JsonText } from '../../input/json-text.ts';
import { digitsOf } from './numbers.ts';
import type { Origin, Place } from './numbers.ts';

/** Objects whose content is not in their enumerable fields. */
const OPAQUE = /^(?:(?:Weak)?(?:Map|Set)|Promise|Error|RegExp|\w*ArrayBuffer|DataView)$/;

/** Primitives in an object, which JSON writes as the primitive. */
const BOXED = /^(?:String|Number|Boolean)$/;

/** In state, `{ [TAG]: type, value }` stands for a value that JSON lacks. */
const TAG = '$queen';

const REVIVERS: Readonly<Record<string, (value: never) => unknown>> = {
  undefined: () => undefined,
  number: Number,
  bigint: BigInt,
  Date: (ms: number | null) => new Date(ms ?? Number.NaN),
  Set: (values: unknown[]) => new Set(values),
  Map: (entries: [unknown, unknown][]) => new Map(entries),
  Object: Object.fromEntries,
};

/** A result as JSON text, with numbers spelled as in what it was made from. */
export function encodeResult(result: object, origin: Origin | undefined): string {
  const encode = (given: unknown, place?: Place): string | undefined => {
    if (given instanceof JsonText) return given.text;
    const value = jsonFormOf(given, place?.key);
    if (typeof value === 'bigint') return String(value);
    if (typeof value === 'number') {
      const digits = digitsOf(value, origin, place);
      if (digits !== undefined || Number.isFinite(value)) return digits ?? String(value);
      throw refusal('result', String(value));
    }
    if (typeof value !== 'object' || value === null) return JSON.stringify(value);
    if (Array.isArray(value)) {
      const items = Array.from(value, (item, i) => encode(item, { owner: value, key: String(i) }));
      return `[${items.map((item) => item ?? 'null').join(',')}]`;
    }
    const type = typeOf(value);
    if (BOXED.test(type)) return JSON.stringify(value);
    if (OPAQUE.test(type)) throw refusal('result', `${type === 'Error' ? 'an' : 'a'} ${type}`);
    const members = Object.entries(value).flatMap(([key, member]) => {
      const text = encode(member, { owner: value, key });
      return text === undefined ? [] : `${JSON.stringify(key)}:${text}`;
    });
    return `{${members.join(',')}}`;
  };
  return encode(result) ?? 'null';
}

/** State in a form that `JSON.stringify` keeps. Plain JSON stays as it is. */
export function toStored(value: unknown): unknown {
  const tagged = (type: string, content?: unknown): object => ({ [TAG]: type, value: content });
  if (value === undefined) return tagged('undefined');
  if (typeof value === 'function' || typeof value === 'symbol')
    throw refusal('state', `a ${typeof value}`);
  if (typeof value === 'bigint' || (typeof value === 'number' && !Number.isFinite(value))) {
    return tagged(typeof value, String(value));
  }
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return Array.from(value, (item) => toStored(item));
  if (value instanceof Date) return tagged('Date', value.getTime());
  if (value instanceof Set || value instanceof Map)
    return tagged(typeOf(value), toStored([...value]));
  const form = jsonFormOf(value);
  if (form !== value) return toStored(form);
  const entries = storedEntries(value);
  return Object.hasOwn(value, TAG) ? tagged('Object', entries) : Object.fromEntries(entries);
}

/** The inverse of {@link toStored}. It changes `stored` in place. */
export function fromStored(stored: unknown): unknown {
  if (typeof stored !== 'object' || stored === null) return stored;
  const fields = stored as Record<string, unknown>;
  for (const key of Object.keys(fields)) fields[key] = fromStored(fields[key]);
  const type = fields[TAG];
  const isTagged = typeof type === 'string' && Object.hasOwn(REVIVERS, type);
  return isTagged ? REVIVERS[type]!(fields['value'] as never) : stored;
}

function storedEntries(value: object): [string, unknown][] {
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (prototype !== null && Object.getPrototypeOf(prototype) !== null) {
    // The next batch would get only its public fields.
    if (typeOf(value) !== 'Object' || Reflect.ownKeys(prototype).length > 1)
      throw refusal('state', `an instance of ${value.constructor.name}`);
  }
  const entries = Object.entries(value).filter(([, member]) => member !== undefined);
  return entries.map(([key, member]) => [key, toStored(member)]);
}

function jsonFormOf(value: unknown, key = ''): unknown {
  const owner = value as { toJSON?: (key: string) => unknown } | null | undefined;
  return typeof owner?.toJSON === 'function' ? owner.toJSON(key) : value;
}

function typeOf(value: object): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1);
}

function refusal(where: 'result' | 'state', what: string): QueenError {
  const message = `a stream's ${where} holds ${what}, which JSON cannot carry: convert it to plain data`;
  return new QueenError('invalid_payload', message);
}
