// Enforces the caller's quota where queues are created and data is stored. It runs on the leader,
// so the limits hold for the cluster as a whole. Nothing else is ever refused by a quota.

import { BLOCK_HEADER_SIZE, BLOCK_LINKS_SIZE_MAX, PUSH_GROUP } from '@queen-ts/protocol';
import type { ErrorCode, PushCommand, Quota, Refused } from '@queen-ts/protocol';
import { laneCost, MESSAGE_BYTES } from '../../state/cost.ts';
import type { Demand } from '../../state/feature-types.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import { namedBytes, OBJECT_BYTES } from '../../state/tenancy/object-bytes.ts';
import { RESERVE_SHARE, reserveShareOf } from './reserve.ts';
import { Quotas } from './state.ts';
import type { QuotaLimit } from './state.ts';
import { TokenBucket } from './token-bucket.ts';
import { storedBytesOf } from './usage.ts';

const CODES = {
  suspended: 'feature_gated',
  queues: 'quota_exceeded',
  bytes: 'storage_quota_exceeded',
  rate: 'rate_limited',
  rows: 'quota_exceeded',
  timers: 'quota_exceeded',
  horizon: 'timer_horizon_exceeded',
  queries: 'quota_exceeded',
} as const satisfies Record<QuotaLimit, ErrorCode>;

/** Tombstones take bytes before they free any. This leaves room for about one for each stored record. */
const TOMBSTONE_QUOTA_FACTOR = 2;

/** The limit that a request would exceed. */
export interface Excess {
  readonly limit: QuotaLimit;
  readonly message: string;
  readonly retryAfterSeconds?: number;
}

/** Refuses a request that would create the queue `name` beyond the caller's quota. */
export function refuseQueueOverQuota(context: PlanContext, name: string): Refused | undefined {
  const quota = quotaOf(context);
  if (quota === undefined || context.scope.queueNamed(name) !== undefined) return undefined;
  const excess = suspension(quota) ?? queueExcess(context, quota, [name]);
  return excess && refuse(context, excess);
}

/**
 * Refuses a push as a whole. One that stores nothing, because its items are duplicates, always passes.
 * @param measure finds the exact demand. It is called only when an upper bound does not fit.
 */
export function refusePushOverQuota(
  context: PlanContext,
  push: PushCommand,
  measure: (context: PlanContext, push: PushCommand) => Demand,
): Refused | undefined {
  const quota = quotaOf(context);
  if (quota === undefined) return undefined;
  const { rest, isContinuation = false } = push;
  const excessOf = ({ queues, bytes, isRemoval }: Demand): Excess | undefined =>
    suspension(quota) ??
    queueExcess(context, quota, queues, rest?.queues) ??
    byteExcess(
      context,
      quota,
      bytes + newQueueBytes(context, queues) + (rest?.bytes ?? 0),
      isRemoval ? TOMBSTONE_QUOTA_FACTOR : 1,
    ) ??
    (isContinuation ? undefined : rateExcess(context, quota));
  const known = push.queues.map((name) => context.scope.queueNamed(name));
  const bytesMax = sizeBound(push) + laneCost(push, known).bytes;
  if (excessOf({ queues: push.queues, bytes: bytesMax }) === undefined) return undefined;
  const demand = measure(context, push);
  const excess = demand.bytes === 0 ? undefined : excessOf(demand);
  return excess && refuse(context, excess);
}

/**
 * Refuses messages that will be stored later, as a push of them would be refused now.
 * @param rank see `Growth.rank`.
 */
export function refuseDemandOverQuota(
  context: PlanContext,
  { queues, bytes }: Demand,
  rank?: number,
): Refused | undefined {
  const quota = quotaOf(context);
  if (quota === undefined) return undefined;
  const excess =
    suspension(quota) ??
    queueExcess(context, quota, queues) ??
    byteExcess(context, quota, bytes, rank === undefined ? 1 : 1 + reserveShareOf(rank)) ??
    rateExcess(context, quota);
  return excess && refuse(context, excess);
}

/** Refuses a request that would add `growthBytes` while its tenant is suspended, or beyond `maxBytes`. */
export function refuseGrowthOverQuota(
  context: PlanContext,
  growthBytes: number,
): Refused | undefined {
  const excess = growthExcess(context, growthBytes);
  return excess && refuse(context, excess);
}

/** The same for work that finishes. It may pass `maxBytes` by the size of the reserve, and a suspension does not stop it. */
export function refuseFinishingOverQuota(
  context: PlanContext,
  growthBytes: number,
): Refused | undefined {
  const quota = growthBytes > 0 ? quotaOf(context) : undefined;
  const excess = quota && byteExcess(context, quota, growthBytes, 1 + RESERVE_SHARE);
  return excess && refuse(context, excess);
}

/** Whether {@link refuseGrowthOverQuota} would refuse. Counts no refusal. */
export function isGrowthOverQuota(context: PlanContext, growthBytes: number): boolean {
  return growthExcess(context, growthBytes) !== undefined;
}

