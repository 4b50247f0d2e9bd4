// `POST /lease/:leaseId/extend` (wire contract §4).

import { z } from 'zod';
import { Count, Milliseconds } from '../fields.ts';

/** The body; an empty or unreadable one means 60 seconds. */
export const ExtendBody = z.object({
  seconds: z
    .int()
    .optional()
    .describe('Seconds from now. Values below 1 count as 1. Never shortens the lease.'),
});

/** The expiry has three field names, because different client versions read different ones. */
export const ExtendAnswer = z.object({
  leaseId: z.string().describe('As given in the path.'),
  success: z.boolean(),
  renewed: Count.describe('Number of partitions whose lease was extended.'),
  newExpiresAt: Milliseconds.nullable(),
  expiresAt: Milliseconds.nullable(),
  lease_expires_at: Milliseconds.nullable(),
  code: z.string().optional().describe('Only when the lease id is a receipt.'),
});
