// Routes of operators that set quotas, show tenants and delete them.

import { BAD_QUERY, pageParameters, READ_ERRORS, WRITE_ERRORS } from '../../http/operation.ts';
import type { QueryParameter } from '../../http/operation.ts';
import type { Feature, RouteRecord } from '../route.ts';
import { deleteTenant, listTenants, setQuotaHandler, showTenant, TENANT_PAGE } from './quotas.ts';
import {
  DURABLE,
  QuotaAnswer,
  QuotaBody,
  SCHEMAS,
  TenantAnswer,
  TenantDeletedAnswer,
  TenantListAnswer,
} from './schemas.ts';

const QUOTA_PATH = '/api/v1/resources/quota';

const OPERATOR = { role: 'admin', scope: 'cluster', section: 'Tenants' } as const;

const TENANT: QueryParameter = {
  name: 'tenant',
  description: 'The name of the tenant.',
  schema: { type: 'string' },
  isRequired: true,
};

const LIMITS = { tenant: 'acme', maxQueues: 100, maxBytes: 1e9, maxMessagesPerSecond: 5000 };
const QUOTA_EXAMPLE = { ...LIMITS, kind: DURABLE, enabled: true };
const TENANT_EXAMPLE = { ...QUOTA_EXAMPLE, usage: { queues: 2, bytes: 4096 } };

const SET_QUOTA: RouteRecord = {
  ...OPERATOR,
  method: 'POST',
  path: QUOTA_PATH,
  id: 'setQuota',
  summary: 'Replaces one kind of quota of a tenant.',
  description: 'A limit that is absent or null is removed. Nothing that is stored is deleted.',
  takesIdempotencyKey: true,
  body: {
    schema: QuotaBody,
    isRequired: true,
    examples: {
      limit: LIMITS,
      kv: { tenant: 'acme', kind: 'kv', maxRows: 100_000, maxTimers: 10_000 },
      suspend: { tenant: 'acme', enabled: false },
      remove: { tenant: 'acme' },
    },
  },
  responses: {
    200: {
      description: 'The quota as it is now.',
      schema: QuotaAnswer,
      example: { success: true, ...QUOTA_EXAMPLE },
    },
  },
  errors: [...WRITE_ERRORS],
  handler: setQuotaHandler,
};

const ALIAS = { ...SET_QUOTA, summary: `An alias of POST ${QUOTA_PATH}.` };

const ROUTES: readonly RouteRecord[] = [
  SET_QUOTA,
  { ...ALIAS, path: '/api/v1/system/quota', id: 'setSystemQuota' },
  { ...ALIAS, path: '/api/v1/system/quotas', id: 'setSystemQuotas' },
  {
    ...OPERATOR,
    method: 'GET',
    path: QUOTA_PATH,
    id: 'showQuota',
    summary: 'Shows the quota and usage of a tenant.',
    query: [TENANT],
    responses: {
      200: {
        description: 'An unknown tenant has no limits and uses nothing.',
        schema: TenantAnswer,
        example: TENANT_EXAMPLE,
      },
    },
    errors: READ_ERRORS,
    handler: (edge) => (exchange) => showTenant(edge, exchange),
  },
  {
    ...OPERATOR,
    method: 'GET',
    path: '/api/v1/system/tenants',
    id: 'listTenants',
    summary: 'Lists tenants by name, with their quotas and usage.',
    query: pageParameters(TENANT_PAGE),
    responses: {
      200: {
        description:
          'The default tenant, and those with a durable queue, a declared ephemeral queue or a quota.',
        schema: TenantListAnswer,
        example: { tenants: [TENANT_EXAMPLE], total: 2, limit: 1, offset: 1 },
      },
      400: BAD_QUERY,
    },
    errors: READ_ERRORS,
    handler: (edge) => (exchange) => listTenants(edge, exchange),
  },
  {
    ...OPERATOR,
    method: 'DELETE',
    path: '/api/v1/resources/tenant',
    id: 'deleteTenant',
    summary: 'Deletes all data and the quotas of a tenant.',
    description: 'Repeat it after a 503. The default tenant cannot be deleted.',
    takesIdempotencyKey: true,
    query: [TENANT],
    responses: {
      200: {
        description: 'The tenant is gone, or had nothing.',
        schema: TenantDeletedAnswer,
        example: {
          success: true,
          tenant: 'acme',
          queuesDeleted: 2,
          partitionsDeleted: 40,
          done: true,
        },
      },
    },
    errors: [...WRITE_ERRORS, 'ephemeral_forward_failed'],
    handler: (edge) => (exchange) => deleteTenant(edge, exchange),
  },
];

export const QUOTAS_API: Feature = { routes: ROUTES, schemas: SCHEMAS };
