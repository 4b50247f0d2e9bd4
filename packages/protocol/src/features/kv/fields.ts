// Reads and checks the fields of one KV operation.

import { utf8Size } from '@queen-ts/base';
import { InputError } from '../../input/input-error.ts';
import { FieldNames } from '../../input/sent-object.ts';
import type { SentObject } from '../../input/sent-object.ts';
import { readBoolean, readInteger, readName } from '../../input/values.ts';
import { shown } from '../../json/shown.ts';
import { KV_LIMITS } from './feature.ts';
import type { KvScan } from './feature.ts';

const NAMESPACE = /^[a-z0-9][a-z0-9._-]{0,63}$/;

const NAMES = [
  ...(['op', 'ns', 'key', 'value', 'ttlSeconds', 'forever', 'expect', 'required'] as const),
  ...(['delta', 'min', 'max', 'keys', 'prefix', 'after', 'limit', 'keysOnly'] as const),
  ...(['namespace', 'includeExpired', 'tenant', 'tenantId', 'keepTtl'] as const),
];

/** A field of any KV request. */
export type KvField = (typeof NAMES)[number];

/** The fields of all KV requests. */
export const KV_FIELDS = new FieldNames(NAMES);

/** A 400 with its finer reason. */
export function badKv(reason: string, detail: string): InputError {
  return new InputError('kv_bad_request', reason, detail);
}

/** Returns `value` if it is a namespace. `place` names it in the error. */
export function readNamespace(place: string, value: unknown): string {
  const name = readName(value);
  if (name !== undefined && NAMESPACE.test(name)) return name;
  const rule = '1 to 64 of a-z, 0-9, ".", "_" and "-", starting with a letter or digit';
  throw badKv('kv_bad_namespace', `${place} must be ${rule}${not(value)}`);
}

/** Returns `value` if it is a key. `place` names it in the error. */
export function readKey(place: string, value: unknown): string {
  const key = readName(value);
  if (key === undefined || key === '' || key.includes('\0') || !key.isWellFormed()) {
    const rule = 'a non-empty string of valid Unicode without NUL';
    throw badKv('kv_bad_key', `${place} must be ${rule}${not(value)}`);
  }
  if (utf8Size(key) <= KV_LIMITS.keyBytes) return key;
  const detail = `${place} has ${utf8Size(key)} bytes, and may have ${KV_LIMITS.keyBytes}`;
  throw new InputError('payload_too_large', 'kv_key_too_large', detail);
}

/** The fields of one operation. Every method throws InputError. */
export class KvFields {
  readonly sent: SentObject<KvField>;
  /** What precedes a field's name in errors, such as `kv[2].`. */
  readonly place: string;

  constructor(sent: SentObject<KvField>, place: string) {
    this.sent = sent;
    this.place = place;
  }

  /** Refuses a field that `what` has no use for: ignoring a condition or an expiry would lose data. */
  allow(what: string, allowed: readonly KvField[]): void {
    const name = this.sent.fieldOutside(allowed);
    if (name === undefined) return;
    if (name === 'tenant' || name === 'tenantId') {
      const detail = `${this.place}${name} is not an input: the tenant comes from the credentials`;
      throw badKv('kv_tenant_not_an_input', detail);
    }
    const detail = `${this.place}${name} does not apply to ${what}, which takes ${allowed.join(', ')}`;
    throw badKv(name === 'expect' ? 'kv_bad_expect' : 'kv_bad_body', detail);
  }

  flag(name: KvField): boolean {
    const value = this.sent.get(name);
    const flag = value === undefined ? false : readBoolean(value);
    if (flag !== undefined) return flag;
    throw badKv('kv_bad_body', `${this.place}${name} must be true or false${not(value)}`);
  }

  integer(name: KvField, fallback: number): number {
    const value = this.sent.get(name);
    const integer = value === undefined ? fallback : readInteger(value);
    if (integer !== undefined) return integer;
    throw badKv('kv_bad_body', `${this.place}${name} must be an integer below 2^53${not(value)}`);
  }

  /** Null is refused: it usually is the version of a row that was not found. */
  expect(isNeeded: boolean): number | undefined {
    if (!isNeeded && this.sent.source('expect') === undefined) return undefined;
    const value = this.sent.get('expect');
    const version = readInteger(value);
    if (version !== undefined && version >= 0) return version;
    const rule = 'a version, or 0 for "must be absent"';
    throw badKv('kv_bad_expect', `${this.place}expect must be ${rule}${not(value)}`);
  }

  /** Undefined means forever. */
  ttlSeconds(): number | undefined {
    const value = this.sent.get('ttlSeconds');
    if (this.flag('forever') !== (value === undefined)) {
      const detail = `send exactly one of ${this.place}ttlSeconds and "forever":true`;
      throw badKv('kv_expiry_not_specified', detail);
    }
    if (value === undefined) return undefined;
    const seconds = readInteger(value) ?? 0;
    if (seconds >= 1 && seconds <= KV_LIMITS.ttlSeconds) return seconds;
    const rule = `an integer from 1 to ${KV_LIMITS.ttlSeconds}`;
    throw badKv('kv_bad_ttl', `${this.place}ttlSeconds must be ${rule}${not(value)}`);
  }

  value(): string {
    if (this.sent.source('value') === undefined) {
      throw badKv('kv_bad_body', `${this.place}value is missing: send any JSON value, also null`);
    }
    const text = this.sent.json('value', KV_LIMITS.valueBytes);
    if (text !== undefined) return text;
    const detail = `${this.place}value has more than ${KV_LIMITS.valueBytes} bytes as compact JSON`;
    throw new InputError('payload_too_large', 'kv_value_too_large', detail);
  }

  scan(op: KvScan['op'], ns: string): KvScan {
    const prefix = this.#optionalKey('prefix');
    if (prefix === undefined && op === 'getPrefix') {
      const detail = `${this.place}prefix must not be empty: POST /api/v1/resources/kv/list lists a whole namespace`;
      throw badKv('kv_prefix_required', detail);
    }
    const limit = this.integer('limit', KV_LIMITS.pageRowsDefault);
    return {
      op,
      ns,
      prefix: prefix ?? '',
      after: this.#optionalKey('after'),
      limit: Math.min(Math.max(limit, 1), KV_LIMITS.pageRows),
      keysOnly: this.flag('keysOnly'),
      includeExpired: this.flag('includeExpired'),
    };
  }

  #optionalKey(name: KvField): string | undefined {
    const value = this.sent.get(name) ?? '';
    return value === '' ? undefined : readKey(`${this.place}${name}`, value);
  }
}

/** The end of an error text: what was sent instead. */
export function not(value: unknown): string {
  return value === undefined ? ', and is missing' : `, not ${shown(value)}`;
}
