// Quotas of tenants and the deletion of a tenant: commands, their traits, and stored records.

import { field } from '../../records/field.ts';
import { storedRecord } from '../../records/stored-record.ts';
import type { RecordOf } from '../../records/stored-record.ts';
import type { FeatureCommandTraits, ProtocolFeature } from '../feature.ts';

const QUOTA = field.struct({
  /** False suspends the tenant: it may create no queue and store no message. */
  enabled: field.boolean,
  maxQueues: field.optional(field.uint),
  maxBytes: field.optional(field.uint),
  /** At least 1. */
  maxMessagesPerSecond: field.optional(field.uint),
});

/** The limits of one tenant's durable queues. Undefined means unlimited. */
export type Quota = ReturnType<typeof QUOTA.load>;

/** Replaces the quota of a tenant, or removes it. */
export interface SetQuotaCommand {
  readonly kind: 'setQuota';
  readonly tenant: string;
  readonly quota: Quota | undefined;
}

const FEATURE = field.oneOf('kv', 'streams');

const FEATURE_QUOTA = field.struct({
  /** False refuses what stores a KV row or a timer, or what registers a new query. */
  enabled: field.boolean,
  maxRows: field.optional(field.uint),
  maxBytes: field.optional(field.uint),
  maxTimers: field.optional(field.uint),
  maxTimerHorizonSeconds: field.optional(field.uint),
  /** Rates are at least 1. */
  maxReadsPerSecond: field.optional(field.uint),
  maxWritesPerSecond: field.optional(field.uint),
  maxQueries: field.optional(field.uint),
});

/** What has a quota of its own. `kv` includes locks and timers. */
export type QuotaFeature = ReturnType<typeof FEATURE.load>;

/** A tenant's limits of one feature. `maxQueries` belongs to streams, the others to KV. */
export type FeatureQuota = ReturnType<typeof FEATURE_QUOTA.load>;

/** Replaces a tenant's quota of one feature, or removes it. */
export interface SetFeatureQuotaCommand {
  readonly kind: 'setFeatureQuota';
  readonly tenant: string;
  readonly feature: QuotaFeature;
  readonly quota: FeatureQuota | undefined;
}

/** Deletes everything that a tenant has in the replicated state, in steps. */
export interface DeleteTenantCommand {
  readonly kind: 'deleteTenant';
  readonly tenant: string;
  /** The outcome of the previous step; absent in the first. */
  readonly previous?: RecordOf<typeof DELETE_TENANT_OUTCOME>;
}

const QUOTA_SET = storedRecord('quotaSet', { tenant: field.text, quota: field.optional(QUOTA) });

const SET_QUOTA_OUTCOME = storedRecord('setQuota', {});

const SET_QUOTA: FeatureCommandTraits<SetQuotaCommand, RecordOf<typeof SET_QUOTA_OUTCOME>> = {
  kind: 'setQuota',
  outcome: SET_QUOTA_OUTCOME,
  // An operator must be able to throttle a tenant whose pushes fill the `store` queue.
  priority: 'settle',
  growsDisk: false,
};

const FEATURE_QUOTA_SET = storedRecord('featureQuotaSet', {
  tenant: field.text,
  feature: FEATURE,
  quota: field.optional(FEATURE_QUOTA),
});

const SET_FEATURE_QUOTA_OUTCOME = storedRecord('setFeatureQuota', {});

const SET_FEATURE_QUOTA: FeatureCommandTraits<
  SetFeatureQuotaCommand,
  RecordOf<typeof SET_FEATURE_QUOTA_OUTCOME>
> = {
  kind: 'setFeatureQuota',
  outcome: SET_FEATURE_QUOTA_OUTCOME,
  priority: 'settle',
  growsDisk: false,
};

/** Ends a deletion, from cluster version 3. `owner` is the number by which remembered results name the tenant. */
const TENANT_DELETED = storedRecord('tenantDeleted', { owner: field.uint, entryIndex: field.uint });

const DELETE_TENANT_OUTCOME = storedRecord('deleteTenant', {
  queuesDeleted: field.uint,
  partitionsDeleted: field.uint,
  /** While steps remain: the number of the first queue that was created after the deletion began. */
  next: field.optional(field.uint),
});

const DELETE_TENANT: FeatureCommandTraits<
  DeleteTenantCommand,
  RecordOf<typeof DELETE_TENANT_OUTCOME>
> = {
  kind: 'deleteTenant',
  outcome: DELETE_TENANT_OUTCOME,
  priority: 'settle',
  growsDisk: false,
  mayBeLong: true,
  nextStep: (command, previous) =>
    previous.next === undefined ? undefined : { ...command, previous },
};

/** The commands and effects of quotas. */
export const QUOTAS = {
  commands: [SET_QUOTA, SET_FEATURE_QUOTA, DELETE_TENANT],
  effects: [QUOTA_SET, FEATURE_QUOTA_SET, TENANT_DELETED],
} as const satisfies ProtocolFeature;
