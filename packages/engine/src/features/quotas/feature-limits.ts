// Enforces the quotas of the kinds `kv` and `streams`, on the leader. A request that only deletes, cancels,
// renews or releases always passes: a tenant at its limit must be able to get below it and to keep its locks.

import type { CommandOf, FeatureQuota, QuotaFeature, Refused } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import type { Growth } from '../../state/state-budget.ts';
import { tableKey } from '../../tables/table-keys.ts';
import { kvUsageOf } from '../kv/usage.ts';
import { Schedules } from '../schedules/state.ts';
import { Timers } from '../timers/state.ts';
import { refuse } from './enforce.ts';
import type { Excess } from './enforce.ts';
import { reserveShareOf } from './reserve.ts';
import { Quotas } from './state.ts';
import { TokenBucket } from './token-bucket.ts';

const US_PER_SECOND = 1_000_000;

type KvGrowth = Omit<Growth, 'parts'> & { readonly rows: number };

/** Counts a call against the caller's rate of reads or of writes, or refuses it. */
export function admitKvCall(context: PlanContext, use: 'read' | 'write'): Refused | undefined {
  const quota = quotaOf(context, 'kv');
  if (quota === undefined) return undefined;
  if (use === 'write' && !quota.enabled) return refuseDisabled(context, 'KV, locks and timers');
  const perSecond = use === 'read' ? quota.maxReadsPerSecond : quota.maxWritesPerSecond;
  if (perSecond === undefined) return undefined;
  const { state, scope } = context;
  const buckets = state.feature(Quotas).kvBuckets[use];
  const bucket = buckets.get(scope.tenant) ?? new TokenBucket(perSecond);
  buckets.set(scope.tenant, bucket);
  const seconds = bucket.waitSeconds(state.nowUs);
  if (seconds === 0) {
    bucket.take(1, state.nowUs);
    return undefined;
  }
  const message = `the tenant has used up its quota of ${perSecond} KV ${use}s per second: try again in ${seconds} s`;
  return refuse(context, { limit: 'rate', message, retryAfterSeconds: seconds });
}

/** Refuses KV writes that would take the caller beyond its rows or bytes. Either growth may be negative. */
export function refuseKvGrowth(context: PlanContext, growth: KvGrowth): Refused | undefined {
  const excess = kvExcess(context, growth);
  return excess && refuse(context, excess);
}

/** The limit that such writes would exceed. Counts no refusal. */
export function kvExcess(context: PlanContext, growth: KvGrowth): Excess | undefined {
  const quota = quotaOf(context, 'kv');
  if (quota === undefined) return undefined;
  const { maxRows = Infinity, maxBytes = Infinity } = quota;
  const { count, bytes } = kvUsageOf(context.state, context.scope.tenant);
  const share = growth.isFinishing ? reserveShareOf(growth.rank) : 0;
  const reserveRows = share && Math.ceil(maxRows * share);
  if (growth.rows > 0 && count + growth.rows > maxRows + reserveRows) {
    const message = `the tenant may have ${maxRows} KV rows and permits: delete keys, or ask an operator to raise maxRows`;
    return { limit: 'rows', message };
  }
  if (growth.bytes > 0 && bytes + growth.bytes > maxBytes * (1 + share)) {
    const message = `the tenant may have ${maxBytes} bytes of KV rows: delete keys, or ask an operator to raise maxBytes of its kv quota`;
    return { limit: 'bytes', message };
  }
  return undefined;
}

/** Counts a request that schedules timers as one KV write, and refuses it beyond the caller's limits. */
export function admitTimers(
  context: PlanContext,
  { operations }: CommandOf<'timers'>,
): Refused | undefined {
  const quota = quotaOf(context, 'kv');
  if (quota === undefined || operations.every(({ op }) => op === 'cancel')) return undefined;
  const refusal = admitKvCall(context, 'write');
  if (refusal !== undefined) return refusal;
  const { tenant } = context.scope;
  const timers = context.state.feature(Timers);
  let growth = 0;
  for (const operation of operations) {
    const isSchedule = operation.op === 'schedule';
    const tooLate = isSchedule ? refuseBeyondHorizon(context, operation.delayUs) : undefined;
    if (tooLate !== undefined) return tooLate;
    const old = timers.get(tableKey(tenant, operation.queue, operation.timerKey));
    growth += Number(isSchedule) - Number(old !== undefined);
  }
  return refuseMoreTimers(context, growth);
}

/** Refuses a delay beyond the caller's `maxTimerHorizonSeconds`. */
export function refuseBeyondHorizon(context: PlanContext, delayUs: number): Refused | undefined {
  const seconds = quotaOf(context, 'kv')?.maxTimerHorizonSeconds ?? Infinity;
  if (delayUs <= seconds * US_PER_SECOND) return undefined;
  const message = `the tenant's timers may be due in at most ${seconds} s: shorten the delay, or ask an operator to raise maxTimerHorizonSeconds`;
  return refuse(context, { limit: 'horizon', message });
}

/** Refuses `growth` more timers or schedules beyond the caller's `maxTimers`, which counts both. */
export function refuseMoreTimers(context: PlanContext, growth: number): Refused | undefined {
  const { state, scope } = context;
  const maxTimers = quotaOf(context, 'kv')?.maxTimers ?? Infinity;
  const count =
    (state.feature(Timers).usage.get(scope.tenant)?.count ?? 0) +
    (state.feature(Schedules).usage.get(scope.tenant)?.count ?? 0);
  if (growth <= 0 || count + growth <= maxTimers) return undefined;
  const message = `the tenant may have ${maxTimers} pending timers and schedules: cancel some, or ask an operator to raise maxTimers`;
  return refuse(context, { limit: 'timers', message });
}

/** Refuses a new query of a caller that has `count` of them. */
export function refuseQueryOverQuota(context: PlanContext, count: number): Refused | undefined {
  const { enabled = true, maxQueries = Infinity } = quotaOf(context, 'streams') ?? {};
  if (!enabled) return refuseDisabled(context, 'new stream queries');
  if (count < maxQueries) return undefined;
  const message = `the tenant may have ${maxQueries} queries: delete those that no longer run, or ask an operator to raise maxQueries`;
  return refuse(context, { limit: 'queries', message });
}

function quotaOf({ state, scope }: PlanContext, feature: QuotaFeature): FeatureQuota | undefined {
  return state.feature(Quotas).ofFeature[feature].get(scope.tenant);
}

function refuseDisabled(context: PlanContext, what: string): Refused {
  const message = `${what} are disabled for the tenant: ask an operator to enable them`;
  return refuse(context, { limit: 'suspended', message });
}
