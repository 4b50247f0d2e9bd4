// Bodies and responses of the quota and tenant routes (wire contract §18).

import { z } from 'zod';
import { Count } from '../fields.ts';

/** The kind of quota that limits durable queues, and the default. */
export const DURABLE = 'durable';

/** The limits of each kind of quota. */
export const LIMITS_OF = {
  durable: ['maxQueues', 'maxBytes', 'maxMessagesPerSecond'],
  kv: [
    'maxRows',
    'maxBytes',
    'maxTimers',
    'maxTimerHorizonSeconds',
    'maxReadsPerSecond',
    'maxWritesPerSecond',
  ],
  streams: ['maxQueries'],
} as const;

/** A kind of quota that is served. */
export type QuotaKind = keyof typeof LIMITS_OF;

const Tenant = z.string().min(1);
const Limit = Count.nullish();
const Rate = z.int().min(1).max(1_000_000_000).nullish();

/** `POST /resources/quota`. Strict, because a misspelled limit would otherwise remove that limit. */
export const QuotaBody = z.strictObject({
  tenant: Tenant.optional().describe('Required, under this name or as `tenantId`.'),
  tenantId: Tenant.optional(),
  tenant_id: Tenant.optional(),
  kind: z.string().nullish().describe('`durable`, the default, `kv` or `streams`.'),
  enabled: z
    .boolean()
    .nullish()
    .describe('False suspends the tenant, or its use of the kind. Default true.'),
  maxQueues: Limit.describe('Durable queues. Absent or null means unlimited.'),
  max_queues: Limit,
  maxBytes: Limit.describe(
    'Size of everything that the tenant stores; with `kv`, of KV rows alone.',
  ),
  max_bytes: Limit,
  maxMessagesPerSecond: Rate.describe('Messages stored per second in the whole cluster.'),
  max_messages_per_second: Rate,
  maxRows: Limit.describe('`kv`: KV rows and permits of locks.'),
  max_rows: Limit,
  maxTimers: Limit.describe('`kv`: pending timers.'),
  max_timers: Limit,
  maxTimerHorizonSeconds: Limit.describe('`kv`: the longest delay of a timer.'),
  max_timer_horizon_seconds: Limit,
  maxReadsPerSecond: Rate.describe('`kv`: requests that read rows or locks.'),
  max_reads_per_second: Rate,
  maxWritesPerSecond: Rate.describe('`kv`: requests that store a row, a permit or a timer.'),
  max_writes_per_second: Rate,
  maxQueries: Limit.describe('`streams`: registered queries.'),
  max_queries: Limit,
});

/** The name of a limit of that kind. */
export type LimitOf<K extends QuotaKind> = (typeof LIMITS_OF)[K][number];

/** A value for each limit of a kind. */
export function byLimit<K extends QuotaKind, T>(
  kind: K,
  valueOf: (name: LimitOf<K>) => T,
): Record<LimitOf<K>, T> {
  return Object.fromEntries(LIMITS_OF[kind].map((name) => [name, valueOf(name)])) as Record<
    LimitOf<K>,
    T
  >;
}

const quotaOf = <K extends QuotaKind>(kind: K) =>
  z.object({
    kind: z.literal(kind),
    enabled: z.boolean(),
    ...byLimit(kind, () => Count.nullable()),
  });

const SET = { success: z.literal(true), tenant: Tenant };

export const QuotaAnswer = z.union([
  quotaOf(DURABLE).extend(SET),
  quotaOf('kv').extend(SET),
  quotaOf('streams').extend(SET),
]);

/** A tenant's quotas and usage. */
export const TenantAnswer = quotaOf(DURABLE).extend({
  tenant: Tenant,
  usage: z.object({ queues: Count, bytes: Count }),
  kv: quotaOf('kv')
    .extend({ usage: z.object({ rows: Count, bytes: Count, timers: Count }) })
    .optional(),
  streams: quotaOf('streams')
    .extend({ usage: z.object({ queries: Count }) })
    .optional(),
});

/** A page of tenants. */
export const TenantListAnswer = z.object({
  tenants: z.array(TenantAnswer),
  total: Count,
  limit: Count,
  offset: Count,
});

/** What a deletion removed. */
export const TenantDeletedAnswer = z.object({
  success: z.literal(true),
  tenant: Tenant,
  queuesDeleted: Count.describe('Durable queues.'),
  partitionsDeleted: Count.describe('Partitions of those queues.'),
  done: z.literal(true),
});
