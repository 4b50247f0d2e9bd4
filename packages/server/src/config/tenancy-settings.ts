// Settings of tenancy (docs/operating/tenants.md).

import { ConfigError } from './config-error.ts';
import { readBoolean } from './environment.ts';
import type { Environment } from './environment.ts';

/** Whether `x-queen-tenant` names the tenant. Throws ConfigError unless a proxy is declared trusted. */
export function readTrustsTenantHeader(environment: Environment): boolean {
  const isBehindProxy = readBoolean(environment, 'QUEEN_KV_TRUSTED_PROXY', false);
  const usesHeader = readBoolean(environment, 'QUEEN_TENANCY_HEADER', false);
  if (usesHeader && !isBehindProxy) {
    throw new ConfigError(
      'QUEEN_TENANCY_HEADER lets every client that reaches this port choose its tenant: ' +
        'put a proxy that sets x-queen-tenant in front, then set QUEEN_KV_TRUSTED_PROXY=true',
    );
  }
  return usesHeader;
}
