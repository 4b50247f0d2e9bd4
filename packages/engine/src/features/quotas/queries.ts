// Reads of tenants with their quotas and usage. They ignore the view's scope: only cluster-wide routes call them.

import type { FeatureQuota, Quota } from '@queen-ts/protocol';
import type { State } from '../../state/state.ts';
import { TopList } from '../../state/top-list.ts';
import type { EngineView, PageFilter, Read } from '../../state/view.ts';
import { EphemeralDeclarations } from '../ephemeral/state.ts';
import { KvState } from '../kv/state.ts';
import { kvUsageOf } from '../kv/usage.ts';
import { Streams } from '../streams/state.ts';
import { Timers } from '../timers/state.ts';
import { Traces } from '../traces/state.ts';
import { QUOTA_FEATURES, Quotas } from './state.ts';
import type { QuotaLimit } from './state.ts';
import { storedBytesOf } from './usage.ts';

/** The cost of visiting one tenant's name, in units of work. */
const NAME_UNITS = 8;

/** A tenant's quota, if it has one, and what counts against it. */
export interface TenantView {
  readonly tenant: string;
  readonly quota: Quota | undefined;
  readonly usage: { readonly queues: number; readonly bytes: number };
  /** The quotas of features, where the tenant has them. */
  readonly kv: WithUsage<'rows' | 'bytes' | 'timers'> | undefined;
  readonly streams: WithUsage<'queries'> | undefined;
}

interface WithUsage<Name extends string> {
  readonly quota: FeatureQuota;
  readonly usage: Readonly<Record<Name, number>>;
}

/** Reads one tenant. An unknown one has no quota and uses nothing. */
export function* readTenant(view: EngineView, tenant: string): Read<TenantView> {
  if (view.spend(NAME_UNITS)) yield;
  const { state } = view;
  const quota = state.feature(Quotas).byTenant.get(tenant);
  const queues = state.tenants.queuesOf(tenant).size;
  const usage = { queues, bytes: storedBytesOf(state, tenant) };
  return { tenant, quota, usage, ...featureQuotasOf(state, tenant) };
}

/** Reads a page, by name, of the default tenant and those that have stored data or a quota. */
export function* readTenants(
  view: EngineView,
  { limit, offset }: PageFilter,
): Read<{ readonly tenants: readonly TenantView[]; readonly total: number }> {
  const seen = new Set<string>();
  const first = new TopList<string>(offset + limit, (a, b) => (a < b ? -1 : 1));
  for (const name of tenantNames(view.state)) {
    if (!seen.has(name)) first.offer(name);
    seen.add(name);
    if (view.spend(NAME_UNITS)) yield;
  }
  const names = yield* first.drain(view);
  const tenants: TenantView[] = [];
  for (const name of names.slice(offset)) tenants.push(yield* readTenant(view, name));
  return { tenants, total: seen.size };
}

/** Reads how many commands each limit has refused while this node led. */
export function* readQuotaRefusals(view: EngineView): Read<Record<QuotaLimit, number>> {
  if (view.spend(1)) yield;
  return { ...view.state.feature(Quotas).refusals };
}

function featureQuotasOf(state: State, tenant: string): Pick<TenantView, 'kv' | 'streams'> {
  const { ofFeature } = state.feature(Quotas);
  const [kv, streams] = [ofFeature.kv.get(tenant), ofFeature.streams.get(tenant)];
  const used = kvUsageOf(state, tenant);
  const usage = {
    rows: used.count,
    bytes: used.bytes,
    timers: state.feature(Timers).usage.get(tenant)?.count ?? 0,
  };
  return {
    kv: kv && { quota: kv, usage },
    streams: streams && {
      quota: streams,
      usage: { queries: state.feature(Streams).queryCountOf(tenant) },
    },
  };
}

/** Yields every known tenant, possibly more than once. */
export function* tenantNames(state: State): Generator<string> {
  yield* state.tenants.names();
  yield* state.feature(Timers).usage.keys();
  yield* state.feature(Traces).bytesByTenant.keys();
  yield* state.feature(Streams).overhead.bytesByTenant.keys();
  yield* state.feature(KvState).bytesByTenant.keys();
  yield* state.feature(Quotas).byTenant.keys();
  for (const feature of QUOTA_FEATURES) yield* state.feature(Quotas).ofFeature[feature].keys();
  yield* state.feature(EphemeralDeclarations).bytesByTenant.keys();
}
