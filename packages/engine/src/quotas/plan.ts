// Setting and removing a quota.

import type { CommandOf, OutcomeFor, Quota, Refused } from '@queen-ts/protocol';
import type { PlanContext } from '../plan/context.ts';
import { Quotas } from './state.ts';

/** Tenants with a quota, at most: every node holds all of them. */
const QUOTAS_MAX = 100_000;

/** Plans a change of a quota. Setting it to what it is has no effect, and does not refill its bucket. */
export function planSetQuota(
  context: PlanContext,
  { tenant, quota }: CommandOf<'setQuota'>,
): OutcomeFor<'setQuota'> | Refused {
  const { byTenant } = context.state.feature(Quotas);
  const before = byTenant.get(tenant);
  if (before === undefined && quota !== undefined && byTenant.size >= QUOTAS_MAX) {
    const message = `${QUOTAS_MAX} tenants have a quota: delete unused tenants or remove their quotas`;
    return { kind: 'refused', code: 'bad_request', message };
  }
  if (quotaText(before) !== quotaText(quota)) context.emit({ kind: 'quotaSet', tenant, quota });
  return { kind: 'setQuota' };
}

/** A text that is equal for equal quotas. */
export function quotaText(quota: Quota | undefined): string {
  if (quota === undefined) return '';
  return [quota.enabled, quota.maxQueues, quota.maxBytes, quota.maxMessagesPerSecond].join();
}
