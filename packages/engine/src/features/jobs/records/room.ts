// Decides which of a worker's data a record has room for. A report is never refused for its size, because the job
// would then run again.

import { utf8Size } from '@queen-ts/base';
import type { Refused } from '@queen-ts/protocol';
import { SINCE_VERSION } from '@queen-ts/protocol/internal';
import type { PlanContext } from '../../../state/plan-context.ts';
import { refuseKvGrowth } from '../../quotas/feature-limits.ts';
import { queueHolder } from '../../quotas/holders.ts';
import { Reserve } from '../../quotas/reserve.ts';
import { logResult } from './logged-results.ts';
import { isOpenState, isResultLost } from './record.ts';
import type { Job } from './record.ts';
import { plainError, sealSecret } from './secrets.ts';
import { SHORT_RESULT_BYTES } from './size.ts';

/** With its stack, in UTF-16 code units. */
const ERROR_LENGTH_MAX = 4096;

/** Each fits into the room for a short result. */
const NOT_KEPT = {
  budget: "its result was not stored: the state's memory budget was full",
  quota: "its result was not stored: the tenant's quota of bytes was full",
};

/** Takes room for more bytes of a record, from the reserve if need be. */
function refuseMore(context: PlanContext, job: Job, bytes: number): Refused | undefined {
  if (bytes <= 0) return undefined;
  // A sweep has no caller.
  return context.within({ access: { tenant: job.tenant } }, () => {
    const parts = () => [{ holder: queueHolder(context.scope, job.queue), bytes }];
    const growth = { bytes, isFinishing: true, parts };
    return (
      refuseKvGrowth(context, { rows: 0, ...growth }) ??
      context.quotas.refuseStateGrowth(context, growth)
    );
  });
}

/** A short result always has room. */
function refuseResult(context: PlanContext, job: Job, json: string): Refused | undefined {
  const size = utf8Size(json);
  if (size <= SHORT_RESULT_BYTES) return undefined;
  const freed = isOpenState(job.state) ? SHORT_RESULT_BYTES : (job.result?.length ?? 0);
  return refuseMore(context, job, size - freed);
}

/** The stored form of a result, or the error that says why it is not kept. */
export function fitResult(
  context: PlanContext,
  job: Job,
  json: string | undefined,
): Pick<Job, 'result' | 'error'> {
  const { state } = context;
  const refusal = json === undefined ? undefined : refuseResult(context, job, json);
  // A quota also limits the bytes on disk.
  const mayLog =
    refusal?.code === 'state_full' && state.clusterVersion >= SINCE_VERSION.loggedResults;
  if (refusal !== undefined && !mayLog) {
    state.feature(Reserve).lostResults += Number(!isResultLost(job));
    const cause = NOT_KEPT[refusal.code === 'state_full' ? 'budget' : 'quota'];
    return { result: undefined, error: plainError(cause) };
  }
  const stored = sealSecret(state, job, 'result', json);
  const result = mayLog && stored && stored !== job.result ? logResult(context, stored) : stored;
  return { result, error: result === undefined && isResultLost(job) ? job.error : undefined };
}

/** The stored form of a progress. If it has no room, the job keeps the one that it has. */
export function fitProgress(
  context: PlanContext,
  job: Job,
  json: string | undefined,
): Uint8Array | undefined {
  if (json === undefined || refuseMore(context, job, utf8Size(json) - (job.progress?.length ?? 0)))
    return job.progress;
  return sealSecret(context.state, job, 'progress', json);
}

/** The stored form of a worker's error. Without room, it is cut to the size of a short result. */
export function fitError(context: PlanContext, job: Job, text: string): Uint8Array | undefined {
  const full = text.slice(0, ERROR_LENGTH_MAX);
  const growth = utf8Size(full) - Math.max(SHORT_RESULT_BYTES, job.error?.length ?? 0);
  const kept = refuseMore(context, job, growth) ? full.slice(0, SHORT_RESULT_BYTES) : full;
  return sealSecret(context.state, job, 'error', JSON.stringify(kept.toWellFormed()));
}
