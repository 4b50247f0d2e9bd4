// Tenant deletion in bounded steps: schedules, timers, queues, ephemeral declarations, other state, the rows that
// these left behind, then the quota and the remembered results. The quota goes last,
// so that a suspended tenant stays suspended until its data is gone.

import { DEFAULT_TENANT, EFFECT, splitTenantKey } from '@queen-ts/protocol';
import type { CommandOf, OutcomeFor, Refused } from '@queen-ts/protocol';
import { deleteNotesOf } from '../../messaging/delivery-notes/plan.ts';
import { planHousekeeping } from '../../messaging/partitions/remove-deleted.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import { ownerOf } from '../../state/tenancy/owner.ts';
import { EphemeralDeclarations } from '../ephemeral/state.ts';
import { deleteKafkaGroupsOf } from '../kafka-groups/deadlines.ts';
import { deleteKvOfTenant } from '../kv/feature.ts';
import { deleteProducersOf } from '../producers/lifetime.ts';
import { deleteSchedulesOf } from '../schedules/plan.ts';
import { deleteStreamsOf, sweepStreams } from '../streams/registry.ts';
import { Streams } from '../streams/state.ts';
import { deleteTimersOf } from '../timers/plan.ts';
import { deleteTracesOf } from '../traces/feature.ts';
import { QUOTA_FEATURES, Quotas } from './state.ts';

/**
 * Plans one step. Queues that are created after the first step stay, so that a tenant that keeps writing
 * cannot prolong the deletion. A tenant that has nothing is no error.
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
  const queueEnd = previous?.next ?? state.nextQueue;
  const counts = {
    queuesDeleted: previous?.queuesDeleted ?? 0,
    partitionsDeleted: previous?.partitionsDeleted ?? 0,
  };
  const unfinished = (): OutcomeFor<'deleteTenant'> => {
    return { kind: 'deleteTenant', ...counts, next: queueEnd };
  };
  // Backpressure: removing a queue from `deletedQueues` costs time in proportion to its length.
  if (state.deletedQueues.length > limits.stepRowsMax) {
    planHousekeeping(context, limits.stepRowsMax);
    return unfinished();
  }
  // Schedules and timers go first, because one that fired later would recreate its queue.
  if (!deleteSchedulesOf(context, tenant, limits.stepRowsMax)) return unfinished();
  if (!deleteTimersOf(context, tenant, limits.stepRowsMax)) return unfinished();
  if (!deleteKafkaGroupsOf(context, tenant)) return unfinished();
  let rowsLeft = limits.stepRowsMax;
  for (const queue of state.tenants.queuesOf(tenant).values()) {
    if (queue.number >= queueEnd) break;
    if (rowsLeft <= 0) return unfinished();
    rowsLeft -= 1 + queue.groups.length + queue.laneCount;
    counts.queuesDeleted += 1;
    counts.partitionsDeleted += queue.partitions.count;
    context.emit({ kind: EFFECT.QUEUE_DELETE, queue: queue.number });
  }
  for (const key of state.feature(EphemeralDeclarations).queues.keys()) {
    const { tenant: owner, name } = splitTenantKey(key);
    if (owner !== tenant) continue;
    if (rowsLeft <= 0) return unfinished();
    rowsLeft -= 1;
    context.emit({ kind: EFFECT.EPHEMERAL_QUEUE, tenant, name, options: '' });
  }
  rowsLeft -= deleteKvOfTenant(context, tenant, rowsLeft);
  if (rowsLeft <= 0) return unfinished();
  if (!deleteTracesOf(context, tenant) || !deleteStreamsOf(context, tenant)) return unfinished();
  if (!deleteNotesOf(context, tenant) || !deleteProducersOf(context, tenant)) return unfinished();
  if (state.deletedQueues.some((queue) => queue.tenant === tenant && queue.number < queueEnd)) {
    planHousekeeping(context, limits.stepRowsMax);
    return unfinished();
  }
  // Orphaned stream rows no longer name a tenant, so all of them must be swept.
  sweepStreams(context);
  if (state.feature(Streams).table.firstDue(state.nowUs) !== undefined) return unfinished();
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
