// What counts against a tenant's KV quota.

import type { State } from '../../state/state.ts';
import { Jobs } from '../jobs/records/state.ts';
import { KvState } from './state.ts';

/** The records of jobs count too, because they are rows of `queen-jobs`. */
export function kvUsageOf(state: State, tenant: string): { count: number; bytes: number } {
  const [kv, jobs] = [state.feature(KvState), state.feature(Jobs)];
  return {
    count: (kv.rowsByTenant.get(tenant) ?? 0) + (jobs.lists.tenants.get(tenant)?.total ?? 0),
    bytes:
      (kv.bytesByTenant.get(tenant) ?? 0) +
      (jobs.bytesByTenant.get(tenant) ?? 0) +
      (jobs.loggedBytes.get(tenant) ?? 0),
  };
}
