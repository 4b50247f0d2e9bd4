// The tenant that a trusted proxy names in `x-queen-tenant` (wire contract §0.7).

import { BrokerError, isUuidText, parseTenant } from '@queen-ts/protocol';
import { requestHeader } from '../../http/exchange.ts';
import type { Exchange } from '../../http/exchange.ts';
import type { Principal } from '../../http/request/principal.ts';

/**
 * `principal` with the tenant of the header, or unchanged without the header. Call it only when the
 * header is trusted. Throws `bad_request` unless the header is one UUID, and `forbidden` when the token
 * names another tenant.
 */
export function withHeaderTenant(exchange: Exchange, principal: Principal): Principal {
  const header = requestHeader(exchange, 'x-queen-tenant');
  if (header === undefined) return principal;
  if (!isUuidText(header)) {
    throw new BrokerError('bad_request', 'invalid x-queen-tenant header (must be a UUID)');
  }
  const tenant = header.toLowerCase();
  if (tenant === principal.tenant) return principal;
  if (principal.isTenantFromToken) {
    throw new BrokerError('forbidden', 'x-queen-tenant differs from the tenant of the token');
  }
  return { ...principal, tenant };
}

/** For a node that does not trust the header. Throws `bad_request` if it names another tenant than the caller's. */
export function refuseHeaderTenant(exchange: Exchange, { tenant }: Principal): void {
  const header = requestHeader(exchange, 'x-queen-tenant');
  if (header === undefined || parseTenant(header) === tenant) return;
  throw new BrokerError(
    'bad_request',
    'this node does not take the tenant from x-queen-tenant: remove the header, or set QUEEN_TENANCY_HEADER=true behind a trusted proxy',
  );
}
