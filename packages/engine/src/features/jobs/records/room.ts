// Decides which of a worker's data a record has room for. A report is never refused for a full budget or quota, because
// the job would then run again.

import { utf8Size } from '@queen-ts/base';
import type { JobReport, Refused } from '@queen-ts/protocol';
import { resultSize } from '@queen-ts/protocol';
import { refuseCost } from '../../../state/cost.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import { refuseFinishingOverQuota } from '../../quotas/enforce.ts';
import { refuseKvGrowth } from '../../quotas/feature-limits.ts';
import { Reserve } from '../../quotas/reserve.ts';
import { sizeOfData } from './data.ts';
import { isOpenState, isResultLost } from './record.ts';
import type { Job } from './record.ts';
import { plainError, sealSecret } from './secrets.ts';
import { SHORT_RESULT_BYTES } from './size.ts';

/** With its stack, in UTF-16 code units. */
const ERROR_LENGTH_MAX = 4096;

/** It fits into the room for a short result. */
const NOT_KEPT = "its result was not stored: the tenant's quota of bytes was full";

/** Refuses reports that no entry can take. */
export function refuseResults(
  context: PlanContext,
  reports: readonly (JobReport | null)[],
): Refused | undefined {
  const { entryBytesMax } = context.limits;
  let bytes = 0;
  for (const report of reports) {
    const { result = '', progress = '' } = report ?? {};
    const size = resultSize(result);
    bytes += size + utf8Size(progress);
    if (size > entryBytesMax) {
      const message = `a job's result may have at most ${entryBytesMax} bytes as JSON, as a message may: send a reference to the data, or raise QUEEN_RAFT_ENTRY_MAX_BYTES`;
      return { kind: 'refused', code: 'payload_too_large', message };
    }
  }
  return bytes === 0 ? undefined : refuseCost(context, { bytes, work: 0 });
}

/** Takes room for more data. It goes to the log, so only a quota limits that. */
export function refuseMore(context: PlanContext, job: Job, bytes: number): Refused | undefined {
  if (bytes <= 0) return undefined;
  // A sweep has no caller.
  return context.within({ access: { tenant: job.tenant } }, () => {
    const growth = { rows: 0, bytes, isFinishing: true };
    return refuseKvGrowth(context, growth) ?? refuseFinishingOverQuota(context, bytes);
  });
}

/** A short result always has room. */
function refuseResult(
  context: PlanContext,
  job: Job,
  json: string | Uint8Array,
): Refused | undefined {
  if (json.length * 3 <= SHORT_RESULT_BYTES) return undefined;
  const size = resultSize(json);
  if (size <= SHORT_RESULT_BYTES) return undefined;
  const freed = isOpenState(job.state) ? SHORT_RESULT_BYTES : sizeOfData(job.result);
  return refuseMore(context, job, size - freed);
}

/** The stored form of a result, or the error that says why it is not kept. */
export function fitResult(
  context: PlanContext,
  job: Job,
  json: JobReport['result'],
): Pick<Job, 'result' | 'error'> {
  const { state } = context;
  const refusal = json === undefined ? undefined : refuseResult(context, job, json);
  if (refusal !== undefined) {
    state.feature(Reserve).lostResults += Number(!isResultLost(job));
    return { result: undefined, error: plainError(NOT_KEPT) };
  }
  const result = sealSecret(state, job, 'result', json);
  return { result, error: result === undefined && isResultLost(job) ? job.error : undefined };
}

/** The stored form of a progress. If it has no room, the job keeps the one that it has. */
export function fitProgress(
  context: PlanContext,
  job: Job,
  json: string | undefined,
): Uint8Array | undefined {
  if (json === undefined || refuseMore(context, job, utf8Size(json) - sizeOfData(job.progress)))
    return job.progress;
  return sealSecret(context.state, job, 'progress', json);
}

/** The stored form of a worker's error. Without room, it is cut to the size of a short result. */
export function fitError(context: PlanContext, job: Job, text: string): Uint8Array | undefined {
  const full = text.slice(0, ERROR_LENGTH_MAX);
  const growth = utf8Size(full) - Math.max(SHORT_RESULT_BYTES, sizeOfData(job.error));
  const kept = refuseMore(context, job, growth) ? full.slice(0, SHORT_RESULT_BYTES) : full;
  return sealSecret(context.state, job, 'error', JSON.stringify(kept.toWellFormed()));
}
