// KV: its commands, outcomes and effects. A value travels as its JSON text.

import { field } from '../../records/field.ts';
import { storedRecord } from '../../records/stored-record.ts';
import type { RecordOf, StoredRecord } from '../../records/stored-record.ts';
import type { FeatureCommandTraits, ProtocolFeature } from '../feature.ts';

/** Limits of KV. Sizes are bytes of UTF-8. */
export const KV_LIMITS = {
  keyBytes: 512,
  valueBytes: 65_536,
  /** A hundred years, so that every deadline is a safe integer of microseconds. */
  ttlSeconds: 3_153_600_000,
  call: { ops: 256, keys: 1024 },
  transaction: { ops: 64, keys: 256 },
  pageRows: 1000,
  pageRowsDefault: 100,
  /** Values that one call reads before its lists are truncated. */
  readBytes: 4 * 1024 * 1024,
} as const;

/** Values up to this length are always remembered for a repeated request; longer ones up to this sum. */
const REMEMBERED_VALUE = { length: 32, lengthSum: 1024 };

interface OneKey {
  readonly ns: string;
  readonly key: string;
}

interface Conditional extends OneKey {
  /** The version that the row must have; 0 means that it must be absent. */
  readonly expect: number | undefined;
  /** Whether a lost condition rolls back the whole call. */
  readonly required: boolean;
}

/** Reads a range of keys. `list` serves the browsing route, where the prefix may be empty. */
export interface KvScan {
  readonly op: 'getPrefix' | 'list';
  readonly ns: string;
  readonly prefix: string;
  readonly after: string | undefined;
  readonly limit: number;
  readonly keysOnly: boolean;
  readonly includeExpired: boolean;
}

/** An operation that may lose its condition. An undefined `ttlSeconds` means forever. */
export type KvConditionalOp = Conditional &
  (
    | {
        readonly op: 'put' | 'putIfAbsent';
        readonly value: string;
        readonly ttlSeconds: number | undefined;
        /** A row that exists keeps its expiry. */
        readonly keepTtl?: true;
      }
    | {
        readonly op: 'incr';
        readonly delta: number;
        readonly min: number;
        readonly max: number;
        readonly ttlSeconds: number | undefined;
      }
    | { readonly op: 'delete' | 'check' }
  );

/** One validated operation. */
export type KvOp =
  | (OneKey & { readonly op: 'get' })
  | { readonly op: 'getMany'; readonly ns: string; readonly keys: readonly string[] }
  | KvScan
  | KvConditionalOp;

/** Operations that apply together, in order. No two of them write the same key. */
export interface KvCommand {
  readonly kind: 'kv';
  readonly ops: readonly KvOp[];
}

/** Operations that write nothing. They are planned ahead of writes and pushes. */
export interface KvReadCommand {
  readonly kind: 'kvRead';
  readonly ops: readonly KvOp[];
}

const ROW = field.struct({
  /** Empty where the operation names one key. */
  key: field.text,
  /** Absent where it was not asked for, is in the command, or was not remembered. */
  value: field.optional(field.text),
  version: field.uint,
  updatedUs: field.uint,
  expiresUs: field.optional(field.uint),
});

const LOST = field.oneOf('exists', 'absent', 'version', 'limit', 'type');

const RESULT = field.struct({
  /** Why a conditional operation was not applied. */
  lost: field.optional(LOST),
  /** The rows that were read or written, or the row that failed the condition. */
  rows: field.list(ROW),
  /** The last key that a truncated read looked at. */
  truncatedAfter: field.optional(field.text),
});

const PRECONDITION = field.struct({ opIndex: field.uint, lost: LOST, row: field.optional(ROW) });

const OUTCOME = {
  nowUs: field.uint,
  /** One for each operation; none when a required one was lost. */
  results: field.list(RESULT),
  precondition: field.optional(PRECONDITION),
};

/** A row in a result. */
export type KvRow = ReturnType<typeof ROW.load>;
/** The result of one operation. */
export type KvResult = ReturnType<typeof RESULT.load>;
/** The required operation that lost. */
export type KvPrecondition = ReturnType<typeof PRECONDITION.load>;

const FULL_OUTCOME = storedRecord('kv', OUTCOME);
const READ_OUTCOME = storedRecord('kvRead', OUTCOME);

/** The outcome of a call. */
export type KvOutcome = RecordOf<typeof FULL_OUTCOME>;

// Every node keeps the outcome of a write for minutes, in a budget that all requests share. A few
// transactions that read large values must not use it up.
const KV_OUTCOME: StoredRecord<KvOutcome> = {
  ...FULL_OUTCOME,
  store(outcome) {
    let lengthLeft = REMEMBERED_VALUE.lengthSum;
    const trimmed = (row: KvRow): KvRow => {
      const length = row.value?.length ?? 0;
      if (length <= REMEMBERED_VALUE.length) return row;
      lengthLeft -= length;
      return lengthLeft >= 0 ? row : { ...row, value: undefined };
    };
    const results = outcome.results.map((it) => ({ ...it, rows: it.rows.map(trimmed) }));
    const lost = outcome.precondition;
    const precondition = lost && { ...lost, row: lost.row && trimmed(lost.row) };
    return FULL_OUTCOME.store({ ...outcome, results, precondition });
  },
};

/** Whether an operation stores a value. */
export function storesValue({ op }: KvOp): boolean {
  return op === 'put' || op === 'putIfAbsent' || op === 'incr';
}

/** Whether an operation may change its key. */
export function isKvWrite(op: KvOp): boolean {
  return storesValue(op) || op.op === 'delete';
}

// Grants apply to namespaces, which the planner checks.
const SHARED = { namedQueues: (): string[] => [] };

const KV_CALL: FeatureCommandTraits<KvCommand, KvOutcome> = {
  ...SHARED,
  kind: 'kv',
  outcome: KV_OUTCOME,
  priority: 'store',
  growsDisk: ({ ops }) => ops.some(storesValue),
  payloadBytes: ({ ops }) =>
    ops.reduce((sum, op) => sum + ('value' in op ? op.value.length : 0), 0),
};

const KV_READ: FeatureCommandTraits<KvReadCommand, RecordOf<typeof READ_OUTCOME>> = {
  ...SHARED,
  kind: 'kvRead',
  outcome: READ_OUTCOME,
  priority: 'pop',
  growsDisk: false,
};

/** The feature, as `features.ts` lists it. A `key` in an effect is the key in the engine's table. */
export const KV = {
  commands: [KV_CALL, KV_READ],
  effects: [
    storedRecord('kvPut', {
      key: field.bytes,
      value: field.bytes,
      version: field.uint,
      updatedUs: field.uint,
      expiresUs: field.optional(field.uint),
    }),
    storedRecord('kvDelete', { key: field.bytes }),
    // Only checkpoints have these two: the highest version ever given out, and one page of rows.
    storedRecord('kvVersion', { version: field.uint }),
    storedRecord('kvRows', { rows: field.bytes }),
  ],
} as const satisfies ProtocolFeature;
