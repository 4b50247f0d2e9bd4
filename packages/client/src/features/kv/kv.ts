// `queen.kv`: replicated keys with versions and TTLs.

import type { Connection } from '../../core/connection.ts';
import { unexpectedResponse } from '../../http/failures.ts';
import type { HttpClient } from '../../http/http-client.ts';
import { api } from '../../http/paths.ts';
import type { ResponseOf } from '../../http/routes.ts';
import { knownKeys, nonEmpty } from '../../input/arguments.ts';
import { encodeOperation, KvOperations } from './operations.ts';
import type { KvKey } from './operations.ts';
import type {
  KvCheckOptions,
  KvCondition,
  KvCreateOptions,
  KvGetResult,
  KvIncrOptions,
  KvListOptions,
  KvManyResult,
  KvOnceOptions,
  KvOperation,
  KvPage,
  KvPrecondition,
  KvPutOptions,
  KvRow,
  KvScanOptions,
  KvWriteResult,
} from './types.ts';

const READS = new Set(['get', 'getMany', 'getPrefix', 'check']);
const SCAN_OPTIONS = ['after', 'limit', 'keysOnly'];

/**
 * Reads are linearizable, and a write that the SDK repeats is applied once. A missing key or a lost
 * condition is a result, not an error.
 *
 * @example
 * const row = await queen.kv.get<number>('stock', 'sku-1');
 * const left = (row.value ?? 10) - 1;
 * const { applied } = await queen.kv.put('stock', 'sku-1', left, { forever: true, expect: row.version ?? 0 });
 */
export class Kv {
  readonly #http: HttpClient;
  readonly #ops: KvOperations;

  constructor({ http, settings }: Connection) {
    this.#http = http;
    this.#ops = new KvOperations(settings.timers);
  }

  /** Needs only the read-only role, unless the key is `.` or `..`, which no URL can hold. */
  async get<T = unknown>(ns: string, key: KvKey): Promise<KvGetResult<T>> {
    const op = this.#ops.get(ns, key);
    return key === '.' || key === '..'
      ? this.#one(op)
      : (this.#http.call('GET /api/v1/kv/:ns/:key', { params: { ns, key } }) as Promise<
          KvGetResult<T>
        >);
  }

  async getMany<T = unknown>(ns: string, keys: readonly KvKey[]): Promise<KvManyResult<T>> {
    return this.#one(this.#ops.getMany(ns, keys));
  }

  /** One page of the keys that start with `prefix`, in byte order. */
  async getPrefix<T = unknown>(
    ns: string,
    prefix: string,
    options: KvScanOptions = {},
  ): Promise<KvPage<T>> {
    knownKeys('getPrefix()', options, SCAN_OPTIONS);
    return this.#one({ op: 'getPrefix', ns, prefix: nonEmpty('the prefix', prefix), ...options });
  }

  /** Every row whose key starts with `prefix`. Each page is a read of its own. */
  async *listAll<T = unknown>(
    ns: string,
    prefix: string,
    options: KvScanOptions = {},
  ): AsyncGenerator<KvRow<T>, void> {
    let { after } = options;
    do {
      const page: KvPage<T> = await this.getPrefix<T>(ns, prefix, { ...options, after });
      yield* page.rows;
      after = page.nextAfter;
    } while (after !== null);
  }

  /** Writes a row and replaces its expiry. */
  async put<T>(ns: string, key: KvKey, value: T, options: KvPutOptions): Promise<KvWriteResult<T>> {
    return this.#one(this.#ops.put(ns, key, value, options));
  }

  async putIfAbsent<T>(
    ns: string,
    key: KvKey,
    value: T,
    options: KvCreateOptions,
  ): Promise<KvWriteResult<T>> {
    return this.#one(this.#ops.putIfAbsent(ns, key, value, options));
  }

  /** The result has the value and version that were deleted. */
  async delete<T = unknown>(
    ns: string,
    key: KvKey,
    options?: KvCondition,
  ): Promise<KvWriteResult<T>> {
    return this.#one(this.#ops.delete(ns, key, options));
  }

  /** Compares the version and writes nothing. */
  async check(ns: string, key: KvKey, options: KvCheckOptions): Promise<KvWriteResult> {
    return this.#one(this.#ops.check(ns, key, options));
  }

  /** Adds an integer to a counter, which starts at 0. `delta` defaults to 1. */
  async incr(
    ns: string,
    key: KvKey,
    delta: number | undefined,
    options: KvIncrOptions,
  ): Promise<KvWriteResult<number>> {
    return this.#one(this.#ops.incr(ns, key, delta, options));
  }

  /** Sets a marker. Of all callers until it expires, exactly one has `won`. */
  async once(
    ns: string,
    key: KvKey,
    { value = true, ...options }: KvOnceOptions = {},
  ): Promise<{ won: boolean; value: unknown; version: number; result: KvWriteResult }> {
    const result = await this.putIfAbsent(ns, key, value, options);
    return { won: result.applied, value: result.value, version: result.version, result };
  }

  /** Sends operations, in the form of the HTTP API, as one atomic call. */
  async batch(
    operations: readonly KvOperation[],
  ): Promise<{ results: Record<string, unknown>[] } | KvPrecondition> {
    return this.#http.send({
      method: 'POST',
      path: api`/kv`,
      body: `{"operations":[${operations.map(encodeOperation).join(',')}]}`,
      repeat: operations.every(({ op }) => READS.has(op)) ? 'safe' : 'keyed',
    });
  }

  /** The namespaces that have keys. Needs only the read-only role. */
  async namespaces(): Promise<ResponseOf<'GET /api/v1/resources/kv/namespaces'>> {
    return this.#http.call('GET /api/v1/resources/kv/namespaces');
  }

  /** One page of a namespace, with or without a prefix. Needs only the read-only role. */
  async list<T = unknown>(namespace: string, options: KvListOptions = {}): Promise<KvPage<T>> {
    knownKeys('list()', options, [...SCAN_OPTIONS, 'prefix', 'includeExpired']);
    const call = { body: { namespace, ...options }, repeat: 'safe' } as const;
    return this.#http.call('POST /api/v1/resources/kv/list', call) as Promise<KvPage<T>>;
  }

  async #one<Result>(operation: KvOperation): Promise<Result> {
    const body = await this.batch([operation]);
    if (body !== undefined && 'kvReason' in body) {
      const { kvReason: reason, value, version } = body;
      const { key } = operation;
      return { applied: false, precondition: true, reason, key, value, version } as Result;
    }
    const result = body?.results?.[0];
    if (result === undefined) throw unexpectedResponse('a KV result', body);
    return result as Result;
  }
}
