// Options and results of KV. Results are the broker's own objects.

import type { KvRowFields } from '../../admin/responses.ts';

/** When a row expires: exactly one of the four. It is rounded up to whole seconds. */
export interface KvExpiry {
  readonly ttlSeconds?: number | undefined;
  /** A duration with its unit, such as `'90s'` or `'24h'`. */
  readonly ttl?: string | undefined;
  /** An instant by this machine's clock: a Date, an ISO 8601 string or milliseconds since the epoch. */
  readonly until?: Date | string | number | undefined;
  readonly forever?: boolean | undefined;
}

/** The condition of a write. */
export interface KvCondition {
  /** The version that the row must have; 0 means that it must be absent. Never null or undefined. */
  readonly expect?: number;
  /**
   * In a transaction, a lost condition rolls everything back and `commit()` rejects. With true it resolves with
   * `success: false` instead, and with false the other steps commit.
   */
  readonly required?: boolean | undefined;
}

export type KvPutOptions = KvExpiry &
  KvCondition & {
    /** A key that exists keeps its expiry. The given one applies only to a new key. */
    readonly keepTtl?: boolean | undefined;
  };
export type KvCreateOptions = KvExpiry & Pick<KvCondition, 'required'>;
export type KvCheckOptions = KvCondition & { readonly expect: number };

/** The expiry applies only when the counter is created. A result outside the bounds is not applied. */
export interface KvIncrOptions extends KvCreateOptions {
  readonly min?: number | undefined;
  readonly max?: number | undefined;
}

/** `value` defaults to true. */
export type KvOnceOptions = KvCreateOptions & { readonly value?: unknown };

/** One page of a scan. */
export interface KvScanOptions {
  /** The `nextAfter` of the previous page. */
  readonly after?: string | null | undefined;
  /** Default 100, at most 1,000. */
  readonly limit?: number | undefined;
  readonly keysOnly?: boolean | undefined;
}

export interface KvListOptions extends KvScanOptions {
  readonly prefix?: string | undefined;
  readonly includeExpired?: boolean | undefined;
}

export interface KvRow<T = unknown> extends KvRowFields {
  /** Absent with `keysOnly`. */
  value: T;
}

export type KvGetResult<T = unknown> =
  | (KvRow<T> & { found: true })
  | ({ found: false; key: string } & { [Name in Exclude<keyof KvRow, 'key'>]?: undefined });

export interface KvManyResult<T = unknown> {
  rows: KvRow<T>[];
  missing: string[];
  /** The values were too large for one response: keys in neither list were not read. */
  truncated: boolean;
}

export interface KvPage<T = unknown> {
  rows: KvRow<T>[];
  truncated: boolean;
  nextAfter: string | null;
}

/** Why a write was not applied. */
export type KvReason = 'exists' | 'absent' | 'version' | 'limit' | 'type';

/** When the write was not applied, `value` and `version` are the current ones: null and 0 for an absent key. */
export interface KvWriteResult<T = unknown> {
  applied: boolean;
  reason?: KvReason;
  /** The lost condition was `required`. */
  precondition?: true;
  key: string;
  value: T | null;
  version: number;
  expiresAt?: string | null;
  /** The request was repeated after a lost response, and the broker had not kept the large value. */
  valueOmitted?: true;
}

/** A `required` operation that lost. Nothing was changed. */
export interface KvPrecondition {
  ok: false;
  reason: 'kv_precondition';
  failedIndex: number;
  kvReason: KvReason;
  version: number;
  value: unknown;
}

/** One operation as the HTTP API takes it. */
export interface KvOperation {
  readonly op: string;
  readonly ns: string;
  readonly [field: string]: unknown;
}

/** The result of a KV operation in a transaction: the fields of a write, or those of a read. */
export type KvStepResult = Record<string, unknown> &
  Partial<KvWriteResult & KvRow & KvManyResult & { readonly found: boolean }>;
