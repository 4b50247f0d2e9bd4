// KV requests: bodies to operations. Every function throws InputError.

import { operationsOf, scanBody } from '../../input/operation-list.ts';
import { elementsOf, isArrayAt, scalarOf, SentObject } from '../../input/sent-object.ts';
import type { JsonSource } from '../../input/sent-object.ts';
import type { Findings } from '../../input/warning.ts';
import { shown } from '../../json/shown.ts';
import { isKvWrite, KV_LIMITS } from './feature.ts';
import type { KvOp } from './feature.ts';
import { badKv, KV_FIELDS, KvFields, not, readKey, readNamespace } from './fields.ts';
import type { KvField } from './fields.ts';

const KEYED = ['op', 'ns', 'key'] as const;
const CONDITION = ['expect', 'required'] as const;
const EXPIRY = ['ttlSeconds', 'forever'] as const;
const SCAN = ['prefix', 'after', 'limit', 'keysOnly'] as const;

const FIELDS_OF = {
  get: KEYED,
  getMany: ['op', 'ns', 'keys'],
  getPrefix: ['op', 'ns', ...SCAN],
  put: [...KEYED, 'value', ...EXPIRY, ...CONDITION, 'keepTtl'],
  putIfAbsent: [...KEYED, 'value', ...EXPIRY, 'required'],
  delete: [...KEYED, ...CONDITION],
  incr: [...KEYED, 'delta', ...EXPIRY, 'min', 'max', 'required'],
  check: [...KEYED, ...CONDITION],
} as const satisfies Record<string, readonly KvField[]>;

type OpName = keyof typeof FIELDS_OF;

/** The row that a path route names, as it was sent. */
export interface KvPath {
  readonly ns: string;
  readonly key: string;
}

const badBody = (detail: string): Error => badKv('kv_bad_body', detail);

/** Reads the body of `POST /api/v1/kv`. */
export function parseKvCall(body: Uint8Array, findings: Findings): KvOp[] {
  const list = operationsOf(scanBody(body, badBody), badBody);
  const ops = readKvOps(list, 'operations', KV_LIMITS.call);
  findings.needsReview = list.scanner.needsReview;
  return ops;
}

/** Reads an array of operations. `name` is what errors call it. */
export function readKvOps(
  list: JsonSource,
  name: string,
  limits: { readonly ops: number; readonly keys: number },
): KvOp[] {
  const elements = elementsOf(list, limits.ops);
  if (elements === undefined) {
    throw badKv('kv_too_many_ops', `${name} may have ${limits.ops} elements: split the request`);
  }
  const written = new Set<string>();
  let keyCount = 0;
  return elements.map((element, i) => {
    const op = readOp(fieldsAt(element, `${name}[${i}]`));
    keyCount += 'keys' in op ? op.keys.length : 'limit' in op ? op.limit : 1;
    if (keyCount > limits.keys) throw tooManyKeys(limits.keys);
    if (!('key' in op) || !isKvWrite(op)) return op;
    const writtenBefore = written.size;
    if (written.add(`${op.ns}/${op.key}`).size > writtenBefore) return op;
    const detail = `${name}[${i}] writes key ${shown(op.key)} again: a call may write each key once`;
    throw badKv('kv_duplicate_key_in_call', detail);
  });
}

/** Reads a request of `/api/v1/kv/:ns/:key`. The body may be empty or `null` unless it is a put. */
export function parseKvPath(op: 'get' | 'put' | 'delete', path: KvPath, body?: Uint8Array): KvOp {
  const ns = readNamespace('the namespace', path.ns);
  const key = readKey('the key', path.key);
  if (op === 'get') return { op, ns, key };
  const source = body === undefined || body.length === 0 ? undefined : scanBody(body, badBody);
  if (op === 'delete' && (source === undefined || scalarOf(source) === null)) {
    return { op, ns, key, expect: undefined, required: false };
  }
  if (source === undefined) throw badBody('the body is empty: send {"value":…,"ttlSeconds":…}');
  const fields = fieldsAt(source);
  const named = (['op', 'ns', 'namespace', 'key'] as const).find((name) => fields.sent.has(name));
  if (named !== undefined) {
    throw badKv(
      'kv_field_in_path',
      `the method and the path give ${named}: leave it out of the body`,
    );
  }
  fields.allow(op, FIELDS_OF[op].slice(KEYED.length));
  return readKeyed(op, { ns, key }, fields);
}

/** Reads the body of `POST /api/v1/resources/kv/list`. */
export function parseKvList(body: Uint8Array): KvOp {
  const fields = fieldsAt(scanBody(body, badBody));
  fields.allow('a listing', ['namespace', ...SCAN, 'includeExpired']);
  return fields.scan('list', readNamespace('namespace', fields.sent.get('namespace')));
}

function fieldsAt(source: JsonSource, place?: string): KvFields {
  const sent = SentObject.at(source, KV_FIELDS);
  if (sent === undefined) throw badBody(`${place ?? 'the body'} must be an object`);
  return new KvFields(sent, place === undefined ? '' : `${place}.`);
}

function readOp(fields: KvFields): KvOp {
  const { sent, place } = fields;
  const name = sent.get('op');
  if (typeof name !== 'string' || !Object.hasOwn(FIELDS_OF, name)) {
    const names = Object.keys(FIELDS_OF).join(', ');
    throw badKv('kv_unknown_op', `${place}op must be one of ${names}${not(name)}`);
  }
  const op = name as OpName;
  fields.allow(op, FIELDS_OF[op]);
  const ns = readNamespace(`${place}ns`, sent.get('ns'));
  if (op === 'getPrefix') return fields.scan(op, ns);
  if (op === 'getMany') return { op, ns, keys: readKeys(fields) };
  const key = readKey(`${place}key`, sent.get('key'));
  return op === 'get' ? { op, ns, key } : readKeyed(op, { ns, key }, fields);
}

function readKeyed(
  op: Exclude<OpName, 'get' | 'getMany' | 'getPrefix'>,
  { ns, key }: KvPath,
  fields: KvFields,
): KvOp {
  const required = fields.flag('required');
  const expect = op === 'putIfAbsent' ? 0 : fields.expect(op === 'check');
  if (op === 'delete' || op === 'check') return { op, ns, key, expect, required };
  const ttlSeconds = fields.ttlSeconds();
  if (op !== 'incr') {
    const put = { op, ns, key, expect, required, ttlSeconds, value: fields.value() };
    return fields.flag('keepTtl') ? { ...put, keepTtl: true } : put;
  }
  const min = fields.integer('min', Number.MIN_SAFE_INTEGER);
  const max = fields.integer('max', Number.MAX_SAFE_INTEGER);
  if (min > max) throw badBody(`${fields.place}min must not be greater than max`);
  return { op, ns, key, expect, required, ttlSeconds, delta: fields.integer('delta', 1), min, max };
}

/** A key that is named twice is read once. */
function readKeys({ sent, place }: KvFields): string[] {
  const list = sent.source('keys');
  if (list === undefined || !isArrayAt(list)) throw badBody(`${place}keys must be an array`);
  const elements = elementsOf(list, KV_LIMITS.call.keys);
  if (elements === undefined) throw tooManyKeys(KV_LIMITS.call.keys);
  return [...new Set(elements.map((it, i) => readKey(`${place}keys[${i}]`, scalarOf(it))))];
}

function tooManyKeys(keysMax: number): Error {
  const detail = `a request may name ${keysMax} keys, and getPrefix counts as its limit: split the request`;
  return badKv('kv_too_many_keys', detail);
}
