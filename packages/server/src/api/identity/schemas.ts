// The body of GET /auth/me.

import { z } from 'zod';

/** The caller's identity, as the node sees it. */
export const Caller = z
  .object({
    authEnabled: z.boolean().describe('False: the node needs no token, and every caller is admin.'),
    subject: z.string().nullable().describe('The `sub` claim.'),
    roles: z.array(z.enum(['admin', 'read-write', 'read-only', 'write-only'])),
    tenant: z.string(),
    grants: z
      .array(z.string())
      .nullable()
      .describe('The queue names and patterns of the `queues` claim; null allows all queues.'),
    clusterAccess: z.boolean().describe('False: cluster-wide routes refuse this token.'),
    expiresAt: z.number().nullable().describe('The `exp` claim, in seconds since the epoch.'),
    pushLimits: z
      .object({ bodyBytes: z.number(), headers: z.number(), headerBytes: z.number() })
      .describe(
        '`QUEEN_MAX_BODY_BYTES`, `QUEEN_MAX_HEADERS` and `QUEEN_MAX_HEADER_BYTES` of this node.',
      ),
  })
  .describe('The caller as the broker identifies it.');
