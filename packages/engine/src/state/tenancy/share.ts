// A tenant's share of a cluster-wide limit (ADR 0046).

import { shareOf } from '@queen-ts/base';
import { DEFAULT_TENANT } from '@queen-ts/protocol';

/** A limit, the usage of all tenants together, and the usage of one tenant. */
export interface Usage {
  readonly max: number;
  readonly total: number;
  readonly own: number;
}

/** How much more a tenant may take; negative when it is beyond its share. The default tenant may fill the limit. */
export function roomOf(tenant: string, { max, total, own }: Usage): number {
  return tenant === DEFAULT_TENANT ? max - total : shareOf(tenant, max, total - own) - own;
}
