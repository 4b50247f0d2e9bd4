// What counts against a tenant's KV quota.

import { PoolDefinitions } from '../../state/pools/definitions.ts';
import type { State } from '../../state/state.ts';
import { Jobs } from '../jobs/records/state.ts';
import { KvState } from './state.ts';

/** The records of jobs count too, and so do pools with their overrides. */
export function kvUsageOf(state: State, tenant: string): { count: number; bytes: number } {
  const [kv, jobs] = [state.feature(KvState), state.feature(Jobs)];
  const pools = state.feature(PoolDefinitions);
  return {
    count:
      (pools.rowsByTenant.get(tenant) ?? 0) +
      (kv.rowsByTenant.get(tenant) ?? 0) +
      (jobs.lists.tenants.get(tenant)?.total ?? 0),
    bytes:
      (pools.bytesByTenant.get(tenant) ?? 0) +
      (kv.bytesByTenant.get(tenant) ?? 0) +
      (jobs.bytesByTenant.get(tenant) ?? 0) +
      (jobs.loggedBytes.get(tenant) ?? 0),
  };
}
