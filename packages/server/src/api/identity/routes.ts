// The route that tells callers who they are.

import { DEFAULT_TENANT } from '@queen-ts/protocol';
import { feature, returns, route } from '../contract/index.ts';
import { showCaller } from './me.ts';
import * as schemas from './schemas.ts';

export const IDENTITY_API = feature({ section: 'Authentication', scope: 'cluster', schemas }, [
  route({
    on: 'GET /auth/me',
    id: 'me',
    role: 'public',
    servesWithoutLeader: true,
    summary:
      'Shows the subject, roles, tenant and grants of the caller, and the limits of its pushes.',
    description: 'With authentication on, it needs a valid token but no role.',
    responses: {
      200: returns(schemas.Caller, {
        authEnabled: true,
        subject: 'billing',
        roles: ['read-write'],
        tenant: DEFAULT_TENANT,
        grants: ['invoices.*'],
        clusterAccess: false,
        expiresAt: 1_800_000_000,
        pushLimits: { bodyBytes: 67_108_864, headers: 64, headerBytes: 8192 },
      }),
    },
    errors: ['unauthorized', 'jwks_unavailable'],
    handle: showCaller,
  }),
]);
