// Reads names and ids from the objects of a request, with errors that name the field.

import { utf8Size } from '@queen-ts/base';
import { BrokerError } from '../errors.ts';
import { scanBody } from './operation-list.ts';
import { SentObject } from './sent-object.ts';
import type { FieldNames } from './sent-object.ts';
import { readName } from './values.ts';

/** The error for a value that cannot be used. */
export function badRequest(message: string): BrokerError {
  return new BrokerError('bad_request', message);
}

/** Scans a body that must be an object. Throws `bad_body`. */
export function bodyObject<Name extends string>(
  body: Uint8Array,
  fields: FieldNames<Name>,
): SentObject<Name> {
  const fail = (message: string): BrokerError => new BrokerError('bad_body', message);
  const object = SentObject.at(scanBody(body, fail), fields);
  if (object === undefined) throw fail('the body must be a JSON object');
  return object;
}

/** A string, or a number as text. Throws `bad_request` unless it is valid Unicode of at most `bytesMax`. */
export function checkedText(value: unknown, place: string, bytesMax: number): string {
  const text = readName(value);
  if (text === undefined) throw badRequest(`${place} must be a string`);
  if (!text.isWellFormed()) {
    throw badRequest(`${place} has an unpaired surrogate: send valid Unicode`);
  }
  const size = utf8Size(text);
  if (size <= bytesMax) return text;
  throw badRequest(`${place} has ${size} bytes: at most ${bytesMax} are allowed`);
}

/** As {@link checkedText}; undefined for a value that is absent or empty. */
export function optionalText(value: unknown, place: string, bytesMax: number): string | undefined {
  return value === undefined || value === '' ? undefined : checkedText(value, place, bytesMax);
}

/** As {@link checkedText}, for a value that must be present and not empty. */
export function requiredText(value: unknown, place: string, bytesMax: number): string {
  const text = optionalText(value, place, bytesMax);
  if (text === undefined) throw badRequest(`${place} is required: send a non-empty string`);
  return text;
}
