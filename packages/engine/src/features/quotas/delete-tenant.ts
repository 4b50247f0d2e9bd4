// Tenant deletion in bounded steps: timers and schedules, queues, the data of the other features, then the
// quota and the remembered results. The quota goes last, so that a suspended tenant stays suspended until its data is gone.

import { DEFAULT_TENANT, EFFECT } from '@queen-ts/protocol';
import type { CommandOf, OutcomeFor, Refused } from '@queen-ts/protocol';
import { planHousekeeping } from '../../messaging/partitions/remove-deleted.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import { ownerOf } from '../../state/tenancy/owner.ts';
import { QUOTA_FEATURES, Quotas } from './state.ts';

/**
 * Plans one step. Queues that are created after its timers and schedules are gone stay, so that a tenant that
 * keeps writing cannot prolong the deletion. A tenant that has nothing is no error.
 */
export function planDeleteTenant(
  context: PlanContext,
  { tenant, previous }: CommandOf<'deleteTenant'>,
): OutcomeFor<'deleteTenant'> | Refused {
  if (tenant === DEFAULT_TENANT) {
    const message = 'the default tenant cannot be deleted: delete its queues instead';
    return { kind: 'refused', code: 'bad_request', message };
  }
  const { state, limits } = context;
  let queueEnd = previous?.next ?? 0;
  const counts = {
    queuesDeleted: previous?.queuesDeleted ?? 0,
    partitionsDeleted: previous?.partitionsDeleted ?? 0,
  };
  const unfinished = (): OutcomeFor<'deleteTenant'> => {
    return { kind: 'deleteTenant', ...counts, next: queueEnd };
  };
  // Backpressure: removing a queue from `deletedQueues` costs time in proportion to its length.
  if (state.deletedTurns.of(tenant).size > limits.stepRowsMax) {
    planHousekeeping(context, limits.stepRowsMax);
    return unfinished();
  }
  if (!context.features.removeTenant(context, tenant, 'queueCreators')) return unfinished();
  queueEnd ||= state.nextQueue;
  let rowsLeft = limits.stepRowsMax;
  for (const queue of state.tenants.queuesOf(tenant).values()) {
    if (queue.number >= queueEnd) break;
    if (rowsLeft <= 0) return unfinished();
    // Its filtered groups go with it, also those that were created after the deletion began.
    const deleted = queue.withHidden.reverse();
    for (const { number, groups, laneCount, partitions } of deleted) {
      rowsLeft -= 1 + groups.length + laneCount;
      counts.queuesDeleted += 1;
      counts.partitionsDeleted += partitions.count;
      context.emit({ kind: EFFECT.QUEUE_DELETE, queue: number });
    }
    for (const it of deleted) context.jobs.queueChanged(it, { cause: 'queueDeleted' });
  }
  if ([...state.deletedTurns.of(tenant)].some(({ number }) => number < queueEnd)) {
    planHousekeeping(context, limits.stepRowsMax);
    return unfinished();
  }
  if (!context.features.removeTenant(context, tenant, 'all')) return unfinished();
  removeQuotas(context, tenant);
  const owner = ownerOf(state, { tenant });
  if (owner !== 0) context.emit({ kind: 'tenantDeleted', owner, entryIndex: state.entryIndex });
  return { kind: 'deleteTenant', ...counts, next: undefined };
}

function removeQuotas(context: PlanContext, tenant: string): void {
  const { byTenant, ofFeature } = context.state.feature(Quotas);
  if (byTenant.has(tenant)) context.emit({ kind: 'quotaSet', tenant, quota: undefined });
  for (const feature of QUOTA_FEATURES) {
    if (ofFeature[feature].has(tenant))
      context.emit({ kind: 'featureQuotaSet', tenant, feature, quota: undefined });
  }
}
