// The route that tells callers who they are.

import { DEFAULT_TENANT } from '@queen-ts/protocol';
import type { Feature, RouteRecord } from '../route.ts';
import { meHandler } from './me.ts';
import { Caller, SCHEMAS } from './schemas.ts';

const ROUTES: readonly RouteRecord[] = [
  {
    method: 'GET',
    path: '/auth/me',
    role: 'public',
    scope: 'cluster',
    servesWithoutLeader: true,
    id: 'me',
    section: 'Authentication',
    summary:
      'Shows the subject, roles, tenant and grants of the caller, and the limits of its pushes.',
    description: 'With authentication on, it needs a valid token but no role.',
    responses: {
      200: {
        description: 'The caller.',
        schema: Caller,
        example: {
          authEnabled: true,
          subject: 'billing',
          roles: ['read-write'],
          tenant: DEFAULT_TENANT,
          grants: ['invoices.*'],
          clusterAccess: false,
          expiresAt: 1_800_000_000,
          pushLimits: { bodyBytes: 67_108_864, headers: 64, headerBytes: 8192 },
        },
      },
    },
    errors: ['unauthorized', 'jwks_unavailable'],
    handler: meHandler,
  },
];

export const IDENTITY_API: Feature = { routes: ROUTES, schemas: SCHEMAS };
