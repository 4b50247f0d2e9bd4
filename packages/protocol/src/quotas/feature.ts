// Quotas of tenants and the deletion of a tenant: commands, their traits, and stored records.

import type { FeatureCommandTraits, ProtocolFeature } from '../feature.ts';
import { field } from '../records/field.ts';
import { storedRecord } from '../records/stored-record.ts';
import type { RecordOf } from '../records/stored-record.ts';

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
  // An operator must be able to throttle a tenant whose pushes fill the `store` lane.
  lane: 'settle',
  growsDisk: false,
  clusterVersion: 2,
};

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
  lane: 'settle',
  growsDisk: false,
  clusterVersion: 2,
  mayBeLong: true,
  nextStep: (command, previous) =>
    previous.next === undefined ? undefined : { ...command, previous },
};

/** The commands and effects of quotas. */
export const QUOTAS = {
  commands: [SET_QUOTA, DELETE_TENANT],
  effects: [QUOTA_SET],
} as const satisfies ProtocolFeature;
