// GET /auth/me: what the node reads from the caller's token. Any valid token may ask, also one without a role.

import { HEADER_LIMITS_DEFAULT } from '@queen-ts/protocol';
import { ANONYMOUS } from '../../http/request/principal.ts';
import { isConfined } from '../../security/auth/claims.ts';
import type { Identity } from '../../security/auth/claims.ts';
import { withHeaderTenant } from '../../security/auth/tenant-header.ts';
import type { Call, Shown } from '../contract/index.ts';
import type { Caller } from './schemas.ts';

const UNRESTRICTED: Identity = {
  principal: ANONYMOUS,
  roles: ['admin'],
  expiresAtSeconds: Infinity,
};

export async function showCaller({
  edge: { accessControl, config },
  exchange,
}: Call): Promise<Shown<typeof Caller>> {
  const authEnabled = accessControl.authenticator !== undefined;
  const { countMax, bytesMax } = config.headerLimits ?? HEADER_LIMITS_DEFAULT;
  const pushLimits = { bodyBytes: config.bodyBytesMax, headers: countMax, headerBytes: bytesMax };

  const identity = authEnabled ? await accessControl.identify(exchange) : UNRESTRICTED;
  const { principal, roles, expiresAtSeconds } = identity;
  const { tenant } = config.trustsTenantHeader ? withHeaderTenant(exchange, principal) : principal;
  return {
    authEnabled,
    subject: principal.subject,
    roles: [...roles],
    tenant,
    grants: principal.grants === undefined ? null : [...principal.grants],
    clusterAccess: !isConfined(principal),
    expiresAt: expiresAtSeconds === Infinity ? null : expiresAtSeconds,
    pushLimits,
  };
}
