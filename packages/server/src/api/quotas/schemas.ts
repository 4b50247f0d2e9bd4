// Bodies and responses of the quota and tenant routes (wire contract §18).

import { z } from 'zod';
import { Count } from '../fields.ts';
import type { NamedSchemas } from '../route.ts';

/** The kind of quota that limits durable queues: the default, and the only one that is served. */
export const DURABLE = 'durable';

/** Queen MQ's limits of features that this broker does not serve, in both spellings. */
export const UNSUPPORTED_FIELDS = [
  'maxRows',
  'maxTimers',
  'maxTimerHorizonSeconds',
  'maxReadsPerSecond',
  'maxWritesPerSecond',
  'maxQueries',
].flatMap((name) => [name, name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)]);

const Tenant = z.string().min(1);
const Limit = Count.nullish();
const Rate = z.int().min(1).max(1_000_000_000).nullish();
const Unsupported = z.unknown().optional().describe('Refused with `not_supported` unless null.');

/** `POST /resources/quota`. Strict, because a misspelled limit would otherwise remove that limit. */
export const QuotaBody = z.strictObject({
  tenant: Tenant.optional().describe('Required, under this name or as `tenantId`.'),
  tenantId: Tenant.optional(),
  tenant_id: Tenant.optional(),
  kind: z.string().nullish().describe('`durable`, the default. Other kinds are not supported.'),
  enabled: z.boolean().nullish().describe('False suspends the tenant. Default true.'),
  maxQueues: Limit.describe('Durable queues. Absent or null means unlimited.'),
  max_queues: Limit,
  maxBytes: Limit.describe('Stored size of retained messages and dead letters.'),
  max_bytes: Limit,
  maxMessagesPerSecond: Rate.describe('Messages stored per second in the whole cluster.'),
  max_messages_per_second: Rate,
  ...Object.fromEntries(UNSUPPORTED_FIELDS.map((name) => [name, Unsupported])),
});

const QUOTA_FIELDS = {
  tenant: Tenant,
  kind: z.literal(DURABLE),
  enabled: z.boolean(),
  maxQueues: Count.nullable(),
  maxBytes: Count.nullable(),
  maxMessagesPerSecond: Count.nullable(),
};

/** The quota as it was set. */
export const QuotaAnswer = z.object({ success: z.literal(true), ...QUOTA_FIELDS });

/** A tenant's quota and usage. */
export const TenantAnswer = z.object({
  ...QUOTA_FIELDS,
  usage: z.object({ queues: Count, bytes: Count }),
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

/** The schemas that the OpenAPI document names. */
export const SCHEMAS: NamedSchemas = {
  requests: { QuotaBody },
  responses: { QuotaAnswer, TenantAnswer, TenantListAnswer, TenantDeletedAnswer },
};
