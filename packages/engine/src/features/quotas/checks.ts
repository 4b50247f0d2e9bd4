// The quota checks that `messaging` calls through its plan context.

import type { QuotaChecks } from '../../state/plan-context.ts';
import {
  chargeMessages,
  isGrowthOverQuota,
  rateWaitMs,
  refuseGrowthOverQuota,
  refusePushOverQuota,
  refuseQueueOverQuota,
} from './enforce.ts';
import { refuseOverBudget, refuseOverShare } from './state-growth.ts';
import { refuseKvGrowth } from './feature-limits.ts';

/** Enforces the quotas that are stored in the state. */
export const QUOTA_CHECKS: QuotaChecks = {
  refuseQueue: refuseQueueOverQuota,
  refusePush: refusePushOverQuota,
  refuseGrowth: refuseGrowthOverQuota,
  isGrowthRefused: isGrowthOverQuota,
  refuseStateGrowth: refuseOverBudget,
  refuseOverShare,
  refuseKvGrowth,
  chargeMessages,
  rateWaitMs,
};
