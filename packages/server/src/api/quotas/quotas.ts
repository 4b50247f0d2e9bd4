// Handlers that set a quota, show tenants, and delete one (wire contract §18).

import { readTenant, readTenants, RESULT_ROW_BYTES } from '@queen-ts/engine';
import type { TenantView } from '@queen-ts/engine';
import type { FeatureQuota, Quota } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { json } from '../../http/response/responses.ts';
import { bodyHandler, queryOf, readState, submitCommand } from '../control.ts';
import type { Exchange } from '../../http/exchange.ts';
import { queryPage } from '../../http/request/query-parameters.ts';
import { requestIds } from '../request-options.ts';
import { auditChange } from '../../security/auth/audit.ts';
import type { Handler } from '../route.ts';
import { reserveResponse } from '../tenancy/within-shares.ts';
import { readQuotaBody, tenantNamed } from './quota-body.ts';
import { DURABLE, LIMITS_OF } from './schemas.ts';
import type { QuotaKind } from './schemas.ts';

/** Tenants on a page. */
export const TENANT_PAGE = { limitDefault: 100, limitMax: 1000 };

/** Creates the handler that replaces a tenant's quota. */
export function setQuotaHandler(edge: Edge): Handler {
  return bodyHandler(edge, async (exchange, body) => {
    const command = readQuotaBody(body);
    const kind = command.kind === 'setQuota' ? DURABLE : command.feature;
    const rendered = { tenant: command.tenant, ...renderQuota(kind, command.quota) };
    auditChange(exchange, rendered);
    await submitCommand(edge, { exchange, body }, command);
    return json({ success: true, ...rendered });
  });
}

/** Responds with the quota and usage of the tenant in the query. */
export async function showTenant(edge: Edge, exchange: Exchange): Promise<Response> {
  const tenant = tenantNamed(queryOf(exchange).text('tenant'));
  return json(renderTenant(await readState(edge, (view) => readTenant(view, tenant))));
}

/** Responds with a page of tenants. */
export async function listTenants(edge: Edge, exchange: Exchange): Promise<Response> {
  const page = queryPage(queryOf(exchange), TENANT_PAGE);
  await reserveResponse(edge, exchange, page.limit * RESULT_ROW_BYTES);
  const { tenants, total } = await readState(edge, (view) => readTenants(view, page));
  return json({ tenants: tenants.map(renderTenant), total, ...page });
}

/** Deletes the tenant in the query: first its replicated state, then its ephemeral queues on every member. */
export async function deleteTenant(edge: Edge, exchange: Exchange): Promise<Response> {
  const tenant = tenantNamed(queryOf(exchange).text('tenant'));
  const command = { kind: 'deleteTenant', tenant } as const;
  const { queuesDeleted, partitionsDeleted } = await submitCommand(edge, { exchange }, command);
  await edge.allEphemeral.deleteTenant(tenant, requestIds(edge, { exchange }));
  // The other members forget its history at their next sample.
  await edge.monitor.recorder.drainActivity();
  return json({ success: true, tenant, queuesDeleted, partitionsDeleted, done: true });
}

function renderTenant({ tenant, quota, usage, kv, streams }: TenantView): object {
  return {
    tenant,
    ...renderQuota(DURABLE, quota),
    usage,
    kv: kv && { ...renderQuota('kv', kv.quota), usage: kv.usage },
    streams: streams && { ...renderQuota('streams', streams.quota), usage: streams.usage },
  };
}

function renderQuota(kind: QuotaKind, quota: Partial<Quota & FeatureQuota> | undefined): object {
  const limits = Object.fromEntries(LIMITS_OF[kind].map((name) => [name, quota?.[name] ?? null]));
  return { kind, enabled: quota?.enabled ?? true, ...limits };
}
