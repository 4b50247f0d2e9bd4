// The check in front of every write that grows an ordered table: the tenant's quota, its share of the memory budget,
// and the reserve beyond that.

import { DEFAULT_TENANT, shown } from '@queen-ts/protocol';
import type { Refused } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import type { Growth, Holder } from '../../state/state-budget.ts';
import { roomOf } from '../../state/tenancy/share.ts';
import type { Usage } from '../../state/tenancy/share.ts';
import { refuseFinishingOverQuota, refuseGrowthOverQuota } from './enforce.ts';
import { budgetBytes, tenantBytes } from './holders.ts';
import { Reserve } from './reserve.ts';

/** Refuses growth beyond the tenant's quota, or for which the budget has no room. A request that does not grow always passes. */
export function refuseOverBudget(context: PlanContext, growth: Growth): Refused | undefined {
  const refuseOverQuota = growth.isFinishing ? refuseFinishingOverQuota : refuseGrowthOverQuota;
  return refuseOverQuota(context, growth.bytes) ?? refuseOverShare(context, growth);
}

/** The same without the quota. */
export function refuseOverShare(context: PlanContext, growth: Growth): Refused | undefined {
  if (growth.bytes <= 0) return undefined;
  const { state, scope, limits } = context;
  const { tenant } = scope;
  const reserve = state.feature(Reserve);
  const usage = usageOf(context);
  const { total, own } = usage;
  if (growth.bytes <= roomOf(tenant, usage)) {
    reserve.release(tenant);
    return undefined;
  }
  if (growth.rank !== undefined) reserve.limitTo(context, -roomOf(tenant, usage));
  const parts = partsByHolder(growth);
  if (parts.length > 0 && reserve.take(context, parts, growth)) return undefined;
  const excess =
    total + growth.bytes > limits.stateBytesMax
      ? `the state takes ${total} bytes, and ${growth.bytes} more would exceed its memory budget`
      : `the tenant's state takes ${own} bytes, and ${growth.bytes} more would exceed its share of the memory budget`;
  const message =
    `${excess} of ${limits.stateBytesMax}${largestOf(context, parts)}: ` +
    'run `queen-ts doctor` to see what holds it, then finish or cancel jobs, remove finished ones with `queen-ts job remove` ' +
    'or the queue option keepFinishedJobs, delete keys or timers, keep records and keys for less time, or raise QUEEN_STATE_MAX_BYTES';
  return { kind: 'refused', code: 'state_full', message };
}

/** Whether growth fits without the reserve. */
export function fitsShare(context: PlanContext, bytes: number): boolean {
  return bytes <= roomOf(context.scope.tenant, usageOf(context));
}

function usageOf({ state, scope: { tenant }, limits }: PlanContext): Usage {
  const own = tenant === DEFAULT_TENANT ? 0 : tenantBytes(state, tenant);
  return { max: limits.stateBytesMax, total: budgetBytes(state), own };
}

/** The holders that grow, each once. Empty if a part has no holder. */
function partsByHolder({ parts }: Growth): { holder: Holder; bytes: number }[] {
  const sums = new Map<string, { holder: Holder; bytes: number }>();
  for (const { holder, bytes } of parts?.() ?? []) {
    if (holder === undefined) {
      if (bytes > 0) return [];
      continue;
    }
    const key = `${holder.kind}\n${holder.name}`;
    sums.set(key, { holder, bytes: bytes + (sums.get(key)?.bytes ?? 0) });
  }
  return [...sums.values()].filter(({ bytes }) => bytes > 0);
}

/** Names the largest queue or namespace of a request, unless its caller may see only a part of it. */
function largestOf({ scope }: PlanContext, parts: readonly { readonly holder: Holder }[]): string {
  const [largest] = parts
    .map(({ holder }) => ({ ...holder, bytes: holder.heldBytes() }))
    .toSorted((a, b) => b.bytes - a.bytes);
  if (!largest?.name || largest.bytes === 0 || scope.narrowing !== undefined) return '';
  return `, and the ${largest.kind} ${shown(largest.name)} holds about ${largest.bytes}`;
}
