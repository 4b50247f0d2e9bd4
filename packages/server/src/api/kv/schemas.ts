// The bodies and responses of KV. The parser of the protocol package reads the bodies.

import { KV_LIMITS } from '@queen-ts/protocol';
import { z } from 'zod';

const Namespace = z
  .string()
  .describe('1 to 64 of `a-z`, `0-9`, `.`, `_` and `-`, starting with a letter or digit.');
const Key = z.string().describe(`1 to ${KV_LIMITS.keyBytes} bytes, without NUL.`);
const Value = z.unknown().describe(`Any JSON, at most ${KV_LIMITS.valueBytes} bytes.`);
const Version = z.int().min(0);
const Lost = z.enum(['exists', 'absent', 'version', 'limit', 'type']);

const KEYED = { ns: Namespace, key: Key };
const EXPIRY = {
  ttlSeconds: z.int().min(1).optional().describe('Send this or `forever`.'),
  forever: z.boolean().optional(),
};
const KEEP = {
  keepTtl: z
    .boolean()
    .optional()
    .describe('A key that exists keeps its expiry. The given one is for a new key.'),
};
const REQUIRED = {
  required: z.boolean().optional().describe('A lost condition rolls back the whole request.'),
};
const Expect = Version.describe('The version that the row must have; 0 means absent.');
const CONDITION = { expect: Expect.optional(), ...REQUIRED };
const SCAN = {
  after: Key.nullish().describe('The `nextAfter` of the previous page.'),
  limit: z.int().optional().describe(`Default 100, clamped to 1 to ${KV_LIMITS.pageRows}.`),
  keysOnly: z.boolean().optional(),
};

/** One operation. */
export const KvOperation = z.union([
  z.object({ op: z.literal('get'), ...KEYED }),
  z.object({ op: z.literal('getMany'), ns: Namespace, keys: z.array(Key) }),
  z.object({ op: z.literal('getPrefix'), ns: Namespace, prefix: Key, ...SCAN }),
  z.object({ op: z.literal('put'), ...KEYED, value: Value, ...EXPIRY, ...KEEP, ...CONDITION }),
  z.object({ op: z.literal('putIfAbsent'), ...KEYED, value: Value, ...EXPIRY, ...REQUIRED }),
  z.object({ op: z.literal('delete'), ...KEYED, ...CONDITION }),
  z.object({
    op: z.literal('incr'),
    ...KEYED,
    delta: z.int().optional().describe('Default 1.'),
    min: z.int().optional(),
    max: z.int().optional(),
    ...EXPIRY,
    ...REQUIRED,
  }),
  z.object({ op: z.literal('check'), ...KEYED, expect: Expect, ...REQUIRED }),
]);

/** The body of a call. */
export const KvBody = z.union([
  z.array(KvOperation).max(KV_LIMITS.call.ops),
  z.object({ operations: z.array(KvOperation).max(KV_LIMITS.call.ops) }),
]);

/** The body of a put through the path. */
export const KvPutBody = z.object({ value: Value, ...EXPIRY, ...KEEP, ...CONDITION });

/** The body of a delete through the path. */
export const KvDeleteBody = z.object(CONDITION).nullable();

/** The body of a listing. */
export const KvListBody = z.object({
  namespace: Namespace,
  prefix: z.string().nullish(),
  ...SCAN,
  includeExpired: z.boolean().optional().describe('Also rows that wait for their removal.'),
});

const VALUE = {
  value: z.unknown().optional(),
  valueOmitted: z
    .literal(true)
    .optional()
    .describe('In the response to a repeated write: the value was too large to be remembered.'),
};

export const KvRow = z.object({
  key: z.string(),
  ...VALUE,
  version: Version.describe('Grows with every write of the key, also across deletion and expiry.'),
  expiresAt: z.iso.datetime().nullable(),
  updatedAt: z.iso.datetime(),
  expired: z.literal(true).optional(),
});

/** One page of rows. */
export const KvPage = z.object({
  rows: z.array(KvRow),
  truncated: z.boolean(),
  nextAfter: z.string().nullable(),
});

/** The result of one operation. Which fields it has depends on `op`. */
export const KvResult = z.object({
  index: z.int().min(0),
  op: z.enum(['get', 'getMany', 'getPrefix', 'put', 'putIfAbsent', 'delete', 'incr', 'check']),
  found: z.boolean().optional().describe('Of `get`.'),
  applied: z.boolean().optional().describe('Of writes and `check`.'),
  reason: Lost.optional().describe('Why it was not applied. `value` and `version` are current.'),
  ...KvRow.omit({ expired: true }).partial().shape,
  ...KvPage.partial().shape,
  missing: z.array(z.string()).optional().describe('Of `getMany`.'),
});

/** What describes a lost `required` operation, here and in a transaction. */
export const KV_PRECONDITION = {
  ok: z.literal(false),
  failedIndex: z.int().min(0).describe('The `index` that its result would have had.'),
  kvReason: Lost,
  version: Version.describe('The current version; 0 when the key is absent.'),
  ...VALUE,
};

export const KvPrecondition = z.object({
  reason: z.literal('kv_precondition'),
  ...KV_PRECONDITION,
});

/** The response to a call. */
export const KvResponse = z.union([z.object({ results: z.array(KvResult) }), KvPrecondition]);

/** The response of the path routes. */
export const KvPathResponse = z.union([KvResult, KvPrecondition]);

/** The namespaces of a tenant. */
export const KvNamespaces = z.object({
  namespaces: z.array(z.object({ namespace: z.string(), keys: z.int().min(1) })),
  truncated: z.boolean().describe('There are more than 10,000.'),
});

/** The switches to change. */
export const SwitchesBody = z.object({
  kv: z.boolean().optional().describe('KV, locks and the `kv` rider.'),
  timersSchedule: z.boolean().optional(),
  timersFire: z.boolean().optional(),
});

/** The switches. The quota fields are constant, for Queen MQ's tools. */
export const Switches = z
  .object({
    kvEnabled: z.boolean(),
    timersScheduleEnabled: z.boolean(),
    timersFireEnabled: z.boolean(),
    quotaTenants: z.literal(0),
    quotaAgeMs: z.null(),
    quotaHot: z.literal(0),
  })
  .describe('Whether KV and timers are switched on.');
