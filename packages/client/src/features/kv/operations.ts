// Builds KV operations from the arguments of the SDK, for single calls and for transactions.

import { invalidArgument, messageOf } from '../../errors.ts';
import { identifier, knownKeys, nonEmpty, wholeNumber, durationMs } from '../../input/arguments.ts';
import { stringifyExact } from '../../input/exact-json.ts';
import { refuseOtherOptions } from '../../input/narrowing.ts';
import type { Timers } from '../../platform/time.ts';
import type {
  KvCheckOptions,
  KvCondition,
  KvCreateOptions,
  KvExpiry,
  KvIncrOptions,
  KvOperation,
  KvPutOptions,
} from './types.ts';

const EXPIRY = ['ttlSeconds', 'ttl', 'until', 'forever'] as const;
const CONDITION = ['expect', 'required'];

/** A key; a number is taken as its text. */
export type KvKey = string | number;

/** The TTL in whole seconds, rounded up. `what` names the call in errors. */
export function ttlSecondsOf(what: string, { ttl, ttlSeconds }: KvExpiry): number {
  if ((ttl === undefined) === (ttlSeconds === undefined)) {
    throw invalidArgument(`${what} needs exactly one of ttl and ttlSeconds`);
  }
  const seconds = ttl === undefined ? ttlSeconds! : durationMs('ttl', ttl) / 1000;
  return wholeNumber('the TTL in seconds', Math.ceil(seconds), 1);
}

/** The builders. Each throws `invalid_argument`. */
export class KvOperations {
  readonly #timers: Timers;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  get(ns: string, key: KvKey): KvOperation {
    return keyed('get', ns, key);
  }

  getMany(ns: string, keys: readonly KvKey[]): KvOperation {
    if (!Array.isArray(keys)) throw invalidArgument('keys must be an array');
    const names = keys.map((key) => identifier('a key', key));
    return { op: 'getMany', ns: nonEmpty('the namespace', ns), keys: names };
  }

  put(ns: string, key: KvKey, value: unknown, options: KvPutOptions = {}): KvOperation {
    knownKeys('put()', options, [...EXPIRY, ...CONDITION, 'keepTtl']);
    if (value === undefined || typeof value === 'function' || typeof value === 'symbol') {
      throw invalidArgument('the value must be JSON: use null for no value');
    }
    const expiry = { ...this.#expiry(options), ...(options.keepTtl && { keepTtl: true }) };
    return { ...keyed('put', ns, key), value, ...expiry, ...conditionOf(options) };
  }

  putIfAbsent(ns: string, key: KvKey, value: unknown, options: KvCreateOptions = {}): KvOperation {
    knownKeys('putIfAbsent()', options, [...EXPIRY, 'required']);
    return { ...this.put(ns, key, value, options), op: 'putIfAbsent' };
  }

  delete(ns: string, key: KvKey, options: KvCondition = {}): KvOperation {
    refuseOtherOptions('delete()', [options], CONDITION);
    return { ...keyed('delete', ns, key), ...conditionOf(options) };
  }

  check(ns: string, key: KvKey, options: KvCheckOptions): KvOperation {
    knownKeys('check()', options ?? {}, CONDITION);
    return { ...keyed('check', ns, key), ...conditionOf({ ...options, expect: options?.expect }) };
  }

  incr(ns: string, key: KvKey, delta = 1, options: KvIncrOptions = {}): KvOperation {
    knownKeys('incr()', options, [...EXPIRY, 'min', 'max', 'required']);
    const numbers = { delta, min: options.min, max: options.max };
    for (const [name, value] of Object.entries(numbers)) {
      if (value !== undefined) wholeNumber(name, value, Number.MIN_SAFE_INTEGER);
    }
    const rest = { ...numbers, ...this.#expiry(options), ...conditionOf(options) };
    return { ...keyed('incr', ns, key), ...rest };
  }

  #expiry(options: KvExpiry): object {
    const given = EXPIRY.filter((name) => options[name] !== undefined && options[name] !== false);
    if (given.length !== 1) {
      throw invalidArgument(`a write needs exactly one of ${EXPIRY.join(', ')}`);
    }
    if (given[0] === 'forever') return { forever: options.forever };
    if (options.until === undefined) return { ttlSeconds: ttlSecondsOf('a write', options) };
    const leftMs = new Date(options.until).getTime() - (this.#timers.wallNow?.() ?? Date.now());
    if (leftMs > 0) return { ttlSeconds: Math.ceil(leftMs / 1000) };
    throw invalidArgument(`until must be a time in the future, not ${String(options.until)}`);
  }
}

/** The operation as JSON text. Throws `invalid_argument` for a value that JSON cannot hold. */
export function encodeOperation(operation: object): string {
  try {
    return stringifyExact(operation)!;
  } catch (cause) {
    throw invalidArgument(`the value cannot be converted to JSON: ${messageOf(cause)}`, cause);
  }
}

/** Whether the broker may answer the operation with `applied: false` although its caller wanted an effect. */
export function mayLose(operation: KvOperation): boolean {
  return 'expect' in operation || operation.op === 'putIfAbsent' || operation.op === 'incr';
}

function keyed(op: string, ns: string, key: KvKey): KvOperation {
  return { op, ns: nonEmpty('the namespace', ns), key: identifier('the key', key) };
}

/** An `expect` that is undefined usually comes from a failed read; dropping it would drop the condition. */
function conditionOf(options: KvCondition): object {
  return {
    ...('expect' in options && { expect: wholeNumber('expect', options.expect!, 0) }),
    ...(typeof options.required === 'boolean' && { required: options.required }),
  };
}
