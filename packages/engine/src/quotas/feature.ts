// Quotas and tenant deletion as an engine feature.

import type { EffectOf } from '@queen-ts/protocol';
import type { EngineFeature } from '../feature.ts';
import type { State } from '../state/state.ts';
import { planDeleteTenant } from './delete-tenant.ts';
import { planSetQuota, quotaText } from './plan.ts';
import { Quotas } from './state.ts';

/** Stores the quotas. The planners of queues and messages enforce them through `enforce.ts`. */
export const QUOTAS: EngineFeature = {
  commands: { setQuota: planSetQuota, deleteTenant: planDeleteTenant },
  effects: { quotaSet: { apply: applyQuota, livePayload: null } },
  checkpoint: quotaEffects,
  dump: (state) =>
    quotaEffects(state).map(({ tenant, quota }) => `quota of ${tenant} ${quotaText(quota)}`),
  digest: (state) => state.feature(Quotas).byTenant.size,
};

function applyQuota(state: State, { tenant, quota }: EffectOf<'quotaSet'>): void {
  const { byTenant, buckets } = state.feature(Quotas);
  if (quota === undefined) byTenant.delete(tenant);
  else byTenant.set(tenant, quota);
  buckets.delete(tenant);
}

function quotaEffects(state: State): EffectOf<'quotaSet'>[] {
  const { byTenant } = state.feature(Quotas);
  return Array.from(byTenant, ([tenant, quota]) => ({ kind: 'quotaSet', tenant, quota }));
}