/** Refuses a write of state, such as a KV row, by a suspended tenant. */
export function refuseSuspended(context: PlanContext): Refused | undefined {
  const quota = quotaOf(context);
  const excess = quota && suspension(quota);
  return excess && refuse(context, excess);
}

/** Counts stored messages against the caller's rate. */
export function chargeMessages(context: PlanContext, count: number): void {
  const perSecond = quotaOf(context)?.maxMessagesPerSecond;
  if (perSecond !== undefined) bucketOf(context, perSecond).take(count, context.state.nowUs);
}

/** The time until the caller's rate admits another push; 0 if it does now. */
export function rateWaitMs(context: PlanContext): number {
  const perSecond = quotaOf(context)?.maxMessagesPerSecond;
  return perSecond === undefined ? 0 : bucketOf(context, perSecond).waitMs(context.state.nowUs);
}

function growthExcess(context: PlanContext, growthBytes: number): Excess | undefined {
  const quota = growthBytes > 0 ? quotaOf(context) : undefined;
  return quota && (suspension(quota) ?? byteExcess(context, quota, growthBytes));
}

/** The memory needed to create those of `names` that do not exist yet. */
function newQueueBytes({ scope }: PlanContext, names: Iterable<string>): number {
  let bytes = 0;
  for (const name of names)
    if (scope.queueNamed(name) === undefined) bytes += namedBytes('QUEUE', name);
  return bytes;
}

function quotaOf({ state, scope }: PlanContext): Quota | undefined {
  return state.feature(Quotas).byTenant.get(scope.tenant);
}

function bucketOf({ state, scope }: PlanContext, perSecond: number): TokenBucket {
  const { buckets } = state.feature(Quotas);
  let bucket = buckets.get(scope.tenant);
  if (bucket === undefined) {
    bucket = new TokenBucket(perSecond);
    buckets.set(scope.tenant, bucket);
  }
  return bucket;
}

/** Upper bound on the bytes that a push stores. */
function sizeBound({ itemCount, groupColumns, body, text, producerSub }: PushCommand): number {
  const perBlock =
    BLOCK_HEADER_SIZE +
    BLOCK_LINKS_SIZE_MAX +
    OBJECT_BYTES.PARTITION +
    (producerSub?.length ?? 0) * 3;
  const blockCount = groupColumns.length / PUSH_GROUP.WIDTH;
  // Count the text twice, because a new partition's name is stored too.
  return blockCount * perBlock + itemCount * MESSAGE_BYTES + 2 * (body.length + text.length);
}

function suspension({ enabled }: Quota): Excess | undefined {
  if (enabled) return undefined;
  const message =
    'the tenant is suspended and can neither create queues nor store data: ask an operator to enable it';
  return { limit: 'suspended', message };
}

function queueExcess(
  { state, scope }: PlanContext,
  { maxQueues }: Quota,
  names: Iterable<string>,
  moreNames: Iterable<string> = [],
): Excess | undefined {
  if (maxQueues === undefined) return undefined;
  const existing = state.tenants.queuesOf(scope.tenant);
  const created = new Set<string>();
  for (const list of [names, moreNames]) {
    for (const name of list) {
      if (existing.has(name) || existing.size + created.add(name).size <= maxQueues) continue;
      const message =
        `creating queue ${JSON.stringify(name)} would exceed the tenant's quota of ${maxQueues} queues: ` +
        'delete unused queues, or ask an operator to raise maxQueues';
      return { limit: 'queues', message };
    }
  }
  return undefined;
}

function byteExcess(
  { state, scope }: PlanContext,
  { maxBytes = Infinity }: Quota,
  bytes: number,
  factor = 1,
): Excess | undefined {
  const stored = storedBytesOf(state, scope.tenant);
  if (stored + bytes <= maxBytes * factor) return undefined;
  const message =
    `the tenant stores ${stored} bytes, and ${bytes} more would exceed its quota of ${maxBytes}: ` +
    'set a retention, delete queues, groups, dead letters, timers or keys, or ask an operator to raise maxBytes';
  return { limit: 'bytes', message };
}

function rateExcess(context: PlanContext, { maxMessagesPerSecond }: Quota): Excess | undefined {
  if (maxMessagesPerSecond === undefined) return undefined;
  const seconds = bucketOf(context, maxMessagesPerSecond).waitSeconds(context.state.nowUs);
  if (seconds === 0) return undefined;
  const message =
    `the tenant has used up its quota of ${maxMessagesPerSecond} messages per second: ` +
    `try again in ${seconds} s`;
  return { limit: 'rate', message, retryAfterSeconds: seconds };
}

/** Counts a refusal, and gives it the code of its limit. */
export function refuse({ state }: PlanContext, { limit, ...details }: Excess): Refused {
  state.feature(Quotas).refusals[limit] += 1;
  return { kind: 'refused', code: CODES[limit], ...details };
}
