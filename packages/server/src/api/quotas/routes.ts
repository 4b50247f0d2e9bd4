// Routes of operators that set quotas, show tenants and delete them.

import { readTenant, readTenants, RESULT_ROW_BYTES } from '@queen-ts/engine';
import type { TenantView } from '@queen-ts/engine';
import type { FeatureQuota, Quota } from '@queen-ts/protocol';
import type { z } from 'zod';
import { auditChange } from '../../security/auth/audit.ts';
import { feature, parameter, returns, route, takes } from '../contract/index.ts';
import type { Call, Shown } from '../contract/index.ts';
import { readState, submitCommand } from '../control.ts';
import { requestIds } from '../request-options.ts';
import { reserveResponse } from '../tenancy/within-shares.ts';
import { quotaCommandOf, tenantNamed } from './quota-body.ts';
import { byLimit, DURABLE } from './schemas.ts';
import type { LimitOf, QuotaKind } from './schemas.ts';
import * as schemas from './schemas.ts';

const QUOTA_PATH = '/api/v1/resources/quota';

const OPERATOR = { role: 'admin' } as const;

const TENANT = {
  tenant: {
    ...parameter.mapped(parameter.text('The name of the tenant.'), tenantNamed),
    isRequired: true,
  },
};

const LIMITS = { tenant: 'acme', maxQueues: 100, maxBytes: 1e9, maxMessagesPerSecond: 5000 };
const QUOTA_EXAMPLE = { ...LIMITS, kind: schemas.DURABLE, enabled: true };
const TENANT_EXAMPLE = { ...QUOTA_EXAMPLE, usage: { queues: 2, bytes: 4096 } };

const SET_QUOTA = {
  ...OPERATOR,
  description: 'A limit that is absent or null is removed. Nothing that is stored is deleted.',
  body: takes(schemas.QuotaBody, {
    limit: LIMITS,
    kv: { tenant: 'acme', kind: 'kv', maxRows: 100_000, maxTimers: 10_000 },
    suspend: { tenant: 'acme', enabled: false },
    remove: { tenant: 'acme' },
  }),
  responses: {
    200: returns(
      schemas.QuotaAnswer,
      { success: true, ...QUOTA_EXAMPLE },
      'The quota as it is now.',
    ),
  },
} as const;

const ALIAS = { ...SET_QUOTA, summary: `An alias of POST ${QUOTA_PATH}.` };

export const QUOTAS_API = feature({ section: 'Tenants', scope: 'cluster', schemas }, [
  route({
    ...SET_QUOTA,
    on: 'POST /api/v1/resources/quota',
    id: 'setQuota',
    summary: 'Replaces one kind of quota of a tenant.',
    handle: setQuota,
  }),
  route({
    ...ALIAS,
    on: 'POST /api/v1/system/quota',
    id: 'setSystemQuota',
    handle: setQuota,
  }),
  route({
    ...ALIAS,
    on: 'POST /api/v1/system/quotas',
    id: 'setSystemQuotas',
    handle: setQuota,
  }),
  route({
    ...OPERATOR,
    on: 'GET /api/v1/resources/quota',
    id: 'showQuota',
    summary: 'Shows the quota and usage of a tenant.',
    query: TENANT,
    responses: {
      200: returns(
        schemas.TenantAnswer,
        TENANT_EXAMPLE,
        'An unknown tenant has no limits and uses nothing.',
      ),
    },
    handle: async ({ edge, query }) =>
      renderTenant(await readState(edge, (view) => readTenant(view, query.tenant))),
  }),
  route({
    ...OPERATOR,
    on: 'GET /api/v1/system/tenants',
    id: 'listTenants',
    summary: 'Lists tenants by name, with their quotas and usage.',
    responses: {
      200: returns(
        schemas.TenantListAnswer,
        { tenants: [TENANT_EXAMPLE], total: 2, limit: 1, offset: 1 },
        'The default tenant, and those with a durable queue, a declared ephemeral queue or a quota.',
      ),
    },
    query: parameter.page(100, 1000),
    async handle({ edge, exchange, query }) {
      await reserveResponse(edge, exchange, query.limit * RESULT_ROW_BYTES);
      const { tenants, total } = await readState(edge, (view) => readTenants(view, query));
      return { tenants: tenants.map(renderTenant), total, ...query };
    },
  }),
  route({
    ...OPERATOR,
    on: 'DELETE /api/v1/resources/tenant',
    id: 'deleteTenant',
    summary: 'Deletes all data and the quotas of a tenant.',
    description: 'Repeat it after a 503. The default tenant cannot be deleted.',
    query: TENANT,
    responses: {
      200: returns(
        schemas.TenantDeletedAnswer,
        { success: true, tenant: 'acme', queuesDeleted: 2, partitionsDeleted: 40, done: true },
        'The tenant is gone, or had nothing.',
      ),
    },
    errors: ['ephemeral_forward_failed'],
    async handle({ edge, write, query: { tenant } }) {
      const command = { kind: 'deleteTenant', tenant } as const;
      const { queuesDeleted, partitionsDeleted } = await submitCommand(edge, write, command);
      await edge.allEphemeral.deleteTenant(tenant, requestIds(edge, write));
      // The other members forget its history at their next sample.
      await edge.monitor.recorder.drainActivity();
      return { success: true, tenant, queuesDeleted, partitionsDeleted, done: true };
    },
  }),
]);

async function setQuota({
  edge,
  exchange,
  write,
  body,
}: Call<unknown, unknown, z.infer<typeof schemas.QuotaBody>>): Promise<
  Shown<typeof schemas.QuotaAnswer>
> {
  const command = quotaCommandOf(body);
  const kind = command.kind === 'setQuota' ? DURABLE : command.feature;
  const rendered = { tenant: command.tenant, ...renderQuota(kind, command.quota) };
  auditChange(exchange, rendered);
  await submitCommand(edge, write, command);
  return { success: true, ...rendered } as Shown<typeof schemas.QuotaAnswer>;
}

function renderTenant({
  tenant,
  quota,
  usage,
  kv,
  streams,
}: TenantView): Shown<typeof schemas.TenantAnswer> {
  return {
    tenant,
    ...renderQuota(DURABLE, quota),
    usage,
    kv: kv && { ...renderQuota('kv', kv.quota), usage: kv.usage },
    streams: streams && { ...renderQuota('streams', streams.quota), usage: streams.usage },
  };
}

function renderQuota<K extends QuotaKind>(
  kind: K,
  quota: Partial<Quota & FeatureQuota> | undefined,
): { kind: K; enabled: boolean } & Record<LimitOf<K>, number | null> {
  return {
    kind,
    enabled: quota?.enabled ?? true,
    ...byLimit(kind, (name) => quota?.[name] ?? null),
  };
}
