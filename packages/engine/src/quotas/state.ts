// The quotas of tenants, and what the leader keeps to enforce them. Usage is in `tenancy/tenants.ts`.

import type { Quota } from '@queen-ts/protocol';
import type { TokenBucket } from './token-bucket.ts';

/** The part of a quota that refused a request. */
export type QuotaLimit = 'suspended' | 'queues' | 'bytes' | 'rate';

/** Quotas by tenant. */
export class Quotas {
  readonly byTenant: Map<string, Quota> = new Map();
  /** Rate limiters by tenant. Not replicated: a new leader starts with full buckets. */
  readonly buckets = new Map<string, TokenBucket>();
  /** Commands that this engine refused while it led. Not replicated. */
  readonly refusals: Record<QuotaLimit, number> = { suspended: 0, queues: 0, bytes: 0, rate: 0 };
}
